/**
 * Computes CRCs with tables: 16 bytes per step with 16 tables ("slicing": Kounavis and Berry, "Novel Table Lookup-Based
 * Algorithms for High-Performance CRC Generation", IEEE Transactions on Computers 57 (11), 2008). This works on every
 * platform and is the fastest method for short inputs.
 *
 * The loop exists once for each polynomial, in `crc32.ts` and `crc32c.ts`. V8 omits bounds
 * checks only if the tables are constants of the function; a shared function would reach only two thirds of the speed.
 */

/**
 * Updates the remainder of a polynomial division with more input bytes.
 *
 * @param data - Array that contains the bytes.
 * @param start - Offset of the first byte.
 * @param end - Offset after the last byte, at most `data.length`.
 * @param remainder - The previous remainder, as a signed or unsigned 32-bit integer; not complemented.
 * @returns The new remainder, as a signed 32-bit integer; not complemented.
 */
export type CarryRemainder = (data: Uint8Array, start: number, end: number, remainder: number) => number;

const tableCount = 16;

/**
 * Returns four bytes as a little-endian integer, from -2^31 to 2^31 - 1.
 *
 * @param data - Array that contains the bytes.
 * @param position - Offset of the first byte.
 */
export function signedWordAt(data: Uint8Array, position: number): number {
  return (
    (data[position] ?? 0) |
    ((data[position + 1] ?? 0) << 8) |
    ((data[position + 2] ?? 0) << 16) |
    ((data[position + 3] ?? 0) << 24)
  );
}

/**
 * Creates the tables of one polynomial, 16 KiB.
 *
 * @remarks There are 16 tables of 256 words. Word `table * 256 + byte` is the contribution of `byte` to the remainder
 * when `table` more bytes follow it. The words are signed, because V8 stores signed words as machine integers.
 *
 * @param reversedPolynomial - The generator without its highest term and with its bits reversed, for a register that
 * shifts right.
 */
export function createTables(reversedPolynomial: number): Int32Array {
  const words = new Int32Array(tableCount * 256);
  for (let byte = 0; byte < 256; byte++) {
    let remainder = byte;
    for (let bit = 0; bit < 8; bit++)
      remainder = (remainder >>> 1) ^ (remainder & 1 ? reversedPolynomial : 0);
    words[byte] = remainder;
  }
  for (let place = 256; place < words.length; place++) {
    const oneByteEarlier = words[place - 256] ?? 0;
    words[place] = (oneByteEarlier >>> 8) ^ (words[oneByteEarlier & 0xff] ?? 0);
  }
  return words;
}
