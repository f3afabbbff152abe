/**
 * The key-value store as the REST interface uses it. Writes are encoded as commands, proposed, and their results
 * decoded; reads wait for the replica's read barrier. Results are JSON documents. Errors say whether the operation may
 * have taken effect.
 */
import { isSynodError, type SnapshotMeta } from '@synod/core';
import type { ProposalListener } from '@synod/etcd-server';
import {
  CommandRefusedError,
  defaultKvLimits,
  encodeCompact,
  encodeCompareAndSet,
  encodeDeleteRange,
  encodeOpenSession,
  encodePut,
  type KeyValue,
  type KvResult,
  type KvStateMachine,
  prefixRangeEnd,
  readCompareAndSet,
  readDeleteRange,
  readPut,
  readSession,
  type SessionSequence,
} from '@synod/kv';
import type { CallOptions, ProposeOptions, Replica } from '@synod/replica';
import { base64Of, textOf } from '../rest/key-encoding.js';
import type {
  CompareAndSetDocument,
  DeleteDocument,
  KeyName,
  KeyValueDocument,
  PutDocument,
  RangeDocument,
} from '../rest/rest-documents.js';
import { RestError } from '../rest/rest-errors.js';

/**
 * Consistency of a read: `linearizable` reflects every write that was acknowledged before the read began; `stale`
 * reflects what this node has applied.
 */
export type Consistency = 'linearizable' | 'stale';

/** Options of a write. */
export interface WriteOptions extends ProposeOptions {
  /** Session and sequence number. A write that is repeated with the same sequence number is applied once. */
  readonly sequence?: SessionSequence | undefined;
  /** Whether a follower refuses the write with `NOT_LEADER` instead of forwarding it. */
  readonly leaderOnly?: boolean;
  /** The client's token for etcd's authentication. */
  readonly credentials?: string | undefined;
}

/** What the store needs from the rest of the node. */
export interface StoreHost {
  isDiskFull(): boolean;
  /** Sends a command to the leader, and resolves when this node has applied it. */
  forward(command: Uint8Array, options: WriteOptions): Promise<KvResult>;
}

/** Condition of a compare-and-set: one of the two fields. */
export type Expectation = { readonly expectedModRevision: number } | { readonly expectedValue: Uint8Array };

/** A range query. */
export interface RangeQuery {
  /** Prefix of the keys; empty for all keys. */
  readonly prefix: Uint8Array;
  /** Maximum number of keys. */
  readonly limit: number;
  /** Whether to omit the values. */
  readonly keysOnly: boolean;
}

/** Result of reading a key. */
export interface Found {
  /** The key and its value; `undefined` when the key does not exist. */
  readonly keyValue: KeyValue | undefined;
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** The whole state of the store at one log index. */
export interface StoreBackup {
  /** Log position, revision and number of keys. */
  readonly state: SnapshotMeta & { readonly revision: number; readonly keys: number };
  /** The encoded state in pieces. */
  readonly content: Iterable<Uint8Array>;
}

/** Maximum size of the keys and values in a list. */
export const rangeBytesMax = 4 * 1024 * 1024;
const rangePage = 100;

/** The key-value store on one node. */
export class ReplicatedStore {
  /** Observes writes, for tracing. */
  onProposal: ProposalListener | undefined;
  readonly #replica: Replica<KvResult>;
  readonly #machine: KvStateMachine;
  readonly #host: StoreHost;

  /**
   * @param replica - Replicates the commands.
   * @param machine - The state machine of this node.
   * @param host - The rest of the node.
   */
  constructor(replica: Replica<KvResult>, machine: KvStateMachine, host: StoreHost) {
    this.#replica = replica;
    this.#machine = machine;
    this.#host = host;
  }

  /**
   * Sets a key.
   *
   * @param previous - Whether to return the previous value.
   * @param options - Timeout and session.
   * @throws SynodError; its `effect` says whether the write may have happened.
   */
  async put(
    key: Uint8Array,
    value: Uint8Array,
    previous: boolean,
    options: WriteOptions,
  ): Promise<PutDocument> {
    const { revision, prevKv } = readPut(
      await this.#propose(encodePut({ key, value, prevKv: previous }, options.sequence), options),
    );
    return prevKv === undefined ? { revision } : { revision, previous: keyValueDocument(prevKv) };
  }

  /**
   * Deletes a key. On a full disk, also discards the history, because the history still contains the value. A store
   * that is configured to keep its whole history skips this step.
   *
   * @param options - Timeout and session.
   * @throws SynodError; its `effect` says whether the deletion may have happened.
   */
  async delete(key: Uint8Array, options: WriteOptions): Promise<DeleteDocument> {
    const command = encodeDeleteRange({ key }, options.sequence);
    const { revision, deleted } = readDeleteRange(
      await this.#propose(command, { ...options, freesSpace: true }),
    );
    if (this.#host.isDiskFull() && Number.isFinite(this.#machine.historyLimit)) {
      // The deletion has succeeded even if this compaction fails. The next deletion retries the compaction.
      this.#propose(encodeCompact(revision), { freesSpace: true, credentials: options.credentials }).catch(
        () => undefined,
      );
    }
    return { revision, deleted };
  }

