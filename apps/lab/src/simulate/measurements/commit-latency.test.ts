/**
 * The commit latency of a leader in virtual time. Compares majorities with small phase-2 quorums while followers are slow
 * (Howard, Malkhi and Spiegelman, Flexible Paxos, 2016). The table in the guide "Raft and Paxos" is generated from these
 * runs. Update it with `vitest -u` when an engine has changed.
 */

import type { EngineMessage, NodeId } from '@synod/core';
import { votersOf } from '@synod/core';
import { createMultiPaxosEngine, type QuorumRule, QuorumSystem } from '@synod/paxos';
import { createRaftEngine } from '@synod/raft';
import { type Conditions, runScript, type Script } from '@synod/testing/simulation';
import { expect, it } from 'vitest';
import { expectGeneratedPart } from '../../../../../.config/generated-part.js';
import { quantile } from '../../measuring.js';
import { observeEffects, paxosSubject, raftSubject, type SimulationSubject } from '../engine-subjects.js';

/** Result of one run. */
interface CommitLatency {
  /** Number of commands that were committed. */
  readonly decided: number;
  /** Median time from the proposal on the leader until the leader applies the command, in milliseconds. */
  readonly medianMs: number;
  /** 99th percentile of this time. */
  readonly p99Ms: number;
  /** The violated invariant; `undefined` when there was none. */
  readonly finding: string | undefined;
}

const tickUs = 50_000;
const leader = 'n1';
/** Time that a slow node needs to process one input. */
const slowTurnUs = 20_000;
const ticks = 2_000;
/** Number of ticks before the measurement begins. The first election takes place during this time. */
const settledTicks = 40;

/** Messages take 0.5 ms plus a random delay with a mean of 0.3 ms; syncs take 1 ms. */
const conditions: Conditions = {
  tickUs,
  delayLeastUs: 500,
  delayMeanUs: 300,
  inOrder: true,
  syncUs: 1_000,
  savesInFlightMax: 4,
  turnUs: 0,
  applyUs: 0,
  snapshotEvery: 0,
  tellsUnreachable: false,
  clients: 4,
  thinkUs: 100_000,
  patienceUs: 10 * tickUs,
  strayChance: 0,
};

const rules = {
  'majorities (3 and 3)': { type: 'majority' },
  'phase 2 of 2, phase 1 of 4': { type: 'sizes', phase1: 4, phase2: 2 },
} satisfies Record<string, QuorumRule>;

const slowFollowers = [[], ['n5'], ['n4', 'n5'], ['n3', 'n4', 'n5']];

function measure(quorums: QuorumRule, slow: readonly string[]): CommitLatency {
  const subject = paxosSubject();
  const engine: typeof subject.engine = {
    ...subject.engine,
    create: (start) => createMultiPaxosEngine({ quorums, ...start }),
    decides: (membership, holds) => new QuorumSystem(votersOf(membership), quorums).phase2(holds) === 'won',
  };
  return measureCommitLatency({ ...subject, engine }, slow, 1);
}

it('phase-2 quorums of two nodes wait only for the fastest follower', () => {
  const found = slowFollowers.map((slow) => ({
    slow: slow.length,
    majority: measure(rules['majorities (3 and 3)'], slow),
    small: measure(rules['phase 2 of 2, phase 1 of 4'], slow),
  }));
  for (const { slow, majority, small } of found) {
    expect([majority.finding, small.finding]).toEqual([undefined, undefined]);
    expect(Math.min(majority.decided, small.decided)).toBeGreaterThan(1000);
    expect(small.medianMs).toBeLessThan(majority.medianMs);
    expect(small.p99Ms).toBeLessThanOrEqual(majority.p99Ms);
    // With three slow followers, every majority contains a slow node, but the other rule needs only two nodes.
    if (slow === 3) expect(majority.medianMs).toBeGreaterThan(3 * small.medianMs);
  }
  const rows = found.flatMap(({ slow, majority, small }) =>
    Object.keys(rules).map((rule, position) => {
      const { decided, medianMs, p99Ms } = position === 0 ? majority : small;
      return `| ${slow} of 4 | ${rule} | ${decided} | ${medianMs.toFixed(2)} | ${p99Ms.toFixed(2)} |`;
    }),
  );
  const table = [
    '| slow followers | quorums | commands | median ms | 99 % ms |',
    '| --- | --- | --- | --- | --- |',
    ...rows,
  ];
  expectGeneratedPart('raft-and-paxos.md', 'flexible-quorums', table.join('\n'));
});

