import { describe, expect, it, vi } from 'vitest';
import { crc32c, crc32cBackends, crc32cByTables, crc32cOfRange } from './crc32c.js';
import { chooseBackend, loadNativeCheck, type NativeCheck } from './crc32c-native.js';

const bytes = Uint8Array.from({ length: 70_000 }, (_, place) => (place * 167 + (place >> 5) * 13) & 0xff);
const throughTables = (data: Uint8Array, previous = 0) => crc32cByTables(data, 0, data.length, previous);

describe('native code', () => {
  it('equals the table implementation for every length and offset', () => {
    const check = loadNativeCheck();
    if (check === undefined) return; // not every platform has it
    for (let length = 0; length <= 1100; length++) {
      const start = length % 17;
      const data = bytes.subarray(start, start + length);
      expect(check(data, length)).toBe(throughTables(data, length));
    }
  });

  it('is available on this platform, and was not rejected', () => {
    expect(crc32cBackends()).toEqual({
      inUse: [
        { backend: 'tables', fromBytes: 0 },
        { backend: '@node-rs/crc32', fromBytes: 256 },
      ],
      refused: [],
    });
  });

  const wrongOnes: readonly (readonly [string, NativeCheck])[] = [
    ['is always wrong', () => 7],
    ['returns signed numbers', (data, previous) => throughTables(data, previous) | 0],
    ['ignores the previous value', (data) => throughTables(data, 0)],
    [
      'ignores the byte offset',
      (data, previous) => throughTables(new Uint8Array(data.buffer, 0, data.length), previous),
    ],
    [
      'ignores the last byte of long inputs',
      (data, previous) => throughTables(data.length > 4000 ? data.subarray(1) : data, previous),
    ],
    [
      'throws',
      () => {
        throw new Error('illegal instruction');
      },
    ],
  ];

  it.each(wrongOnes)('that %s is rejected with a report, and the checksum is still correct', (_, check) => {
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    const crc = chooseBackend(check, crc32cByTables);
    expect(crc.check(bytes, 3, 5000, 0)).toBe(throughTables(bytes.subarray(3, 5000), 0));
    expect(crc.check(bytes, 0, bytes.length, 5)).toBe(throughTables(bytes, 5));
    expect(crc.report.refused.map(({ backend }) => backend)).toEqual(['@node-rs/crc32']);
    expect(crc.report.inUse.map(({ backend }) => backend)).not.toContain('@node-rs/crc32');
    expect(emitWarning).toHaveBeenCalledTimes(1);
    expect(String(emitWarning.mock.calls[0]?.[0])).toMatch(/@node-rs\/crc32 computes a wrong CRC-32C/);
  });

  it('is used only for long inputs', () => {
    // Native code gets views of a range, which are made from the buffer. Tables read the array itself.
    const data = bytes.slice(0, 400);
    const buffer = vi.spyOn(data, 'buffer', 'get');
    crc32cOfRange(data, 7, 7 + 255, 0);
    expect(buffer).not.toHaveBeenCalled();
    crc32cOfRange(data, 7, 7 + 256, 0);
    expect(buffer).toHaveBeenCalled();
  });

  it('gets the input without a copy', () => {
    const seen: Uint8Array[] = [];
    const { check } = chooseBackend((data, previous) => {
      seen.push(data);
      return throughTables(data, previous);
    }, crc32cByTables);
    seen.length = 0;
    check(bytes, 0, bytes.length, 0);
    expect(seen[0]).toBe(bytes);
    check(bytes, 7, 400, 0);
    expect(seen[1]).toEqual(bytes.subarray(7, 400));
    expect(seen[1]?.buffer).toBe(bytes.buffer);
  });
});

describe('a platform without native code', () => {
  it('uses tables, with the same values', () => {
    const { check, report } = chooseBackend(undefined, crc32cByTables);
    expect(check(bytes, 0, 9000, 0)).toBe(crc32c(bytes.subarray(0, 9000)));
    expect(report).toEqual({ inUse: [{ backend: 'tables', fromBytes: 0 }], refused: [] });
  });

  it('is recognized if it has no Node.js modules, like a browser', () => {
    vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
    expect(loadNativeCheck()).toBeUndefined();
  });
});
