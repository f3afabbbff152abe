/**
 * Partial connectivity: all nodes are up, but some pairs of nodes cannot communicate. Measures how long both engines
 * need to recover in the three situations of OmniPaxos (Ng, Haridi and Carbone, EuroSys 2023, §2 and figure 1), and from
 * partitions around the leader. The table in the guide "Raft and Paxos" is generated from these runs. Update it with
 * `vitest -u` when an engine has changed.
 */

import { type EngineMessage, type NodeId, Random, type Term } from '@synod/core';
import { createMultiPaxosEngine } from '@synod/paxos';
import { createRaftEngine } from '@synod/raft';
import {
  type ClientOperation,
  type Conditions,
  type RegisterRequest,
  runScript,
  type Script,
} from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { expectGeneratedPart } from '../../../../../.config/generated-part.js';
import { observeEffects, paxosSubject, raftSubject, type SimulationSubject } from '../engine-subjects.js';

/** A situation: which links fail, and when. */
interface PartialConnectivity {
  readonly name: string;
  /** Number of nodes. */
  readonly nodes: number;
  /** The leader before the links fail. */
  readonly leader: NodeId;
  /** Links that fail in both directions, until the end of the run. */
  readonly cuts: readonly (readonly [NodeId, NodeId])[];
  /** Links that fail only in the direction from the first to the second node, until the end of the run. */
  readonly oneWay?: readonly (readonly [NodeId, NodeId])[];
  /** A node that does not receive the leader's messages shortly before the links fail, so that its log is behind. */
  readonly behind?: NodeId;
}

/** The three situations of the paper. */
const partialConnectivity: readonly PartialConnectivity[] = [
  {
    name: 'quorum loss',
    // Five nodes; n1 reaches all others, but these, including the leader n3, reach only n1.
    nodes: 5,
    leader: 'n3',
    cuts: pairs(['n2', 'n3', 'n4', 'n5']),
  },
  {
    name: 'constrained election',
    // The same, but the leader n3 reaches no node, and n1 has missed its latest commands.
    nodes: 5,
    leader: 'n3',
    cuts: [...pairs(['n2', 'n3', 'n4', 'n5']), ['n1', 'n3']],
    behind: 'n1',
  },
  {
    name: 'chained',
    // Three nodes in a row; n2 reaches both others, but the leader n1 and n3 do not reach each other.
    nodes: 3,
    leader: 'n1',
    cuts: [['n1', 'n3']],
  },
];

/** Result of one run. Times are in ticks. */
interface PartialRun {
  /**
   * Time from the link failure to the first commit of a new command (one requested after the failure); `undefined` if
   * no new command is committed.
   */
  readonly recovery: number | undefined;
  /** The longest time without a committed command after the links failed. */
  readonly longestGap: number;
  /** Number of leaders elected after the links failed. */
  readonly elections: number;
  /** The leader at the time when the links failed. */
  readonly leader: NodeId | undefined;
  /** Number of entries that the node named in `behind` lacked when the links failed. */
  readonly behindBy: number;
  /** The violated invariant; `undefined` when there was none. */
  readonly finding: string | undefined;
}

/** Length of the run after the links fail: twenty election timeouts of ten ticks. */
const watchedTicks = 200;

const tickUs = 50_000;
/** Earliest time at which the links fail. The first election is complete long before that time. */
const settledTicks = 60;
/**
 * Time for which the node in `behind` receives no messages. Shorter than an election timeout, so that it does not
 * campaign.
 */
const isolatedTicks = 8;

/** A fast network without random faults, and clients that send commands frequently. */
const conditions: Conditions = {
  tickUs,
  delayLeastUs: 200,
  delayMeanUs: 300,
  inOrder: true,
  syncUs: 1_000,
  savesInFlightMax: 4,
  turnUs: 0,
  applyUs: 0,
  snapshotEvery: 0,
  tellsUnreachable: false,
  clients: 10,
  thinkUs: tickUs,
  patienceUs: 2 * tickUs,
  strayChance: 0.5,
};

/** Records what the engines do before and after the links fail. */
class RunWatch {
  nowUs = 0;
  readonly #cutUs: number;
  /** Time at which each command was first known to be committed, keyed by the command's bytes. */
  readonly #decidedUs = new Map<string, number>();
  readonly #throughAtCut = new Map<NodeId, number>();
  readonly #termsAfter = new Set<Term>();
  #leaderAtCut: NodeId | undefined;

  constructor(cutUs: number) {
    this.#cutUs = cutUs;
  }

