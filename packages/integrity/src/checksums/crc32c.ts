/**
 * CRC-32C (Castagnoli), the checksum of the wire and of the log: RFC 3720 section 12.1. Tested with the vectors in
 * appendix B.4 of that RFC.
 */

import { type BackendReport, createCrc } from './crc-backends.js';
import { checkContinuation, createCombination } from './crc-combination.js';
import { type CarryRemainder, createTables } from './crc-tables.js';
import { type ContinuedCheck, nativeCheck } from './platform.js';

/** The generator polynomial 0x1EDC6F41 with its bits reversed, for a register that shifts right. */
const crc32cPolynomial = 0x82f63b78;

/** Updates the CRC remainder with more bytes. */
export const divideByCrc32c: CarryRemainder = createDivision();

const crc = createCrc({
  name: 'CRC-32C',
  tables: divideByCrc32c,
  distances: [65, 155, 170, 195, 209],
  checkOfDigits: 0xe3069283,
  offers: () => [
    {
      backend: '@node-rs/crc32',
      fromBytes: 256,
      untilBytes: Number.POSITIVE_INFINITY,
      check: nativeOffer(),
    },
  ],
});

/** Wraps the native function. Each CRC has its own wrapper, because a monomorphic call is 20 ns faster. */
function nativeOffer(): ContinuedCheck | undefined {
  const check = nativeCheck('crc32c');
  if (check === undefined) return undefined;
  return (data, previous) => (previous === undefined ? check(data) : check(data, previous));
}

/**
 * Returns the CRC-32C of some bytes, with the fastest implementation of the platform; see {@link crc32cBackends}.
 *
 * @remarks Detects every burst error of up to 32 bits, every odd number of flipped bits, and any 1 to 3 flipped bits in
 * up to 2^31 - 33 bits (Koopman's tables of Hamming distances). Other errors are missed with a probability of 2^-32.
 * Does not protect against forgery: an attacker who changes the bytes can also compute a matching checksum.
 *
 * @param data - The bytes. Neither changed nor kept.
 * @param previous - CRC-32C of the preceding bytes, to continue from. Default 0, the checksum of no bytes.
 * @returns An integer from 0 to 2^32 - 1.
 * @throws InvalidArgumentError when `data` is not a `Uint8Array` or `previous` is not an unsigned 32-bit integer.
 *
 * @example All at once, or in parts.
 * ```ts
 * const data = Uint8Array.of(0x31, 0x32, 0x33, 0x34, 0x35, 0x36, 0x37, 0x38, 0x39);
 * crc32c(data); // 0xe3069283
 * crc32c(data.subarray(4), crc32c(data.subarray(0, 4))); // 0xe3069283
 * ```
 */
export function crc32c(data: Uint8Array, previous = 0): number {
  checkContinuation(data, previous);
  return crc.ofRange(data, 0, data.length, previous);
}

/**
 * Computes the CRC-32C of a range of bytes. For short ranges this avoids creating a view.
 *
 * @param data - Array that contains the bytes.
 * @param start - Offset of the first byte.
 * @param end - Offset after the last byte, at most `data.length`.
 * @param previous - CRC-32C of the preceding bytes.
 * @returns An integer from 0 to 2^32 - 1.
 */
export const crc32cOfRange = crc.ofRange;

/**
 * Returns the CRC-32C of two concatenated parts, from the CRCs of the parts, without their bytes.
 *
 * @param a - CRC-32C of the first part.
 * @param b - CRC-32C of the second part.
 * @param lengthOfB - Length of the second part in bytes, from 0 to 2^53 - 1.
 * @returns An integer from 0 to 2^32 - 1.
 * @throws InvalidArgumentError when a checksum is not an unsigned 32-bit integer, or the length is out of range.
 *
 * @example Combine the checksums of two parts.
 * ```ts
 * combineCrc32c(crc32c(head), crc32c(body), body.length); // crc32c of both, joined
 * ```
 */
export const combineCrc32c: (a: number, b: number, lengthOfB: number) => number =
  createCombination(crc32cPolynomial);

/**
 * Returns the implementations that {@link crc32c} uses on this platform, each with the minimum input length for which
 * it is used. Also lists the implementations that were rejected because they failed the self-test.
 */
export function crc32cBackends(): BackendReport {
  return crc.backends();
}

/**
 * Creates the function for table-driven polynomial division. The tables are local to this function, because
 * bundlers turn module-level constants into variables, which are slower.
 */
function createDivision(): CarryRemainder {
  const tables = createTables(crc32cPolynomial);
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
