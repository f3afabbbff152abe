/**
 * Computes CRCs by exclusive-or only, without tables (Russell, "Chorba: A novel CRC32 implementation", arXiv
 * 2412.16398). Adding a multiple of the generator polynomial to the input does not change the CRC. The method uses a
 * multiple with few terms, 1 + x^8(s-a) + x^8(s-b) + ... + x^8s, to eliminate the input bytes in order: each byte is
 * XORed into the bytes a, b, ..., s positions after it and is then dropped. This step is called folding, and is done
 * for 16 bytes at once. The last s bytes cannot be folded and are processed with tables.
 *
 * The distances a, b, ..., s are valid whether they are counted in bits, bytes or words. Changing the unit raises the
 * multiple to a power, and a square-free generator divides a power of a polynomial exactly when it divides the
 * polynomial itself. So the distances also describe the errors with the fewest flipped bits that the CRC does not
 * detect.
 */
import type { CarryRemainder } from './crc-tables.js';
import { instantiate } from './platform.js';
import { type Code, moduleOf, op } from './wasm-module.js';

/** Number of bytes that one vector load reads, and that one loop iteration processes. */
const vectorBytes = 16;
const stepBytes = 64;

/** Number of bytes that are copied and folded at once. They fit into the L1 cache. */
const chunkBytes = 16_384;

/** Offset of the data to fold in the WebAssembly memory. The most recently folded bytes are stored just before it. */
const dataOffset = 2048;

/** Offset of a copy of the last folded bytes, used to process the end of the input. Zeros follow the copy. */
const lastFoldedOffset = 512;

/** A polynomial division that is fast for long inputs. */
export interface FoldedDivision {
  /** Minimum length of an input, in bytes. */
  readonly bytesMin: number;
  /** Updates a remainder with more input, which must be at least `bytesMin` bytes long. */
  readonly carry: CarryRemainder;
}

/**
 * Creates a function that divides by one generator polynomial, using folding in WebAssembly.
 *
 * @param distances - Distances in bytes at which each byte is XORed into later ones, ascending: from 64 to 512.
 * @param tables - A table-driven division by the same polynomial, used for the end of the input.
 * @returns The division, or `undefined` where the platform does not support or allow WebAssembly with vector
 * instructions.
 */
export function createFoldedDivision(
  distances: readonly number[],
  tables: CarryRemainder,
): FoldedDivision | undefined {
  const span = Math.max(...distances);
  const instance = instantiate(foldingModule(distances, span));
  if (instance === undefined) return undefined;
  const { memory, run: fold } = instance;
  const historyOffset = dataOffset - span;

  /** Folds `bytes` bytes of the data. The most recently folded bytes remain in memory just before `dataOffset`. */
  const foldBody = (data: Uint8Array, start: number, bytes: number, remainder: number): void => {
    memory.fill(0, historyOffset, dataOffset);
    // The initial remainder must be XORed into the first four data bytes. Storing the remainder `span` bytes before the
    // data achieves this, because from there only the largest folding distance reaches the data.
    for (let byte = 0; byte < 4; byte++) memory[historyOffset + byte] = remainder >>> (8 * byte);
    for (let folded = 0; folded < bytes; ) {
      const taken = Math.min(chunkBytes, bytes - folded);
      memory.set(data.subarray(start + folded, start + folded + taken), dataOffset);
      fold(dataOffset, dataOffset + taken, 0);
      memory.copyWithin(historyOffset, dataOffset + taken - span, dataOffset + taken);
      folded += taken;
    }
  };

  return {
    bytesMin: span + Math.ceil(span / stepBytes) * stepBytes,
    carry: (data, start, end, remainder) => {
      const foldable = end - start - span;
      const bytes = foldable - (foldable % stepBytes);
      foldBody(data, start, bytes, remainder);
      memory.copyWithin(lastFoldedOffset, historyOffset, dataOffset);
      const rest = end - start - bytes;
      memory.set(data.subarray(start + bytes, end), dataOffset);
      fold(dataOffset, dataOffset + span, dataOffset - (lastFoldedOffset + span));
      return tables(memory, dataOffset, dataOffset + rest, 0);
    },
  };
}

/**
 * Builds the folding loop, `run(at, end, shift)`. For each position p from `at` to `end` and each distance d, the loop
 * XORs the byte at p - d - `shift` into the byte at p. Normal folding uses a shift of 0. The final bytes of the input
 * must not be folded into one another, so they use a shift that makes the loop read from a copy of the last folded
 * bytes. Zeros follow that copy.
 */
function foldingModule(distances: readonly number[], span: number): Uint8Array {
  const [at, end, shift, source] = [0, 1, 2, 3];
  const step: Code[] = [];
  for (let lane = 0; lane < stepBytes; lane += vectorBytes) {
    step.push(op.localGet(at), op.localGet(at), op.v128Load(lane));
    for (const distance of distances) {
      step.push(op.localGet(source), op.v128Load(span - distance + lane), op.v128Xor);
    }
    step.push(op.v128Store(lane));
  }
  return moduleOf(3, 1, 1, [
    ...[op.localGet(at), op.i32Const(span), op.i32Sub, op.localGet(shift), op.i32Sub, op.localSet(source)],
    op.loop,
    ...step,
    ...[op.localGet(source), op.i32Const(stepBytes), op.i32Add, op.localSet(source)],
    ...[op.localGet(at), op.i32Const(stepBytes), op.i32Add, op.localTee(at), op.localGet(end)],
    ...[op.i32LessUnsigned, op.branchIf],
    op.end,
  ]);
}
