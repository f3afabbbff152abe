import type { EngineStatus } from '@synod/core';
import { describe, expect, it } from 'vitest';
import type { ExplainDocument, PeerSignals, SignalsDocument } from '../documents/explain-documents.js';
import type { NodeStatusDocument } from '../documents/status-documents.js';
import { diagnose } from './diagnose.js';

const ids = ['n1', 'n2', 'n3'];
const timeMs = 1_800_000_000_000;

/** Differences from a healthy cluster that n1 leads. Links are selected by a pattern for `FROM>PEER`. */
interface Situation {
  readonly missing?: readonly string[];
  readonly links?: Readonly<Record<string, Partial<PeerSignals>>>;
  readonly signals?: Readonly<Record<string, Partial<SignalsDocument>>>;
  readonly engine?: Readonly<Record<string, Partial<EngineStatus>>>;
  readonly status?: Readonly<Record<string, Partial<NodeStatusDocument>>>;
}

function explain(situation: Situation): ExplainDocument {
  const nodes = ids.map((id) =>
    situation.missing?.includes(id) ? { id } : { id, status: statusOf(id, situation) },
  );
  return diagnose({ observer: 'gateway', timeMs, nodes });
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
      group: 0,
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
      traffic: { requests: 0, clients: [], refusals: [] },
      stalls: 0,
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
const refusing = (code: string, ageMs: number, requests = 92): Situation => ({
  signals: {
    n1: {
      traffic: {
        requests: 100,
        clients: [{ address: '10.0.0.7', requests }],
        refusals: [{ code, count: 30, ageMs }],
      },
    },
  },
});

describe('findings', () => {
  it.each<[string, Situation]>([
    ['a healthy cluster', {}],
    ['a link that is reconnecting', { links: { n3: { connected: false } } }],
    ['a link that only one end finds slow', { links: { 'n1>n2': { roundTripMs: 400 } } }],
    ['a step that corrected a clock', { signals: n2Stepped }],
    ['an old stall', { signals: { n1: { lastStall: { durationMs: 900, ageMs: 60_000 } } } }],
    ['past overload', refusing('OVERLOADED', 60_000)],
    ['a client with a wrong token', refusing('UNAUTHORIZED', 0)],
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
    ['LINK_LOSSY n1 n2', { links: { 'n1>n2|n2>n1': { loss: 0.5 } } }],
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
    ['PROCESS_STALLED n1', { signals: { n1: { lastStall: { durationMs: 900, ageMs: 0 } } } }],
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

  it('name a client only if it sends most requests', () => {
    expect(explain(refusing('OVERLOADED', 0)).summary).toContain('10.0.0.7 sends 92 %');
    expect(explain(refusing('OVERLOADED', 0, 20)).summary).toMatch(/than it can handle\.$/);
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
      /n1 refused 30 requests.*2 s ago.*token/,
    );
  });
});

it('uses the flags of synod etcd', () => {
  const nodes = ids.map((id) => ({ id, status: statusOf(id, { engine: { [id]: { role: 'candidate' } } }) }));
  expect(diagnose({ observer: 'n1', timeMs, program: 'etcd', nodes }).findings.at(-1)?.next).toContain(
    '--election-timeout',
  );
});
