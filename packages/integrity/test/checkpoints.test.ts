/** A restart from a checkpoint loses no block, whenever the checkpoint was taken. */
import { InvalidArgumentError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { DeliveryReceiver, DeliverySender, type ReceiverCheckpoint } from '../src/index.js';
import { bytesOf, Pair, upTo } from './pair.js';

const prompt = { acknowledgeEvery: 1 };
const blocksOf = (...numbers: number[]) => numbers.map((number) => Uint8Array.of(number, 0));

describe('a sender that restarts from a checkpoint older than its blocks', () => {
  /** Blocks 0 to 2 were acknowledged after the checkpoint. */
  function restarted(): Pair {
    const pair = new Pair({}, prompt).open();
    const recovered = pair.sender.checkpoint();
    pair.offer(3);
    pair.run();
    pair.sender = new DeliverySender({ epoch: 1, seed: 2, recovered });
    return pair;
  }

  it('refuses blocks without a number, also after an empty and a refused offer', () => {
    const pair = restarted().open();
    pair.offer(0);
    pair.sender.step({ type: 'offer', nowMs: 0, first: 0, blocks: [new Uint8Array(2 ** 17)] });
    expect(() => pair.offer(4)).toThrow('first is undefined');
    expect(pair.sender.status()).toMatchObject({ nextSequence: 0, heldBlocks: 0 });
  });

  it.each(['disconnected', 'opening', 'open'])('continues with the stated block while it is %s', (state) => {
    const pair = restarted();
    if (state !== 'disconnected') pair.sender.step({ type: 'connect', nowMs: 0 });
    if (state === 'open') pair.run();
    pair.offer(2, 3);
    pair.offer(2);
    pair.sender.step({ type: 'finish', nowMs: 0 });
    if (state === 'disconnected') pair.open();
    pair.run();
    expect([pair.delivered, pair.acknowledged]).toEqual([upTo(7), 7]);
    expect(pair.senderEvents.at(-1)).toEqual({ type: 'finished' });
  });

  it('loses its session if the receiver lacks a skipped block', () => {
    const pair = restarted().open();
    pair.offer(1, 4);
    pair.run();
    expect(pair.senderEvents.at(-1)).toMatchObject({ type: 'sessionLost' });
    expect(pair.delivered).toEqual(upTo(3));
  });

  it.each([3, 5, -1, 0.5, null])('refuses %s as the number of a later block 4', (first) => {
    const pair = restarted();
    pair.offer(1, 3);
    expect(() => pair.offer(1, first as number)).toThrow(InvalidArgumentError);
  });
});

describe("a receiver's checkpoint", () => {
  it.each([true, false])('in the effects omits blocks that arrive later (ordered: %s)', (ordered) => {
    const pair = new Pair({}, { ordered }).open();
    pair.offer(3);
    const [first = [], , third = []] = pair.takeToReceiver().map((segment) => [segment]);
    pair.receiver.step({ type: 'receive', nowMs: 0, bytes: bytesOf(...first) });
    const effects = pair.receiver.takeEffects();
    pair.receiver.step({ type: 'receive', nowMs: 0, bytes: bytesOf(...third) });
    pair.receiver = new DeliveryReceiver({ epoch: 1, ordered, recovered: effects?.checkpoint });
    expect(pair.open().delivered).toEqual([1, 2]);
  });

  it.each(['open', 'data', 'end'])('is refused until the effects of an %s segment are taken', (type) => {
    const pair = new Pair({}, prompt);
    if (type === 'open') pair.sender.step({ type: 'connect', nowMs: 0 });
    else pair.open();
    if (type === 'data') pair.offer(1);
    if (type === 'end') pair.sender.step({ type: 'finish', nowMs: 0 });
    pair.receiver.step({ type: 'receive', nowMs: 0, bytes: bytesOf(...pair.takeToReceiver()) });
    expect(() => pair.receiver.checkpoint()).toThrow(InvalidArgumentError);
    expect(pair.receiver.takeEffects()?.checkpoint).toEqual(pair.receiver.checkpoint());
  });

  it('of unordered delivery continues in ordered receivers, without a repeated or an empty block', () => {
    const pair = new Pair({}, { ...prompt, ordered: false }).open();
    pair.offer(7);
    const segments = pair.takeToReceiver();
    for (const place of [5, 1, 2]) pair.toReceiver(segments[place]);
    pair.takeToSender();
    pair.receiver = new DeliveryReceiver({ epoch: 1, ...prompt, recovered: pair.receiver.checkpoint() });
    pair.sender.step({ type: 'connect', nowMs: 0 });
    pair.run(({ sequence }) => sequence === 3);
    // Blocks 4 and 6 are held, but not delivered.
    const recovered = pair.receiver.checkpoint();
    expect(recovered).toMatchObject({ next: 3, ranges: [2, 1] });
    pair.receiver = new DeliveryReceiver({ epoch: 1, ...prompt, recovered });
    expect(pair.open().delivered).toEqual([5, 1, 2, 0, 3, 4, 6]);
  });

  it('is refused if a range is cut', () => {
    const recovered = { epoch: 1, senderEpoch: 1, connection: 1, next: 0, ranges: [1], hasEnded: false };
    expect(() => new DeliveryReceiver({ epoch: 1, recovered })).toThrow('it must consist of pairs');
  });
});

it('stored checkpoints of the first format continue their session', () => {
  const sent = JSON.parse('{"epoch":1,"receiverEpoch":1,"acknowledged":0,"connection":102800}');
  const received: ReceiverCheckpoint = JSON.parse(
    '{"epoch":1,"senderEpoch":1,"connection":102800,"next":1,"ranges":[1,1],"hasEnded":false}',
  );
  const pair = new Pair({ seed: 2, recovered: sent }, { ...prompt, ordered: false, recovered: received });
  pair.sender.step({ type: 'offer', nowMs: 0, first: 0, blocks: blocksOf(0, 1, 2, 3) });
  expect([pair.open().delivered, pair.acknowledged]).toEqual([[1, 3], 4]);
});
