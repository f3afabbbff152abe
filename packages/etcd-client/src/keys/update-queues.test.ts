/** The memory of the queues of updates. `concurrent-updates.test.ts` of the server tests them with a store. */
import { expect, test } from 'vitest';
import { UpdateQueues } from './update-queues.js';

test.each([0, 1, 2, 3, 4, 5, 6])(
  'no queue is left if a waiter is aborted %i microtasks before its turn',
  async (microtasks) => {
    const byKey = new Map();
    const queues = new UpdateQueues(byKey);
    const controller = new AbortController();
    const leaveFirst = await queues.enter('k', controller.signal, 10_000);
    const second = Promise.allSettled([
      queues.enter('k', controller.signal, 10_000).then((leave) => leave()),
    ]);
    controller.abort();
    for (let passed = 0; passed < microtasks; passed++) await undefined;
    expect(byKey.size).toBe(1);
    leaveFirst();
    await second;
    expect(byKey.size).toBe(0);
  },
);
