/**
 * Simulates a sender and a receiver with a link in each direction, in virtual time. Offers as many blocks as the sender
 * accepts, encodes all segments as on the wire, and compares each delivered block with the expected one.
 */
import { ByteWriter, Random } from '@synod/core';
import {
  DeliveryReceiver,
  DeliverySender,
  encodeSegment,
  type ReceiverOptions,
  type ReceiverStatus,
  type Segment,
  type SenderOptions,
  type SenderStatus,
} from '@synod/integrity';
import { type LinkConditions, LossyLink } from './lossy-link.js';

/** Parameters of an exchange. */
export interface ExchangeOptions {
  readonly blocks: number;
  readonly seed: number;
  readonly there: LinkConditions;
  readonly back: LinkConditions;
  readonly sender?: Partial<SenderOptions>;
  readonly receiver?: Partial<ReceiverOptions>;
  /**
   * Points at which one end restarts from its checkpoint, as fractions of the total number of blocks. The ends
   * alternate: first the sender, then the receiver, and so on.
   */
  readonly restartsAt?: readonly number[];
}

/** Results of an exchange. */
export interface ExchangeOutcome {
  /** Time until the last block was delivered. */
  readonly elapsedMs: number;
  readonly delivered: number;
  /** Blocks that were not the expected one, because of a loss, a duplicate or a wrong order. Must be 0. */
  readonly wrong: number;
  /** Data segments sent, including those before restarts. */
  readonly sent: number;
  readonly retransmitted: number;
  /** Number of datagrams from the receiver to the sender. */
  readonly answers: number;
  /** Inputs whose checksum failed, at either end. */
  readonly corrupt: number;
  readonly duplicates: number;
  /** Maximum number of blocks that the receiver held. */
  readonly heldBlocksMax: number;
  readonly heldBytesMax: number;
  readonly restarts: number;
  readonly sender: SenderStatus;
  readonly receiver: ReceiverStatus;
}

/** Maximum number of blocks that are offered at a time. */
const offerBlocks = 64;

/** Virtual time without progress after which an exchange is given up. */
const stuckMs = 10_000_000;

/** Exchanges blocks until all are delivered. */
export function exchange(options: ExchangeOptions): ExchangeOutcome {
  return new Exchange(options).run();
}

class Exchange {
  readonly #options: ExchangeOptions;
  readonly #there: LossyLink;
  readonly #back: LossyLink;
  readonly #writer = new ByteWriter();
  #sender: DeliverySender;
  #receiver: DeliveryReceiver;
  #senderStarts = 0;
  #nowMs = 0;
  #due = 0;
  #wrong = 0;
  #lastMs = 0;
  #sent = 0;
  #retransmitted = 0;
  #corrupt = 0;
  #duplicates = 0;
  #heldBlocksMax = 0;
  #heldBytesMax = 0;

  constructor(options: ExchangeOptions) {
    this.#options = options;
    const random = new Random(options.seed);
    this.#there = new LossyLink(options.there, random.fork('there'));
    this.#back = new LossyLink(options.back, random.fork('back'));
    this.#sender = this.#startSender();
    this.#receiver = new DeliveryReceiver({ epoch: 1, ...options.receiver });
  }

