import type { Entry } from '@synod/core';
import { expect, it } from 'vitest';
import type { EngineState } from './engine-state.js';
import { copyReceived } from './log-memory.js';

/** The memory only uses the identity of the state. */
const newState = () => ({}) as EngineState;

function entriesOf(first: number, count: number, bytes: number): Entry[] {
  return Array.from({ length: count }, (_, at) => ({
    index: first + at,
    term: 1,
    kind: 'command',
    data: new Uint8Array(bytes).fill(first + at),
  }));
}

const buffersOf = (log: readonly Entry[]) => [...new Set(log.map(({ data }) => data.buffer))];
const pinnedBytes = (log: readonly Entry[]) =>
  buffersOf(log).reduce((sum, buffer) => sum + buffer.byteLength, 0);

it('copies a long run of short commands into few buffers', () => {
  const state = newState();
  const given = entriesOf(1, 1000, 256);
  const log = given.flatMap((entry) => copyReceived(state, [entry], entry.index - 1));
  for (const { data } of given) data.fill(0);
  expect(buffersOf(log).length).toBeLessThan(100);
  expect(log.every(({ index, data }) => data.every((byte) => byte === index % 256))).toBe(true);
});

it.each([1, 100, 3300, 4097, 20_000])(
  'keeps at most twice the memory that commands of %d bytes need',
  (bytes) => {
    const state = newState();
    const log: Entry[] = [];
    for (const entry of entriesOf(1, 400, bytes)) {
      log.push(...copyReceived(state, [entry], log.length));
      expect(pinnedBytes(log)).toBeLessThanOrEqual(2 * log.length * bytes);
    }
  },
);

it('does not keep the memory of entries that arrive again, or after a gap', () => {
  const state = newState();
  const log = [...copyReceived(state, entriesOf(1, 100, 256), 0)];
  while (log.length < 400) {
    copyReceived(state, entriesOf(log.length + 2, 100, 256), log.length);
    log.push(...copyReceived(state, entriesOf(log.length - 98, 100, 256), log.length).slice(-1));
    log.push(...copyReceived(state, entriesOf(log.length + 1, 1, 256), log.length));
  }
  expect(pinnedBytes(log)).toBeLessThan(1.25 * log.length * 256);
});
