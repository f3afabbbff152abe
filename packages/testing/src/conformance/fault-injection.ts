/**
 * Fault injection runs for engines: random loss, duplication and reordering of messages, one-way partitions, crashes
 * that lose unsaved work, slow disks, and optionally membership changes, leadership transfers and leases. After every
 * step the safety properties must hold (Raft figure 3; Paxos Made Simple §2.1), and every read must see what was
 * applied before the read was requested. Each run can be reproduced from its seed.
 */

import {
  type EngineMessage,
  encodeUtf8,
  type LogIndex,
  type Member,
  type NodeId,
  Random,
  type ReadMode,
  type Term,
} from '@synod/core';
import { parseKnown } from '@synod/core/toolkit';
import { assert } from '../stepped/contract-check.js';
import type { SteppedCluster } from '../stepped/stepped-cluster.js';

/** Options of a fault injection run. */
export interface FaultInjection<Message extends EngineMessage> {
  /** Creates the cluster, with its checks on. May draw its limits from `random`. */
  readonly create: (nodes: FaultedNodes) => SteppedCluster<Message>;
  /** Number of random steps before the recovery phase. Default 3000. */
  readonly steps?: number;
  /** Whether a majority may be down at the same time. Default `false`: at most a minority is down. */
  readonly majorityCrashes?: boolean;
  /** What an operator does during the run. Every operator also forces elections. Default: there is no operator. */
  readonly operator?: { readonly changes?: boolean; readonly transfers?: boolean };
  /** Whether the run includes lease reads. All clocks then run equally fast. */
  readonly leases?: boolean;
  /** Chooses the mode of the reads that do not use a lease. Default: always `index`. */
  readonly readMode?: (random: Random) => ReadMode;
}

/** The nodes of a run. */
export interface FaultedNodes {
  /** The founding members. */
  readonly ids: readonly NodeId[];
  /** Nodes that may become members. */
  readonly spare: readonly NodeId[];
  readonly seed: number;
  readonly random: Random;
}

/** Statistics of a run, with which a test can check that the run made progress and did not pass trivially. */
export interface FaultInjectionResult {
  /** Number of committed entries. */
  readonly commits: number;
  /** Number of terms with a leader. */
  readonly leaderTerms: number;
  /** Number of applied membership entries. */
  readonly memberships: number;
  /** Number of completed leadership transfers. */
  readonly transfers: number;
  /** Number of answered reads, by mode. */
  readonly reads: Readonly<Record<ReadMode, number>>;
  /** Fingerprints of all nodes every 500 steps. */
  readonly trace: string;
}

/**
 * Injects faults into a new cluster, then removes them all: the cluster must converge.
 *
 * @throws ConformanceError or InvariantViolation when a property does not hold.
 */
export function injectFaults<Message extends EngineMessage>(
  seed: number,
  options: FaultInjection<Message>,
): FaultInjectionResult {
  parseKnown(options, 'options', ['create', 'steps', 'majorityCrashes', 'operator', 'leases', 'readMode']);
  return new FaultRun(seed, options).run();
}

class FaultRun<Message extends EngineMessage> {
  readonly #options: FaultInjection<Message>;
  readonly #random: Random;
  readonly #voters: readonly NodeId[];
  readonly #nodes: readonly NodeId[];
  readonly #cluster: SteppedCluster<Message>;
  readonly #safety = new SafetyCheck();
  readonly #loss: number;
  readonly #repetition: number;
  /** Nodes that have not been ticked yet in this round. Used only when all clocks run equally fast. */
  #due: NodeId[] = [];
  #proposals = 0;

  constructor(seed: number, options: FaultInjection<Message>) {
    const random = new Random(seed);
    const ids = ['n1', 'n2', 'n3', 'n4', 'n5'].slice(0, random.chance(0.5) ? 3 : 5);
    const spare = options.operator?.changes === true ? ['n6', 'n7'] : [];
    this.#options = options;
    this.#random = random;
    this.#voters = ids;
    this.#nodes = [...ids, ...spare];
    this.#cluster = options.create({ ids, spare, seed, random });
    this.#cluster.autoSave = false;
    this.#loss = random.float() * 0.3;
    this.#repetition = random.float() * 0.3;
  }

