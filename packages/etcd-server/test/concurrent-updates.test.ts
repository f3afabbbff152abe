/** Concurrent updates of a key: those of one client run one at a time, and those of several clients are repeated. */
import { expect, it, vi } from 'vitest';
import { open, pass, sleep } from './fake-time.js';

const increment = (old = 0) => old + 1;
const incrementSlowly = (old = 0) => sleep(1).then(() => old + 1);
const never = () => new Promise<number>(() => {});

/** Returns the values or errors that updates have after some seconds. */
async function outcomesAfter(seconds: number, updates: Promise<{ value: number }>[]): Promise<unknown[]> {
  const outcomes: unknown[] = updates.map(() => 'pending');
  for (const [at, update] of updates.entries())
    update.then(
      ({ value }) => (outcomes[at] = value),
      (error: unknown) => (outcomes[at] = error),
    );
  await pass(seconds);
  return [...outcomes];
}

it('one client needs one attempt for each update, in the order of the calls and through any prefix', async () => {
  const client = open();
  const change = vi.fn(increment);
  const key = 'a/b/n';
  const counts = Array.from({ length: 50 }, (_, at) => at + 1);
  const updates = counts.map((count) =>
    client.keys<number>(key.slice(0, count % 5)).update(key.slice(count % 5), change),
  );
  expect(await outcomesAfter(5, updates)).toEqual(counts);
  expect(change).toHaveBeenCalledTimes(counts.length);
});

it('other keys and clients do not wait, and an update keeps its place after a conflict', async () => {
  const client = open();
  const keys = client.keys<number>('a/');
  const own = [keys.update('n', incrementSlowly), keys.update('n', increment)];
  const others = [
    keys.update('m', increment),
    client.keys<number>('b/').update('n', increment),
    open().keys<number>('a/').update('n', increment),
  ];
  expect(await outcomesAfter(0.5, others)).toEqual([1, 1, 1]);
  expect(await outcomesAfter(3, own)).toEqual([2, 3]);
});

it('a waiting update ends at its own limits without an effect, and the next one keeps waiting', async () => {
  const keys = open().keys<number>('a/');
  const change = vi.fn(increment);
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 200);
  const first = keys.update('n', incrementSlowly);
  const limited = [{ timeoutMs: 200 }, { signal: controller.signal }, { signal: AbortSignal.abort() }].map(
    (limits) => keys.update('n', change, limits),
  );
  expect(await outcomesAfter(0.3, limited)).toMatchObject([
    { code: 'TIMED_OUT', effect: 'none', message: expect.stringContaining('earlier updates') },
    { code: 'ABORTED', effect: 'none' },
    { code: 'ABORTED', effect: 'none' },
  ]);
  expect(await outcomesAfter(1, [first, keys.update('n', increment)])).toEqual([1, 2]);
  expect(change).not.toHaveBeenCalled();
});

it('the time limit includes the wait', async () => {
  const keys = open().keys<number>('a/');
  const change = vi.fn(incrementSlowly);
  const updates = [keys.update('n', change), keys.update('n', change, { timeoutMs: 1500 })];
  expect(await outcomesAfter(3, updates)).toMatchObject([1, { code: 'TIMED_OUT', effect: 'none' }]);
  expect(change.mock.calls).toEqual([[undefined], [1]]);
});

it('the next update runs after a change that throws or never settles', async () => {
  const keys = open().keys<number>('a/');
  const bug = new Error('a bug');
  const updates = [
    keys.update('n', () => Promise.reject(bug)),
    keys.update('n', never, { timeoutMs: 1000 }),
    keys.update('n', increment),
  ];
  expect(await outcomesAfter(0.9, updates)).toEqual([bug, 'pending', 'pending']);
  expect(await outcomesAfter(0.2, updates)).toMatchObject([bug, { code: 'TIMED_OUT' }, 1]);
});

it('an update of the same key inside change times out', async () => {
  const keys = open().keys<number>('a/');
  const outer = keys.update('n', async () => (await keys.update('n', increment, { timeoutMs: 500 })).value);
  expect(await outcomesAfter(1, [outer])).toMatchObject([{ code: 'TIMED_OUT', effect: 'none' }]);
  expect(await keys.get('n')).toBeUndefined();
});

it('close lets waiting updates finish, and rejects those that are left at its limit', async () => {
  const client = open();
  const updates = [incrementSlowly, increment, never, increment].map((change) =>
    client.keys<number>('a/').update('n', change),
  );
  const closing = client.close({ timeoutMs: 2000 });
  const closed = { code: 'CLOSED', effect: 'none' };
  expect(await outcomesAfter(1.9, updates)).toEqual([1, 2, 'pending', 'pending']);
  expect(await outcomesAfter(1, updates)).toMatchObject([1, 2, closed, closed]);
  await closing;
});

it.each([4100, 20_100])(
  'at twice its capacity, a key completes about half of its updates (limit %i ms)',
  async (timeoutMs) => {
    const keys = open().keys<number>('a/');
    const updates = Array.from({ length: 200 }, (_, at) =>
      sleep(at / 2).then(() => keys.update('n', incrementSlowly, { timeoutMs })),
    );
    const outcomes = await outcomesAfter(125, updates);
    const values = outcomes.filter((outcome) => typeof outcome === 'number');
    expect(values.length).toBeGreaterThanOrEqual(100);
    expect(values).toEqual(values.map((_, at) => at + 1));
    for (const error of outcomes.filter((outcome) => typeof outcome !== 'number'))
      expect(error).toMatchObject({ code: 'TIMED_OUT', effect: 'none' });
  },
);

it('an update uses the last of its time if the key is not overloaded', async () => {
  const keys = open().keys<number>('a/');
  const updates = [1000, 1050, 1050].map((timeoutMs, at) =>
    keys.update('n', at === 0 ? never : increment, { timeoutMs }),
  );
  expect(await outcomesAfter(2, updates)).toMatchObject([{ code: 'TIMED_OUT' }, 1, 2]);
});

it.each(['update', 'txn', 'delete'] as const)('%s is not repeated if its answer is lost', async (call) => {
  const client = open({ onWritten: () => true });
  const keys = client.keys<number>('');
  const calls = {
    update: () => keys.update('a', (count = 0) => count + 1),
    txn: () => client.txn({ write: [keys.putting('a', 1)] }),
    delete: () => keys.delete('a', { when: [keys.unchanged('b', undefined)] }),
  };
  await Promise.all([expect(calls[call]()).rejects.toMatchObject({ effect: 'unknown' }), pass(1)]);
});
