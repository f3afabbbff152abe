import { expect, it } from 'vitest';
import { Flight } from './flight.js';

it('stops waiting for late transmissions after 16 recoveries without reordering', () => {
  const flight = new Flight(0, 1);
  /** Sends blocks, and acknowledges all but the first. Returns how many transmissions are then considered lost. */
  const skipFirstOf = (blocks: number, nowMs: number) => {
    const next = flight.latest;
    for (let count = 0; count < blocks; count++) flight.add(next + count, nowMs);
    const acknowledgement = { next, arrived: flight.latest, delayMs: 0, ranges: [0, blocks - 1] };
    return flight.acknowledge(acknowledgement, nowMs + 10).lost.length;
  };
  skipFirstOf(2, 0);
  // The first transmission arrives 50 ms late.
  flight.acknowledge({ next: 2, arrived: 2, delayMs: 0, ranges: [0, 2] }, 60);
  expect(skipFirstOf(2, 100)).toBe(0);
  for (let recovery = 0; recovery < 16; recovery++) skipFirstOf(10, 200 + 10 * recovery);
  expect(skipFirstOf(2, 1000)).toBe(1);
});
