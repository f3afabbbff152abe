// Checks what the page says about ack-retry.
import { expect, it } from 'vitest';
import { type Link, Transfer } from './transfer.js';

/** Changes the link as a reader would, and returns the means of the ten seconds after the sender has adapted. */
function measure(changes: Partial<Link>, adaptingMs = 5000) {
  const transfer = new Transfer();
  transfer.runUntil(10_000);
  transfer.settings = { ...transfer.settings, ...changes };
  transfer.runUntil(20_000 + adaptingMs);
  const { samples } = transfer;
  const mean = (name: 'goodputMbit' | 'window' | 'capacity') =>
    samples.reduce((sum, sample) => sum + sample[name], 0) / samples.length;
  return {
    use: mean('goodputMbit') / transfer.settings.mbit,
    windowPerCapacity: mean('window') / mean('capacity'),
    ...transfer.sender.status(),
    ...transfer.counts,
  };
}

it.each([{}, { mbit: 0.5 }, { mbit: 10 }, { delayMs: 25 }, { loss: 0 }, { loss: 0.1 }])(
  'the window follows the link, and the goodput stays close to its rate: %o',
  (changes) => {
    const { use, windowPerCapacity } = measure(changes);
    expect(use).toBeGreaterThan(0.75);
    expect(use).toBeLessThan(1);
    expect(windowPerCapacity).toBeGreaterThan(0.9);
    expect(windowPerCapacity).toBeLessThan(2.5);
  },
);

it('a sudden rise of the delay looks like a queue: the sender slows down, and then recovers', () => {
  expect(measure({ delayMs: 300 }).use).toBeLessThan(0.75);
  expect(measure({ delayMs: 300 }, 20_000).use).toBeGreaterThan(0.75);
});

it('the transfer goes on over the worst link that the page offers', () => {
  const { use, state, retransmitted, lost } = measure({ mbit: 0.5, delayMs: 300, loss: 0.3 });
  expect(state).toBe('open');
  expect(use).toBeGreaterThan(0.1);
  expect(retransmitted).toBeGreaterThan(lost / 2);
});

it('the transfer goes on after the sender has given up on a bad link', () => {
  const transfer = new Transfer();
  transfer.runUntil(1000);
  const { settings } = transfer;
  transfer.settings = { ...settings, loss: 1 };
  transfer.runUntil(60_000);
  transfer.settings = settings;
  transfer.runUntil(80_000);
  expect(transfer.samples.at(-1)?.goodputMbit).toBeGreaterThan(1);
});

it.each([0.01, 0.1, 0.3])(
  'the checksum catches each corrupted packet, and its block is sent again: %d',
  (corruption) => {
    const transfer = new Transfer();
    transfer.settings = { ...transfer.settings, loss: 0, corruption };
    transfer.runUntil(10_000);
    const { corrupted, sentAgain } = transfer.counts;
    expect(transfer.caught).toBe(corrupted);
    expect(sentAgain).toBeGreaterThan(corrupted / 4);
    expect(transfer.sender.status().retransmitted).toBeGreaterThanOrEqual(sentAgain);
  },
);

it('is the same in each run, whatever the frame rate', () => {
  const [atOnce, inFrames] = [new Transfer(), new Transfer()];
  atOnce.runUntil(3000);
  for (let ms = 0; ms <= 3000; ms += 8) inFrames.runUntil(ms);
  expect(inFrames.samples).toEqual(atOnce.samples);
  expect(inFrames.toSender).toEqual(atOnce.toSender);
});
