/** Commands that the state machine applies in steps. */
import type { Steps } from '@synod/core';
import { expect, it, vi } from 'vitest';
import { add, type Count, Counter } from './counter.js';
import { openSolo, type SoloOptions, stateOf } from './single-node.js';

/** Holds a wrong total while it applies the command 7, until it is released. Each step takes 10 ms. */
async function openWithLongCommand(finish: () => void = () => {}, options: SoloOptions = {}) {
  const control = { isHeld: true, steps: 0 };
  class SlowCounter extends Counter {
    applyInSteps(index: number, command: Uint8Array): Steps<Count> | undefined {
      return command[0] === 7 ? this.#steps(index, command) : undefined;
    }

    *#steps(index: number, command: Uint8Array): Steps<Count> {
      this.total += 100;
      for (; control.isHeld; control.steps++) yield;
      this.total -= 100;
      finish();
      return this.apply(index, command);
    }
  }
  const solo = await openSolo({ counter: new SlowCounter(), ...options });
  const now = solo.clock.now.bind(solo.clock);
  vi.spyOn(solo.clock, 'now').mockImplementation(() => now() + 10 * control.steps);
  await solo.node.propose(add(1));
  return { control, ...solo };
}

it('reads, snapshots and later commands wait for the last step, while the event loop turns', async () => {
  const { node, counter, control } = await openWithLongCommand();
  const snapshot = vi.spyOn(counter, 'snapshot');
  const long = node.propose(add(7));
  const next = node.propose(add(2));
  await expect.poll(() => control.steps).toBeGreaterThan(2);
  const read = node.readBounded(() => counter.total, { stalenessMsMax: Number.POSITIVE_INFINITY });
  node.forceSnapshotRequest();
  expect(await stateOf(Promise.race([long, next, read]))).toBe('pending');
  expect([node.status().applied, snapshot.mock.calls]).toEqual([undefined, []]);
  control.isHeld = false;
  expect([(await long).result.total, (await next).result.total]).toEqual([8, 10]);
  expect([8, 10]).toContain((await read).value);
});

it('a requested snapshot is taken after the last step', async () => {
  const { node, counter, control } = await openWithLongCommand();
  const snapshot = vi.spyOn(counter, 'snapshot');
  const long = node.propose(add(7));
  await expect.poll(() => control.steps).toBeGreaterThan(2);
  const taken = node.takeSnapshot();
  expect(await stateOf(taken)).toBe('pending');
  control.isHeld = false;
  await Promise.all([long, taken]);
  expect(snapshot).toHaveBeenCalledOnce();
});

it('a snapshot that becomes due is not taken between two steps', async () => {
  const { node, counter, control } = await openWithLongCommand(undefined, { snapshotEntries: 2 });
  const totals: number[] = [];
  vi.spyOn(counter, 'snapshot').mockImplementation(() => {
    totals.push(counter.total);
    return [];
  });
  const calls = [2, 7].map((amount) => node.propose(add(amount)));
  await expect.poll(() => control.steps).toBeGreaterThan(2);
  control.isHeld = false;
  await Promise.all(calls);
  expect(totals).toHaveLength(1);
  expect([3, 10]).toContain(totals[0]);
});

it('closing ends the command that has begun, and no other', async () => {
  const { node, counter, control } = await openWithLongCommand();
  const calls = Promise.allSettled([node.propose(add(7)), node.propose(add(2))]);
  await expect.poll(() => control.steps).toBeGreaterThan(2);
  const closed = node.stop();
  expect(await calls).toMatchObject(Array(2).fill({ reason: { effect: 'unknown' } }));
  expect(await stateOf(closed)).toBe('pending');
  control.isHeld = false;
  await closed;
  expect(counter.total).toBe(8);
});

it('an exception in a step stops the replica, and names the entry', async () => {
  const { node, control } = await openWithLongCommand(() => {
    throw new Error('division by zero');
  });
  control.isHeld = false;
  await expect(node.propose(add(7))).rejects.toThrow(/at index 2 .*division by zero/);
});
