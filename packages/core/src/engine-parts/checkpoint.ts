/** Encodes the complete in-memory state of an engine, so that a recording can begin while the engine runs. */
import { ByteReader, type Bytes, ByteWriter } from '../encoding/bytes.js';
import { type ValueClasses, ValueReader, ValueWriter } from '../encoding/plain-values.js';
import { DecodeError } from '../errors.js';
import type { EngineKind } from '../ids.js';
import { Random } from '../random.js';
import { Lease } from './lease.js';
import { Memberships } from './memberships.js';
import { Outbox } from './outbox.js';
import { ReadBarriers } from './read-barriers.js';

/** Describes the state of one kind of engine. */
export interface CheckpointFormat {
  /** The protocol. */
  readonly kind: EngineKind;
  /** The engine's own classes that occur in its state. Their order is part of the format. */
  readonly classes: ValueClasses;
}

const sharedClasses: ValueClasses = [
  () => new Random(0),
  () => new Lease(),
  () => new Memberships({ index: 0, membership: { members: [], outgoingVoters: [] } }),
  () => new Outbox(),
  () => new ReadBarriers(),
];

/**
 * Encodes an engine's state. An object that the state refers to twice is decoded as two objects. The buffer is sized
 * for a log of `logBytes`, because growing it would take longer than the encoding.
 */
export function writeCheckpoint({ kind, classes }: CheckpointFormat, state: object, logBytes: number): Bytes {
  const writer = new ByteWriter(Math.ceil(1.25 * logBytes));
  writer.string(kind);
  new ValueWriter(writer, [...sharedClasses, ...classes]).value(state);
  return writer.take();
}

/**
 * Decodes a state that {@link writeCheckpoint} wrote. The types of its fields are not checked.
 *
 * @param format - The same format as for writing.
 * @param checkpoint - The encoded state.
 * @param restore - Builds the result from the decoded state.
 * @throws DecodeError when the bytes are not a checkpoint of this engine, or when `restore` throws.
 */
export function readCheckpoint<State, Result>(
  { kind, classes }: CheckpointFormat,
  checkpoint: Uint8Array,
  restore: (state: State) => Result,
): Result {
  const reader = new ByteReader(checkpoint);
  try {
    if (reader.string() !== kind) throw new DecodeError('a different engine wrote them');
    const state = new ValueReader(reader, [...sharedClasses, ...classes]).value();
    reader.end();
    return restore(state as State);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new DecodeError(`the bytes are not a checkpoint of this version of the ${kind} engine: ${reason}`);
  }
}
