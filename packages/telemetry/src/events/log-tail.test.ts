import type { Bytes, ConsensusEngine, Effects, EngineMessage, Entry } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { LogTail } from './log-tail.js';

function engineCommitting(...batches: (readonly Entry[])[]): ConsensusEngine<EngineMessage> {
  const unused = (): never => {
    throw new Error('not used');
  };
  return {
    kind: 'raft',
    id: 'n1',
    step: unused,
    status: unused,
    fingerprint: unused,
    takeEffects: (): Effects<EngineMessage> | undefined => {
      const committed = batches.shift();
      const nothing = { send: [], reads: [], refused: [], snapshots: [], events: [] };
      return committed === undefined ? undefined : { ...nothing, committed };
    },
  };
}

const command = (index: number, data: Bytes): Entry => ({ index, term: 3, kind: 'command', data });

describe('the tail of the log', () => {
  it('summarizes each entry', () => {
    const tail = new LogTail(({ length }) => `${length} bytes`);
    const engine = tail.watch(
      engineCommitting(
        [{ index: 1, term: 3, kind: 'noop', data: new Uint8Array() }],
        [command(2, Uint8Array.of(1)), command(3, Uint8Array.of(1, 2))],
      ),
    );
    while (engine.takeEffects() !== undefined);
    expect(tail.last(100).map(({ index, summary }) => `${index} ${summary}`)).toEqual([
      '1 the first entry of a new leader',
      '2 1 bytes',
      '3 2 bytes',
    ]);
    expect(tail.last(2).map(({ index, term }) => [index, term])).toEqual([
      [2, 3],
      [3, 3],
    ]);
  });

  it('summarizes entries only on request, unless they are large', () => {
    const summarizedBefore = (bytes: number) => {
      const entries = Array.from({ length: 30 }, (_, at) => command(at + 1, new Uint8Array(bytes)));
      let count = 0;
      const tail = new LogTail(() => `command ${++count}`, 10);
      const engine = tail.watch(engineCommitting(...entries.map((entry) => [entry])));
      while (engine.takeEffects() !== undefined);
      const before = count;
      expect(tail.last(10).map(({ index }) => index)).toEqual([21, 22, 23, 24, 25, 26, 27, 28, 29, 30]);
      return before;
    };
    expect([summarizedBefore(3000), summarizedBefore(2 ** 20)]).toEqual([0, 26]);
  });

  it('keeps at most about entriesMax entries', () => {
    const entries = Array.from({ length: 5_000 }, (_, at) => command(at + 1, Uint8Array.of(1)));
    for (const batches of [[entries], entries.map((entry) => [entry])]) {
      const tail = new LogTail(({ length }) => `${length} bytes`, 10);
      const engine = tail.watch(engineCommitting(...batches));
      while (engine.takeEffects() !== undefined);
      expect(tail.last(1_000).length).toBeLessThan(20);
      expect(tail.last(10).map(({ index }) => index)).toEqual([
        4991, 4992, 4993, 4994, 4995, 4996, 4997, 4998, 4999, 5000,
      ]);
    }
  });
});
