/** The store for other APIs on the same node, such as a REST interface, under the rules of etcd's API. */

import { type Rule, rootOnly } from '../auth/access-control.js';
import { root } from '../auth/accounts.js';
import { etcdError } from '../errors.js';
import {
  encodeTransaction,
  type KeyRange,
  type KvResult,
  type KvStateMachine,
  type Transaction,
} from '../kv/index.js';
import { oneStep } from '../slices.js';
import type { Backend } from './backend.js';
import { transact } from './kv-service.js';

/** The client of a request. */
export interface StoreCaller {
  /** A token from `Authenticate`, with or without the prefix `Bearer `. */
  readonly token: string | undefined;
  /** Time limit in milliseconds. The server's request timeout is the default and the maximum. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Reads and writes on the same path as etcd's API, so the quota, alarms, permissions and size limits apply alike. All
 * methods work on any node. They reject with an {@link RpcError} if the caller lacks a permission, and otherwise with a
 * SynodError whose `effect` says whether a write may have been applied.
 */
export class GuardedStore {
  readonly #backend: Backend;

  /** @hidden */
  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Applies a transaction at most once. */
  transact(caller: StoreCaller, transaction: Transaction<Uint8Array>): Promise<KvResult> {
    const command = encodeTransaction(transaction);
    return transact(this.#backend, callOf(caller, command.length), transaction, command);
  }

  /**
   * Runs a query on the local state, if the caller may read `keys`.
   *
   * @param keys - All keys about which the result can reveal something.
   * @param consistency - `stale` needs no leader. It applies the permissions that this node knows, so after a start,
   * wait until the node has applied every entry for which `mayEnableAuth` is true.
   */
  async read<Value>(
    caller: StoreCaller,
    keys: KeyRange<Uint8Array>,
    consistency: 'linearizable' | 'stale',
    query: (machine: KvStateMachine) => Value,
  ): Promise<Value> {
    const { kv, machine } = this.#backend;
    await (consistency === 'stale' ? kv.checkState() : kv.barrier(caller.timeoutMs));
    const rule: Rule = (rights) => rights.canRead(keys);
    return await this.#backend.query(callOf(caller), rule, () => oneStep(() => query(machine)));
  }

  /** Resolves if authentication is disabled, or if the caller has the role `root`. */
  async authorizeRoot(caller: StoreCaller): Promise<void> {
    const { access } = this.#backend;
    if (access.accounts.isEnabled) await access.authorize(callOf(caller), rootOnly);
  }

  /**
   * Like {@link GuardedStore.authorizeRoot}, but needs no leader. Because a login does need one, the token may also be
   * `Basic` and `name:password` in base64. The users that this node knows may be out of date, so use this method only
   * for requests that reveal no keys or values.
   *
   * @param signal - Cancels a check of the password that has not started yet.
   */
  async authorizeDiagnosis(caller: StoreCaller, signal: AbortSignal): Promise<void> {
    const { access, kv } = this.#backend;
    const { accounts } = access;
    if (!accounts.isEnabled) return;
    const [, basic] = /^Basic +(\S+)$/i.exec(caller.token ?? '') ?? [];
    if (basic === undefined && kv.node.leader !== undefined) return await this.authorizeRoot(caller);
    if (basic === undefined) return await access.authorizeLocally(callOf(caller), rootOnly);
    const [name = '', ...password] = Buffer.from(basic, 'base64').toString().split(':');
    const user = accounts.users.get(name);
    await access.passwords.check(user, password.join(':'), signal);
    if (!user?.roles.includes(root)) throw etcdError('permissionDenied');
  }
}

const neverAborted = new AbortController().signal;

function callOf({ token, timeoutMs }: StoreCaller, requestBytes = 0) {
  return { metadata: () => token, commonName: undefined, timeoutMs, requestBytes, signal: neverAborted };
}
