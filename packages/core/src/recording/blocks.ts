/**
 * The file format of recordings: a sequence of blocks. A block starts with a magic number, a length and a checksum. The
 * length and checksum cover the header and body that follow. Every header names its engine and its position in the
 * recording, so files can be concatenated in any order.
 *
 * A recording holds the steps of a consensus engine (its inputs and the calls of `takeEffects`) for a later replay.
 */
import { ByteReader, type ByteWriter } from '../encoding/bytes.js';
import { DecodeError } from '../errors.js';
import type { EngineKind, NodeId } from '../ids.js';
import { readNodeId } from '../log/membership.js';

/** Origin and position of a block. */
export interface BlockHeader {
  readonly cluster: string;
  readonly node: NodeId;
  readonly run: number;
  readonly engine: EngineKind;
  /** Start time of the recorder. Distinguishes recordings that have the same `node` and `run` (start counter). */
  readonly startedUs: number;
  /** Number of earlier blocks of this recorder. A missing number reveals a gap. */
  readonly sequence: number;
  /** Number of steps before this block. */
  readonly steps: number;
  /** Base time of the block. The first record's time is stored relative to it. */
  readonly atUs: number;
  /** Whether the body is a checkpoint (the engine's complete state). Otherwise it is a sequence of records. */
  readonly isCheckpoint: boolean;
}

/** A block with a correct checksum. */
export interface Block extends BlockHeader {
  readonly body: Uint8Array;
}

/** Bytes of a file that are not a valid block. */
export interface SkippedBytes {
  /** Position of the file in the list of files, from 0. */
  readonly file: number;
  /** Offset of the first skipped byte. */
  readonly offset: number;
  /** Number of skipped bytes. */
  readonly length: number;
  /** `incomplete`: the block ends early, which is normal after a crash. `damaged`: any other defect. */
  readonly reason: 'incomplete' | 'damaged';
}

/** "SYRC" in little-endian order. */
const magic = 0x43525953;
const version = 5;
const frameBytes = 12;
/**
 * Number of wrong checksums after which the rest of a file is skipped. This limits the time spent on a damaged file,
 * where each block may claim a length that makes the reader hash the whole rest of the file.
 */
const invalidBlocksMax = 100;

/** Clears the writer and starts a block in it. The caller writes the body and then calls {@link endBlock}. */
export function beginBlock(writer: ByteWriter, header: BlockHeader): void {
  writer.clear();
  for (const word of [magic, 0, 0]) writer.u32(word);
  writer.u8(version);
  writer.string(header.node);
  writer.string(header.engine);
  writer.string(header.cluster);
  for (const number of [header.run, header.startedUs, header.sequence, header.steps, header.atUs])
    writer.varint(number);
  writer.boolean(header.isCheckpoint);
}

/** Fills in the length and checksum of the block in the writer. */
export function endBlock(writer: ByteWriter): void {
  const content = writer.view().subarray(frameBytes);
  writer.patchU32(4, content.length);
  writer.patchU32(8, checksumOf(content));
}

/** Returns the valid blocks of a file, and reports the bytes between them. */
export function readBlocks(
  bytes: Uint8Array,
  onSkipped: (skipped: Omit<SkippedBytes, 'file'>) => void,
): readonly Block[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const wordAt = (offset: number) => view.getUint32(offset, true);
  const blocks: Block[] = [];
  let validEnd = 0;
  const skipTo = (end: number): void => {
    const length = end - validEnd;
    if (length === 0) return;
    // The skipped bytes count as a truncated block if they start like a block but are too short. However, if their
    // checksum matches, no bytes are missing and only the length field is damaged.
    const isCut =
      length < frameBytes
        ? bytes[validEnd] === (magic & 0xff)
        : wordAt(validEnd) === magic &&
          frameBytes + wordAt(validEnd + 4) > length &&
          checksumOf(bytes.subarray(validEnd + frameBytes, end)) !== wordAt(validEnd + 8);
    onSkipped({ offset: validEnd, length, reason: isCut ? 'incomplete' : 'damaged' });
  };
  for (let at = 0, invalid = 0; at + frameBytes <= bytes.length && invalid < invalidBlocksMax; at++) {
    if (wordAt(at) !== magic) continue;
    const end = at + frameBytes + wordAt(at + 4);
    if (end > bytes.length) continue;
    const content = bytes.subarray(at + frameBytes, end);
    if (checksumOf(content) !== wordAt(at + 8)) {
      invalid++;
      continue;
    }
    skipTo(at);
    blocks.push(readBlock(new ByteReader(content)));
    validEnd = end;
    at = end - 1;
  }
  skipTo(bytes.length);
  return blocks;
}

function readBlock(reader: ByteReader): Block {
  const format = reader.u8();
  if (format !== version)
    throw new DecodeError(`the recording has format ${format}: this version reads format ${version}`);
  const node = readNodeId(reader);
  const engine = reader.string();
  if (engine !== 'raft' && engine !== 'paxos')
    throw new DecodeError('the recording comes from an unknown engine: only raft and paxos are supported');
  return {
    node,
    engine,
    cluster: reader.string(),
    run: reader.varint(),
    startedUs: reader.varint(),
    sequence: reader.varint(),
    steps: reader.varint(),
    atUs: reader.varint(),
    isCheckpoint: reader.boolean(),
    body: reader.raw(reader.remaining),
  };
}

/**
 * Hashes four bytes at a time. The CRCs of `@synod/integrity` are not available, because that package depends on
 * `@synod/core`.
 */
function checksumOf(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const { length } = bytes;
  let hash = ~length;
  let at = 0;
  for (; at + 4 <= length; at += 4) hash = mix(hash, view.getInt32(at, true));
  for (; at < length; at++) hash = mix(hash, view.getUint8(at));
  return hash >>> 0;
}

/** Adds a 32-bit word to a hash. The function is invertible, so a change of one word always changes the result. */
export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}
