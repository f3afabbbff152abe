/**
 * Simulates operators who change the members, replace nodes whose disks are lost, and add removed nodes again. They
 * send requests to the node that they believe to be the leader, and retry until all steps of a procedure are complete.
 */
import type { Member, Membership, NodeId } from '@synod/core';
import { isQuorum, isSame } from '../checks/membership-ledger.js';
import type { MembershipPlan, Target } from '../scripts/script.js';
import type { ChangeResult } from './applied-machine.js';
import type { SimulatedCluster } from './simulated-cluster.js';
import type { SimulatedNode } from './simulated-node.js';

/** Retry interval and time limit of a procedure (a sequence of membership changes), in microseconds. */
const retryUs = 700_000;
const procedureUs = 60_000_000;

/** Executes the membership changes of a script. */
export class Operator {
  readonly #cluster: SimulatedCluster;
  #isOver = false;

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  /** Ends all procedures. */
  end(): void {
    this.#isOver = true;
  }

  /** Sends one request to a node. */
  change(node: SimulatedNode, plan: MembershipPlan): boolean {
    const present = node.status()?.membership;
    if (present === undefined || !node.isResponsive) return false;
    const target = this.#targetOf(present, plan);
    if (!this.#isUsable(target)) return false;
    const request = { node: node.id, target };
    this.#cluster.requestedChanges.add(request);
    node.changeMembership({ target, admitLagging: plan.admitLagging }, (result) => {
      this.#cluster.requestedChanges.delete(request);
      this.#cluster.coverage.reach(describeResult(result));
      if (result === 'done') this.#afterRemoval(removedNodes(present, target), plan);
    });
    return true;
  }

  /** Replaces a node whose disk is lost: adds another node as a learner and then makes it a voter. */
  replace(lost: NodeId, by: NodeId): void {
    const admitLagging = false;
    const plans = [
      { voters: [], learners: [by], leave: [], admitLagging },
      { voters: [by], learners: [], leave: [lost], admitLagging },
    ];
    this.#runProcedure(plans, () => this.#cluster.coverage.reach('node replaced'));
  }

  /** Stops removed nodes or adds them again, as the script requires. By default, removed nodes keep running. */
  #afterRemoval(removed: readonly NodeId[], { stopUs, backAfterUs }: MembershipPlan): void {
    if (removed.length === 0 || this.#isOver) return;
    const { queue, coverage } = this.#cluster;
    // Stop the nodes in a separate event, because the node that answered is still processing its engine's output.
    if (stopUs !== undefined) queue.after(0, () => this.#stop(removed, stopUs));
    if (backAfterUs === undefined) return;
    const nothing = { voters: [], learners: [], leave: [], admitLagging: false };
    const back = [
      { ...nothing, learners: removed },
      { ...nothing, voters: removed },
    ];
    queue.after(backAfterUs, () => {
      if (this.#isOver) return;
      for (const node of this.#cluster.nodes)
        if (removed.includes(node.id) && node.state === 'down') node.start();
      this.#runProcedure(back, () => coverage.reach('removed nodes added again'));
    });
  }

  #stop(removed: readonly NodeId[], forUs: number): void {
    if (this.#isOver) return;
    for (const id of removed) {
      const node = this.#cluster.nodeAt(id);
      // The node may have been added again in the meantime.
      if (node?.state !== 'up' || this.#cluster.ledger.memberships.isMember(id)) continue;
      node.downUs = forUs;
      node.shutDown();
      this.#cluster.coverage.reach('removed node stopped');
    }
  }

  #runProcedure(plans: readonly MembershipPlan[], reached: () => void): void {
    const { queue } = this.#cluster;
    const untilUs = queue.nowUs + procedureUs;
    let done = 0;
    const attempt = () => {
      const plan = plans[done];
      if (plan === undefined) return reached();
      // Faults may prevent a change. The recovery phase checks that members answer each request, and end a joint
      // change.
      if (this.#isOver || queue.nowUs > untilUs) return;
      const leader = this.#cluster.nodeAt('leader');
      const present = leader?.status()?.membership;
      if (leader === undefined || present === undefined) return void queue.after(retryUs, attempt);
      if (isSame(present, this.#targetOf(present, plan))) {
        done++;
        return attempt();
      }
      if (present.outgoingVoters.length === 0) this.change(leader, plan);
      queue.after(retryUs, attempt);
    };
    attempt();
  }

  /** Whether a quorum of the new voters has intact disks. Operators would not choose a majority of lost nodes. */
  #isUsable(target: Membership): boolean {
    const { nodes } = this.#cluster;
    const isIntact = (id: NodeId) => nodes.some((node) => node.id === id && node.isIntact);
    return target.members.every(({ role }) => role !== 'voter') || isQuorum(target, isIntact);
  }

  /** Returns the result of applying a plan to `present`. A member's `ordinal` is the number in its id: 3 for n3. */
  #targetOf(present: Membership, { voters, learners, leave, flaw }: MembershipPlan): Membership {
    const roles = new Map<NodeId, Member['role']>();
    const removed = this.#named(leave);
    for (const { id, role } of present.members) if (!removed.includes(id)) roles.set(id, role);
    for (const id of this.#named(voters)) roles.set(id, 'voter');
    for (const id of this.#named(learners)) roles.set(id, 'learner');
    const members = [...roles].map(([id, role]): Member => ({ id, ordinal: Number(id.slice(1)), role }));
    members.sort((left, right) => left.ordinal - right.ordinal);
    const outgoingVoters = flaw === 'outgoing voters' ? members.map(({ id }) => id) : [];
    return { members: flaw === 'taken ordinal' ? renumbered(members) : members, outgoingVoters };
  }

  #named(targets: readonly Target[]): readonly NodeId[] {
    return targets.flatMap(
      (target) => this.#cluster.nodeAt(target)?.id ?? (target === 'leader' ? [] : target),
    );
  }
}

function describeResult(result: ChangeResult): string {
  if (typeof result === 'object') return `membership change refused: ${result.refused}`;
  return result === 'done' ? 'membership change completed' : 'membership change with unknown outcome';
}

function removedNodes(before: Membership, after: Membership): readonly NodeId[] {
  const stays = (id: NodeId) => after.members.some((member) => member.id === id);
  return before.members.map(({ id }) => id).filter((id) => !stays(id));
}

/** Makes a request invalid on purpose: adds 1 to every ordinal, so that no member keeps its own. */
function renumbered(members: readonly Member[]): readonly Member[] {
  return members.map((member) => ({ ...member, ordinal: member.ordinal + 1 }));
}
