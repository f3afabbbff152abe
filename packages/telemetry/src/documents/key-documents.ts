/** The JSON documents of the REST routes for keys. Absent values are omitted, never `null`. */

/** A key with its value and revisions. `key` and `value` are present only when the bytes are well-formed UTF-8. */
export interface KeyValueDocument {
  /** The key as text. */
  readonly key?: string;
  /** The key's bytes in base64. */
  readonly keyBase64: string;
  /** The value as text. */
  readonly value?: string;
  /** The value's bytes in base64. */
  readonly valueBase64: string;
  /** Revision at which the key was created. */
  readonly createRevision: number;
  /** Revision of its last change. */
  readonly modRevision: number;
  /** Number of changes since the key was created, from 1. */
  readonly version: number;
  /** Id of the key's lease in hexadecimal, if it has one. */
  readonly lease?: string;
}

/** A key without its value and revisions. */
export type KeyName = Pick<KeyValueDocument, 'key' | 'keyBase64'>;

/** A put or a deletion of a key, at the revision `modRevision`. */
export type ChangeDocument =
  | ({ readonly type: 'put' } & KeyValueDocument)
  | ({ readonly type: 'delete'; readonly modRevision: number } & KeyName);

/** Response to `GET /v1/history?key=`. */
export interface HistoryDocument {
  /** The changes of the key, newest first. */
  readonly changes: readonly ChangeDocument[];
  /** Whether the limit excluded older changes. */
  readonly more: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
  /** Revision before which the history was discarded; 0 if the history is complete. */
  readonly compactRevision: number;
}

/** Response to `GET /v1/changes?since=`. */
export interface ChangesDocument {
  /** The changes, oldest first. */
  readonly changes: readonly ChangeDocument[];
  /** Value of `since` for the next request. */
  readonly next: number;
  /** Whether a single revision exceeded the limit, so that its remaining changes were left out. */
  readonly truncated: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** Response to `GET /v1/leases`. Lease ids are hexadecimal. */
export interface LeasesDocument {
  /** The oldest leases, with their granted time to live and up to 10 keys. */
  readonly leases: readonly {
    readonly id: string;
    readonly ttlSeconds: number;
    readonly keys: readonly KeyName[];
    readonly moreKeys: boolean;
  }[];
  /** Whether the limit excluded some leases. */
  readonly more: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** Response to `GET /v1/kv/{key}`. */
export interface ReadDocument extends KeyValueDocument {
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** Response to `PUT /v1/kv/{key}`. */
export interface PutDocument {
  /** Revision of this write. */
  readonly revision: number;
  /** The previous value. */
  readonly previous?: KeyValueDocument;
}

/** Response to `DELETE /v1/kv/{key}` and `DELETE /v1/kv?prefix=`. */
export interface DeleteDocument {
  /** Revision of the store after the deletion. */
  readonly revision: number;
  /** Number of keys deleted. */
  readonly deleted: number;
}

/** Response to `POST /v1/kv/{key}/compare-and-set`. */
export interface CompareAndSetDocument {
  /** Whether the condition was true and the value was set. */
  readonly succeeded: boolean;
  /** Revision of the store after the operation. */
  readonly revision: number;
  /** The current value, when the condition was false and the key exists. */
  readonly current?: KeyValueDocument;
}

/** Response to `GET /v1/kv?prefix=`. */
export interface RangeDocument {
  /** The keys in byte order. */
  readonly keys: readonly (KeyValueDocument | Omit<KeyValueDocument, 'value' | 'valueBase64'>)[];
  /** Number of keys with this prefix, ignoring the limit. If the request sets `afterBase64`, only later keys count. */
  readonly count: number;
  /** Whether the limit excluded some keys. */
  readonly more: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
}