it.each([10, 40])('a commit takes one round trip and one sync if messages take %d ms', (delayMs) => {
  const timing = { electionTicks: 10, heartbeatTicks: 2 };
  const raft = raftSubject();
  const paxos = paxosSubject();
  const createRaft: typeof raft.engine.create = (start) => createRaftEngine({ ...timing, ...start });
  const createPaxos: typeof paxos.engine.create = (start) => createMultiPaxosEngine({ ...timing, ...start });
  for (const { medianMs } of [
    measureCommitLatency({ ...raft, engine: { ...raft.engine, create: createRaft } }, [], 1, delayMs * 1000),
    measureCommitLatency(
      { ...paxos, engine: { ...paxos.engine, create: createPaxos } },
      [],
      1,
      delayMs * 1000,
    ),
  ]) {
    expect(medianMs).toBeGreaterThan(2 * delayMs + 1);
    expect(medianMs).toBeLessThan(2 * delayMs + 1.3);
  }
});

/**
 * Measures a group of five nodes whose first node is the leader.
 *
 * @param subject - The engine and its state machine.
 * @param slow - The slow followers.
 * @param seed - Seed of the run.
 * @param delayLeastUs - Minimum delay of a message in microseconds.
 */
function measureCommitLatency<Message extends EngineMessage>(
  subject: SimulationSubject<Message>,
  slow: readonly NodeId[],
  seed: number,
  delayLeastUs = conditions.delayLeastUs,
): CommitLatency {
  const proposedUs = new Map<string, number>();
  const latenciesUs: number[] = [];
  let nowUs = 0;
  const decided = (command: Uint8Array) => {
    const key = command.join();
    const atUs = proposedUs.get(key);
    proposedUs.delete(key);
    if (atUs !== undefined) latenciesUs.push(nowUs - atUs);
  };
  const { finding } = runScript(
    scriptOf(slow, seed, delayLeastUs),
    {
      engine: {
        ...subject.engine,
        create: (start, settings, clocks) => {
          const engine = subject.engine.create(start, settings, clocks);
          if (start.id !== leader) return engine;
          return observeEffects(engine, ({ committed }) => {
            for (const { kind, data } of committed) if (kind === 'command') decided(data);
          });
        },
      },
      workload: { ...subject.workload, checkHistory: () => undefined },
    },
    {
      onInput: (atUs, node, _run, input) => {
        nowUs = atUs;
        if (node !== leader || input.type !== 'propose' || atUs < settledTicks * tickUs) return;
        for (const { data } of input.commands) proposedUs.set(data.join(), atUs);
      },
    },
  );
  return {
    decided: latenciesUs.length,
    medianMs: quantile(latenciesUs, 0.5) / 1000,
    p99Ms: quantile(latenciesUs, 0.99) / 1000,
    finding: finding === undefined ? undefined : `${finding.invariant}: ${finding.message}`,
  };
}

function scriptOf(slow: readonly NodeId[], seed: number, delayLeastUs: number): Script {
  const atUs = (settledTicks / 2) * tickUs;
  return {
    seed,
    nodes: 5,
    ticks,
    recovers: false,
    requestsMax: Number.MAX_SAFE_INTEGER,
    conditions: { ...conditions, delayLeastUs },
    steps: [
      { atUs: 2 * tickUs, fault: { type: 'campaign', node: leader } },
      ...slow.map(
        (node) =>
          ({
            atUs,
            fault: { type: 'slowNode', node, turnUs: slowTurnUs, forUs: ticks * tickUs },
          }) as const,
      ),
    ],
  };
}
