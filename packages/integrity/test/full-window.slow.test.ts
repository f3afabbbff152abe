/** The guide's advice for more blocks than a sender can hold. */
import { Random } from '@synod/core';
import { expect, it } from 'vitest';
import { DeliveryReceiver } from '../src/index.js';
import { Pair, upTo } from './pair.js';

it('offers that are repeated after writable arrive once and in order, despite loss and restarts', () => {
  const pair = new Pair({ windowBlocks: 8 }).open();
  const random = new Random(1);
  let refusals = 0;
  const pass = () => {
    pair.wait(25);
    pair.run(() => random.chance(0.2));
    if (random.chance(0.02))
      pair.receiver = new DeliveryReceiver({ epoch: 1, recovered: pair.receiver.checkpoint() });
    expect(pair.nowMs).toBeLessThan(3_600_000);
  };
  const offer = (blocks: readonly Uint8Array[]) => {
    pair.sender.step({ type: 'offer', nowMs: pair.nowMs, blocks });
    const { refused = [], send = [] } = pair.sender.takeEffects() ?? {};
    pair.segmentsToReceiver.push(...send);
    return refused[0]?.code;
  };
  for (let first = 0; first < 250; first += 5) {
    const blocks = upTo(5).map((at) => Uint8Array.of(first + at));
    while (offer(blocks) === 'WINDOW_FULL') {
      refusals++;
      pair.senderEvents.length = 0;
      while (!pair.senderEvents.some(({ type }) => type === 'writable')) pass();
    }
  }
  while (pair.acknowledged < 250) pass();
  expect(pair.delivered).toEqual(upTo(250));
  expect(refusals).toBeGreaterThan(10);
});
