/** The epoch of founders that were prepared separately begins with a command. */
import { expect, it } from 'vitest';
import { encodeControl, encodeTransaction, KvStateMachine } from '../../src/kv/index.js';

const begin = (revision: number) => encodeControl({ type: 'beginEpoch', revision });
const put = encodeTransaction({ success: [{ type: 'put', key: 'a', value: 'b' }] });

it('only the first command begins a deferred epoch, also after a snapshot', () => {
  const seed = new KvStateMachine();
  seed.apply(1, put);
  expect(seed.apply(2, begin(500))).toEqual({ type: 'done', revision: 2 });
  seed.deferEpoch();
  const machine = new KvStateMachine();
  const restore = machine.restore();
  for (const chunk of seed.snapshot()) restore.write(chunk);
  restore.finish();
  expect(machine.awaitsEpoch).toBe(true);

  machine.apply(3, begin(1000));
  machine.apply(4, put);
  machine.apply(5, begin(2000));
  expect(machine).toMatchObject({ awaitsEpoch: false, revision: 1001, compactRevision: 1000 });
});
