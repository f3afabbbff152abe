import { expect, test } from 'vitest';
import { KvStateMachine } from '../../src/kv/index.js';
import { encodeCheckpointLeases, encodeGrantLease, encodeRevokeLease } from './support/encoders.js';

test('a checkpoint belongs to one grant of a lease, and is part of snapshots and digests', () => {
  const machine = new KvStateMachine();
  const checkpoint = (index: number, usedMs: number) => encodeCheckpointLeases([{ id: 7n, index, usedMs }]);
  machine.apply(1, encodeGrantLease({ id: 7n, ttlSeconds: 60 }));
  const before = machine.digest();
  machine.apply(2, checkpoint(1, 500));
  expect(machine.digest()).not.toBe(before);
  const restored = new KvStateMachine();
  const restore = restored.restore();
  for (const chunk of machine.snapshot()) restore.write(chunk);
  restore.finish();
  expect([restored.leaseUsedMs(7n), restored.digest()]).toEqual([500, machine.digest()]);
  machine.apply(3, encodeRevokeLease(7n));
  machine.apply(4, encodeGrantLease({ id: 7n, ttlSeconds: 60 }));
  machine.apply(5, checkpoint(1, 900));
  expect(machine.leaseUsedMs(7n)).toBe(0);
});
