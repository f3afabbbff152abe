import type { EngineStatus } from '@synod/core';
import { describe, expect, it } from 'vitest';
import type {
  ExplainDocument,
  Load,
  Occurrence,
  PeerSignals,
  ProcessSignals,
  SignalsDocument,
} from '../documents/explain-documents.js';
import type { NodeStatusDocument } from '../documents/status-documents.js';
import type { ObservedNode } from './cluster-view.js';
import { diagnose } from './diagnose.js';

const ids = ['n1', 'n2', 'n3'];
const timeMs = 1_800_000_000_000;
const idle = { periodMs: 10_000, requests: 0, clients: [], loads: [], refusals: [] };

/** Differences from a healthy cluster that n1 leads. Links are selected by a pattern for `FROM>PEER`. */
interface Situation {
  readonly observer?: string;
  readonly missing?: readonly string[];
  readonly clientPorts?: Readonly<Record<string, ObservedNode['clientPort']>>;
  readonly links?: Readonly<Record<string, Partial<PeerSignals>>>;
  readonly signals?: Readonly<Record<string, Partial<SignalsDocument>>>;
  readonly engine?: Readonly<Record<string, Partial<EngineStatus>>>;
  readonly status?: Readonly<Record<string, Partial<NodeStatusDocument>>>;
}

function explain(situation: Situation): ExplainDocument {
  const nodes = ids.map((id) => ({
    id,
    status: situation.missing?.includes(id) ? undefined : statusOf(id, situation),
    clientPort: situation.clientPorts?.[id],
  }));
  return diagnose({ observer: situation.observer ?? 'gateway', timeMs, nodes });
}

function statusOf(id: string, { links = {}, signals, engine, status }: Situation): NodeStatusDocument {
  const peers = ids
    .filter((peer) => peer !== id)
    .map((peer) => ({
      peer,
      address: `ws://${peer}:1`,
      connected: true,
      silentMs: 500,
      loss: 0,
      slowPings: 0,
      bestRoundTripMs: 1,
      roundTripMs: 1,
      clockOffsetMs: 0,
      ...Object.entries(links).find(([pattern]) => new RegExp(pattern).test(`${id}>${peer}`))?.[1],
    }));
  return {
    id,
    cluster: 'orders',
    version: '1',
    pid: 1,
    uptimeMs: 60_000,
    state: 'running',
    certificates: [],
    addresses: { peer: '', client: '' },
    clients: { connections: 0, refusals: {} },
    engine: {
      kind: 'raft',
      id,
      role: id === 'n1' ? 'leader' : 'follower',
      term: 1,
      leader: 'n1',
      commitIndex: 9_000,
      appliedIndex: 9_000,
      durableIndex: 9_000,
      firstIndex: 1,
      lastIndex: 9_000,
      snapshot: { index: 0, term: 0 },
      membership: {
        outgoingVoters: [],
        members: ids.map((each, ordinal) => ({ id: each, ordinal, role: 'voter' })),
      },
      peers: [],
      pendingReads: 0,
      explanation: '',
      ...engine?.[id],
    },
    signals: {
      peers,
      disk: { syncMs: 2, blockedMs: 0 },
      traffic: idle,
      timing: { heartbeatMs: 50, electionMs: 500 },
      history: [],
      stalls: 0,
      lastStall: 'stopped',
      lastedMs: {},
      halfOpenPorts: [],
      ...signals?.[id],
    },
    ...status?.[id],
  };
}

const cut = { connected: false, silentMs: 9_000, clockOffsetMs: undefined };
const closed = { ...cut, probe: { result: 'closed' } } as const;
const silent = { ...cut, probe: { result: 'silent' } } as const;
const lost = { ...cut, probe: { result: 'unreachable', sourcePorts: [40_002, 40_000] } } as const;
const refused = (code: string) =>
  ({ ...cut, refusal: { by: 'us', code, reason: 'a reason', ageMs: 100 } }) as const;
