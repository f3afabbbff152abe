import { finishSteps } from '@synod/node/internal/tasks';
import { expect, test, vi } from 'vitest';
import { encodeTransaction, KvStateMachine } from '../kv/index.js';
import { ChangeFeed } from './change-feed.js';

function feedOfStore() {
  const machine = new KvStateMachine();
  const feed = new ChangeFeed(machine, finishSteps);
  const subscribe = (first: string, end: string) => {
    const subscriber = { interval: { first, end }, onChanges: vi.fn(), onGap: vi.fn() };
    feed.add(subscriber);
    return subscriber;
  };
  const put = (...keys: string[]) =>
    machine.apply(
      machine.revision,
      encodeTransaction({ success: keys.map((key) => ({ type: 'put', key, value: '' })) }),
    );
  return { machine, feed, subscribe, put };
}

test.each([0, 200])(
  'a subscriber gets a revision once after others have left (prefix of %i bytes)',
  (length) => {
    const { feed, subscribe, put } = feedOfStore();
    const prefix = 'p'.repeat(length);
    const staying = [subscribe(`${prefix}b`, `${prefix}c`), subscribe(`${prefix}a`, `${prefix}bz`)];
    feed.delete(subscribe(`${prefix}b`, `${prefix}c`));
    feed.delete(subscribe(`${prefix}c`, `${prefix}d`));
    put(`${prefix}b1`, `${prefix}b2`);
    for (const { onChanges } of staying) expect(onChanges.mock.calls).toMatchObject([[2, { length: 2 }]]);
  },
);

test('a snapshot is a gap from the next revision on, for the subscribers that remain', () => {
  const { machine, feed, subscribe, put } = feedOfStore();
  put('a');
  const first = subscribe('a', 'b');
  const second = subscribe('a', 'b');
  first.onGap.mockImplementation(() => feed.delete(second));
  const restore = machine.restore();
  for (const chunk of machine.snapshot()) restore.write(chunk);
  restore.finish();
  expect([first.onGap.mock.calls, second.onGap.mock.calls]).toEqual([[[3]], []]);
});
