/** The whole nodes of one run, with the functions that clients, faults and checks share. */
import { type NodeId, Random } from '@synod/core';
import type { KvStateMachine } from '@synod/kv';
import type { RuntimeRule, RuntimeScript } from '@synod/simulator';
import { describeError, SimulatedNetwork, type World } from '@synod/simulator/internal';
import { pick } from '@synod/testing/simulation';
import type { EngineName, Parts } from '../simulation.js';
import { SimulatedNode, type Surroundings } from './simulated-node.js';

/** Time within which everything that a run waits for must happen, in virtual milliseconds. */
const patienceMs = 60_000;

/** A simulated cluster of whole nodes. */
export class NodeCluster implements Surroundings {
  readonly world: World;
  readonly engine: EngineName;
  readonly parts: Parts;
  readonly random: Random;
  readonly network: SimulatedNetwork;
  readonly founders: readonly { readonly id: NodeId; readonly address: string }[];
  readonly nodes: SimulatedNode[] = [];
  /** The members, according to the changes that were reported as complete. */
  members: readonly SimulatedNode[];
  onStore: (store: KvStateMachine) => void = () => undefined;

  constructor(world: World, { seed, nodes }: RuntimeScript, engine: EngineName, parts: Parts) {
    this.world = world;
    this.engine = engine;
    this.parts = parts;
    this.random = new Random(seed).fork('nodes');
    this.network = new SimulatedNetwork(world, this.random.fork('network'), {
      delayUs: pick(this.random, [100, 500, 3000]),
      lossRate: pick(this.random, [0, 0, 0.01]),
      laneBytesMax: 16 << 20,
      payloadBytesMax: 4 << 20,
      bytesPerMs: 100_000,
    });
    // As in the real transport, the node with the smaller id dials, and the other accepts only nodes that it knows.
    this.network.mayConnect = (...ids) => {
      const [dialer, listener] = ids.sort().map((id) => this.nodes.find((node) => node.id === id));
      return (
        dialer !== undefined &&
        listener?.peers.has(dialer.id) === true &&
        dialer.peers.get(listener.id) === listener.address
      );
    };
    this.members = Array.from({ length: nodes ?? pick(this.random, [3, 3, 3, 5]) }, () => this.createNode());
    this.founders = this.members.map(({ id, address }) => ({ id, address }));
  }

  /** The node that leads; the one with the highest term if there are several. */
  get leader(): SimulatedNode | undefined {
    const termOf = ({ running }: SimulatedNode) => running?.node.replica.status().engine.term ?? 0;
    return this.nodes
      .filter(({ running }) => running?.node.replica.isLeader)
      .sort((left, right) => termOf(right) - termOf(left))[0];
  }

  /** Creates a node with an empty disk and a new id. */
  createNode(): SimulatedNode {
    const node = new SimulatedNode(`n${this.nodes.length + 1}`, this);
    this.nodes.push(node);
    return node;
  }

  /** Lets a task run in the background. Its rejection ends the run. */
  spawn(task: Promise<unknown>): void {
    task.catch((error: unknown) => this.world.fail('no uncaught exception', describeError(error)));
  }

  /** Waits until `whyNot` returns no reason. If that takes too long, the rule is violated. */
  async until(rule: RuntimeRule, whyNot: () => string | undefined, limitMs = patienceMs): Promise<void> {
    const endMs = this.world.nowMs + limitMs;
    for (let reason = whyNot(); reason !== undefined; reason = whyNot()) {
      if (this.world.nowMs >= endMs) this.world.fail(rule, `after ${limitMs} ms, ${reason}`);
      await this.world.pause(20);
    }
  }
}
