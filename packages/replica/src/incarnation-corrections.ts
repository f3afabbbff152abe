/**
 * Corrects a wrong record of a peer's incarnation. A node records the first incarnation with which a peer connects. If
 * that peer was started on an empty disk by mistake, the record would lock out the peer's original disk forever.
 *
 * When an admitted node is refused because of its incarnation, it reports this to its other peers. Each of them sends a
 * confirmation to the refusing node, which can then replace its record.
 *
 * Two conditions protect a correct record:
 *
 * - Only an admitted node reports a refusal, and normally only one incarnation of a node is admitted (see admission.ts).
 *   This condition does not depend on the refusing node's list of voters, which may be outdated.
 * - A majority of the other voters must confirm the incarnation, so one of them would remember an earlier admission.
 *   The refused node does not count, because outdated voters may have admitted it. For example, the only founding
 *   member of a cluster admits itself on an empty disk, even if the cluster has grown since.
 *
 * With three voters or fewer, one voter therefore never corrects its record of another.
 */
import {
  type Incarnation,
  type IncarnationRegister,
  majority,
  type NodeId,
  type PeerHello,
  type Transport,
} from '@synod/core';
import { HostOutbox } from './host-outbox.js';
import type { IncarnationMessage } from './host-payload.js';

/** Sends and collects confirmations of admitted incarnations. */
export class IncarnationCorrections {
  readonly #incarnations: IncarnationRegister;
  readonly #transport: Transport;
  readonly #outbox: HostOutbox;
  /** For each refused node: the incarnation that each confirming peer has recorded. */
  readonly #confirmations = new Map<NodeId, Map<NodeId, Incarnation>>();

  constructor(incarnations: IncarnationRegister, transport: Transport) {
    this.#incarnations = incarnations;
    this.#transport = transport;
    this.#outbox = new HostOutbox(transport);
  }

  /**
   * Reports that a peer has refused this node's incarnation. Only an admitted node may call this. Lost messages need no
   * retry, because the next connection attempt causes another refusal.
   */
  reportRefusal(by: NodeId): void {
    for (const peer of this.#transport.connected())
      this.#outbox.add(peer, { type: 'incarnationRefused', by });
    this.#outbox.flush();
  }

  /** Processes a reported refusal or a confirmation. */
  receive(from: NodeId, message: IncarnationMessage): void {
    if (message.type === 'incarnationRefused') {
      const incarnation = this.#incarnations.known(from);
      if (incarnation === undefined || !this.#transport.connected().includes(message.by)) return;
      this.#outbox.add(message.by, { type: 'incarnationConfirmed', id: from, incarnation });
      this.#outbox.flush();
    } else if (this.#incarnations.known(message.id) !== undefined) {
      const confirmations = this.#confirmations.get(message.id) ?? new Map<NodeId, Incarnation>();
      this.#confirmations.set(message.id, confirmations.set(from, message.incarnation));
    }
  }

  /** Returns whether the incarnation of a connecting peer may replace the recorded one. */
  isConfirmed({ id, incarnation }: PeerHello, voters: readonly NodeId[]): boolean {
    const others = voters.filter((voter) => voter !== id);
    const confirming = others.filter(
      (voter) => this.#confirmations.get(id)?.get(voter) === incarnation,
    ).length;
    return confirming >= majority(others.length);
  }
}
