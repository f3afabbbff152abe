import type { Bytes, ConsensusEngine, Effects, EngineMessage, Entry } from '@synod/core';
import { describeCommand } from '@synod/etcd-server/internal';
import {
  encodeCompact,
  encodeDeleteRange,
  encodeGrantLease,
  encodePut,
  encodeTransaction,
} from '@synod/etcd-server/kv';
import { LogTail } from '@synod/telemetry/internal';
import { describe, expect, it } from 'vitest';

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
      const nothing = { sendNow: [], sendAfterSave: [], reads: [], refused: [], snapshots: [], events: [] };
      return committed === undefined ? undefined : { ...nothing, committed };
    },
  };
}

const command = (index: number, data: Bytes): Entry => ({ index, term: 3, kind: 'command', data });

describe('the tail of the log', () => {
  it('summarizes each entry', () => {
    const tail = new LogTail(describeCommand);
    const engine = tail.watch(
      engineCommitting(
        [{ index: 1, term: 3, kind: 'noop', data: new Uint8Array() }],
        [
          command(2, encodePut({ key: 'color', value: 'green' })),
          command(3, encodeDeleteRange({ key: Uint8Array.of(0xff) })),
          command(
            4,
            encodeTransaction({
              compares: [{ key: 'color', target: 'modRevision', result: 'equal', value: 2 }],
              success: [{ type: 'put', key: 'color', value: 'blue' }],
            }),
          ),
          command(5, encodeCompact(2)),
          command(6, encodeGrantLease({ id: 9n, ttlSeconds: 5 })),
          command(7, encodePut({ key: 'k', value: 'v'.repeat(100_000) })),
          command(8, Uint8Array.of(250, 1)),
        ],
      ),
    );
    while (engine.takeEffects() !== undefined);
    expect(tail.last(100).map(({ index, summary }) => `${index} ${summary}`)).toEqual([
      '1 the first entry of a new leader',
      '2 put "color" = "green"',
      '3 delete base64 /w==',
      '4 put "color" = "blue" if 1 condition is true',
      '5 compact at revision 2',
      '6 grant lease 9 for 5 s',
      `7 put "k" = "${'v'.repeat(40)}…"`,
      '8 an invalid command of 2 bytes',
    ]);
    expect(tail.last(2).map(({ index, term }) => [index, term])).toEqual([
      [7, 3],
      [8, 3],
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
    const entries = Array.from({ length: 5_000 }, (_, at) => command(at + 1, encodeCompact(2)));
    for (const batches of [[entries], entries.map((entry) => [entry])]) {
      const tail = new LogTail(describeCommand, 10);
      const engine = tail.watch(engineCommitting(...batches));
      while (engine.takeEffects() !== undefined);
      expect(tail.last(1_000).length).toBeLessThan(20);
      expect(tail.last(10).map(({ index }) => index)).toEqual([
        4991, 4992, 4993, 4994, 4995, 4996, 4997, 4998, 4999, 5000,
      ]);
    }
  });
});
