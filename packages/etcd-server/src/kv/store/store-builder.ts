/** Builds a store from existing versions, for snapshots and migrations. The input is not trusted. */
import { ByteReader, ByteWriter, DecodeError } from '@synod/core';
import { finishSteps } from '@synod/node/internal/tasks';
import { decodeCommand } from '../commands/command-reader.js';
import { type Alarm, type ControlCommand, encodeControl, type Lease } from '../commands/control-command.js';
import { type KeyText, textOf } from '../key-range.js';
import type { KeyValue } from '../key-value.js';
import { firstRevision, type KeyValueStore } from './key-value-store.js';

/** The contents of a store, for {@link KvStateMachine.load}. */
export interface KvContents {
  /** The current revision: at least 1. */
  readonly revision: number;
  /**
   * The oldest readable revision, or 0 if all revisions are readable. If `versions` has no history, pass `revision`.
   */
  readonly compactRevision: number;
  /** Versions in ascending order of `modRevision`. A tombstone has `version` 0. */
  readonly versions: Iterable<KeyValue>;
  /** The leases. Must include every lease to which an existing key is attached. Default: none. */
  readonly leases?: Iterable<Lease>;
  /** Names and values of the metadata. Default: none. */
  readonly metadata?: Iterable<readonly [name: string, value: string]>;
  /** The active alarms. Default: none. */
  readonly alarms?: Iterable<Alarm>;
  /** Maximum size of the history in bytes. Above it, the store compacts its oldest revisions. Default 16 MiB. */
  readonly historyLimit?: number;
}

/**
 * Returns the records that give an empty store these leases, metadata, alarms and history limit. Each record consists
 * of a log index and a command. Its bytes are valid only until the next record is requested.
 */
export function* setupRecords(contents: Omit<KvContents, 'versions'>): Generator<Uint8Array> {
  const writer = new ByteWriter(64);
  const record = (command: ControlCommand, index = 0) => {
    writer.clear();
    writer.varint(index);
    writer.raw(encodeControl(command));
    return writer.view();
  };
  const leases: Iterable<Lease & { readonly index?: number; readonly usedMs?: number }> =
    contents.leases ?? [];
  if (contents.historyLimit !== undefined)
    yield record({ type: 'setHistoryLimit', bytes: contents.historyLimit });
  for (const lease of leases) {
    const { id, index = 0, usedMs = 0 } = lease;
    yield record({ type: 'grantLease', lease }, index);
    if (usedMs > 0) yield record({ type: 'checkpointLeases', checkpoints: [{ id, index, usedMs }] });
  }
  for (const entry of contents.metadata ?? []) yield record({ type: 'setMetadata', entries: [entry] });
  // Alarms come last, because an active alarm would make the store refuse the lease grants.
  for (const alarm of contents.alarms ?? []) yield record({ type: 'setAlarm', alarm, active: true });
}

/** Fills an empty store. All methods throw DecodeError for inconsistent input. */
export class StoreBuilder {
  readonly #store: KeyValueStore;
  readonly #keysWithUnknownLease = new Set<KeyText>();
  #lastRevision = firstRevision;

  constructor(store: KeyValueStore) {
    this.#store = store;
  }

  /** Applies one of the {@link setupRecords}. Must be called before the first `add`. */
  setUp(record: Uint8Array): void {
    const reader = new ByteReader(record);
    const index = reader.varint();
    const command = decodeCommand(reader.raw(reader.remaining));
    const { type } = command;
    const isSetup =
      type === 'setHistoryLimit' ||
      type === 'grantLease' ||
      type === 'checkpointLeases' ||
      type === 'setMetadata' ||
      type === 'setAlarm';
    if (!isSetup || this.#lastRevision > firstRevision) throw new DecodeError(`${type} is not expected here`);
    const refusal = finishSteps(this.#store.control(index, command));
    if (refusal !== undefined) throw new DecodeError(`${type} is refused with ${refusal}`);
  }

  /** Adds the next version or tombstone. Its bytes are copied. */
  add(kv: KeyValue): void {
    const { keys, leases } = this.#store;
    if (!isValid(kv)) throw new DecodeError('a key is empty or has invalid revisions');
    if (kv.modRevision < this.#lastRevision) {
      throw new DecodeError(
        `revision ${kv.modRevision} follows ${this.#lastRevision}: revisions must ascend`,
      );
    }
    this.#lastRevision = kv.modRevision;
    const key = textOf(kv.key);
    const before = kv.version === 0 ? keys.delete(key, kv.modRevision) : keys.put(key, () => kv);
    const lease = kv.version === 0 ? 0n : kv.lease;
    leases.move(key, before?.lease ?? 0n, lease);
    if (lease !== 0n && !leases.granted.has(lease)) this.#keysWithUnknownLease.add(key);
    else if (before !== undefined) this.#keysWithUnknownLease.delete(key);
  }

  /** Sets the current revision and the compact revision. Must be called after the last `add`. */
  finish(revision: number, compactRevision: number): void {
    const least = Math.max(this.#lastRevision, compactRevision);
    if (revision < least)
      throw new DecodeError(`the revision is ${revision}, but the data includes revision ${least}`);
    const [key] = this.#keysWithUnknownLease;
    if (key !== undefined) throw new DecodeError(`the lease of the key ${JSON.stringify(key)} is missing`);
    this.#store.revision = revision;
    finishSteps(this.#store.keys.compact(compactRevision));
  }
}

function isValid({ key, createRevision, modRevision, version }: KeyValue): boolean {
  if (key.length === 0 || !isAbove(modRevision, firstRevision)) return false;
  return (
    version === 0 ||
    (isAbove(version, 0) && isAbove(createRevision, firstRevision) && createRevision <= modRevision)
  );
}

function isAbove(value: number, bound: number): boolean {
  return Number.isSafeInteger(value) && value > bound;
}
