import { setImmediate as nextTurn } from 'node:timers/promises';
import { SynodError } from '@synod/core';
import { expect, it, vi } from 'vitest';
import { NotLeaderError } from '../contracts/errors.js';
import { Scheduler } from '../tasks/scheduler.js';
import { Retries } from './retries.js';

const requests = 5000;

it.each([
  ['none', 2],
  ['unknown', 1],
] as const)(
  'after a retryable error with the effect %s, the number of attempts is %i',
  async (effect, attempts) => {
    const clock = { now: () => 0, after: () => () => undefined };
    const retries = new Retries(
      { clock, scheduler: new Scheduler(clock, setImmediate) },
      new AbortController().signal,
    );
    const error = new SynodError({ code: 'TIMED_OUT', message: 'no answer', effect, retryable: true });
    const attempt = vi.fn().mockRejectedValueOnce(error).mockResolvedValue('applied');
    const outcome = retries.run(attempt, 1000).catch((thrown: unknown) => thrown);
    await nextTurn();
    retries.wake();
    expect(await outcome).toBe(effect === 'none' ? 'applied' : error);
    expect(attempt).toHaveBeenCalledTimes(attempts);
  },
);

it.each(['answered', 'refused', 'woken'])(
  'continues a part of many %s requests in each turn',
  async (event) => {
    const deferred: (() => void)[] = [];
    const clock = { now: () => 0, after: () => () => undefined };
    const retries = new Retries(
      { clock, scheduler: new Scheduler(clock, (task) => void deferred.push(task)) },
      new AbortController().signal,
    );
    const noLeader = new NotLeaderError('no leader is known', undefined);
    let settle = (): void => {};
    const outcome = new Promise<void>((resolve, reject) => {
      settle = event === 'refused' ? () => reject(new Error('refused')) : resolve;
    });
    let hasLeader = event !== 'woken';
    let settled = 0;
    const count = () => settled++;
    for (let index = 0; index < requests; index++)
      retries.run(() => (hasLeader ? outcome : Promise.reject(noLeader)), 1000).then(count, count);
    const runTurns = async () => {
      let most = 0;
      do {
        const before = settled;
        deferred.shift()?.();
        await nextTurn();
        most = Math.max(most, settled - before);
      } while (deferred.length > 0);
      return most;
    };
    await runTurns();

    hasLeader = true;
    settle();
    retries.wake();
    expect(await runTurns()).toBeLessThan(1500);
    expect(settled).toBe(requests);
  },
);
