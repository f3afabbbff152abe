/** Finds the first step at which replicas have different values for one log index. */
import type { LogIndex, NodeId } from '@synod/core';
import { formatCount } from '../formatting.js';

/** A step in the recording of a node, with the time of that node's clock. */
export interface RecordedPlace {
  readonly node: NodeId;
  readonly step: number;
  readonly atUs: number;
}

/** A difference, and the step at which it appears. */
export interface Difference extends RecordedPlace {
  readonly text: string;
}

/** Compares one kind of value. Values can be added in any order. */
export class Comparison {
  /** The difference at the lowest index. */
  difference: (Difference & { readonly index: LogIndex }) | undefined;
  /** Number of values that were compared with another node's value. */
  count = 0;
  readonly #noun: string;
  readonly #earliest = new Map<LogIndex, { readonly value: string; readonly place: RecordedPlace }>();

  /** @param noun - Plural name of the values, for the text of the difference. */
  constructor(noun: string) {
    this.#noun = noun;
  }

  /** Adds the value that a node had for an index. */
  add(index: LogIndex, value: string, place: RecordedPlace): void {
    const known = this.#earliest.get(index);
    if (known === undefined || place.atUs < known.place.atUs) this.#earliest.set(index, { value, place });
    if (known === undefined) return;
    const isSameNode = known.place.node === place.node;
    if (!isSameNode) this.count++;
    if (known.value === value) return;
    const later = place.atUs < known.place.atUs ? known.place : place;
    const first = this.difference;
    if (first !== undefined && (index - first.index || later.atUs - first.atUs) >= 0) return;
    const nodes = isSameNode ? `Two runs of ${place.node}` : `${known.place.node} and ${place.node}`;
    this.difference = {
      index,
      text: `${nodes} have different ${this.#noun} at index ${formatCount(index)}.`,
      ...later,
    };
  }
}
