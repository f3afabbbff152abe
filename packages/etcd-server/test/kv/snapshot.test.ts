import { DecodeError, encodeUtf8 } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { KvStateMachine } from '../../src/kv/index.js';
import {
  encodeCheckpointLeases,
  encodeCompact,
  encodeGrantLease,
  encodePut,
  encodeSetAlarm,
  encodeSetMetadata,
} from './support/encoders.js';
import { joined, restoreFrom, TestStore } from './support/machine.js';

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

function storeWithAllRecordKinds(): TestStore {
  const store = new TestStore();
  store.put('a', '1');
  store.put('b', Uint8Array.of(0, 255));
  store.put('a', '2');
  const success = [
    { type: 'put', key: 'c', value: '', prevKv: true },
    { type: 'deleteRange', key: 'b', prevKv: true },
    { type: 'transaction', success: [{ type: 'range', key: 'a' }] },
  ] as const;
  store.transact({ success });
  store.apply(encodeGrantLease({ id: -2n, ttlSeconds: 60 }));
  store.apply(encodeSetMetadata([['name', 'value']]));
  store.apply(encodeCompact(4));
  return store;
}

describe('snapshots', () => {
  it('have a stable encoding', async () => {
    const store = storeWithAllRecordKinds();
    store.put('leased', '', { lease: -2n });
    store.apply(encodeSetAlarm({ member: 2n ** 64n - 1n, type: 'NOSPACE' }, true));
    const lines = hex(joined(store.machine.snapshot())).replace(/.{1,64}/g, '$&\n');
    await expect(lines).toMatchFileSnapshot('golden/snapshot-v4.hex');
  });

  it('restore the whole state', () => {
    const store = storeWithAllRecordKinds();
    const restored = new KvStateMachine();
    restoreFrom(restored, joined(store.machine.snapshot()), 1);
    expect(restored.hash()).toBe(store.machine.hash());
    expect(restored.stats()).toEqual(store.machine.stats());
  });

  it('contain nothing that changes while they are read', () => {
    const store = storeWithAllRecordKinds();
    for (let count = 0; count < 40; count++) store.put('large', new Uint8Array(30_000));
    const hash = store.machine.hash();
    const snapshot = store.machine.snapshot();
    store.put('a', '3');
    store.apply(encodeGrantLease({ id: 3n, ttlSeconds: 60 }));
    store.apply(
      encodeCheckpointLeases([{ id: -2n, index: store.machine.leaseIndex(-2n) ?? 0, usedMs: 5000 }]),
    );
    store.apply(encodeSetAlarm({ member: 1n, type: 'NOSPACE' }, true));
    store.apply(encodeSetMetadata([['name', 'later']]));
    store.apply(encodeCompact(store.machine.revision));
    const restored = new KvStateMachine();
    restoreFrom(restored, joined(snapshot));
    expect(restored.hash()).toBe(hash);
  });

  it('of an empty store can be restored', () => {
    const restored = storeWithAllRecordKinds().machine;
    restoreFrom(restored, joined(new KvStateMachine().snapshot()));
    expect(restored.stats()).toEqual({ revision: 1, keys: 0, bytes: 0, totalBytes: 0 });
  });

  it('are written in chunks of at most 64 KiB and can be restored from chunks of any size', () => {
    const store = new TestStore();
    for (let number = 0; number < 500; number++) store.put(`key ${number}`, 'v'.repeat(number % 100));
    store.put('large', new Uint8Array(150_000).fill(7));
    const chunks = [...store.machine.snapshot()];
    expect(Math.max(...chunks.map((chunk) => chunk.length))).toBe(64 * 1024);
    // The header, the small versions, three parts of the large one, and the end.
    expect(chunks.length).toBe(6);
    for (const size of [7, 4096, 1_000_000]) {
      const restored = new KvStateMachine();
      restoreFrom(restored, joined(chunks), size);
      expect(restored.hash()).toBe(store.machine.hash());
    }
  });

  it('share the memory of the store, and are refused if that was damaged', () => {
    const store = new TestStore();
    store.put('large', new Uint8Array(30_000));
    const value = store.machine.get('large')?.value;
    expect([...store.machine.snapshot()].some((chunk) => chunk.buffer === value?.buffer)).toBe(true);
    value?.fill(1, 0, 1);
    expect(() => restoreFrom(new KvStateMachine(), joined(store.machine.snapshot()))).toThrow(/digest/);
  });

  it('can be read more than once', () => {
    const store = storeWithAllRecordKinds();
    const snapshot = store.machine.snapshot();
    const first = joined(snapshot);
    store.put('z', 'later');
    expect(joined(snapshot)).toEqual(first);
  });

  it('onRestore is called after the state has been replaced', () => {
    const calls: number[] = [];
    const machine = new KvStateMachine();
    machine.subscribe({ onRestore: () => calls.push(machine.revision) });
    const restore = machine.restore();
    restore.write(joined(storeWithAllRecordKinds().machine.snapshot()));
    expect([calls, machine.revision]).toEqual([[], 1]);
    restore.finish();
    expect(calls).toEqual([5]);
  });

  it('onChange is called for writes after a restore', () => {
    const calls: number[] = [];
    const machine = new KvStateMachine();
    machine.subscribe({ onChange: (revision) => calls.push(revision) });
    restoreFrom(machine, joined(storeWithAllRecordKinds().machine.snapshot()));
    machine.apply(50, encodePut({ key: 'n', value: '' }));
    expect(calls).toEqual([6]);
  });
});

