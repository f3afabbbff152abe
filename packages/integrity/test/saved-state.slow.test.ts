/** Follows the guide's table "Restarts" with transactions that take time, while packets are lost and both ends crash. */
import { Random } from '@synod/core';
import { expect, it } from 'vitest';
import {
  DeliveryReceiver,
  DeliverySender,
  type ReceiverCheckpoint,
  type ReceiverEffects,
  type Segment,
  type SenderCheckpoint,
} from '../src/index.js';
import { bytesOf, upTo } from './pair.js';

const mistakes = [
  'offers a block before it is saved',
  'acknowledges before the transaction has ended',
  'takes more effects during a transaction',
] as const;
type Mistake = (typeof mistakes)[number];

const seeds = upTo(20);
const blockCount = 200;

it.each([true, false])('stores each saved block once, with ordered: %s', (ordered) => {
  for (const seed of seeds) {
    const stored = transfer(seed, ordered);
    expect(ordered ? stored : stored.sort((left, right) => left - right)).toEqual(upTo(blockCount));
  }
});

it.each(mistakes)('loses blocks if the application %s', (mistake) => {
  expect(seeds.some((seed) => new Set(transfer(seed, true, mistake)).size < blockCount)).toBe(true);
});

/** Returns the numbers of the blocks in the receiver's database. */
function transfer(seed: number, ordered: boolean, mistake?: Mistake): number[] {
  const random = new Random(seed);
  const source = new Source(random, mistake);
  const sink = new Sink(random, ordered, mistake);
  const arriving = (segments: readonly Segment[]) =>
    segments.filter(() => random.chance(0.9)).map((segment) => bytesOf(segment));
  let answers: readonly Segment[] = [];
  for (let nowMs = 0; nowMs < 300_000 && !source.isDone; nowMs += 10) {
    if (nowMs < 5000 && random.chance(0.01)) source.restart();
    if (nowMs < 5000 && random.chance(0.02)) sink.restart();
    answers = sink.run(nowMs, arriving(source.run(nowMs, arriving(answers))));
  }
  return sink.stored;
}

/**
 * An application that produces numbered blocks. It deletes acknowledged blocks at once, but saves its
 * checkpoint only now and then.
 */
class Source {
  readonly #random: Random;
  readonly #mistake: Mistake | undefined;
  readonly #blocks: Uint8Array[] = [];
  #savedCount = 0;
  #deletedCount = 0;
  #produced = 0;
  #recovered: SenderCheckpoint | undefined;
  #sender = new DeliverySender({ epoch: 1, seed: 0 });
  #isConnected = false;

  constructor(random: Random, mistake: Mistake | undefined) {
    this.#random = random;
    this.#mistake = mistake;
    this.#recovered = this.#sender.checkpoint();
  }

  get isDone(): boolean {
    return this.#produced === blockCount && this.#sender.status().acknowledged === this.#blocks.length;
  }

  restart(): void {
    this.#blocks.length = this.#savedCount;
    this.#sender = new DeliverySender({
      epoch: 1,
      seed: `${this.#random.float()}`,
      recovered: this.#recovered,
    });
    this.#isConnected = false;
  }

  run(nowMs: number, packets: readonly Uint8Array[]): readonly Segment[] {
    const sender = this.#sender;
    if (!this.#isConnected || sender.status().state === 'dead') sender.step({ type: 'connect', nowMs });
    this.#isConnected = true;
    for (const bytes of packets) sender.step({ type: 'receive', nowMs, bytes });
    sender.step({ type: 'tick', nowMs });
    if (this.#produced < blockCount && this.#random.chance(0.5))
      this.#blocks.push(Uint8Array.of(this.#produced++));
    const savesAll = this.#random.chance(0.05);
    if (savesAll) this.#recovered = sender.checkpoint();
    if (savesAll || this.#mistake !== 'offers a block before it is saved')
      this.#savedCount = this.#blocks.length;
    const first = Math.max(sender.nextSequence, Math.min(this.#deletedCount, this.#savedCount));
    sender.step({ type: 'offer', nowMs, first, blocks: this.#blocks.slice(first) });
    const effects = sender.takeEffects();
    this.#deletedCount = effects?.acknowledged ?? this.#deletedCount;
    return effects?.send ?? [];
  }
}

/** An application that stores blocks in a database, and keeps receiving packets during its transactions. */
class Sink {
  readonly stored: number[] = [];
  readonly #random: Random;
  readonly #ordered: boolean;
  readonly #mistake: Mistake | undefined;
  #recovered: ReceiverCheckpoint | undefined;
  #receiver: DeliveryReceiver;
  #transactions: ReceiverEffects[] = [];

  constructor(random: Random, ordered: boolean, mistake: Mistake | undefined) {
    this.#random = random;
    this.#ordered = ordered;
    this.#mistake = mistake;
    this.#receiver = new DeliveryReceiver({ epoch: 1, ordered });
  }

  restart(): void {
    this.#transactions = [];
    this.#receiver = new DeliveryReceiver({ epoch: 1, ordered: this.#ordered, recovered: this.#recovered });
  }

  run(nowMs: number, packets: readonly Uint8Array[]): readonly Segment[] {
    for (const bytes of packets) this.#receiver.step({ type: 'receive', nowMs, bytes });
    this.#receiver.step({ type: 'tick', nowMs });
    return [...this.#commitSometimes(), ...this.#begin()];
  }

  #commitSometimes(): readonly Segment[] {
    if (this.#random.chance(0.5)) return [];
    const [transaction] = this.#transactions.splice(this.#random.integer(0, 2), 1);
    if (transaction === undefined) return [];
    this.#recovered = transaction.checkpoint;
    this.stored.push(...transaction.deliver.flatMap((block) => [...block]));
    return transaction.send;
  }

  #begin(): readonly Segment[] {
    const transactionsMax = this.#mistake === 'takes more effects during a transaction' ? 2 : 1;
    if (this.#transactions.length === transactionsMax) return [];
    const effects = this.#receiver.takeEffects();
    if (effects === undefined) return [];
    this.#transactions.push(effects);
    return this.#mistake === 'acknowledges before the transaction has ended' ? effects.send : [];
  }
}
