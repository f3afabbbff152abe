/** The nodes of a simulated cluster, with the functions that clients, operators and checks use. */
import type { EngineMessage, GroupId, NodeId, Random, StateMachine } from '@synod/core';
import { AppliedCommands, ThrowingCommands } from './applied-commands.js';
import { type ClusterOptions, drawClusterOptions } from './cluster-options.js';
import { type OpenReplica, RuntimeNode } from './runtime-node.js';
import {
  NoAnswerError,
  type RuntimeClient,
  type RuntimeSubject,
  type RuntimeWorkload,
} from './runtime-subject.js';
import { SimulatedNetwork } from './simulated-network.js';
import type { World } from './world.js';

/** A simulated cluster. */
export class RuntimeCluster {
  readonly world: World;
  readonly options: ClusterOptions;
  readonly network: SimulatedNetwork;
  readonly nodes: readonly RuntimeNode[];
  /** One workload for each group. */
  readonly workloads: readonly RuntimeWorkload<StateMachine<unknown>, unknown>[];
  /** The commands that were applied in each group. */
  readonly commands: readonly AppliedCommands[];
  readonly throwing = new ThrowingCommands();
  /** Highest ordinal that was assigned to a member; 0 before the first membership change. Ordinals are never reused. */
  lastOrdinal = 0;
  /** Virtual time until which clients start no new operations, in milliseconds. */
  quietUntilMs = 0;
  /** Whether the recovery phase has begun. */
  haveFaultsEnded = false;
  readonly #faults = new Set<() => void>();

  constructor(
    subject: RuntimeSubject<EngineMessage, StateMachine<unknown>, unknown>,
    world: World,
    random: Random,
    nodes?: number,
  ) {
    this.world = world;
    this.options = drawClusterOptions(random.fork('options'), nodes);
    // A real transport runs on TCP, which hides the loss of single packets.
    const pace =
      subject.transport === undefined ? this.options.network : { ...this.options.network, lossRate: 0 };
    this.network = new SimulatedNetwork(world, random.fork('network'), pace);
    const { founders, spares, groups } = this.options;
    this.commands = Array.from({ length: groups }, () => new AppliedCommands());
    this.workloads = Array.from({ length: groups }, (_, group) =>
      subject.createWorkload((rule, message) => world.fail(rule, `group ${group}: ${message}`)),
    );
    const parts = {
      subject,
      world,
      options: this.options,
      network: this.network,
      workloads: this.workloads,
      commands: this.commands,
      throwing: this.throwing,
    };
    this.nodes = [...founders, ...spares].map((id) => new RuntimeNode(id, random.fork(id), parts));
  }

  /** Ends all faults: every {@link RuntimeCluster.pause} resolves immediately. */
  endFaults(): void {
    this.haveFaultsEnded = true;
    const waiting = [...this.#faults];
    this.#faults.clear();
    for (const end of waiting) end();
  }

  /** Resolves after some virtual time, or when all faults end. */
  pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        this.#faults.delete(end);
        resolve();
      };
      this.#faults.add(end);
      this.world.after(delayMs * 1000, end);
    });
  }

  /** The founding members. */
  get founders(): readonly RuntimeNode[] {
    return this.nodes.slice(0, this.options.founders.length);
  }

  /** Returns a node. */
  node(id: NodeId): RuntimeNode | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  /** Returns the replica that leads a group; the one with the highest term if there are several. */
  leaderOf(group: GroupId): OpenReplica | undefined {
    let leader: OpenReplica | undefined;
    let greatest = -1;
    for (const { groups } of this.nodes) {
      const open = groups.get(group);
      if (open === undefined || !open.replica.isLeader) continue;
      const { role, term } = open.replica.status().engine;
      if (role !== 'leader' || term <= greatest) continue;
      leader = open;
      greatest = term;
    }
    return leader;
  }

  /** Creates a client of a group. */
  client(number: number, group: GroupId, random: Random): RuntimeClient<StateMachine<unknown>, unknown> {
    return {
      number,
      group,
      random,
      nodes: this.nodes.map(({ id }) => id).slice(0, this.options.founders.length),
      nowMs: () => this.world.nowMs,
      pause: (delayMs) => this.world.pause(delayMs),
      call: (id, run) => {
        const node = this.node(id);
        if (node === undefined) return Promise.reject(new NoAnswerError(id, 'none'));
        return node.call(group, random, ({ replica, machine }) => run(replica, machine));
      },
    };
  }
}
