/**
 * The state machine: applies commands and returns the same results on every node. Handles sessions, so that retried
 * commands are applied only once (Raft dissertation §6.3); everything else is in {@link KeyValueStore}.
 */
import {
  CallbackGuard,
  DecodeError,
  type Fingerprint,
  invariant,
  type LogIndex,
  parseInteger,
  type StateMachine,
  type StateMachineRestore,
  unreachable,
} from '@synod/core';
import { CommandRefusal, readCommand } from './command-reader.js';
import { bytesOf, keyOf } from './key-range.js';
import { textOf } from './key-text.js';
import type { ByteSource, Change, KeyValue } from './key-value.js';
import { KeyValueStore } from './key-value-store.js';
import { type KvLimits, resolveLimits } from './limits.js';
import { executeRange, resolveSort } from './range-query.js';
import { type RefusalCode, refusalReason } from './refusal.js';
import type { KvResult, RangeResponse, RefusedResult, SessionResult } from './result.js';
import { SessionTable, type StoredResult } from './session-table.js';
import { digestOf, type State, snapshotOf } from './snapshot-format.js';
import { SnapshotReader } from './snapshot-reader.js';
import { resultToStore } from './stored-result-codec.js';
import type { Command, RangeRequest, SessionSequence, TransactionCommand } from './transaction.js';

/** Options of a store: limits and listeners. */
export interface KvOptions extends Partial<KvLimits> {
  /**
   * Called at the end of each `apply` that changed something, with the new revision and the changes in the order of the
   * operations. Called synchronously, on every node. Must not call `apply`.
   */
  readonly onChange?: (revision: number, changes: readonly Change[]) => void;
  /** Called when a snapshot has replaced the whole state. {@link KvOptions.onChange} does not report these changes. */
  readonly onRestore?: (revision: number) => void;
  /**
   * Called with errors that the other listeners throw. Without it they are ignored: a listener on one node must not
   * affect a command that all nodes apply.
   */
  readonly onListenerError?: (error: unknown) => void;
}

/** Statistics of a store, for monitoring. */
export interface KvStats {
  /** Revision of the last change; 1 if there was none. */
  readonly revision: number;
  /** Number of keys. */
  readonly keys: number;
  /** Total size of all keys and values in bytes. */
  readonly bytes: number;
  /** Number of open sessions. */
  readonly sessions: number;
}

/**
 * A replicated key-value store. Pass it to a replica as its state machine, propose commands made by the encoders of
 * this package, and query it locally; for linearizable results, query it after the replica's read barrier.
 *
 * @remarks Revisions are the same as in etcd: an empty store has revision 1, and every command that changes something
 * adds exactly 1.
 * @example
 * ```ts
 * const machine = new KvStateMachine({ onChange: (revision, changes) => console.log(revision, changes.length) });
 * const result = await replica.propose(encodePut({ key: 'colour', value: 'green' }));
 * await replica.read(() => machine.get('colour'));
 * ```
 */
export class KvStateMachine implements StateMachine<KvResult> {
  /** Commands are not modified, and the parts that are kept are copied. */
  readonly readsCommandsInPlace = true;
  /** The key tree is copy-on-write, so a snapshot can be read while commands are applied. */
  readonly hasLazySnapshots = true;
  readonly #limits: KvLimits;
  readonly #options: KvOptions;
  readonly #guard = new CallbackGuard(({ error }) => this.#options.onListenerError?.(error));
  #store: KeyValueStore;
  #sessions: SessionTable;

  /**
   * @param options - Limits, which must be the same on every node, and listeners.
   * @throws InvalidArgumentError when a limit is out of range.
   */
  constructor(options: KvOptions = {}) {
    this.#limits = resolveLimits(options);
    this.#options = options;
    this.#store = new KeyValueStore(this.#limits, options.onChange !== undefined);
    this.#sessions = new SessionTable(this.#limits.sessionsMax);
  }

  /** Revision of the last change; 1 if there was none. */
  get revision(): number {
    return this.#store.revision;
  }

  /**
   * Applies one committed command.
   *
   * @param index - Index of the command in the log. If the command opens a session, this becomes the session id.
   * @param command - A command encoded by this package. Parts that are kept are copied.
   * @returns The result, the same on every node. An invalid command gives a result too: `refused`.
   */
  apply(index: LogIndex, command: Uint8Array): KvResult {
    const read = this.#read(command);
    switch (read.type) {
      case 'refused':
        return read;
      case 'openSession':
        return this.#openSession(index);
      case 'closeSession':
        return this.#sessions.close(read.session)
          ? { type: 'session', id: read.session }
          : this.#refused('SESSION_EXPIRED');
      case 'transaction':
        return read.sequence === undefined ? this.#run(read) : this.#runInSession(read, read.sequence);
      default:
        return unreachable(read);
    }
  }

  /**
   * Checks whether a command would be refused in any state: because it is malformed, exceeds a limit or changes a key
   * twice. Changes nothing. Use it to refuse a command before proposing it.
   *
   * @param command - A command encoded by this package.
   * @returns The refusal, or `undefined` if the result depends on the state.
   */
  check(command: Uint8Array): RefusedResult | undefined {
    const read = this.#read(command);
    return read.type === 'refused' ? read : undefined;
  }

  /**
   * Reads one key from this node's state.
   *
   * @param key - The key: at least 1 byte.
   * @returns The key with its value and revisions, or `undefined` if it does not exist.
   * @throws InvalidArgumentError when the key is empty.
   */
  get(key: ByteSource): KeyValue | undefined {
    return this.#store.tree.get(textOf(keyOf(key)));
  }

