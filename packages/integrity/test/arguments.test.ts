/** Invalid arguments of callers without TypeScript, and byte arrays of another realm. */
import { runInNewContext } from 'node:vm';
import { InvalidArgumentError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { checksum, crc32c, DeliveryReceiver, DeliverySender, openFrame, sealFrame } from '../src/index.js';

const notBytes: readonly unknown[] = [
  undefined,
  null,
  7,
  'abc',
  'x'.repeat(1000),
  { length: 3 },
  new ArrayBuffer(3),
  new DataView(new ArrayBuffer(1000)),
  new Uint16Array(3),
];
const frameBytesMax = 10_000;

function foreignBytes(length: number): Uint8Array {
  return runInNewContext(`Uint8Array.from({ length: ${length} }, (_, place) => place * 7)`);
}

describe('a checksum', () => {
  const functions = { crc32c, checksum: (data: Uint8Array) => checksum(data, 251) };

  it('of anything but bytes is rejected', () => {
    for (const value of notBytes) {
      for (const [name, digest] of Object.entries(functions))
        expect(() => Reflect.apply(digest, undefined, [value]), name).toThrow(InvalidArgumentError);
    }
    expect(() => Reflect.apply(crc32c, undefined, ['abc'])).toThrow('data is "abc": it must be a Uint8Array');
  });

  it('accepts only a checksum as the previous value', () => {
    for (const previous of [null, '1', Number.NaN, -1, 0.5, 2 ** 32])
      expect(() => Reflect.apply(crc32c, undefined, [new Uint8Array(1), previous])).toThrow(
        InvalidArgumentError,
      );
  });

  it('ignores the index that `map` passes, and refuses any other third argument', () => {
    const chunks = [0, 1, 1, 5000].map((length) => new Uint8Array(length).fill(7));
    expect(chunks.map(crc32c)).toEqual(chunks.map((chunk) => crc32c(chunk)));
    expect(() => Reflect.apply(crc32c, undefined, [chunks[3], 0, 10])).toThrow('the third argument is 10');
    expect(() => Reflect.apply(chunks.reduce, chunks.slice(2), [crc32c])).toThrow(InvalidArgumentError);
    for (const other of [checksum, sealFrame, openFrame])
      expect(() => Reflect.apply(chunks.map, chunks, [other])).toThrow(InvalidArgumentError);
  });

  it('of transferred bytes is rejected, as is their frame', () => {
    const bytes = new Uint8Array(100);
    structuredClone(bytes, { transfer: [bytes.buffer] });
    for (const use of [...Object.values(functions), () => openFrame(bytes, 0, { frameBytesMax })])
      expect(() => use(bytes)).toThrow('detached');
  });

  it('does not depend on the realm of the byte array', () => {
    for (const length of [0, 3, 300, 5000]) {
      const foreign = foreignBytes(length);
      const own = Uint8Array.from(foreign);
      for (const digest of Object.values(functions)) expect(digest(foreign)).toBe(digest(own));
    }
  });
});

describe('a frame', () => {
  it('can contain byte arrays of any realm, and nothing else', () => {
    const foreign = foreignBytes(3);
    for (const payload of [foreign, [foreign], runInNewContext('[Uint8Array.of(0, 7, 14)]')])
      expect(openFrame(sealFrame(payload), 0, { frameBytesMax })).toMatchObject({
        payload: Uint8Array.of(0, 7, 14),
      });
    for (const value of notBytes) {
      expect(() => Reflect.apply(sealFrame, undefined, [value])).toThrow(InvalidArgumentError);
      expect(() => Reflect.apply(sealFrame, undefined, [[value]])).toThrow(InvalidArgumentError);
      expect(() => Reflect.apply(openFrame, undefined, [value, 0, { frameBytesMax }])).toThrow(
        InvalidArgumentError,
      );
    }
  });
});

describe('a delivery', () => {
  it('rejects an input of an unknown type, and an incomplete checkpoint', () => {
    const options = { epoch: 1, recovered: { epoch: 1, ranges: [] } as never };
    expect(() => new DeliverySender({ ...options, seed: 1 })).toThrow('recovered.receiverEpoch is undefined');
    expect(() => new DeliveryReceiver(options)).toThrow('recovered.senderEpoch is undefined');
    for (const end of [new DeliverySender({ epoch: 1, seed: 1 }), new DeliveryReceiver({ epoch: 1 })])
      expect(() => end.step({ type: 'recieve', nowMs: 0 } as never)).toThrow(InvalidArgumentError);
  });

  it('rejects blocks that are not byte arrays, and accepts no block of the offer', () => {
    const sender = new DeliverySender({ epoch: 1, seed: 'sender' });
    const receiver = new DeliveryReceiver({ epoch: 1 });
    for (const value of notBytes) {
      const blocks = [Uint8Array.of(1), value];
      for (const input of [
        { type: 'offer', nowMs: 0, blocks },
        { type: 'offer', nowMs: 0, blocks: value },
        { type: 'receive', nowMs: 0, bytes: value },
      ])
        expect(() => Reflect.apply(sender.step, sender, [input])).toThrow(InvalidArgumentError);
      const receive = { type: 'receive', nowMs: 0, bytes: value };
      expect(() => Reflect.apply(receiver.step, receiver, [receive])).toThrow(InvalidArgumentError);
    }
    expect(sender.nextSequence).toBe(0);
  });
});
