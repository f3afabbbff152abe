/** Collects the effects of a sender. Lists are created only when something is added, to avoid allocations. */
import type { Segment } from './segments.js';
import type { OfferRefusal, SenderEffects, SenderEvent } from './sender-values.js';

const nothing: readonly never[] = Object.freeze([]);

/**
 * Maximum number of peer-triggered events in one set of effects, so that a faulty peer cannot flood the
 * caller.
 */
const eventsMax = 64;

/** The effects that were not taken yet. */
export class SenderOutbox {
  #send: Segment[] | undefined;
  #acknowledged: number | undefined;
  #refused: OfferRefusal[] | undefined;
  #events: SenderEvent[] | undefined;

  /** Adds a segment to send. */
  send(segment: Segment): void {
    if (this.#send === undefined) this.#send = [segment];
    else this.#send.push(segment);
  }

  /** Reports that all blocks before a sequence number are delivered. */
  acknowledge(next: number): void {
    this.#acknowledged = next;
  }

  /** Adds a refused offer. */
  refuse(refusal: OfferRefusal): void {
    this.#refused = [...(this.#refused ?? nothing), refusal];
  }

  /** Adds an event. */
  report(event: SenderEvent): void {
    this.#events ??= [];
    if (this.#events.length < eventsMax || !isRepeatable(event)) this.#events.push(event);
  }

  /** Returns the collected effects and starts with an empty set. */
  take(): SenderEffects | undefined {
    const [send, acknowledged, refused, events] = [
      this.#send,
      this.#acknowledged,
      this.#refused,
      this.#events,
    ];
    const isEmpty =
      send === undefined && acknowledged === undefined && refused === undefined && events === undefined;
    if (isEmpty) return undefined;
    this.#send = undefined;
    this.#acknowledged = undefined;
    this.#refused = undefined;
    this.#events = undefined;
    return { send: send ?? nothing, acknowledged, refused: refused ?? nothing, events: events ?? nothing };
  }
}

/** Whether a peer can cause the event at will. Other events report a change of state and are never dropped. */
function isRepeatable({ type }: SenderEvent): boolean {
  return type === 'segmentRefused' || type === 'lossFound' || type === 'needlessRetransmission';
}
