/**
 * Counts rejected connections by reason. Events are limited so that a flood of connections does not cause a flood of
 * events: at most one per second for each reason, with the number of rejections since the previous event.
 */
import type { Clock, HelloRefusal, HelloRefusalCode, NodeId } from '@synod/core';
import type { TransportEvent } from './events.js';
import { type RejectReason, rejectReasons } from './events.js';
import { helloRefusalCodes } from './handshake-frames.js';

/** Why a connection was refused: the code of the refused hello, or the reason for rejecting it before a hello. */
export type RefusalReason = HelloRefusalCode | RejectReason;

const eventIntervalMs = 1000;

/** Counts refusals, and emits events for those that are not reported elsewhere. */
export class Refusals {
  readonly #clock: Clock;
  readonly #onEvent: (event: TransportEvent) => void;
  readonly #counts = new Map<RefusalReason, number>(
    [...helloRefusalCodes, ...rejectReasons].map((reason) => [reason, 0]),
  );
  readonly #lastEvents = new Map<RefusalReason, { readonly atMs: number; readonly count: number }>();

  /**
   * @param clock - The clock.
   * @param onEvent - Receives the events.
   */
  constructor(clock: Clock, onEvent: (event: TransportEvent) => void) {
    this.#clock = clock;
    this.#onEvent = onEvent;
  }

  /**
   * Counts a refusal that is reported elsewhere.
   *
   * @param reason - Why.
   */
  count(reason: RefusalReason): void {
    this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1);
  }

  /**
   * Counts a rejected connection, and emits an event unless there was one with the same reason within the last second.
   *
   * @param reason - Why.
   * @param remote - Address of the client.
   */
  countRejected(reason: RejectReason, remote: string): void {
    this.count(reason);
    const last = this.#lastEvents.get(reason);
    const atMs = this.#clock.now();
    if (last !== undefined && atMs - last.atMs < eventIntervalMs) return;
    const count = this.#counts.get(reason) ?? 0;
    this.#lastEvents.set(reason, { atMs, count });
    this.#onEvent({ type: 'connectionRejected', reason, remote, times: count - (last?.count ?? 0) });
  }

  /** Returns the number of refusals for every reason. */
  snapshot(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }
}

/**
 * Returns the refusal to send to a peer that was removed while its connection was being opened.
 *
 * @param peer - The peer.
 */
export function removedDuringHandshake(peer: NodeId): HelloRefusal {
  return {
    code: 'UNKNOWN_NODE',
    reason: `${peer} was removed from the peers during the handshake: add it again`,
  };
}
