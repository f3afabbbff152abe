/**
 * Writes, reads and hashes checkpoints. A checkpoint is the complete in-memory state of a consensus engine. An engine's
 * inputs can be recorded and replayed. The replay starts from a checkpoint, so recording can begin while the engine is
 * already running.
 */
import {
  ByteReader,
  type Bytes,
  ByteWriter,
  DecodeError,
  type EngineKind,
  type Entry,
  type Fingerprint,
  FingerprintBuilder,
  Random,
} from '@synod/core';
import {
  type FieldVisitor,
  parseBytes,
  type ValueClasses,
  ValueReader,
  ValueWriter,
  visitFields,
} from '@synod/core/toolkit';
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
 * Encodes an engine's state. An object that the state refers to twice is decoded as two objects. The buffer is
 * preallocated from `logBytes`, the size of the log, because growing the buffer would take longer than the encoding.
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
  // The state keeps views of these bytes.
  const reader = new ByteReader(new Uint8Array(parseBytes(checkpoint, 'checkpoint')));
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

/**
 * Returns a digest of everything that a checkpoint of the state contains. It ignores the order of fields and keys, and
 * treats `undefined` fields as absent, so that a message has the same digest after it was encoded and decoded.
 */
export function stateFingerprint(state: object): Fingerprint {
  const digest = new FingerprintBuilder();
  const add: FieldVisitor = (value) => {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) digest.plain(value);
    else if (isEntry(value)) {
      // Fast path without sorting of field names, because most of a large state consists of log entries.
      digest.number(value.index).number(value.term).text(value.kind).bytes(value.data).plain(value.proposal);
    } else if (value instanceof Map) add([...value].sort(([left], [right]) => (left < right ? -1 : 1)));
    else if (value instanceof Set) add([...value].sort());
    else if (Array.isArray(value)) {
      for (const item of value) add(item);
      digest.text(']');
    } else {
      for (const name of Object.keys(value).sort()) {
        const field: unknown = value[name as never];
        if (field === undefined) continue;
        digest.text(name);
        add(field);
      }
      visitFields(value, add);
      digest.text('}');
    }
    return value;
  };
  add(state);
  return digest.digest();
}

function isEntry(value: object): value is Entry {
  return 'data' in value && 'term' in value;
}