  run(): ExchangeOutcome {
    const { blocks, restartsAt = [] } = this.#options;
    this.#sender.step({ type: 'connect', nowMs: 0 });
    let restarts = 0;
    while (this.#due < blocks) {
      if (this.#nowMs - this.#lastMs > stuckMs)
        throw new Error(`no block was delivered for ${stuckMs} ms of virtual time`);
      const restartAt = restartsAt[restarts];
      if (restartAt !== undefined && this.#due >= restartAt * blocks) {
        this.#restart(restarts % 2 === 0);
        restarts++;
      }
      this.#offer();
      this.#oneMillisecond();
    }
    this.#gather(this.#sender.status(), this.#receiver.status());
    return {
      elapsedMs: this.#lastMs,
      delivered: this.#due,
      wrong: this.#wrong,
      sent: this.#sent,
      retransmitted: this.#retransmitted,
      answers: this.#back.carried,
      corrupt: this.#corrupt,
      duplicates: this.#duplicates,
      heldBlocksMax: this.#heldBlocksMax,
      heldBytesMax: this.#heldBytesMax,
      restarts,
      sender: this.#sender.status(),
      receiver: this.#receiver.status(),
    };
  }

  #offer(): void {
    const first = this.#sender.nextSequence;
    const room = Math.min(
      this.#sender.freeBlocks,
      Math.floor(this.#sender.freeBytes / blockBytes),
      offerBlocks,
    );
    const count = Math.min(room, this.#options.blocks - first);
    if (count <= 0) return;
    const blocks: Uint8Array[] = [];
    for (let number = first; number < first + count; number++) blocks.push(numberedBlock(number));
    this.#sender.step({ type: 'offer', nowMs: this.#nowMs, blocks });
    if (first + count === this.#options.blocks) this.#sender.step({ type: 'finish', nowMs: this.#nowMs });
    this.#settleSender();
  }

  #oneMillisecond(): void {
    this.#nowMs++;
    const nowMs = this.#nowMs;
    for (const bytes of this.#there.arrivals(nowMs)) {
      this.#receiver.step({ type: 'receive', nowMs, bytes });
      this.#settleReceiver();
    }
    for (const bytes of this.#back.arrivals(nowMs)) {
      this.#sender.step({ type: 'receive', nowMs, bytes });
      this.#settleSender();
    }
    if ((this.#receiver.wakeAtMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      this.#receiver.step({ type: 'tick', nowMs });
      this.#settleReceiver();
    }
    if ((this.#sender.wakeAtMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      this.#sender.step({ type: 'tick', nowMs });
      this.#settleSender();
    }
  }

  #settleSender(): void {
    for (const segment of this.#sender.takeEffects()?.send ?? [])
      this.#there.send(this.#bytesOf(segment), this.#nowMs);
  }

  #settleReceiver(): void {
    const effects = this.#receiver.takeEffects();
    if (effects === undefined) return;
    for (const block of effects.deliver) {
      if (numberOf(block) !== this.#due) this.#wrong++;
      this.#due++;
      this.#lastMs = this.#nowMs;
    }
    if (effects.send.length === 0) return;
    const { heldBlocks, heldBytes } = this.#receiver.status();
    this.#heldBlocksMax = Math.max(this.#heldBlocksMax, heldBlocks);
    this.#heldBytesMax = Math.max(this.#heldBytesMax, heldBytes);
    for (const segment of effects.send) this.#back.send(this.#bytesOf(segment), this.#nowMs);
  }

  #bytesOf(segment: Segment): Uint8Array {
    this.#writer.clear();
    encodeSegment(segment, this.#writer);
    return this.#writer.copy();
  }

  #startSender(restored?: SenderOptions['restored']): DeliverySender {
    this.#senderStarts++;
    const own = restored === undefined ? {} : { restored };
    return new DeliverySender({
      epoch: 1,
      seed: `${this.#options.seed}/${this.#senderStarts}`,
      ...this.#options.sender,
      ...own,
    });
  }

  /** Restarts one end from its checkpoint. Datagrams in flight still arrive after the restart. */
  #restart(isSender: boolean): void {
    const { sender, receiver } = { sender: this.#sender.status(), receiver: this.#receiver.status() };
    if (isSender) {
      this.#gather(sender, undefined);
      this.#sender = this.#startSender(this.#sender.checkpoint());
      this.#sender.step({ type: 'connect', nowMs: this.#nowMs });
    } else {
      this.#gather(undefined, receiver);
      this.#receiver = new DeliveryReceiver({
        epoch: 1,
        ...this.#options.receiver,
        restored: this.#receiver.checkpoint(),
      });
    }
  }

  #gather(sender: SenderStatus | undefined, receiver: ReceiverStatus | undefined): void {
    this.#sent += sender?.sent ?? 0;
    this.#retransmitted += sender?.retransmitted ?? 0;
    this.#corrupt += (sender?.corrupt ?? 0) + (receiver?.corrupt ?? 0);
    this.#duplicates += receiver?.duplicates ?? 0;
  }
}

/** Size of a block, in bytes. */
export const blockBytes = 8;

/** Returns the block that contains the given number (0 to 2^48 - 1). */
export function numberedBlock(number: number): Uint8Array {
  const block = new Uint8Array(blockBytes);
  const high = Math.floor(number / 0x100000000);
  block[0] = number;
  block[1] = number >>> 8;
  block[2] = number >>> 16;
  block[3] = number >>> 24;
  block[4] = high;
  block[5] = high >>> 8;
  return block;
}

/** Returns the number of a block. */
export function numberOf(block: Uint8Array): number {
  const low = (block[0] ?? 0) | ((block[1] ?? 0) << 8) | ((block[2] ?? 0) << 16) | ((block[3] ?? 0) << 24);
  return (low >>> 0) + ((block[4] ?? 0) + (block[5] ?? 0) * 0x100) * 0x100000000;
}
