/** Tests one situation once with real processes. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Network } from './network.js';
import type { NodeProcesses } from './node-processes.js';
import type { Situation } from './prediction.js';
import type { Writers } from './writers.js';

/** Length of a tick in milliseconds; the default of the nodes. */
const tickMs = 50;
/** Duration of the partition in ticks when nothing is committed; the same as in the simulator. */
const watchedTicks = 200;
/** Duration of the partition after the first commit. */
const afterFirstCommitMs = 1_000;
const warmUpMs = 500;
const fallBehindTicks = 8;

/** Result of a trial. */
export interface TrialResult {
  /**
   * Ticks from the cut to the first acknowledgement of a write that was sent after the cut; `undefined` if there was
   * none.
   */
  readonly ticks: number | undefined;
  /** Milliseconds from healing until all nodes had the same state again. */
  readonly healedMs: number;
}

/** Cuts the network, waits for an acknowledged write, and heals the network. */
export async function runTrial(
  situation: Situation,
  nodes: NodeProcesses,
  network: Network,
  writers: Writers,
): Promise<TrialResult> {
  const leader = await nodes.settled();
  const real = castOf(situation.leader, leader);
  writers.start();
  await sleep(warmUpMs);
  if (situation.behind !== undefined) {
    await network.cut(leader, real(situation.behind));
    await sleep(fallBehindTicks * tickMs);
  }
  const cutAt = performance.now();
  for (const [one, other] of situation.cuts) {
    await network.cut(real(one), real(other));
    await network.cut(real(other), real(one));
  }
  for (const [from, to] of situation.oneWay ?? []) await network.cut(real(from), real(to));
  // Cutting the links takes several system commands. Writes that were sent before the last command completed are
  // ignored.
  const completeAt = performance.now();
  const first = await firstAnswer(writers, completeAt, cutAt + watchedTicks * tickMs);
  if (first !== undefined) await sleep(afterFirstCommitMs);
  await writers.stop();
  const healedAt = performance.now();
  await network.heal();
  await nodes.settled();
  return {
    ticks: first === undefined ? undefined : (first - cutAt) / tickMs,
    healedMs: performance.now() - healedAt,
  };
}

/** Maps the node ids used in the situation to real nodes: swaps the situation's leader with the actual leader. */
function castOf(leader: string, leads: string): (id: string) => string {
  return (id) => (id === leader ? leads : id === leads ? leader : id);
}

async function firstAnswer(writers: Writers, after: number, until: number): Promise<number | undefined> {
  for (let seen = writers.acknowledged.length; performance.now() < until; await sleep(5)) {
    for (; seen < writers.acknowledged.length; seen++) {
      const write = writers.acknowledged[seen];
      if (write !== undefined && write.askedAt >= after) return write.answeredAt;
    }
  }
  return undefined;
}