const n3Missing = (link: Partial<PeerSignals>): Situation => ({ missing: ['n3'], links: { n3: link } });
const leaderless = { role: 'pre-candidate', leader: undefined } as const;
const full = { storage: { full: true } };
const slowDisk = { disk: { syncMs: 380, blockedMs: 0 } };
const n2Ahead = { 'n2>': { clockOffsetMs: -60_000 }, '>n2': { clockOffsetMs: 60_000 } };
const n2Stepped = { n2: { lastClockStep: { stepMs: 60_000, ageMs: 5 } } };
const once = (kind: string, ageMs: number, more?: Partial<Occurrence>): Occurrence => ({
  ...{ kind, count: 1, ageMs, firstAgeMs: ageMs, recurs: false, detail: 'did not run for 2 s' },
  ...more,
});
const often = (kind: string, peer?: string) =>
  once(kind, 2_000, { peer, count: 5, firstAgeMs: 20_000, recurs: true });
const refusing = (code: string, ageMs: number, requests = 92, count = 30): Situation => ({
  signals: {
    n1: {
      traffic: {
        ...idle,
        requests: 100,
        clients: [{ address: '10.0.0.7', requests }],
        refusals: [once(code, ageMs, { count })],
      },
    },
  },
});
const serving = (...loads: readonly Partial<Load>[]) => ({
  traffic: {
    ...idle,
    loads: loads.map((load) => ({
      kind: 'Put',
      count: 100,
      slow: 0,
      totalMs: 200,
      longestMs: 9,
      bytes: 9_000,
      largestBytes: 90,
      ...load,
    })),
  },
});
const lists = { kind: 'Range', bytes: 2e9, largestBytes: 2e7, client: '10.0.0.7' };
const withProcess = (process: Partial<ProcessSignals>) => ({
  process: {
    ...({ lateMs: 1, delay: 'busy', cpu: 0.1, running: 0.1, waiting: 0, throttled: 0 } as const),
    ...{ pageFaults: 0, retransmitted: 0, lacksDescriptors: false },
    ...process,
  },
});
const starved = withProcess({ waiting: 0.8, lateMs: 30 });
const busy = withProcess({ running: 0.95 });
const problem = (code: string) => ({ problems: [{ code, message: 'a message' }] });

