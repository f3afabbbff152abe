import { expect, it } from 'vitest';
import { initialState, reduce } from '../cluster/dashboard-state.js';
import { EventBatch } from './cluster-feed.js';

it('counts equal events, limits a frequent type and keeps a rare one', () => {
  const batch = new EventBatch();
  let id = 0;
  const add = (type: string, details = {}) =>
    batch.add({ id: id++, node: 'n1', timeMs: 0, event: { type, ...details } });
  add('storageFull', { line: { level: 'warn', message: 'the disk is full' } });
  for (let term = 0; term < 1000; term += 1) {
    add('commitAdvanced');
    add('campaignStarted', { term });
    add('payloadDropped', { repeats: 2 });
  }
  const taken = batch.take().map(({ event, count }) => `${count} ${event.event.type}`);
  expect(taken).toEqual(['1 storageFull', ...Array(20).fill('1 campaignStarted'), '2000 payloadDropped']);
  expect(batch.take()).toEqual([]);
});

it('gives the timeline the times of the first and the last of equal events', () => {
  const batch = new EventBatch();
  for (const id of [1, 2, 3])
    batch.add({ id, node: 'n1', timeMs: 1000 * id, event: { type: 'payloadDropped' } });
  const states = batch.take().map((counted) => reduce(initialState, { type: 'eventArrived', ...counted }));
  expect(states).toMatchObject([{ timeline: [{ count: 3, firstTimeMs: 1000, timeMs: 3000 }] }]);
});
