/**
 * CRC-32 as in Ethernet, gzip and PNG (IEEE 802.3, RFC 1952 section 8), for compatibility with existing formats. Prefer
 * CRC-32C for new data: it detects any three flipped bits in up to about 256 MiB, whereas CRC-32 guarantees this only
 * up to about 11 KiB.
 */
import { type BackendReport, createCrc } from './crc-backends.js';
import { checkContinuation, createCombination } from './crc-combination.js';
import { type CarryRemainder, createTables } from './crc-tables.js';
import { type ContinuedCheck, nativeCheck, zlibCheck } from './platform.js';

/** The generator polynomial 0x04C11DB7 with its bits reversed, for a register that shifts right. */
const crc32Polynomial = 0xedb88320;

/** Updates the CRC remainder with more bytes. */
export const divideByCrc32: CarryRemainder = createDivision();

const crc = createCrc({
  name: 'CRC-32',
  tables: divideByCrc32,
  distances: [145, 183, 211, 300],
  checkOfDigits: 0xcbf43926,
  offers: () => [
    {
      backend: '@node-rs/crc32',
      fromBytes: 256,
      untilBytes: Number.POSITIVE_INFINITY,
      check: nativeOffer(),
    },
    { backend: 'node:zlib', fromBytes: 256, untilBytes: 2048, check: zlibCheck() },
  ],
});

/** Wraps the native function. Each CRC has its own wrapper, because a monomorphic call is 20 ns faster. */
function nativeOffer(): ContinuedCheck | undefined {
  const check = nativeCheck('crc32');
  if (check === undefined) return undefined;
  return (data, previous) => (previous === undefined ? check(data) : check(data, previous));
}

/**
 * Returns the CRC-32 of some bytes, with the fastest implementation of the platform; see {@link crc32Backends}.
 *
 * @remarks Detects every burst error of up to 32 bits, and any 1 to 3 flipped bits in up to 91607 bits. In longer data,
 * it detects any 1 or 2 flipped bits (Koopman's tables of Hamming distances). Does not protect against forgery.
 *
 * @param data - The bytes. Neither changed nor kept.
 * @param previous - CRC-32 of the preceding bytes, to continue from. Default 0, the checksum of no bytes.
 * @returns An integer from 0 to 2^32 - 1.
 * @throws InvalidArgumentError when `data` is not a `Uint8Array` or `previous` is not an unsigned 32-bit integer.
 */
export function crc32(data: Uint8Array, previous = 0): number {
  checkContinuation(data, previous);
  return crc.ofRange(data, 0, data.length, previous);
}

/**
 * Returns the CRC-32 of two concatenated parts, from the CRCs of the parts, without their bytes.
 *
 * @param a - CRC-32 of the first part.
 * @param b - CRC-32 of the second part.
 * @param lengthOfB - Length of the second part in bytes, from 0 to 2^53 - 1.
 * @returns An integer from 0 to 2^32 - 1.
 * @throws InvalidArgumentError when a checksum is not an unsigned 32-bit integer, or the length is out of range.
 */
export const combineCrc32: (a: number, b: number, lengthOfB: number) => number =
  createCombination(crc32Polynomial);

/** Returns the implementations that {@link crc32} uses on this platform; see `crc32cBackends`. */
export function crc32Backends(): BackendReport {
  return crc.backends();
}

/**
 * Creates the function for table-driven polynomial division. The tables are local to this function, because
 * bundlers turn module-level constants into variables, which are slower.
 */
function createDivision(): CarryRemainder {
  const tables = createTables(crc32Polynomial);
  return (data: Uint8Array, start: number, end: number, before: number) => {
    let remainder = before | 0;
    let position = start;
    for (; position <= end - 16; position += 16) {
      remainder =
        (tables[0xf00 | ((data[position] ?? 0) ^ (remainder & 0xff))] ?? 0) ^
        (tables[0xe00 | ((data[position + 1] ?? 0) ^ ((remainder >>> 8) & 0xff))] ?? 0) ^
        (tables[0xd00 | ((data[position + 2] ?? 0) ^ ((remainder >>> 16) & 0xff))] ?? 0) ^
        (tables[0xc00 | ((data[position + 3] ?? 0) ^ (remainder >>> 24))] ?? 0) ^
        (tables[0xb00 | (data[position + 4] ?? 0)] ?? 0) ^
        (tables[0xa00 | (data[position + 5] ?? 0)] ?? 0) ^
        (tables[0x900 | (data[position + 6] ?? 0)] ?? 0) ^
        (tables[0x800 | (data[position + 7] ?? 0)] ?? 0) ^
        (tables[0x700 | (data[position + 8] ?? 0)] ?? 0) ^
        (tables[0x600 | (data[position + 9] ?? 0)] ?? 0) ^
        (tables[0x500 | (data[position + 10] ?? 0)] ?? 0) ^
        (tables[0x400 | (data[position + 11] ?? 0)] ?? 0) ^
        (tables[0x300 | (data[position + 12] ?? 0)] ?? 0) ^
        (tables[0x200 | (data[position + 13] ?? 0)] ?? 0) ^
        (tables[0x100 | (data[position + 14] ?? 0)] ?? 0) ^
        (tables[data[position + 15] ?? 0] ?? 0);
    }
    for (; position < end; position++) {
      remainder = (tables[(remainder ^ (data[position] ?? 0)) & 0xff] ?? 0) ^ (remainder >>> 8);
    }
    return remainder;
  };
}
