/**
 * Goodput over a lossy link in virtual time, as a fraction of the link's capacity. The formulas are from Bertsekas and
 * Gallager, "Data Networks", 2nd edition (1992), section 2.4.
 */
import { Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import {
  DeliveryReceiver,
  DeliverySender,
  type ReceiverOptions,
  type ReceiverStatus,
  type SenderOptions,
  type SenderStatus,
} from '../src/index.js';
import {
  blockBytes,
  type LinkConditions,
  LossyLink,
  noFaults,
  numberedBlock,
  numberOf,
} from './lossy-link.js';

/** Parameters of an exchange. */
interface ExchangeOptions {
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
interface ExchangeOutcome {
  /** Time until the last block was delivered. */
  readonly elapsedMs: number;
  readonly delivered: number;
  /** Blocks that were not the expected one, because of a loss, a duplicate or a wrong order. Must be 0. */
  readonly wrong: number;
  /** Data segments sent, including those before restarts. */
  readonly sent: number;
  /** Inputs whose checksum failed, at either end. */
  readonly corrupt: number;
  readonly duplicates: number;
  /** Maximum number of blocks that the receiver held. */
  readonly heldBlocksMax: number;
  readonly restarts: number;
}

/** Maximum number of blocks that are offered at a time. */
const offerBlocks = 64;

/** Virtual time without progress after which an exchange is given up. */
const stuckMs = 10_000_000;

/** Propagation delay, in units of the time to transmit one block. A round trip takes 101 units. */
const delayFrames = 50;

describe.each([0, 0.01, 0.02, 0.05, 0.1, 0.2, 0.3])('goodput with a loss rate of %d', (loss) => {
  /** As in the theory, blocks and acknowledgements have the same loss rate, and nothing is reordered. */
  function goodput(options: Pick<ExchangeOptions, 'blocks' | 'sender' | 'receiver'>): number {
    const back = { ...noFaults, loss, delayMs: delayFrames };
    const outcome = new Exchange({ seed: 1, there: { ...back, slotMs: 1 }, back, ...options }).run();
    expect(outcome.wrong).toBe(0);
    return outcome.delivered / outcome.elapsedMs;
  }

  it('of selective repeat is at least 90 % of its limit', () => {
    const measured = goodput({
      blocks: 30_000,
    });
    expect(measured).toBeGreaterThan(0.9 * (1 - loss));
    expect(measured).toBeLessThanOrEqual(1.02 * (1 - loss));
  });

  it('of stop-and-wait is one block per round trip without a loss', () => {
    // As in the theory, the timeout is one round trip and does not double.
    const measured = goodput({
      blocks: 500,
      sender: { timeoutMsMax: 102, windowBlocks: 1 },
      receiver: { windowBlocks: 1, acknowledgeDelayMs: 0 },
    });
    const theoretical = (1 - loss) ** 2 / (1 + 2 * delayFrames);
    expect(Math.abs(measured / theoretical - 1)).toBeLessThan(0.15);
  });

  it('of go-back-N is reduced by one round trip for each loss', () => {
    // The window is close to one round trip, because all blocks in flight are retransmitted after a loss.
    const measured = goodput({
      blocks: 5000,
      sender: { timeoutMsMax: 404, windowBlocks: 104 },
      receiver: { windowBlocks: 104, acknowledgeEvery: 2, acknowledgeDelayMs: 5, selective: false },
    });
    const theoretical = (1 - loss) / (1 + 2 * delayFrames * loss);
    expect(Math.abs(measured / theoretical - 1)).toBeLessThan(0.35);
  });
});

describe('a link that also duplicates, reorders and corrupts', () => {
  function deliverAll(loss: number, blocks: number, restartsAt: readonly number[]): ExchangeOutcome {
    const faults = { loss, duplication: 0.02, reordering: 0.05, reorderMsMax: 20, corruption: 0.001 };
    const back = { ...faults, delayMs: delayFrames, slotMs: 0 };
    const outcome = new Exchange({
      blocks,
      seed: 3,
      there: { ...back, slotMs: 1 },
      back,
      receiver: { windowBlocks: 1024 },
      restartsAt,
    }).run();
    expect(outcome).toMatchObject({ delivered: blocks, wrong: 0, restarts: restartsAt.length });
    // At best, each block is sent 1 / (1 - loss) times.
    expect((outcome.sent / blocks) * (1 - loss)).toBeLessThan(1.1);
    return outcome;
  }

  it.each([0.01, 0.05, 0.2])(
    'delivers each block once and in order, near the limit of goodput: loss %d',
    (loss) => {
      const { delivered, elapsedMs, corrupt, duplicates } = deliverAll(loss, 20_000, []);
      expect(corrupt).toBeGreaterThan(0);
      expect(duplicates).toBeGreaterThan(0);
      expect(delivered / elapsedMs).toBeGreaterThan(0.9 * (1 - loss));
    },
  );

  it('does the same with three restarts, and the receiver never holds more than its window', () => {
    const { delivered, elapsedMs, heldBlocksMax } = deliverAll(0.2, 50_000, [0.25, 0.5, 0.75]);
    expect(heldBlocksMax).toBeLessThanOrEqual(1024);
    expect(delivered / elapsedMs).toBeGreaterThan(0.5 * (1 - 0.2));
  });
});

/** Offers as many blocks as the sender accepts, and compares each delivered block with the expected one. */
class Exchange {
  readonly #options: ExchangeOptions;
  readonly #there: LossyLink;
  readonly #back: LossyLink;
  #sender: DeliverySender;
  #receiver: DeliveryReceiver;
  #senderStarts = 0;
  #nowMs = 0;
  #due = 0;
  #wrong = 0;
  #lastMs = 0;
  #sent = 0;
  #corrupt = 0;
  #duplicates = 0;
  #heldBlocksMax = 0;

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
      corrupt: this.#corrupt,
      duplicates: this.#duplicates,
      heldBlocksMax: this.#heldBlocksMax,
      restarts,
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
    this.#sender.step({ type: 'offer', nowMs: this.#nowMs, blocks, first: this.#sender.nextSequence });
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
    for (const segment of this.#sender.takeEffects()?.send ?? []) this.#there.send(segment, this.#nowMs);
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
    const { heldBlocks } = this.#receiver.status();
    this.#heldBlocksMax = Math.max(this.#heldBlocksMax, heldBlocks);
    for (const segment of effects.send) this.#back.send(segment, this.#nowMs);
  }

  #startSender(recovered?: SenderOptions['recovered']): DeliverySender {
    this.#senderStarts++;
    const own = recovered === undefined ? {} : { recovered };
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
        recovered: this.#receiver.checkpoint(),
      });
    }
  }

  #gather(sender: SenderStatus | undefined, receiver: ReceiverStatus | undefined): void {
    this.#sent += sender?.sent ?? 0;
    this.#corrupt += (sender?.corrupt ?? 0) + (receiver?.corrupt ?? 0);
    this.#duplicates += receiver?.duplicates ?? 0;
  }
}
