/** The check of the history in the simulations of the store. */
import { expect, it } from 'vitest';
import { KvWorkload } from './kv-workload.js';

class ScriptedWorkload extends KvWorkload {
  /** Records a put, and then a read of another client that returns a value. */
  putAndRead(value: string | null): void {
    const put = this.history.invoke(1, { type: 'put', key: 'a', value: 'new' }, 0);
    this.history.ok(put, {}, 1);
    const get = this.history.invoke(2, { type: 'get', key: 'a' }, 2);
    this.history.ok(get, { value }, 3);
  }
}

function verdictAfterReading(value: string | null): string | undefined {
  const workload = new ScriptedWorkload();
  workload.putAndRead(value);
  return workload.checkHistory();
}

it('a read that misses an acknowledged write fails the check of the history', () => {
  expect(verdictAfterReading('new')).toBeUndefined();
  expect(verdictAfterReading(null)).toMatch(/no order explains .*"get"/);
});
