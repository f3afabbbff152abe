/**
 * Epochs tell two histories apart that have the same cluster name, token and node ids. A recovery draws a new epoch. A
 * cluster that is founded takes its epoch from the incarnation of its first founder, once that founder is admitted: only
 * one incarnation of a node is ever admitted, so the founders need no agreement. The other nodes learn it from any peer.
 *
 * docs/guide/epochs.md explains how the checks in this folder work together.
 */
import type { Epoch, HelloRefusal, Incarnation, NodeId } from '@synod/core';

/** Epoch of a node that is admitted to a founded cluster, but has not learned the random part yet. */
export const incompleteEpoch: Epoch = '0';

/** Number of hexadecimal digits in the random part. */
const digits = 16;

/** Returns the epoch of a cluster whose first founder has the given incarnation. */
export function foundingEpoch(incarnation: Incarnation): Epoch {
  return `0-${incarnation.slice(0, digits)}`;
}

/**
 * Returns a new epoch for a recovery.
 *
 * @param previous - Epoch that the data comes from, if it is known.
 */
export function nextEpoch(previous: Epoch = incompleteEpoch): Epoch {
  const random = [...crypto.getRandomValues(new Uint8Array(digits / 2))];
  return `${recoveriesOf(previous) + 1}-${random.map((byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

/** Returns the number of recoveries that have led to an epoch; 0 for a cluster that was founded empty. */
export function recoveriesOf(epoch: Epoch): number {
  return Number.parseInt(epoch, 10);
}

/** Returns whether two nodes are known to have different histories. A node with an empty storage has no epoch yet. */
export function epochsDiffer(one: Epoch | undefined, other: Epoch | undefined): boolean {
  if (one === undefined || other === undefined) return false;
  if (one === incompleteEpoch || other === incompleteEpoch) return recoveriesOf(one) !== recoveriesOf(other);
  return one !== other;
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
      'recovered, or they were founded separately. Stop the nodes of the unwanted epoch, or correct the addresses',
  };
}