  /**
   * Reads keys from this node's state.
   *
   * @param request - Range, limit, filters and order.
   * @returns The keys and their number, at the current revision.
   * @throws InvalidArgumentError when the key is empty or a number is out of range.
   * @example All keys that begin with user/, newest first.
   * ```ts
   * machine.range({
   *   key: 'user/',
   *   rangeEnd: prefixRangeEnd('user/'),
   *   sort: { target: 'createRevision', order: 'descending' },
   * });
   * ```
   */
  range(request: RangeRequest): RangeResponse {
    return executeRange(this.#store.tree, checkedRange(request), this.#store.revision);
  }

  /**
   * Returns a digest of the whole logical state, including sessions. Equal on nodes that have applied the same
   * commands. Reads every byte of the state, so its duration is proportional to the size.
   */
  hash(): Fingerprint {
    return digestOf(this.#state());
  }

  /** Limits that influence the results of commands. Nodes compare them, and refuse peers with different ones. */
  get settings(): Readonly<Record<string, number>> {
    return { ...this.#limits };
  }

  /**
   * Returns a digest of the revision, all keys and the number of sessions, for comparing replicas while they run.
   * Cheap, because it is updated with every change. Covers only samples of long values; {@link hash} covers everything.
   */
  digest(): string {
    return `${this.#store.revision} ${this.#store.digest} ${this.#sessions.size}`;
  }

  /** Returns statistics for monitoring. Cheap: nothing needs to be computed. */
  stats(): KvStats {
    const { revision, bytes, tree } = this.#store;
    return { revision, bytes, keys: tree.size, sessions: this.#sessions.size };
  }

  /**
   * Returns the current state as bytes, in chunks of at most 64 KiB that the caller may keep.
   *
   * @remarks Taken immediately and without copying the keys. Commands that are applied while the snapshot is read do
   * not affect it.
   * @returns The chunks in order; can be iterated more than once.
   */
  snapshot(): Iterable<Uint8Array> {
    const state = this.#state();
    return { [Symbol.iterator]: () => snapshotOf(state) };
  }

  /**
   * Starts to replace the whole state with a snapshot.
   *
   * @returns Receives the bytes. Its `write` and `finish` throw DecodeError when the snapshot is damaged or truncated,
   * and {@link LimitsDifferError} when it is from a store with other limits. The old state remains until `finish`
   * succeeds.
   */
  restore(): StateMachineRestore {
    const reader = new SnapshotReader(this.#limits, this.#options.onChange !== undefined);
    return {
      write: (chunk) => reader.write(chunk),
      finish: () => {
        const { store, sessions } = reader.finish();
        this.#store = store;
        this.#sessions = sessions;
        this.#notify(() => this.#options.onRestore?.(store.revision));
      },
    };
  }

  #read(command: Uint8Array): Command | RefusedResult {
    try {
      return readCommand(command, this.#limits);
    } catch (error) {
      if (error instanceof CommandRefusal) return this.#refused(error.refusal);
      if (error instanceof DecodeError) return this.#refused('MALFORMED_COMMAND');
      throw error;
    }
  }

  #openSession(index: LogIndex): SessionResult {
    this.#sessions.open(index);
    return { type: 'session', id: index };
  }

  #runInSession(command: TransactionCommand, { session: id, sequence }: SessionSequence): StoredResult {
    const session = this.#sessions.get(id);
    if (session === undefined) return this.#refused('SESSION_EXPIRED');
    if (sequence <= session.sequence) {
      this.#sessions.set(session);
      if (sequence < session.sequence) return this.#refused('SEQUENCE_STALE');
      invariant(session.result !== undefined, 'a session with an applied command has a result');
      return session.result;
    }
    // Refusals are stored too. Otherwise a delayed duplicate of a refused command could still be applied later.
    const outcome = this.#store.execute(command.transaction);
    const result = typeof outcome === 'string' ? this.#refused(outcome) : outcome;
    this.#sessions.set({ id, sequence, result: resultToStore(result, this.#limits.sessionResultBytesMax) });
    this.#report();
    return result;
  }

  #run(command: TransactionCommand): StoredResult {
    const result = this.#store.execute(command.transaction);
    if (typeof result === 'string') return this.#refused(result);
    this.#report();
    return result;
  }

  #report(): void {
    if (this.#options.onChange === undefined) return;
    const changes = this.#store.takeChanges();
    if (changes.length > 0) this.#notify(() => this.#options.onChange?.(this.#store.revision, changes));
  }

  /** Calls a listener. Its errors must not affect this node. */
  #notify(listener: () => unknown): void {
    this.#guard.run('listener', listener);
  }

  #refused(code: RefusalCode): RefusedResult {
    return { type: 'refused', code, reason: refusalReason(code, this.#limits) };
  }

  #state(): State {
    const { revision, tree } = this.#store;
    const sessions = this.#sessions.list();
    return { limits: this.#limits, revision, sessions, keyCount: tree.size, keys: tree.freeze() };
  }
}

function checkedRange(request: RangeRequest): RangeRequest<Uint8Array> {
  const { rangeEnd, ...rest } = request;
  parseInteger(request.limit ?? 0, 'limit', 0);
  parseInteger(request.minModRevision ?? 0, 'minModRevision', 0);
  parseInteger(request.maxModRevision ?? 0, 'maxModRevision', 0);
  parseInteger(request.minCreateRevision ?? 0, 'minCreateRevision', 0);
  parseInteger(request.maxCreateRevision ?? 0, 'maxCreateRevision', 0);
  if (request.sort !== undefined) resolveSort(request.sort);
  const key = keyOf(request.key);
  return rangeEnd === undefined ? { ...rest, key } : { ...rest, key, rangeEnd: bytesOf(rangeEnd) };
}
