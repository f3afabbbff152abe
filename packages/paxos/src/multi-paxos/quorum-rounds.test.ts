import { Random } from '@synod/core';
import { readCheckpoint, writeCheckpoint } from '@synod/engine-parts';
import { expect, it } from 'vitest';
import { QuorumReads, throughOf } from './quorum-rounds.js';

it('finds, counts and returns the same rounds as a scan of all, also after a checkpoint', () => {
  const random = new Random(1);
  const format = { kind: 'paxos', classes: [() => new QuorumReads()] } as const;
  let reads = new QuorumReads();
  let pending = 0;
  const frequent = [
    () => {
      reads.waiting.push(pending++);
      if (random.chance(0.5)) reads.startRound(0);
    },
    () => {
      const request = reads.requests - random.integer(0, 5);
      const round = reads.roundOf(request);
      expect(round).toBe(reads.rounds.find((each) => each.request === request));
      if (round && round.through === undefined) reads.answered(round, random.integer(0, 10));
    },
  ];
  const rare = [
    () => {
      const commitIndex = random.integer(0, 10);
      const decided = reads.rounds.filter((round) => throughOf(round) <= commitIndex);
      expect(reads.takeDecided(commitIndex)).toEqual(decided);
      pending -= decided.flatMap(({ contexts }) => contexts).length;
    },
    () => (pending -= reads.expire(1).length),
    () => reads.restart(),
    () => (reads = readCheckpoint(format, writeCheckpoint(format, reads, 0), (read: QuorumReads) => read)),
  ];
  for (let count = 0; count < 3000; count++) {
    const choices = random.chance(0.1) ? rare : frequent;
    choices[random.integer(0, choices.length)]?.();
    expect(reads.pending).toBe(pending);
  }
});

it('counts reads and finds a round without visiting the others', () => {
  const reads = new QuorumReads();
  const visited = new Set<number>();
  for (let context = 1; context <= 1000; context++) {
    reads.waiting.push(context);
    const round = reads.startRound(0);
    if (context % 2 === 0) reads.answered(round, 5);
    for (const [name, value] of Object.entries(round))
      Object.defineProperty(round, name, { get: () => visited.add(context) && value });
  }
  visited.clear();
  expect([reads.takeDecided(4), reads.pending]).toEqual([[], 1000]);
  expect(reads.roundOf(501)?.contexts).toEqual([501]);
  expect(visited.size).toBeLessThan(20);
});
