/**
 * Measures the commit latency of a leader in virtual time while some followers are slow, to compare quorum sizes
 * (Howard, Malkhi and Spiegelman, Flexible Paxos, 2016).
 */
import type { EngineMessage, NodeId } from '@synod/core';
import { type Conditions, runScript, type Script } from '@synod/testing/simulation';
import { quantile } from '../../measuring.js';
import { observeEffects, type SimulationSubject } from '../engine-subjects.js';

/** Result of one run. */
export interface CommitLatency {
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

/**
 * Measures a group of five nodes whose first node is the leader.
 *
 * @param subject - The engine and its state machine.
 * @param slow - The slow followers.
 * @param seed - Seed of the run.
 * @param delayLeastUs - Minimum delay of a message in microseconds.
 */
export function measureCommitLatency<Message extends EngineMessage>(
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