describe('findings', () => {
  it.each<[string, Situation]>([
    ['a healthy cluster', {}],
    ['a link that is reconnecting', { links: { n3: { connected: false } } }],
    ['a link that only one end finds slow', { links: { 'n1>n2': { roundTripMs: 400 } } }],
    ['a step that corrected a clock', { signals: n2Stepped }],
    ['an old stall', { signals: { n1: { history: [once('stalled', 60_000)] } } }],
    ['overload long ago', refusing('OVERLOADED', 200_000)],
    ['one mistyped password', refusing('UNAUTHORIZED', 0, 1, 1)],
    [
      'much load that is served in time',
      { signals: { n1: serving({ count: 50_000, bytes: 5e8, largestBytes: 9e4 }) } },
    ],
    ['distant nodes', { links: { n3: { roundTripMs: 90, bestRoundTripMs: 80 } } }],
    [
      'a firewall that keeps all nodes from the client ports',
      { clientPorts: { n2: { url: '', result: 'unreachable' } } },
    ],
    ['a node of an older release', { status: { n2: { signals: undefined } } }],
    ['an older status of a busy follower', { engine: { n2: { commitIndex: 1, appliedIndex: 1 } } }],
  ])('none for %s', (_, situation) => {
    expect(explain(situation)).toMatchObject({ verdict: 'healthy', findings: [] });
  });

  it.each<[string, Situation]>([
    ['NODE_DOWN n3', n3Missing(closed)],
    ['NODE_DOWN n3', n3Missing({ ...refused('WRONG_CLUSTER'), ...closed })],
    ['DATA_LOST n3', n3Missing({ ...refused('INCARNATION_LOST'), ...closed })],
    ['PROCESS_PAUSED n3', n3Missing(silent)],
    ['NODE_UNREACHABLE n3', n3Missing(lost)],
    ['NO_STATUS n3', n3Missing(cut)],
    ['NO_STATUS n3', { missing: ['n3'], links: { 'n1>n3': silent } }],
    ['NO_STATUS n1', { missing: ['n1'] }],
    [
      'CERTIFICATE_EXPIRED n3',
      n3Missing({ ...cut, probe: { result: 'responds', certificateExpiresAtMs: 5 } }),
    ],
    ['WRONG_CONFIGURATION n3', n3Missing(refused('WRONG_CLUSTER'))],
    [
      'WRONG_CONFIGURATION n3, NO_STATUS n1, NO_STATUS n2, NO_LEADER',
      { missing: ['n1', 'n2'], links: { n3: refused('WRONG_CLUSTER') } },
    ],
    ['LINK_REFUSED n2 n3', { links: { 'n2>n3|n3>n2': refused('WRONG_NODE') } }],
    ['LINK_BROKEN n2 n3', { links: { 'n2>n3|n3>n2': lost }, signals: { n2: { halfOpenPorts: [7] } } }],
    [
      'ONE_WAY_PARTITION n2 n3',
      { links: { 'n2>n3|n3>n2': lost }, signals: { n2: { halfOpenPorts: [40_000] } } },
    ],
    [
      'ONE_WAY_PARTITION n3 n2',
      { links: { 'n2>n3|n3>n2': lost }, signals: { n3: { halfOpenPorts: [40_000] } } },
    ],
    [
      'ONE_WAY_PARTITION n3 n2',
      { links: { 'n2>n3': { ...cut, pingAgeMs: 9_000 }, 'n3>n2': { ...cut, pingAgeMs: 6_000 } } },
    ],
    [
      'LINK_BROKEN n2 n3',
      { links: { 'n2>n3': { ...cut, pingAgeMs: 9_000 }, 'n3>n2': { ...cut, pingAgeMs: 8_000 } } },
    ],
    ['LINK_SLOW n1 n2', { links: { 'n1>n2|n2>n1': { roundTripMs: 400 } } }],
    ['LINK_SLOW n1 n2', { links: { 'n1>n2|n2>n1': { loss: 0.5 } } }],
    ['LINK_SLOW n3', { links: { n3: { roundTripMs: 90 } } }],
    ['LINK_SLOW n1 n2 n3', { links: { '>': { roundTripMs: 400 } } }],
    [
      'LINK_LOSSY n1 n2',
      { links: { 'n1>n2': { slowPings: 0.2 } }, signals: { n1: withProcess({ retransmitted: 0.1 }) } },
    ],
    ['LINK_SATURATED n3', { missing: ['n3'], links: { n3: { silentMs: 9_000, isReceiving: true } } }],
    ['LINK_UNSTABLE n1 n2', { signals: { n1: { history: [often('disconnected', 'n2')] } } }],
    [
      'NODE_RESTARTS n2',
      { signals: { n1: { history: [often('disconnected', 'n2'), often('restarted', 'n2')] } } },
    ],
    ['LARGE_PACKETS_LOST n3', { links: { n3: { ...cut, dropsLargePackets: true } } }],
    ['NODE_ISOLATED n3', { links: { n3: lost } }],
    ['NODE_ISOLATED n3', { ...n3Missing(closed), clientPorts: { n3: { url: '', result: 'responds' } } }],
    [
      'NODE_ISOLATED n3, NO_LEADER',
      { observer: 'n3', missing: ['n1', 'n2'], links: { n3: lost }, engine: { n3: leaderless } },
    ],
    [
      'CLIENT_PORT_UNREACHABLE n2',
      { clientPorts: { n2: { url: '', result: 'closed' } }, signals: { n3: serving({}) } },
    ],
    ['TIMING_MISMATCH n2 n1', { signals: { n2: { timing: { heartbeatMs: 10, electionMs: 60 } } } }],
    ['LEADER_CHANGES', { signals: { n2: { history: [often('leaderChanged')] } } }],
    [
      'PROCESS_STALLED n1',
      { signals: { n1: { history: [often('stalled')] }, n2: { history: [often('leaderChanged')] } } },
    ],
    [
      'CPU_THROTTLED n1',
      {
        signals: { n1: { ...slowDisk, ...withProcess({ throttled: 0.9 }) } },
        links: { n1: { roundTripMs: 400 } },
      },
    ],
    ['CPU_STARVED n1', { signals: { n1: { ...slowDisk, ...starved } } }],
    [
      'DISK_SLOW n1, CPU_STARVED n1 n2 n3',
      { signals: { n1: { disk: { blockedMs: 9_000 }, ...starved }, n2: starved, n3: starved } },
    ],
    ['PROCESS_PAGING n1', { signals: { n1: withProcess({ lateMs: 200, delay: 'paging' }) } }],
    ['DESCRIPTORS_EXHAUSTED n1', { signals: { n1: withProcess({ lacksDescriptors: true }) } }],
    ['DISK_SLOW n1', { signals: { n1: { history: [often('slowSync')] } } }],
    ['HEAVY_LOAD n2, PROCESS_BUSY n1', { signals: { n1: busy, n2: serving({}, lists) } }],
    ['DISK_SLOW n1', { signals: { n1: { ...slowDisk, ...serving({ slow: 100, totalMs: 40_000 }) } } }],
    ['HEAVY_LOAD n1', { signals: { n1: serving(lists) } }],
    ['OTHER_EPOCH n1', { signals: { n1: { history: [often('otherEpoch')] } } }],
    ['NODE_REMOVED n1', { observer: 'n1', missing: ['n2', 'n3'], status: { n1: { removed: true } } }],
    ['UNKNOWN_PEER n1', { signals: { n1: { history: [often('refusedNode')] } } }],
    ['NO_STATUS n3', { missing: ['n3'], links: { n3: { silentMs: 3_400, isReceiving: true } } }],
    [
      'MEMORY_LOW n2, ALARM_NOSPACE',
      {
        status: {
          n2: { problems: ['ALARM_NOSPACE', 'MEMORY_LOW'].flatMap((code) => problem(code).problems) },
        },
      },
    ],
    ['CLIENTS_REFUSED n1', refusing('UNAUTHORIZED', 0)],
    ['CONNECTIONS_EXHAUSTED n1', refusing('CONNECTION_CROWDED_OUT', 0)],
    ['REQUESTS_FAIL n1', refusing('A_CODE_THAT_NO_RULE_KNOWS', 0, 1, 1)],
    ['REQUESTS_FAIL n1, CLOCK_OFFSET n2', { ...refusing('TIMED_OUT', 0), links: n2Ahead }],
    ['NODE_DOWN n3', { ...refusing('TIMED_OUT', 0), ...n3Missing(closed) }],
    [
      'REQUESTS_SLOW n1, WATCH_SLOW n2',
      { signals: { n1: serving({ slow: 5 }) }, status: { n2: problem('WATCH_SLOW') } },
    ],
    ['CLOCK_OFFSET n2', { links: n2Ahead }],
    ['CLOCK_STEPPED n2', { links: n2Ahead, signals: n2Stepped }],
    [
      'LINK_BROKEN n2 n3, CLOCK_STEPPED n2',
      { links: { 'n2>n3|n3>n2': { silentMs: 4_000, clockOffsetMs: 0 }, ...n2Ahead }, signals: n2Stepped },
    ],
    [
      'NODE_DOWN n3, CLOCK_STEPPED n2',
      { missing: ['n3'], links: { n3: closed, ...n2Ahead }, signals: n2Stepped },
    ],
    ['DISK_FULL n2', { status: { n2: full }, signals: { n2: slowDisk } }],
    ['DISK_FULL n2, DISK_FULL n3, WRITES_BLOCKED', { status: { n2: full, n3: full } }],
    [
      'DISK_SLOW n1, WRITES_BLOCKED',
      { signals: { n1: { disk: { blockedMs: 5_000 }, lastedMs: { commitStuck: 5_000 } } } },
    ],
    ['DISK_FILLING n1', { signals: { n1: { disk: { blockedMs: 0, freeBytes: 1, totalBytes: 100 } } } }],
    [
      'STATE_DIVERGED n3, DISK_SLOW n1',
      { status: { n3: { replica: { diverged: true } } }, signals: { n1: slowDisk } },
    ],
    ['PROCESS_STALLED n1', { signals: { n1: { history: [once('stalled', 0)] } } }],
    ['NODE_BEHIND n2', { engine: { n2: { appliedIndex: 1 } } }],
    ['NODE_NOT_READY n2', { status: { n2: { state: 'starting' } } }],
    ['NO_STATUS n1, NO_STATUS n2, NO_STATUS n3, NO_LEADER', { missing: ids }],
  ])('%s (%#)', (expected, situation) => {
    expect(
      explain(situation)
        .findings.map(({ code, nodes }) => [code, ...nodes].join(' '))
        .join(', '),
    ).toBe(expected);
  });

  it('are followed by two minutes in which the cluster has only recovered', () => {
    expect(explain(refusing('TIMED_OUT', 60_000))).toMatchObject({
      verdict: 'recovered',
      findings: [],
      summary: expect.stringContaining('The last request failed 1 min ago'),
      history: [{ node: 'n1', sinceMs: timeMs - 60_000, fact: expect.stringContaining('TIMED_OUT') }],
    });
  });

  it('make the cluster unavailable if they refuse all writes', () => {
    expect(explain({ status: { n2: problem('ALARM_NOSPACE') } }).verdict).toBe('unavailable');
  });

  it('pass on the errors of the platform and the last report of a node', () => {
    expect(explain(n3Missing({ ...closed, lastReport: 'it failed: EIO' })).summary).toContain('EIO');
    expect(
      explain(n3Missing({ ...cut, probe: { result: 'unreachable', error: 'ENOTFOUND' } })).summary,
    ).toContain('does not resolve (ENOTFOUND)');
  });

  it('say in the summary if other nodes have the same fault', () => {
    expect(explain({ signals: { n1: slowDisk, n3: slowDisk } }).summary).toMatch(
      /disk of n1 is slow.*same finding about n3/,
    );
  });

  it('name a client only if it sends most requests', () => {
    expect(explain(refusing('OVERLOADED', 0)).summary).toContain('10.0.0.7 sends 92 %');
    expect(explain(refusing('OVERLOADED', 0, 20)).summary).toMatch(/than it can handle\. /);
  });
});

