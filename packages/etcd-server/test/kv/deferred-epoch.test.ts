/** The epoch of founders that were prepared separately begins with a command. */
import { expect, it } from 'vitest';
import { Accounts, accountChanges } from '../../src/auth/accounts.js';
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

it('a new epoch deletes the keys of login tokens', () => {
  const machine = new KvStateMachine();
  const entries = [accountChanges.tokenKeys([{ id: 'a', publicKey: 'b' }])];
  machine.apply(1, encodeControl({ type: 'setMetadata', entries }));
  machine.beginEpoch(1000);
  expect(new Accounts(machine.metadata).tokenKeys).toEqual([]);
});