  decided(node: NodeId, index: number, command: Uint8Array): void {
    const key = keyOf(command);
    if (!this.#decidedUs.has(key)) this.#decidedUs.set(key, this.nowUs);
    if (this.nowUs < this.#cutUs) this.#throughAtCut.set(node, index);
  }

  leads(node: NodeId, term: Term): void {
    if (this.nowUs < this.#cutUs) this.#leaderAtCut = node;
    else this.#termsAfter.add(term);
  }

  result(
    askedAfter: readonly Uint8Array[],
    untilUs: number,
    behind: NodeId | undefined,
  ): Omit<PartialRun, 'finding'> {
    const firstUs = Math.min(
      ...askedAfter.map((command) => this.#decidedUs.get(keyOf(command)) ?? Number.POSITIVE_INFINITY),
    );
    const moments = [...this.#decidedUs.values()].filter((atUs) => atUs >= this.#cutUs);
    let longestUs = 0;
    let beforeUs = this.#cutUs;
    for (const atUs of [...moments, untilUs]) {
      longestUs = Math.max(longestUs, atUs - beforeUs);
      beforeUs = atUs;
    }
    const through = [...this.#throughAtCut.values()];
    return {
      recovery: firstUs === Number.POSITIVE_INFINITY ? undefined : (firstUs - this.#cutUs) / tickUs,
      longestGap: longestUs / tickUs,
      elections: this.#termsAfter.size,
      leader: this.#leaderAtCut,
      behindBy: behind === undefined ? 0 : Math.max(...through) - (this.#throughAtCut.get(behind) ?? 0),
    };
  }
}

/** Minimum election timeout in ticks. Each timeout is drawn from 10 to 19. */
const electionTicks = 10;
const timing = { electionTicks, heartbeatTicks: 2 };
const seeds = Array.from({ length: 14 }, (_, position) => position + 1);

const engines = {
  'Multi-Paxos': (situation: PartialConnectivity, seed: number) => {
    const subject = paxosSubject();
    const create: typeof subject.engine.create = (start) => createMultiPaxosEngine({ ...timing, ...start });
    return runPartially(situation, { ...subject, engine: { ...subject.engine, create } }, seed);
  },
  Raft: (situation: PartialConnectivity, seed: number) => runRaft(situation, seed, true),
  'Raft without pre-vote': (situation: PartialConnectivity, seed: number) => runRaft(situation, seed, false),
};

function runRaft(situation: PartialConnectivity, seed: number, preVote: boolean): PartialRun {
  const subject = raftSubject();
  const create: typeof subject.engine.create = (start) => createRaftEngine({ ...timing, preVote, ...start });
  return runPartially(situation, { ...subject, engine: { ...subject.engine, create } }, seed);
}

const runs = partialConnectivity.map((situation) => ({
  situation,
  byEngine: Object.entries(engines).map(([engine, run]) => ({
    engine,
    runs: seeds.map((seed) => run(situation, seed)),
  })),
}));

describe.each(runs)('$situation.name', ({ situation, byEngine }) => {
  it.each(byEngine)('has the expected leader and violates no invariant: $engine', ({ runs: each }) => {
    for (const run of each) {
      expect(run.finding).toBeUndefined();
      expect(run.leader).toBe(situation.leader);
      if (situation.behind !== undefined) expect(run.behindBy).toBeGreaterThan(0);
    }
  });

  it('Multi-Paxos commits again within four election timeouts, and continues to do so', () => {
    const found = byEngine.find(({ engine }) => engine === 'Multi-Paxos')?.runs ?? [];
    expect(found).toHaveLength(seeds.length);
    for (const { recovery, longestGap, elections } of found) {
      expect(recovery).toBeLessThanOrEqual(4 * electionTicks);
      expect(longestGap).toBeLessThanOrEqual(4 * electionTicks);
      expect(elections).toBeLessThanOrEqual(1);
    }
  });
});

const followers = ['n1', 'n2', 'n4', 'n5'];
const fromLeader = followers.map((follower) => ['n3', follower] as const);
const toLeader = followers.map((follower) => [follower, 'n3'] as const);
const minority = ['n3', 'n4'].flatMap((one) => ['n1', 'n2', 'n5'].map((other) => [one, other] as const));

describe.each([
  { name: 'leader isolated', cuts: fromLeader, ticksMax: 17, elections: 1 },
  { name: 'minority with the leader', cuts: minority, ticksMax: 18, elections: 1 },
  { name: 'leader receives nothing', cuts: [], oneWay: toLeader, ticksMax: 29, elections: 1 },
  { name: 'leader sends nothing', cuts: [], oneWay: fromLeader, ticksMax: 16, elections: 1 },
  { name: 'one link', cuts: [['n3', 'n5']] as const, ticksMax: 3, elections: 0 },
])('$name', ({ ticksMax, elections, ...links }) => {
  it.each(['Raft', 'Multi-Paxos'] as const)(`%s commits again within ${ticksMax} ticks`, (engine) => {
    for (const seed of seeds) {
      const run = engines[engine]({ nodes: 5, leader: 'n3', ...links }, seed);
      expect(run).toMatchObject({ finding: undefined, leader: 'n3' });
      expect(run.recovery).toBeLessThanOrEqual(ticksMax);
      expect(run.elections).toBeLessThanOrEqual(elections);
    }
  });
});

it('the table in the guide is up to date', () => {
  const rows = runs.flatMap(({ situation, byEngine }) =>
    byEngine.map(({ engine, runs: each }) => row(situation.name, engine, each)),
  );
  const table = [
    '| situation | engine | runs that recover | ticks until recovery: median | maximum | longest time without a commit | maximum elections after the cut |',
    '| --- | --- | --- | --- | --- | --- | --- |',
    ...rows,
  ];
  expectGeneratedPart('raft-and-paxos.md', 'partial-connectivity', table.join('\n'));
});

function row(situation: string, engine: string, each: readonly PartialRun[]): string {
  const recoveries = each
    .flatMap(({ recovery }) => (recovery === undefined ? [] : [recovery]))
    .sort((left, right) => left - right);
  const ticks = (value: number | undefined) => (value === undefined ? '-' : value.toFixed(1));
  const longest = Math.max(...each.map(({ longestGap }) => longestGap));
  const elections = Math.max(...each.map((run) => run.elections));
  return `| ${[
    situation,
    engine,
    `${recoveries.length} of ${each.length}`,
    ticks(recoveries[Math.floor(recoveries.length / 2)]),
    ticks(recoveries.at(-1)),
    longest >= watchedTicks ? 'until the end' : ticks(longest),
    elections,
  ].join(' | ')} |`;
}

/**
 * Runs a situation once.
 *
 * @param subject - The engine and its state machine. Its election timeout must be longer than 8 ticks.
 * @param seed - Seed of the run. It also shifts the time at which the links fail relative to the nodes' clocks.
 */
function runPartially<Message extends EngineMessage>(
  situation: PartialConnectivity,
  subject: SimulationSubject<Message>,
  seed: number,
): PartialRun {
  const cutUs = (settledTicks + new Random(seed).fork('cut').integer(0, 20_000) / 1000) * tickUs;
  const script = scriptOf(situation, seed, cutUs);
  const watch = new RunWatch(cutUs);
  let history: readonly ClientOperation<RegisterRequest, unknown>[] = [];
  const report = runScript(
    script,
    {
      engine: {
        ...subject.engine,
        create: (start, settings, clocks) =>
          observeEffects(subject.engine.create(start, settings, clocks), ({ committed, events }) => {
            for (const { index, kind, data } of committed) {
              if (kind === 'command') watch.decided(start.id, index, data);
            }
            for (const event of events) {
              if (event.type === 'roleChanged' && event.to === 'leader') watch.leads(start.id, event.term);
            }
          }),
      },
      workload: {
        ...subject.workload,
        withoutAnswer: 'giveUp',
        checkHistory: (all) => {
          history = all;
          return undefined;
        },
      },
    },
    {
      onInput: (atUs) => {
        watch.nowUs = atUs;
      },
    },
  );
  const commands = history
    .filter(({ calledAt }) => calledAt >= cutUs)
    .map(({ input }) => subject.workload.encode(input))
    .filter((command) => command !== undefined);
  return {
    ...watch.result(commands, script.ticks * tickUs, situation.behind),
    finding:
      report.finding === undefined ? undefined : `${report.finding.invariant}: ${report.finding.message}`,
  };
}

function scriptOf(situation: PartialConnectivity, seed: number, cutUs: number): Script {
  const { nodes, leader, cuts, oneWay = [], behind } = situation;
  const ticks = Math.ceil(cutUs / tickUs) + watchedTicks;
  const forUs = ticks * tickUs;
  const isolatedUs = cutUs - isolatedTicks * tickUs;
  return {
    seed,
    nodes,
    ticks,
    recovers: false,
    requestsMax: Number.MAX_SAFE_INTEGER,
    conditions,
    steps: [
      { atUs: 2 * tickUs, fault: { type: 'campaign', node: leader } },
      ...(behind === undefined
        ? []
        : [{ atUs: isolatedUs, fault: { type: 'cut', from: leader, to: behind, forUs } } as const]),
      ...cuts.flatMap(([one, other]) => [
        { atUs: cutUs, fault: { type: 'cut', from: one, to: other, forUs } } as const,
        { atUs: cutUs, fault: { type: 'cut', from: other, to: one, forUs } } as const,
      ]),
      ...oneWay.map(([from, to]) => ({ atUs: cutUs, fault: { type: 'cut', from, to, forUs } }) as const),
    ],
  };
}

function keyOf(command: Uint8Array): string {
  return command.join();
}

function pairs(ids: readonly NodeId[]): readonly (readonly [NodeId, NodeId])[] {
  return ids.flatMap((one, position) => ids.slice(position + 1).map((other) => [one, other] as const));
}