  /**
   * Sets a key if a condition is true.
   *
   * @param expectation - The condition.
   * @param options - Timeout and session.
   * @throws SynodError; its `effect` says whether the write may have happened.
   */
  async compareAndSet(
    key: Uint8Array,
    value: Uint8Array,
    expectation: Expectation,
    options: WriteOptions,
  ): Promise<CompareAndSetDocument> {
    const command = encodeCompareAndSet({ key, value, ...expectation }, options.sequence);
    const { succeeded, revision, current } = readCompareAndSet(await this.#propose(command, options));
    return { succeeded, revision, ...(current === undefined ? {} : { current: keyValueDocument(current) }) };
  }

  /**
   * Opens a session.
   *
   * @param options - Timeout.
   * @returns Number of the session.
   */
  async openSession(options: WriteOptions): Promise<number> {
    return readSession(await this.#propose(encodeOpenSession(), options));
  }

  /**
   * Reads a key.
   *
   * @param options - Timeout.
   */
  async get(key: Uint8Array, consistency: Consistency, options: CallOptions): Promise<Found> {
    return await this.read(
      () => ({ keyValue: this.#machine.get(key), revision: this.#machine.revision }),
      consistency,
      options,
    );
  }

  /**
   * Lists keys. The result is truncated, with `more` set, when it would exceed 4 MiB.
   *
   * @param consistency - Consistency of the read.
   * @param options - Timeout.
   */
  async range(query: RangeQuery, consistency: Consistency, options: CallOptions): Promise<RangeDocument> {
    return await this.read(() => this.#rangeNow(query), consistency, options);
  }

  /**
   * Returns a consistent copy of the whole state. It is linearizable: it contains every write that was acknowledged
   * before the call.
   *
   * @param options - Timeout.
   * @returns The state. Later writes do not change it.
   * @throws RestError `STARTING` while the state is being replaced by a snapshot from the leader.
   */
  async backup(options: CallOptions): Promise<StoreBackup> {
    return await this.#replica.read(() => {
      const { applied } = this.#replica.status();
      if (applied === undefined) {
        const message = 'the state of this node is being replaced by a snapshot from the leader: try again';
        throw new RestError({ code: 'STARTING', message, retryable: true });
      }
      const { revision, keys } = this.#machine.stats();
      return { state: { ...applied, revision, keys }, content: this.#machine.snapshot() };
    }, options);
  }

  async #propose(command: Uint8Array, options: WriteOptions): Promise<KvResult> {
    const refused = this.#machine.check(command, defaultKvLimits);
    if (refused !== undefined) throw new CommandRefusedError(refused.code, refused.reason);
    const { id, leader = id } = this.#replica;
    if (leader === id || options.leaderOnly) {
      try {
        const proposal = this.#replica.propose(command, options);
        this.onProposal?.(proposal);
        return (await proposal).result;
      } catch (error) {
        if (options.leaderOnly || !isSynodError(error) || error.code !== 'NOT_LEADER') throw error;
      }
    }
    return await this.#host.forward(command, options);
  }

  /**
   * Runs a query on the state machine.
   *
   * @param run - The query.
   * @param options - Timeout.
   */
  async read<Value>(
    run: (machine: KvStateMachine) => Value,
    consistency: Consistency,
    options: CallOptions,
  ): Promise<Value> {
    const query = () => run(this.#machine);
    if (consistency === 'linearizable') return await this.#replica.read(query, options);
    // Stale reads go through the replica too, because the replica refuses to read a state that has diverged.
    const anyAge = { maxStalenessMs: Number.POSITIVE_INFINITY, ...options };
    return (await this.#replica.readBounded(query, anyAge)).value;
  }

  /**
   * Reads in pages, so that the limit on bytes is enforced without reading everything first. All pages have the same
   * revision.
   */
  #rangeNow({ prefix, limit, keysOnly }: RangeQuery): RangeDocument {
    const first = prefix.length === 0 ? Uint8Array.of(0) : prefix;
    const rangeEnd = prefixRangeEnd(prefix);
    const keys: RangeDocument['keys'][number][] = [];
    let bytes = 0;
    let key = first;
    let count: number | undefined;
    for (;;) {
      const page = this.#machine.range({
        key,
        rangeEnd,
        limit: Math.min(rangePage, limit - keys.length),
        keysOnly,
      });
      count ??= page.count;
      for (const [position, keyValue] of page.kvs.entries()) {
        bytes += keyValue.key.length + keyValue.value.length;
        if (bytes > rangeBytesMax && keys.length > 0)
          return { keys, count, more: true, revision: page.revision };
        keys.push(keysOnly ? keyDocument(keyValue) : keyValueDocument(keyValue));
        if (position === page.kvs.length - 1) key = successorOf(keyValue.key);
      }
      if (!page.more || keys.length >= limit)
        return { keys, count, more: page.more, revision: page.revision };
    }
  }
}

/** Converts a key and its value to a JSON document. */
export function keyValueDocument(keyValue: KeyValue): KeyValueDocument {
  const value = textOf(keyValue.value);
  return {
    ...keyDocument(keyValue),
    ...(value === undefined ? {} : { value }),
    valueBase64: base64Of(keyValue.value),
  };
}

/** Returns the fields that name a key in a JSON document. */
export function keyName(key: Uint8Array): KeyName {
  const text = textOf(key);
  return text === undefined ? { keyBase64: base64Of(key) } : { key: text, keyBase64: base64Of(key) };
}

function keyDocument({
  key,
  createRevision,
  modRevision,
  version,
  lease,
}: KeyValue): Omit<KeyValueDocument, 'value' | 'valueBase64'> {
  return {
    ...keyName(key),
    createRevision,
    modRevision,
    version,
    ...(lease === 0n ? {} : { lease: lease.toString(16) }),
  };
}

function successorOf(key: Uint8Array): Uint8Array {
  const successor = new Uint8Array(key.length + 1);
  successor.set(key);
  return successor;
}