  run(): FaultInjectionResult {
    const { steps = 3000 } = this.#options;
    let trace = '';
    for (let step = 0; step < steps; step++) {
      this.#act(step);
      this.#safety.check(this.#cluster);
      if (step % 500 === 0)
        trace += this.#nodes.map((id) => this.#cluster.node(id).engine.fingerprint()).join();
    }
    this.#recover();
    return { ...this.#safety.result(), trace };
  }

  #act(step: number): void {
    const cluster = this.#cluster;
    const random = this.#random;
    const id = this.#anyNode();
    const dice = random.float();
    if (dice < 0.35) cluster.step(this.#options.leases === true ? this.#nextDue() : id, { type: 'tick' });
    else if (dice < 0.75) this.#deliverOne();
    else if (dice < 0.88) random.chance(0.5) ? cluster.save(id) : cluster.node(id).saveOldest();
    else if (dice < 0.94) {
      const proposal = ++this.#proposals;
      cluster.step(id, { type: 'propose', commands: [{ proposal, data: encodeUtf8(`${proposal}`) }] });
    } else if (dice < 0.95) this.#read(id, step);
    else if (dice < 0.96) this.#crashOrRestart(id);
    else if (dice < 0.97) random.chance(0.5) ? cluster.heal() : cluster.cut(id, this.#anyNode());
    else if (dice < 0.98) cluster.snapshot(id);
    else if (dice < 0.99 || this.#options.operator === undefined)
      cluster.step(id, { type: 'peerUnreachable', peer: this.#anyNode() });
    else this.#operate(++this.#proposals);
  }

  #anyNode(): NodeId {
    return this.#nodes[this.#random.integer(0, this.#nodes.length)] ?? 'n1';
  }

  /** Returns the next node to tick: each gets one tick per round, in a random order. */
  #nextDue(): NodeId {
    if (this.#due.length === 0) this.#due = [...this.#nodes];
    return this.#due.splice(this.#random.integer(0, this.#due.length), 1)[0] ?? '';
  }

  #deliverOne(): void {
    const cluster = this.#cluster;
    if (cluster.network.length === 0) return;
    const position = this.#random.integer(0, Math.min(cluster.network.length, 30));
    const message = cluster.network[position];
    if (message === undefined) return;
    if (!this.#random.chance(this.#repetition)) cluster.network.splice(position, 1);
    if (cluster.network.length > 2000) for (const old of cluster.network.splice(0, 1000)) cluster.lose(old);
    if (this.#random.chance(this.#loss)) cluster.lose(message);
    else cluster.deliver(message);
  }

  #read(id: NodeId, context: number): void {
    const { leases, readMode } = this.#options;
    const byLease = leases === true && this.#random.chance(0.7);
    const mode = byLease ? 'lease' : (readMode?.(this.#random) ?? 'index');
    const reader = byLease ? (this.#anyLeader() ?? id) : id;
    this.#safety.requested(context, mode);
    this.#cluster.step(reader, { type: 'read', context, mode });
  }

  #anyLeader(): NodeId | undefined {
    const leaders = this.#cluster.leaders();
    return leaders.length === 0 ? undefined : leaders[this.#random.integer(0, leaders.length)];
  }

  #crashOrRestart(id: NodeId): void {
    const cluster = this.#cluster;
    const node = cluster.node(id);
    if (!node.up) return node.restart();
    const down = [...cluster.nodes.values()].filter(({ up }) => !up);
    const isMinority = down.length + 1 <= Math.floor((this.#voters.length - 1) / 2);
    if (this.#options.majorityCrashes === true) {
      // Nodes restart three times as often as they crash. Otherwise a majority would be down most of the time.
      if (!this.#random.chance(1 / 3)) return;
    } else if (!isMinority) return;
    // The disk completes some of the pending writes, in order; the others are lost.
    while (node.unsaved.length > 0 && this.#random.chance(0.5)) node.saveOldest();
    const messages = cluster.network;
    cluster.crash(id);
    cluster.network = messages; // Messages that the node had sent may still arrive.
  }

  /** Acts as an operator: changes members, transfers the leadership, or forces an election. */
  #operate(proposal: number): void {
    const { changes, transfers } = this.#options.operator ?? {};
    const random = this.#random;
    const leader = this.#anyLeader();
    if (leader === undefined || random.chance(0.1)) {
      this.#cluster.step(this.#anyNode(), { type: 'campaign' });
    } else if (changes === true && random.chance(0.6)) {
      const target = { members: this.#drawMembers(), outgoingVoters: [] };
      const change = { target, admitLagging: random.chance(0.7) };
      this.#cluster.step(leader, { type: 'changeMembership', change, proposal });
    } else if (transfers === true) {
      const to = this.#anyNode();
      this.#cluster.step(
        leader,
        random.chance(0.3) ? { type: 'transferLeadership' } : { type: 'transferLeadership', to },
      );
    }
  }

  #drawMembers(): readonly Member[] {
    const members: Member[] = [];
    for (const id of this.#nodes) {
      const dice = this.#random.float();
      if (dice < 0.65)
        members.push({ id, ordinal: Number(id.slice(1)), role: dice < 0.5 ? 'voter' : 'learner' });
    }
    return members;
  }

  /** Removes all faults and checks that the cluster converges. */
  #recover(): void {
    const cluster = this.#cluster;
    cluster.heal();
    for (const node of cluster.nodes.values()) if (!node.up) node.restart();
    cluster.autoSave = true;
    for (const id of cluster.nodes.keys()) cluster.save(id);
    cluster.deliverAll();
    cluster.tick(120);
    this.#safety.check(cluster);
    const [leader] = cluster.leaders();
    assert(leader !== undefined, 'a cluster without faults elects a leader');
    cluster.propose(leader, 'last');
    cluster.tick(20);
    this.#safety.check(cluster);
    const { membership, term } = cluster.node(leader).engine.status();
    assert(membership.outgoingVoters.length === 0, 'a cluster without faults completes a membership change');
    const members = membership.members.map(({ id }) => cluster.node(id));
    const machines = new Set(members.map((node) => node.machineIndex));
    assert(machines.size === 1, `a cluster without faults converges: ${[...machines].join()}`);
    cluster.tick(100);
    assert(cluster.node(leader).term === term, 'removed nodes do not disrupt a cluster without faults');
  }
}

/** Checks reads and events, and counts what happened. The cluster checks the other safety properties itself. */
class SafetyCheck {
  readonly #leaderTerms = new Set<Term>();
  readonly #requested = new Map<number, { readonly mode: ReadMode; readonly least: LogIndex }>();
  readonly #memberships = new Set<LogIndex>();
  readonly #reads = { index: 0, lease: 0, quorum: 0 };
  #highest = 0;
  #transfers = 0;

  requested(context: number, mode: ReadMode): void {
    this.#requested.set(context, { mode, least: this.#highest });
  }

  check<Message extends EngineMessage>(cluster: SteppedCluster<Message>): void {
    for (const node of cluster.nodes.values()) {
      if (!node.up) continue;
      for (const event of node.events) {
        assert(event.type !== 'dataLossFound', 'no engine reports data loss without data loss');
        if (event.type === 'transferEnded' && !event.stillLeads) this.#transfers++;
        if (event.type === 'roleChanged' && event.to === 'leader') this.#leaderTerms.add(event.term);
      }
      node.events = [];
      if (node.reads.size > 0) this.#checkReads(node.reads);
      for (const { index, kind } of node.applied) {
        if (kind === 'membership') this.#memberships.add(index);
        this.#highest = Math.max(this.#highest, index);
      }
      node.applied = [];
    }
  }

  #checkReads(reads: Map<number, LogIndex>): void {
    for (const [context, index] of reads) {
      const request = this.#requested.get(context);
      assert(request !== undefined, `only requested reads are answered, not ${context}`);
      const { mode, least } = request;
      assert(
        index >= least,
        `a read of mode ${mode} sees index ${index}, though ${least} was applied before it was requested`,
      );
      this.#reads[mode]++;
    }
    reads.clear();
  }

  result(): Omit<FaultInjectionResult, 'trace'> {
    return {
      commits: this.#highest,
      leaderTerms: this.#leaderTerms.size,
      memberships: this.#memberships.size,
      transfers: this.#transfers,
      reads: this.#reads,
    };
  }
}
