/** Data model of the store: versions of keys, with the same revisions as in etcd (mvccpb.KeyValue). */

/** Bytes given by a caller. A string is encoded as UTF-8. */
export type ByteSource = Uint8Array | string;

/**
 * A key with its value, revisions and version. Immutable: a later put creates a new object.
 *
 * @remarks The byte arrays are shared with the store: do not modify them. They are views into blocks of 64 KiB,
 * so copy any array that you keep for a long time.
 */
export interface KeyValue {
  /** The key: at least 1 byte. */
  readonly key: Uint8Array;
  /** The value; may be empty. Also empty in the result of a `keysOnly` range. */
  readonly value: Uint8Array;
  /** Revision at which the key was created, or created again after a deletion. */
  readonly createRevision: number;
  /** Revision of the last put of the key. */
  readonly modRevision: number;
  /** Number of puts since the creation: 1 for a new key. 0 for a tombstone, which records a deletion in the history. */
  readonly version: number;
  /** Lease that the key is attached to: a signed 64-bit integer, 0 for none. */
  readonly lease: bigint;
}

/** A change of one key, as reported to {@link KvListener.onChange}. A key changes at most once per revision. */
export type Change = PutChange | DeleteChange;

/** A key was created or updated. */
export interface PutChange {
  /** Discriminant. */
  readonly type: 'put';
  /** The key after the change; its `modRevision` is the revision of the change. */
  readonly kv: KeyValue;
  /** The key before the change; `undefined` if the key did not exist, or if its previous version was compacted. */
  readonly prevKv: KeyValue | undefined;
}

/** A key was deleted. */
export interface DeleteChange {
  /** Discriminant. */
  readonly type: 'delete';
  /** The key. */
  readonly key: Uint8Array;
  /** The key before its deletion; `undefined` if that version is compacted. */
  readonly prevKv: KeyValue | undefined;
}

/** The changes of one revision. */
export interface RevisionChanges {
  /** The revision. */
  readonly revision: number;
  /** At least one change, in the order of the operations. */
  readonly changes: readonly Change[];
}
