/** A simulated cluster of single-decree Paxos nodes that checks their safety. */
import { createMembership, type NodeId } from '@synod/core';
import {
  type QuorumRule,
  type SingleDecreeEffects,
  type SingleDecreeMessage,
  type SingleDecreeOptions,
  SingleDecreePaxos,
  type SingleDecreeSave,
  singleDecreeMessageCodec,
} from '../src/index.js';
import { SimulatedCluster } from './simulated-cluster.js';

/** A cluster of single-decree Paxos nodes with random faults. */
export class SingleDecreeCluster {
  readonly cluster: SimulatedCluster<
    SingleDecreeMessage,
    SingleDecreeSave,
    SingleDecreeEffects,
    SingleDecreePaxos
  >;
  readonly ids: readonly NodeId[];
  /** Proposed values. */
  readonly proposed = new Set<number>();
  /** The value of every reported decision. */
  readonly decisions: number[] = [];
  /** Number of reports that no value is chosen. */
  unchosen = 0;
  #openLearns = new Map<NodeId, boolean>();

  constructor(seed: number | string, nodes: number, quorums: QuorumRule = { type: 'majority' }) {
    this.ids = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
    const membership = createMembership(this.ids);
    this.cluster = new SimulatedCluster(seed, {
      ids: this.ids,
      codec: singleDecreeMessageCodec,
      create: (id, disk) => {
        const recovered = disk.at(-1)?.record;
        const options: SingleDecreeOptions = { id, membership, quorums, seed: `${seed} ${id}` };
        return new SingleDecreePaxos(recovered === undefined ? options : { ...options, recovered });
      },
      onEffects: (id, effects) => {
        for (const outcome of effects.outcomes) {
          if (outcome.type === 'decided') this.decisions.push(outcome.value[0] ?? -1);
          else this.#seeNothing(id);
        }
        return effects;
      },
      onCrash: (id) => this.#openLearns.delete(id),
    });
  }

  propose(id: NodeId, value: number): void {
    this.proposed.add(value);
    this.cluster.run(id, (node) => node.step({ type: 'propose', value: Uint8Array.of(value) }));
  }

  /** Requests the chosen value, and records whether a decision was already known at the time of the first request. */
  learn(id: NodeId): void {
    this.#openLearns.set(id, (this.#openLearns.get(id) ?? false) || this.decisions.length > 0);
    this.cluster.run(id, (node) => node.step({ type: 'learn' }));
  }

  /** Checks the safety properties. */
  check(): void {
    const different = new Set(this.decisions);
    if (different.size > 1) throw new Error(`agreement: ${[...different].join(' and ')} were decided`);
    for (const value of different) if (!this.proposed.has(value)) throw new Error(`nobody proposed ${value}`);
  }

  #seeNothing(id: NodeId): void {
    this.unchosen++;
    const wasDecided = this.#openLearns.get(id) ?? false;
    this.#openLearns.delete(id);
    if (wasDecided) throw new Error(`${id} was told that no value is chosen although a decision was known`);
  }
}