describe('answers', () => {
  it('say why there is no leader, and since when', () => {
    const { verdict, answers, findings } = explain({
      missing: ['n2', 'n3'],
      links: { n1: closed },
      engine: { n1: leaderless },
    });
    expect(verdict).toBe('unavailable');
    expect(answers.leader.join()).toMatch(
      /needs 2 of 3 voters.*only 1.*n2 is not running.*n3 is not running/,
    );
    expect(findings[0]?.sinceMs).toBe(timeMs - 9_000);
  });

  it('say what writes wait for', () => {
    expect(explain({ signals: { n2: slowDisk } }).answers.writes[0]).toContain('about 3 ms');
    expect(explain({ signals: { n2: slowDisk, n3: slowDisk } }).answers.writes.join()).toMatch(
      /about 381 ms.*disk of n2 is slow/,
    );
  });

  it('say why a node is behind', () => {
    const { answers } = explain({ status: { n2: full }, engine: { n2: { appliedIndex: 8_900 } } });
    expect(answers.behind).toEqual(['n2 is 100 entries behind.', 'The disk of n2 is full.']);
  });

  it('say why requests were refused', () => {
    expect(explain(refusing('UNAUTHORIZED', 2_000)).answers.refused.join()).toMatch(
      /n1 refused 30 requests.*2 s ago.*credentials/,
    );
  });
});

it('uses the flags of synod etcd', () => {
  const nodes = ids.map((id) => ({ id, status: statusOf(id, { engine: { [id]: { role: 'candidate' } } }) }));
  expect(diagnose({ observer: 'n1', timeMs, program: 'etcd', nodes }).findings.at(-1)?.next).toContain(
    '--election-timeout',
  );
});
