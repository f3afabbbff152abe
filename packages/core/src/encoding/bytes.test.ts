import { expect, it } from 'vitest';
import { BytePool, ByteWriter, ownCopy } from './bytes.js';

it.each([0, 3, 3000])('ownCopy of a Buffer of %i bytes is a Buffer that shares no memory', (length) => {
  const pooled = Buffer.from('x'.repeat(length));
  const copy = ownCopy(pooled);
  expect(copy).toStrictEqual(pooled);
  expect(copy.buffer.byteLength).toBe(length);
});

it('returns copies that do not overlap', () => {
  const pool = new BytePool();
  const lengths = [0, 1, 4_096, 4_096, 4_096, 4_095, 1, 4_097, 20_000, 7];
  const copies = lengths.map((length, at) => pool.copy(new Uint8Array(length).fill(at)));
  expect(copies.map((copy, at) => copy.filter((byte) => byte === at).length)).toEqual(lengths);
});

it('lets a writer grow beyond its array without overwriting the next one', () => {
  const pool = new BytePool();
  const writer = new ByteWriter(pool.allocate(2));
  const next = pool.allocate(2);
  for (const byte of [1, 2, 3]) writer.u8(byte);
  expect([...writer.take(), ...next]).toEqual([1, 2, 3, 0, 0]);
});

it.each([64, 65])('copies %i bytes out of a writer that was given a Buffer', (length) => {
  const writer = new ByteWriter(Buffer.alloc(100));
  writer.raw(new Uint8Array(length));
  const copy = writer.copy();
  writer.patchU32(0, 7);
  expect([...copy]).toEqual(Array(length).fill(0));
});

it.each([-1, '16', null, { capacity: 16 }, new ArrayBuffer(16)])('refuses the capacity %j', (capacity) => {
  expect(() => new ByteWriter(capacity as number)).toThrow('it must be a number of bytes, or a Uint8Array');
});
