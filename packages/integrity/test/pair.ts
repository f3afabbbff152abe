/** Connects a sender and a receiver. The test controls the delivery of every segment. */
import { ByteWriter } from '@synod/core';
import {
  type DataSegment,
  DeliveryReceiver,
  DeliverySender,
  encodeSegment,
  type ReceiverEvent,
  type ReceiverOptions,
  type Segment,
  type SenderEvent,
  type SenderOptions,
} from '../src/index.js';

/** A sender, a receiver, and the segments in flight between them. */
export class Pair {
  sender: DeliverySender;
  receiver: DeliveryReceiver;
  nowMs = 0;
  segmentsToReceiver: Segment[] = [];
  segmentsToSender: Segment[] = [];
  readonly delivered: number[] = [];
  readonly senderEvents: SenderEvent[] = [];
  readonly receiverEvents: ReceiverEvent[] = [];
  acknowledged = 0;
  /** Acknowledgements that the receiver has sent. */
  acknowledgements = 0;
  #offered = 0;

  constructor(sender: Partial<SenderOptions> = {}, receiver: Partial<ReceiverOptions> = {}) {
    this.sender = new DeliverySender({ epoch: 1, seed: 1, ...sender });
    this.receiver = new DeliveryReceiver({ epoch: 1, ...receiver });
  }

  /** Connects and opens the session. */
  open(): this {
    this.sender.step({ type: 'connect', nowMs: this.nowMs });
    this.run();
    return this;
  }

  /** Offers the next blocks. Each contains its number. */
  offer(count: number, first?: number): void {
    const blocks = Array.from({ length: count }, () =>
      Uint8Array.of(this.#offered & 0xff, this.#offered++ >> 8),
    );
    this.sender.step({ type: 'offer', nowMs: this.nowMs, blocks, first });
    this.take();
  }

  /** Executes the effects of both ends. */
  take(): void {
    const sent = this.sender.takeEffects();
    this.segmentsToReceiver.push(...(sent?.send ?? []));
    this.senderEvents.push(...(sent?.events ?? []));
    this.acknowledged = sent?.acknowledged ?? this.acknowledged;
    const effects = this.receiver.takeEffects();
    for (const block of effects?.deliver ?? []) this.delivered.push((block[0] ?? 0) + (block[1] ?? 0) * 256);
    this.receiverEvents.push(...(effects?.events ?? []));
    this.acknowledgements += (effects?.send ?? []).filter(({ type }) => type === 'acknowledgement').length;
    this.segmentsToSender.push(...(effects?.send ?? []));
  }

  /** Delivers one segment to the receiver. */
  toReceiver(segment: Segment | undefined): void {
    if (segment !== undefined)
      this.receiver.step({ type: 'receive', nowMs: this.nowMs, bytes: bytesOf(segment) });
    this.take();
  }

  /** Delivers one segment to the sender. */
  toSender(segment: Segment | undefined): void {
    if (segment !== undefined)
      this.sender.step({ type: 'receive', nowMs: this.nowMs, bytes: bytesOf(segment) });
    this.take();
  }

  /** Delivers all segments except data that `isLost` selects, until none is in flight. */
  run(isLost: (segment: DataSegment) => boolean = () => false): void {
    this.take();
    while (this.segmentsToReceiver.length + this.segmentsToSender.length > 0) {
      for (const segment of this.segmentsToReceiver.splice(0))
        if (segment.type !== 'data' || !isLost(segment)) this.toReceiver(segment);
      for (const segment of this.segmentsToSender.splice(0)) this.toSender(segment);
    }
  }

  /** Advances the time. Both ends receive their ticks. */
  wait(ms: number): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const wakeAtMs = Math.min(
        this.sender.wakeAtMs ?? Number.POSITIVE_INFINITY,
        this.receiver.wakeAtMs ?? Number.POSITIVE_INFINITY,
      );
      if (wakeAtMs > untilMs) break;
      this.nowMs = Math.max(this.nowMs, wakeAtMs);
      this.sender.step({ type: 'tick', nowMs: this.nowMs });
      this.receiver.step({ type: 'tick', nowMs: this.nowMs });
      this.take();
    }
    this.nowMs = untilMs;
  }

  /** Removes and returns the segments in flight to the receiver. */
  takeToReceiver(): readonly Segment[] {
    this.take();
    return this.segmentsToReceiver.splice(0);
  }

  /** Removes and returns the segments in flight to the sender. */
  takeToSender(): readonly Segment[] {
    this.take();
    return this.segmentsToSender.splice(0);
  }
}

/** Encodes a segment. */
export function bytesOf(...segments: readonly Segment[]): Uint8Array {
  const writer = new ByteWriter();
  for (const segment of segments) encodeSegment(segment, writer);
  return writer.take();
}

/** Returns the numbers from 0 to `count` - 1. */
export function upTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, number) => number);
}

/** Returns the sequence numbers of the data segments. */
export function sequencesOf(segments: readonly Segment[]): readonly number[] {
  return segments.flatMap((segment) => (segment.type === 'data' ? [segment.sequence] : []));
}
