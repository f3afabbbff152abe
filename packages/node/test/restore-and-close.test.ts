import { CheckedStateMachine } from '@synod/checked-machine';
import { expect, it } from 'vitest';
import { bytesOf, meta, storeWith } from './snapshot-line.js';

it('a replica that is closed while a snapshot is read no longer calls its state machine', async () => {
  const { store } = await storeWith(bytesOf(250), 10);
  const calls: string[] = [];
  const machine = new CheckedStateMachine({
    apply: () => undefined,
    snapshot: () => [],
    restore: () => {
      calls.push('restore');
      return { write: () => calls.push('write'), finish: () => calls.push('finish') };
    },
  });
  /** Closes the replica when it is asked for the n-th time whether to continue. */
  const closedAt = (nth: number) => {
    let asked = 0;
    return () => ++asked < nth;
  };
  await store.restore(machine, meta(10), closedAt(1));
  expect(calls).toEqual([]);
  await store.restore(machine, meta(10), closedAt(3));
  expect(calls).toEqual(['restore']);
});
