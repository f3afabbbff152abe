import { Random } from '@synod/core';
import { expect, it } from 'vitest';
import { readCheckpoint, writeCheckpoint } from './checkpoint.js';
import { ReadBarriers } from './read-barriers.js';

it('expires more reads than a function call can have arguments', () => {
  const reads = new ReadBarriers();
  reads.unforwarded = Array.from({ length: 1_000_000 }, (_, context) => context);
  reads.forward();
  expect(reads.expireForwarded(0).length).toBe(1_000_000);
});

it('counts the reads that have come and not gone, also after a checkpoint', () => {
  const random = new Random(1);
  const format = { kind: 'raft', classes: [] } as const;
  let reads = new ReadBarriers();
  let requests = 0;
  let pending = 0;
  const frequent = [
    () => {
      reads.waiting.push({ type: 'local', context: pending++ });
      if (random.chance(0.5)) reads.startRound(++reads.round, 0);
    },
    () => {
      reads.unforwarded.push(pending++);
      if (random.chance(0.5)) requests = reads.forward();
    },
  ];
  const rare = [
    () => (pending -= reads.confirm(reads.round - 1).flatMap(({ readers }) => readers).length),
    () => (pending -= reads.answered(requests - random.integer(0, 3)).length),
    () => (pending -= reads.expireForwarded(1).length),
    () => (pending -= reads.takeForwarded().length),
    () => (pending -= reads.takeLeaderReads().length),
    () => reads.restart(),
    () => (reads = readCheckpoint(format, writeCheckpoint(format, reads, 0), (read: ReadBarriers) => read)),
  ];
  for (let count = 0; count < 3000; count++) {
    const choices = random.chance(0.2) ? rare : frequent;
    choices[random.integer(0, choices.length)]?.();
    expect(reads.pending).toBe(pending);
  }
});

it('counts and answers a read without visiting the others', () => {
  const reads = new ReadBarriers();
  let visits = 0;
  const watched = <Item>(list: Item[]) =>
    new Proxy(list, {
      get(target, key) {
        visits++;
        return Reflect.get(target, key);
      },
    });
  for (let context = 1; context <= 1000; context++) {
    reads.waiting = watched([{ type: 'local', context }]);
    reads.startRound(context, 0);
    reads.unforwarded = watched([context]);
    reads.forward();
  }
  visits = 0;
  expect([reads.answered(500).length, reads.answered(500).length, reads.pending]).toEqual([1, 0, 1999]);
  expect(visits).toBeLessThan(10);
});