describe('listeners that throw', () => {
  it('do not prevent a command or a snapshot from being applied', () => {
    const fail = () => {
      throw new Error('now');
    };
    const machine = new KvStateMachine();
    machine.subscribe({ onChange: fail, onRestore: fail });
    restoreFrom(machine, joined(storeWithAllRecordKinds().machine.snapshot()));
    machine.apply(50, encodePut({ key: 'n', value: '' }));
    expect(machine.revision).toBe(6);
  });
});

describe('damaged snapshots', () => {
  const whole = joined(storeWithAllRecordKinds().machine.snapshot());

  function expectRestoreToFail(bytes: Uint8Array): void {
    const store = new TestStore();
    store.put('old', 'state');
    const before = store.machine.hash();
    expect(() => restoreFrom(store.machine, bytes, 16)).toThrow(DecodeError);
    expect(store.machine.hash()).toBe(before);
    expect(store.show('old')).toEqual(['state', 2, 2, 1]);
  }

  it('with any single flipped bit are refused, and the old state remains', () => {
    for (let bit = 0; bit < whole.length * 8; bit++) {
      const damaged = whole.slice();
      damaged[bit >>> 3] = (damaged[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
      expectRestoreToFail(damaged);
    }
  });

  it('truncated at any byte are refused, and the old state remains', () => {
    for (let length = 0; length < whole.length; length++) expectRestoreToFail(whole.subarray(0, length));
  });

  it('with additional bytes at the end are refused', () => {
    expectRestoreToFail(Uint8Array.of(...whole, 0));
  });

  it('of another kind or of another format are refused with an error that says so', () => {
    const machine = new KvStateMachine();
    expect(() => restoreFrom(machine, encodeUtf8('something else'))).toThrow(/not a snapshot of a key-value/);
    expect(() => restoreFrom(machine, whole.with(8, 5))).toThrow(
      /has format 5, .* the release that wrote it/,
    );
  });

  it('with a wrong record length are refused without allocating that length', () => {
    const damaged = whole.slice();
    damaged.set([0xff, 0xff, 0xff, 0x3f], 9);
    expectRestoreToFail(damaged);
    damaged.set([0xff, 0xff, 0xff, 0xff], 9);
    expectRestoreToFail(damaged);
  });

  it('cannot be restored after the first error, even if valid data follows', () => {
    const machine = new KvStateMachine();
    const restore = machine.restore();
    expect(() => restore.write(Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8, 9))).toThrow(DecodeError);
    expect(() => restore.write(whole)).toThrow(DecodeError);
    expect(() => restore.finish()).toThrow(DecodeError);
    expect(machine.revision).toBe(1);
  });
});
