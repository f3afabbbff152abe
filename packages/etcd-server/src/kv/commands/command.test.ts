import { DecodeError, InvalidArgumentError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { encodeDeleteRange, encodePut } from '../../../test/kv/support/encoders.js';
import { encodeTransaction } from './command.js';
import { nestingDepthMax } from './command-format.js';
import { decodeCommand } from './command-reader.js';
import type { Operation } from './transaction.js';

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

describe('commands', () => {
  it('have a stable encoding, because logs on disk contain them', () => {
    expect(hex(encodePut({ key: 'k', value: 'v' }))).toBe('01030001000200016b0176');
    expect(hex(encodePut({ key: 'k', value: '', lease: 5n, prevKv: true }))).toBe('01030001000209016b0005');
    expect(hex(encodePut({ key: 'k', ignoreValue: true, ignoreLease: true }))).toBe('01030001000206016b');
    expect(hex(encodeDeleteRange({ key: 'a', rangeEnd: 'c', prevKv: true }))).toBe(
      '01030001000303016101' + '63',
    );
    expect(
      hex(
        encodeTransaction({
          compares: [
            { key: 'a', rangeEnd: 'b', target: 'version', result: 'less', value: -3 },
            { key: 'a', target: 'value', result: 'not-equal', value: 'x' },
          ],
          failure: [
            { type: 'transaction', success: [{ type: 'range', key: 'a', countOnly: true, keysOnly: true }] },
            {
              type: 'range',
              key: 'a',
              rangeEnd: 'b',
              limit: 3,
              sort: { target: 'modRevision', order: 'descending' },
              minModRevision: 1,
              maxModRevision: 2,
              minCreateRevision: 3,
              maxCreateRevision: 4,
            },
          ],
        }),
      ),
    ).toBe(
      '0103020002' +
        '000e016101620' +
        '3' +
        '030301610178' +
        '04000100' +
        '01060161' +
        '01390161016203' +
        '0b01020304',
    );
  });

  it('are decoded to the values they were encoded from', () => {
    const command = decodeCommand(
      encodeTransaction({
        compares: [{ key: 'a', target: 'lease', result: 'greater', value: 4n }],
        success: [{ type: 'put', key: 'ключ', value: Uint8Array.of(0, 255) }],
        failure: [{ type: 'deleteRange', key: 'a', rangeEnd: Uint8Array.of(0) }],
      }),
    );
    expect(command).toMatchObject({
      type: 'transaction',
      transaction: {
        compares: [{ target: 'lease', result: 'greater', value: 4n }],
        success: [{ type: 'put', value: Uint8Array.of(0, 255), lease: 0n, ignoreValue: false }],
        failure: [{ type: 'deleteRange', rangeEnd: Uint8Array.of(0), prevKv: false }],
      },
    });
  });

  it('do not share a buffer', () => {
    const first = encodePut({ key: 'a', value: 'one' });
    const before = hex(first);
    encodePut({ key: 'b', value: 'another' });
    expect(hex(first)).toBe(before);
    expect(first.buffer.byteLength).toBe(first.length);
  });

  it('cannot be encoded from invalid arguments', () => {
    const invalid: (() => unknown)[] = [
      () => encodePut({ key: '', value: 'v' }),
      () => encodePut({ key: 'k' }),
      () => encodePut({ key: 'k', value: 'v', ignoreValue: true }),
      () => encodePut({ key: 'k', value: 'v', lease: 3n, ignoreLease: true }),
      () => encodePut({ key: 'k', value: 'v', lease: 2n ** 63n }),
      () => encodeDeleteRange({ key: new Uint8Array(0) }),
      () => encodeTransaction({ success: [{ type: 'range', key: 'k', limit: -1 }] }),
      () => encodeTransaction({ success: [{ type: 'range', key: 'k', minModRevision: -1 }] }),
      () =>
        encodeTransaction({ success: [{ type: 'range', key: 'k', maxModRevision: 3, minModRevision: -3 }] }),
      () => encodeTransaction({ success: nested(nestingDepthMax) }),
      () => encodeTransaction({ compares: [{ key: 'k', target: 'version', result: 'equal', value: 0.5 }] }),
    ];
    for (const encode of invalid) expect(encode, String(encode)).toThrow(InvalidArgumentError);
  });

  it('decoding reports what is wrong with invalid bytes', () => {
    const put = encodePut({ key: 'k', value: 'v' });
    const cases: [Uint8Array, RegExp][] = [
      [new Uint8Array(0), /1 bytes are expected/],
      [Uint8Array.of(2, 1), /command format 2 is unknown/],
      [Uint8Array.of(1, 99), /command kind 99 is unknown/],
      [Uint8Array.of(1, 4, 0), /command kind 4 is unknown/],
      [put.subarray(0, -1), /are expected at offset/],
      [Uint8Array.of(...put, 0), /1 unexpected bytes at the end/],
      [Uint8Array.of(1, 3, 0, 1, 0, 2, 16, 1, 107, 1, 118), /unknown bits/],
      [Uint8Array.of(1, 3, 0, 1, 0, 9), /operation type 9/],
      [Uint8Array.of(1, 3, 1, 0, 0, 5, 0, 1, 107, 0), /compare target 5/],
      [Uint8Array.of(1, 3, 1, 0, 0, 3, 8, 1, 107, 0), /value comparison has the negative flag/],
      [Uint8Array.of(1, 3, 0, 1, 0, 3, 1, 1, 107, 0), /range end is empty/],
      [Uint8Array.of(1, 3, 0, 1, 0, 2, 12, 1, 107, 1, 118, 3), /both a lease and ignoreLease/],
      [Uint8Array.of(1, 3, 0, 1, 0, 1, 16, 1, 107, 5), /sort target 5/],
    ];
    for (const [bytes, message] of cases) expect(() => decodeCommand(bytes)).toThrow(message);
    for (const [bytes] of cases) expect(() => decodeCommand(bytes)).toThrow(DecodeError);
  });
});

function nested(depth: number): Operation[] {
  let operations: Operation[] = [];
  for (let level = 0; level < depth; level++) operations = [{ type: 'transaction', success: operations }];
  return operations;
}
