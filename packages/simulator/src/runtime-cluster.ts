/** The nodes of a simulated cluster, with the functions that clients, operators and checks use. */
import type { LogIndex, Membership, NodeId, Random } from '@synod/core';
import { pick } from '@synod/testing/simulation';
import { AppliedCommands, ThrowingCommands } from './applied-commands.js';
import { type ClusterOptions, drawClusterOptions } from './cluster-options.js';
import { type MembershipStatus, type OpenNode, RuntimeNode, type Surroundings } from './runtime-node.js';
import {
  NoAnswerError,
  type RuntimeClient,
  type RuntimeSubject,
  type RuntimeWorkload,
} from './runtime-subject.js';
import { SimulatedAddresses } from './simulated-addresses.js';
import { SimulatedNetwork } from './simulated-network.js';
import type { World } from './world.js';

/** Timeouts of clients, in milliseconds. */
const timeoutChoicesMs = [200, 1000, 5000];

/** A simulated cluster. */
export class RuntimeCluster implements Surroundings {
  readonly subject: RuntimeSubject;
  readonly world: World;
  readonly options: ClusterOptions;
  readonly network: SimulatedNetwork;
  readonly addresses: SimulatedAddresses | undefined;
  readonly workload: RuntimeWorkload;
  commands = new AppliedCommands();
  readonly throwing = new ThrowingCommands();
  haveMembersChanged = false;
  /** The founding members, followed by the spare nodes. */
  readonly nodes: readonly RuntimeNode[];
  readonly founders: readonly RuntimeNode[];
  /** The members, according to the changes that were reported as complete. */
  members: readonly RuntimeNode[];
  /** The members that have no vote. */
  readonly learners = new Set<RuntimeNode>();
  /** The nodes reserved by membership changes in progress. Concurrent changes must involve different nodes. */
  readonly changing = new Set<RuntimeNode>();
  /** The nodes whose disks have damage that they have not repaired yet. */
  readonly damaged = new Set<RuntimeNode>();
  /** Virtual time until which clients start no new operations, in milliseconds. */
  quietUntilMs = 0;
  phase: RuntimeClient['phase'] = 'faults';
  readonly #faults = new Set<() => void>();
  /** The latest membership that any node has committed. */
  #committed: { readonly index: LogIndex; readonly membership: Membership } | undefined;
  #haveFaultsEnded = false;

  constructor(subject: RuntimeSubject, world: World, random: Random, nodes?: number) {
    this.subject = subject;
    this.world = world;
    this.options = drawClusterOptions(random.fork('options'), subject, nodes);
    const { founders, spares, network, hasAddresses } = this.options;
    this.network = new SimulatedNetwork(world, random.fork('network'), network);
    this.addresses = hasAddresses ? new SimulatedAddresses(this.network) : undefined;
    this.workload = subject.createWorkload((rule, message) => world.fail(rule, message));
    this.nodes = [...founders, ...spares].map((id) => new RuntimeNode(id, random.fork(id), this));
    this.founders = this.nodes.slice(0, founders.length);
    this.members = this.founders;
  }

  /** Whether a membership change is in progress. */
  get isChanging(): boolean {
    return this.changing.size > 0;
  }

  /** The members, including those whose removal is not committed yet. */
  get contacts(): readonly RuntimeNode[] {
    const committed = this.committedMembership()?.members ?? this.founders;
    return this.nodes.filter(
      (node) => this.members.includes(node) || committed.some(({ id }) => id === node.id),
    );
  }

  /** Whether the recovery phase has begun. */
  get haveFaultsEnded(): boolean {
    return this.#haveFaultsEnded;
  }

  /** Ends the faults that wait in {@link RuntimeCluster.pause}, which from now on resolves immediately. */
  endFaults(): void {
    this.#haveFaultsEnded = true;
    for (const end of this.#faults) end();
  }

  /** Resolves after some virtual time, or when all faults end. */
  pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#faults.add(resolve);
      this.world.after(this.#haveFaultsEnded ? 0 : delayMs * 1000, resolve);
    });
  }

  /** Returns a node. */
  node(id: NodeId | undefined): RuntimeNode | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  /** Records the membership of a replica, if it is committed. */
  noticeCommit({ membership, membershipIndex: index = 0, commitIndex }: MembershipStatus): void {
    if (index <= commitIndex && index > (this.#committed?.index ?? 0))
      this.#committed = { index, membership };
  }

  /** Returns the latest membership that any node has committed; `undefined` before the first change. */
  committedMembership(): Membership | undefined {
    return this.#committed?.membership;
  }

  /** Returns the replica that leads; the one with the highest term if there are several. */
  leader(): OpenNode | undefined {
    const termOf = ({ node }: OpenNode) => node.status().engine.term;
    return this.nodes
      .flatMap(({ open }) => open ?? [])
      .filter(({ node }) => node.isLeader)
      .sort((left, right) => termOf(right) - termOf(left))[0];
  }

  /** Creates a client. */
  client(number: number, random: Random): RuntimeClient {
    const cluster = this;
    return {
      number,
      random,
      get nodes() {
        return cluster.members.map(({ id }) => id);
      },
      get phase() {
        return cluster.phase;
      },
      nowMs: () => this.world.nowMs,
      pause: (delayMs) => this.world.pause(delayMs),
      call: (id, run) => {
        const target = this.node(id);
        if (target === undefined) return Promise.reject(new NoAnswerError(id, 'none'));
        const timeoutMs = this.options.isTuned ? pick(random, timeoutChoicesMs) : undefined;
        const outcome = target.call(({ node, machine }) => run(node, machine), timeoutMs);
        if (this.phase === 'healthy')
          outcome.catch((error: unknown) => {
            // Calls may fail at the one node that `disturb` stops. A stop of any other node fails the run by itself.
            if (target.state === 'up' && !(error instanceof NoAnswerError))
              this.world.fail('smooth failover', `a call at ${id} failed: ${String(error)}`);
          });
        return outcome;
      },
    };
  }
}
