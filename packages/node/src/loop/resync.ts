/**
 * An operator's repairs of different states: replacing a follower's state with a snapshot from the leader, and choosing
 * a state when no majority agrees.
 *
 * A voter that has not been compared could still confirm the follower's state, but only as long as the follower has it.
 * So a replacement needs a new comparison in which a majority confirms the leader's state, or all voters take part. The engine
 * drops the request at an election, so a leader that was not compared cannot answer it.
 */

import {
  type EngineKind,
  InvalidArgumentError,
  type LogIndex,
  type NodeId,
  SynodError,
  votersOf,
} from '@synod/core';
import type { Divergence } from '../applying/divergence.js';
import type { StateCheck } from '../applying/state-check.js';
import { majorityDigest, verdictOf } from '../applying/verdict.js';
import type { Retries } from '../calls/retries.js';
import { NotReadyError } from '../contracts/errors.js';
import type { Platform } from '../contracts/platform.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { Lifecycle } from '../shared-parts/lifecycle.js';
import type { LocalCalls } from './local-calls.js';

interface Dependencies {
  readonly lifecycle: Lifecycle;
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
  readonly calls: LocalCalls;
  readonly stateCheck: StateCheck;
  readonly divergence: Divergence;
}

interface Requester {
  readonly id: NodeId;
  readonly engine: EngineKind;
  readonly platform: Platform;
}

/** Time limit for the comparison, in milliseconds. A gateway waits two seconds for the answer. */
const waitMsMax = 1500;

/** Time between two requests for a comparison, in milliseconds. */
const pauseMs = 100;

const noLeader = 'no other node is the leader: check that a majority of the voters is running, and try again';
const notCompared = 'the nodes have not compared their current states yet: try again';

/**
 * Has the states compared, and then asks the engine for a snapshot from the leader.
 *
 * @throws NotReadyError on the leader, or when no leader is known or no comparison allows that within the time limit.
 * @throws SynodError `UNSUPPORTED` with Multi-Paxos.
 */
export async function resync(
  deps: Dependencies,
  { id, engine, platform }: Requester,
  retries: Retries,
): Promise<void> {
  if (engine === 'paxos') {
    const message = `${id} uses Multi-Paxos, which cannot request a snapshot: follow "When replicas hold different states" in the guide "Troubleshooting"`;
    throw new SynodError({ code: 'UNSUPPORTED', message });
  }
  const { lifecycle, driver, applied, calls, stateCheck } = deps;
  const { clock, transport } = platform;
  // Equal commands cannot confirm a state, so there is no reason to wait for them unless they have differed.
  const mustCompare = stateCheck.comparesStates || applied.divergence !== undefined;
  // A comparison must cover all that is committed. After a restart, the node may not know yet how much that is.
  const indexMin = Math.max(driver.status().commitIndex, applied.divergence?.index ?? 0);
  const endMs = clock.now() + waitMsMax;
  for (; lifecycle.isRunning; await retries.pause(pauseMs)) {
    const { leader } = driver;
    if (leader === id)
      throw new NotReadyError(
        `${id} is the leader, which cannot request a snapshot from itself: try again when another node is leader`,
      );
    let obstacle = leader === undefined ? noLeader : undefined;
    if (leader !== undefined && mustCompare)
      obstacle = findObstacle(deps, leader, indexMin, transport.connected());
    if (obstacle === undefined) return driver.step({ type: 'requestSnapshot' });
    if (clock.now() >= endMs) throw new NotReadyError(`the state was not replaced, because ${obstacle}`);
    stateCheck.requestComparison();
  }
  throw calls.refusal();
}

/**
 * Has the states compared, and then declares the state of this node correct. Implements `ClusterNode.keepState`.
 *
 * @throws NotReadyError when there is no comparison within the time limit.
 * @throws InvalidArgumentError on a learner, or when a majority has another state.
 */
export async function keepState(
  { lifecycle, driver, applied, calls, stateCheck, divergence }: Dependencies,
  { id, platform: { clock } }: Requester,
  retries: Retries,
): Promise<void> {
  const endMs = clock.now() + waitMsMax;
  for (; lifecycle.isRunning; await retries.pause(pauseMs)) {
    if (applied.divergence === undefined) return;
    const voters = votersOf(driver.members.membership);
    if (!voters.includes(id))
      throw new InvalidArgumentError(`${id} is not a voter: choose one of ${voters.join(', ')}`);
    if (!stateCheck.canCompare && applied.index >= applied.divergence.index) return divergence.end();
    const { comparison } = stateCheck;
    if (comparison?.isEvaluated && comparison.index >= applied.divergence.index) {
      const ofMajority = majorityDigest(comparison, voters);
      if (ofMajority !== undefined && ofMajority !== comparison.digests.get(id))
        throw new InvalidArgumentError(
          `the state of ${id} cannot be kept, because a majority of the voters agrees on another one: repair ${id} instead`,
        );
      stateCheck.choose();
      if (applied.divergence === undefined) return;
    }
    if (clock.now() >= endMs)
      throw new NotReadyError(
        `the state was not kept, because ${driver.leader === undefined ? noLeader : notCompared}`,
      );
    stateCheck.requestComparison();
  }
  throw calls.refusal();
}

/** Returns why the leader's state must not replace that of this node, and what to do; `undefined` if it may. */
function findObstacle(
  { driver, stateCheck: { comparison } }: Dependencies,
  leader: NodeId,
  indexMin: LogIndex,
  connected: readonly NodeId[],
): string | undefined {
  const { id } = driver.status();
  if (comparison === undefined) return notCompared;
  const { index, digests, standings } = comparison;
  const voters = votersOf(driver.members.membership);
  const missing = voters.filter((voter) => !digests.has(voter));
  const ofMajority = majorityDigest(comparison, voters);
  if (ofMajority === undefined && missing.length > 0)
    return missing.includes(id) ? notCompared : describeMissing(missing, connected, leader);
  if (index < indexMin || !digests.has(leader)) return notCompared;
  const haveAllDiverged = voters.every((voter) => standings.get(voter) === 'diverged');
  if (haveAllDiverged || verdictOf(comparison, voters).type === 'disputed')
    return 'no majority agrees on a state: choose one with "synod resync --keep" (node.keepState()) first';
  if (ofMajority === undefined ? standings.get(leader) === 'diverged' : ofMajority !== digests.get(leader))
    return `the state of the leader ${leader} differs from that of the majority: try again when another node is leader`;
  return undefined;
}

/** Says what to do about voters without a digest. One that is connected must not be removed, because it may only lag. */
function describeMissing(missing: readonly NodeId[], connected: readonly NodeId[], leader: NodeId): string {
  const absent = missing.filter((voter) => !connected.includes(voter));
  const named = absent.length > 0 ? absent : missing;
  const [voters, each] =
    named.length === 1
      ? [`voter ${named[0]} has`, 'that voter']
      : [`voters ${named.join(', ')} have`, 'each of them'];
  const remedy =
    absent.length > 0
      ? `start ${each} or restore its connection to this node. Remove it only if it is lost for good ("synod member remove ${absent[0]}")`
      : `${each} is connected, so let it catch up, and pause the writes if necessary`;
  return `${voters} not been compared, and no majority has confirmed the state of the leader ${leader}: ${remedy}. Then try again`;
}
