/**
 * Gives some voters a wrong state, and lets an operator try to remove all the other voters. The diverged voters then
 * become a majority, which must not confirm its own state.
 */
import { type NodeId, type Random, votersOf } from '@synod/core';
import { type NodeEvent, StateDivergedError } from '@synod/node';
import { openInternalNode } from '@synod/node/internal';
import { pick } from '@synod/testing/simulation';
import { codeOf } from '../change-members.js';
import type { RuntimeCluster } from '../runtime-cluster.js';
import type { RuntimeNode } from '../runtime-node.js';
import type { RuntimeSubject } from '../runtime-subject.js';

/** What the operator works with. */
interface Round {
  /** At least three voters, in a random order. */
  readonly voters: readonly RuntimeNode[];
  readonly random: Random;
  /** May inject a fault. */
  readonly beforeRequest: () => void;
}

/** Time in which every node takes part in a comparison of the states, in virtual milliseconds. */
const comparedWithinMs = 12_000;
/** Time between two checks of the voters, in virtual milliseconds. */
const checkMs = 50;
const requestMs = 3000;

/**
 * The nodes whose state is wrong. They all report the same wrong digest, also after a restart, until a peer's snapshot
 * has replaced their state. Their answers stay right, because clients could otherwise see the fault before a comparison.
 */
export class WrongStates {
  readonly ids = new Set<NodeId>();

  /** Returns a subject whose nodes report such digests. */
  injectInto<Subject extends Pick<RuntimeSubject, 'openNode'>>(subject: Subject): Subject {
    const openNode: typeof openInternalNode = (options, ...rest) => {
      const { id, machine, onEvent } = options;
      const rightDigest = machine.digest?.bind(machine);
      if (rightDigest !== undefined)
        Object.assign(machine, { digest: () => (this.ids.has(id) ? `not ${rightDigest()}` : rightDigest()) });
      let hasReceivedSnapshot = false;
      const follow = (event: NodeEvent) => {
        hasReceivedSnapshot ||= event.event.type === 'snapshotReceiveStarted';
        if (hasReceivedSnapshot && event.event.type === 'snapshotRestored') this.ids.delete(id);
        onEvent?.(event);
      };
      return (subject.openNode ?? openInternalNode)({ ...options, onEvent: follow }, ...rest);
    };
    return { ...subject, openNode };
  }
}

/** Runs the round `divergence`. At its end, the cause is fixed, and the diverged nodes are restarted. */
export async function removeCorrectVoters(
  cluster: RuntimeCluster,
  { ids }: WrongStates,
  { voters, random, beforeRequest }: Round,
): Promise<void> {
  const { world, network } = cluster;
  const wrong = voters.slice(0, (voters.length - 1) >> 1);
  const correct = voters.slice(wrong.length);
  // Lost digests would delay the detection without a limit.
  network.endLoss();
  for (const { id } of wrong) ids.add(id);
  const isUndetected = ({ id, machine }: RuntimeNode) =>
    ids.has(id) && !machine.disk.incarnations?.marks.has('diverged');
  const whyUndetected = () => wrong.some(isUndetected) && 'a wrong state was not detected';
  await world.until('wrong states stay out', whyUndetected, 3 * comparedWithinMs);

  let isChecking = true;
  const checkRepeatedly = async () => {
    for (; isChecking; await world.pause(checkMs)) checkVoters(cluster, correct, ids);
  };
  world.spawn(checkRepeatedly());
  for (const { id } of correct) {
    beforeRequest();
    const request = pick(random, [
      { type: 'remove', id },
      { type: 'set', id, role: 'learner' },
    ] as const);
    const outcome = await pick(random, wrong)
      .call(({ node }) => node.members.execute(request, requestMs))
      .catch(codeOf);
    world.log(id, () => `OPERATOR ${JSON.stringify(request)} gets ${JSON.stringify(outcome)}`);
    if (outcome === 'INVALID_ARGUMENT') world.reach('last correct voter kept');
  }
  await world.pause(comparedWithinMs);
  isChecking = false;

  ids.clear();
  for (const node of wrong) node.crash();
  await Promise.all(wrong.map((node) => node.start()));
}

function checkVoters(
  cluster: RuntimeCluster,
  correct: readonly RuntimeNode[],
  wrong: ReadonlySet<NodeId>,
): void {
  const fail = (message: string) => cluster.world.fail('wrong states stay out', message);
  for (const id of wrong) {
    const running = cluster.node(id)?.running;
    if (running !== undefined && running.divergence === undefined) fail(`${id} serves its wrong state again`);
  }
  const membership = cluster.committedMembership();
  const voters = membership === undefined ? correct.map(({ id }) => id) : votersOf(membership);
  if (voters.every((id) => wrong.has(id)))
    fail(`the voters are ${voters.join(', ')}, whose states are wrong`);
  for (const { id, running } of correct)
    if (voters.includes(id) && running?.divergence instanceof StateDivergedError)
      fail(`${id} is marked as diverged, although its state is correct`);
}
