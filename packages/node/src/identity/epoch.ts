/**
 * Epochs tell two histories apart that have the same cluster name, token and node ids. A recovery draws a new epoch. A
 * cluster that is founded takes its epoch from the incarnation of its first founder, once that founder is admitted: only
 * one incarnation of a node is ever admitted, so the founders need no agreement. The other nodes know only the beginning
 * of the epoch until they learn the rest from any peer.
 *
 * docs/guide/epochs.md explains how the checks in this folder work together.
 */
import type { Epoch, HelloRefusal, Incarnation, NodeId } from '@synod/core';

/** The beginning of the epoch of every cluster that is founded empty. */
export const foundedEpoch: Epoch = '0';

/** Number of hexadecimal digits in the random part of a complete epoch. */
export const epochDigits = 16;

/** Name of the mark with the beginning of the epoch, in a storage that was given a state before its first start. */
export const seededEpochMark = 'seeded-epoch';

/** Fills up the beginning of an epoch with digits of the first founder's incarnation. */
export function completeEpoch(beginning: Epoch, incarnation: Incarnation): Epoch {
  const [recoveries, digits = ''] = beginning.split('-');
  return `${recoveries}-${(digits + incarnation).slice(0, epochDigits)}`;
}

/** Returns the number of recoveries that have led to an epoch; 0 for a cluster that was founded empty. */
export function recoveriesOf(epoch: Epoch): number {
  return Number.parseInt(epoch, 10);
}

/** Returns whether two nodes are known to have different histories. A node with an empty storage has no epoch yet. */
export function epochsDiffer(one: Epoch | undefined, other: Epoch | undefined): boolean {
  if (one === undefined || other === undefined) return false;
  return !one.startsWith(other) && !other.startsWith(one);
}

/** A node and its epoch. */
interface NodeEpoch {
  readonly id: NodeId;
  readonly epoch?: Epoch | undefined;
}

/** Returns the refusal of a peer that belongs to another epoch; otherwise `undefined`. */
export function epochRefusal(own: NodeEpoch, peer: NodeEpoch): HelloRefusal | undefined {
  if (!epochsDiffer(own.epoch, peer.epoch)) return undefined;
  return {
    code: 'WRONG_EPOCH',
    reason:
      `${peer.id} belongs to epoch ${peer.epoch}, but ${own.id} to epoch ${own.epoch}: one cluster was restored or ` +
      'recovered, or they were founded separately. Check the addresses. To repair one member, replace it',
  };
}
