import { describe, expect, it } from 'vitest';
import { KvStateMachine } from '../../src/kv/index.js';
import { encodeDeleteRange, encodeGrantLease, encodePut, encodeSetMetadata } from './support/encoders.js';

function machineAfter(commands: readonly Uint8Array[]): KvStateMachine {
  const machine = new KvStateMachine();
  for (const [at, command] of commands.entries()) machine.apply(at + 1, command);
  return machine;
}

const commands = [
  encodePut({ key: 'a', value: '1' }),
  encodePut({ key: 'b', value: 'x'.repeat(10_000) }),
  encodePut({ key: 'a', value: '2' }),
  encodePut({ key: 'c', value: '3' }),
  encodeDeleteRange({ key: 'c' }),
  encodeGrantLease({ id: 1n, ttlSeconds: 5 }),
  encodeSetMetadata([['a', 'b']]),
];

describe('incremental digest', () => {
  it('is equal after the same commands and after restoring a snapshot', () => {
    const machine = machineAfter(commands);
    expect(machineAfter(commands).digest()).toBe(machine.digest());
    const restored = new KvStateMachine();
    const restore = restored.restore();
    for (const piece of machine.snapshot()) restore.write(piece);
    restore.finish();
    expect(restored.digest()).toBe(machine.digest());
  });

  it('differs if a value, a key, a deletion, a lease or the metadata differs', () => {
    const digest = machineAfter(commands).digest();
    const others = [
      commands.with(2, encodePut({ key: 'a', value: '3' })),
      commands.with(2, encodePut({ key: 'd', value: '2' })),
      commands.with(4, encodeDeleteRange({ key: 'a' })),
      commands.with(1, encodePut({ key: 'b', value: `xy${'x'.repeat(9998)}` })),
      commands.with(5, encodeGrantLease({ id: 1n, ttlSeconds: 6 })),
      commands.with(6, encodeSetMetadata([['a', 'c']])),
    ];
    for (const other of others) expect(machineAfter(other).digest()).not.toBe(digest);
  });
});
