/**
 * Corrects a wrong record of a peer's incarnation. A node records the first incarnation with which a peer connects. If
 * that peer was started on an empty disk by mistake, the record would lock out the peer's real disk forever.
 *
 * So when a node refuses an incarnation, it asks the voters about it. If a majority of the voters has recorded that
 * incarnation, too few voters remain to have admitted any other one (see admission.ts). The incarnation recorded here
 * has then never voted, and its record can be replaced.
 */
import {
  type Incarnation,
  type IncarnationRegister,
  majority,
  type NodeId,
  type PeerHello,
} from '@synod/core';
import type { HostOutbox } from './host-outbox.js';
import type { IncarnationMessage } from './host-payload.js';

/** Components that the disputes need. */
export interface DisputeParts {
  readonly id: NodeId;
  readonly incarnations: Pick<IncarnationRegister, 'known'>;
  readonly outbox: HostOutbox;
  /** Returns the current voters as far as known here. */
  readonly voters: () => readonly NodeId[];
}

/** The last refused incarnation of each peer, and the nodes that have recorded that incarnation. */
export class IncarnationDisputes {
  readonly #parts: DisputeParts;
  readonly #refused = new Map<
    NodeId,
    { readonly incarnation: Incarnation; readonly recordedBy: Set<NodeId> }
  >();

  constructor(parts: DisputeParts) {
    this.#parts = parts;
  }

  /** Asks the voters about a refused incarnation. If a message is lost, the peer's next connection attempt repeats it. */
  ask({ id, incarnation }: PeerHello): void {
    const { outbox, voters } = this.#parts;
    if (this.#refused.get(id)?.incarnation !== incarnation)
      this.#refused.set(id, { incarnation, recordedBy: new Set() });
    for (const voter of voters())
      if (voter !== id && voter !== this.#parts.id)
        outbox.add(voter, { type: 'incarnationQuestion', id, incarnation });
    outbox.flush();
  }

  /** Processes a question or a confirmation from another host. */
  receive(from: NodeId, { type, id, incarnation }: IncarnationMessage): void {
    const { incarnations, outbox } = this.#parts;
    if (type === 'incarnationConfirmed') {
      const refused = this.#refused.get(id);
      if (refused?.incarnation === incarnation && from !== id) refused.recordedBy.add(from);
    } else if (incarnations.known(id) === incarnation) {
      outbox.add(from, { type: 'incarnationConfirmed', id, incarnation });
      outbox.flush();
    }
  }

  /** Returns whether a majority of the voters has confirmed an incarnation that this node refused earlier. */
  isConfirmed({ id, incarnation }: PeerHello): boolean {
    const refused = this.#refused.get(id);
    if (refused?.incarnation !== incarnation) return false;
    const voters = this.#parts.voters();
    return voters.filter((voter) => refused.recordedBy.has(voter)).length >= majority(voters.length);
  }
}
