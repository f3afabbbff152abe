/** Requires etcd's role root for the routes of operators, while authentication is enabled. */
import type { ServerResponse } from 'node:http';
import { isSynodError, type Membership, type NodeId, type RecoveredState } from '@synod/core';
import { type Call, RpcError, status } from '@synod/etcd-client/internal/wire';
import { rootOnly } from '../auth/access-control.js';
import { mayEnableAuth, root } from '../auth/accounts.js';
import { etcdError, remoteClientRefused } from '../errors.js';
import type { OpenStore } from '../etcd-server.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import { RestError, startingError } from '../http/rest-errors.js';
import type { HttpHandler, RootCheck } from '../http/routes.js';

/** What a node must know before it serves its routes. */
export interface LoginOptions {
  /** Whether the node must catch up after each start before REST routes serve its keys or log. Default `false`. */
  readonly catchesUpFirst?: boolean | undefined;
  /** Whether authentication was enabled before this start. If so, a diagnosis waits for the users. Default `false`. */
  readonly expectsLogin?: boolean | undefined;
}

/** Checks logins. A node that is behind may have to catch up first, to learn whether authentication is enabled. */
export class RootLogin {
  readonly #id: NodeId;
  readonly #catchesUpFirst: boolean;
  readonly #expectsLogin: boolean;
  #store: OpenStore | undefined;
  /** Index of the recovered snapshot, which may enable authentication. */
  #snapshotIndex = 0;
  /** Highest index at which the recovered log may enable authentication. */
  #enablingIndex = 0;
  /**
   * Whether the node is new, joining or damaged. Such a node may hold keys, but still lack the later entry that has
   * enabled authentication.
   */
  #lacksLog = true;

  constructor(id: NodeId, { catchesUpFirst = false, expectsLogin = false }: LoginOptions) {
    this.#id = id;
    this.#catchesUpFirst = catchesUpFirst;
    this.#expectsLogin = expectsLogin;
  }

  /** Inspects what the storage has recovered. Must be called before {@link RootLogin.follow}. */
  recovered(
    { snapshot, entries, damage }: RecoveredState,
    { members, assignments = [] }: Membership,
    founders: readonly NodeId[],
  ): void {
    const isNew = snapshot === undefined && entries.length === 0;
    const isOwn = ({ id }: { readonly id: NodeId }) => id === this.#id;
    // `auth enable` does not wait for an added member that has no assignment. It then precedes that assignment in the log.
    const hasJoined = members.some(isOwn) && (founders.includes(this.#id) || assignments.some(isOwn));
    this.#lacksLog = isNew || damage !== undefined || !hasJoined;
    this.#snapshotIndex = snapshot?.index ?? 0;
    this.#enablingIndex = entries.filter(({ data }) => mayEnableAuth(data)).at(-1)?.index ?? 0;
  }

  /** Sets the store against which logins are checked. Called once the node is open. */
  follow(store: OpenStore): void {
    this.#store = store;
    store.server.backend.access.freshness.enablingIndex = this.#enablingIndex;
  }

  /** Returns a handler that first checks the login. It rejects with `UNAUTHORIZED`, or `NOT_READY` if it cannot decide. */
  require(check: RootCheck, handler: HttpHandler): HttpHandler {
    const isLocal = check !== 'barrier' && check !== 'leader';
    return async (request, outgoing) => {
      if (check === 'diagnosis' || (check === 'repair' && this.#store?.node.divergence !== undefined)) {
        await this.#authorizeDiagnosis(request, outgoing).catch((error) => throwAsRestError(error, request));
        return await handler(request, outgoing);
      }
      if (check === 'forHash' && !request.query.has('hash')) return await handler(request, outgoing);
      const startMs = performance.now();
      const isBehind = check === 'progress' ? this.#hidesProgress : this.isStarting;
      if (!isLocal || isBehind) await this.#catchUp(request, check === 'leader');
      else if (check !== 'progress')
        await this.#opened().server.backend.access.freshness.confirm(readTimeoutMs(request));
      await this.authorize(request);
      this.#keepAuthorized(request, outgoing, isLocal);
      request.waitedMs = Math.floor(performance.now() - startMs);
      try {
        return await handler(request, outgoing);
      } finally {
        // Check again, because this node may have applied the entry that enables authentication while the handler ran.
        if (isLocal && !outgoing.writableEnded) await this.authorize(request);
      }
    };
  }

  /** Resolves if authentication is disabled, or if the request is that of a user with the role root. */
  async authorize(request: HttpRequest): Promise<void> {
    const { access } = this.#opened().server.backend;
    await access.authorize(callOf(request), rootOnly).catch((error) => throwAsRestError(error, request));
  }

  /** Waits until this node knows whether authentication is enabled. A stale read needs this, because it asks no leader. */
  async learnUsers(request: HttpRequest): Promise<void> {
    if (this.isStarting) await this.#catchUp(request, true);
  }

  /**
   * Whether this node has yet to catch up before it may serve its local state. Without `catchesUpFirst`, that is the
   * case only if authentication is or may be enabled. A restarted node cannot apply its last entries without a leader,
   * and one of them may withdraw a permission.
   */
  get isStarting(): boolean {
    const { node, server } = this.#opened();
    if (node.hasCaughtUp) return false;
    return this.#hidesProgress || this.#lacksLog || server.backend.access.accounts.isEnabled;
  }

  /** Whether this node has yet to catch up even for the routes that only show its progress. */
  get #hidesProgress(): boolean {
    const { node, server } = this.#opened();
    if (node.hasCaughtUp) return false;
    const isReplaying = node.appliedIndex < Math.max(this.#snapshotIndex, this.#enablingIndex);
    return this.#catchesUpFirst || isReplaying || server.backend.access.freshness.isUnknown;
  }

  /** Waits for a read barrier, so that this node knows the current users. */
  async #catchUp(request: HttpRequest, waitsForLeader: boolean): Promise<void> {
    const timeoutMs = readTimeoutMs(request);
    const { node } = this.#opened();
    const endMs = performance.now() + timeoutMs;
    if (waitsForLeader) await node.waitForLeader({ timeoutMs });
    await node.read(() => {}, { timeoutMs: Math.max(1, Math.ceil(endMs - performance.now())) });
  }

  /**
   * Like {@link RootLogin.authorize}, but needs no leader. A client cannot log in to get a token without a leader, so
   * this method also accepts HTTP Basic credentials. The users that this node knows may be out of date, so use it only
   * for requests that reveal no keys or values.
   */
  async #authorizeDiagnosis(request: HttpRequest, response: ServerResponse): Promise<void> {
    if (this.#store === undefined && !this.#expectsLogin && !request.isUntrusted) return;
    const { access, kv } = this.#opened().server.backend;
    if (access.freshness.isUnknown) {
      const message = `${this.#id} cannot check logins until it has caught up with a leader: start a majority of the nodes. /v1/status needs no login`;
      throw new RestError({ code: 'NOT_READY', message, retryable: true });
    }
    const call = callOf(request);
    if (!access.accounts.isEnabled) return void access.check(call, rootOnly);
    const [, basic] = /^Basic +(\S+)$/i.exec(call.metadata('token') ?? '') ?? [];
    if (basic === undefined && kv.node.leader !== undefined) return await access.authorize(call, rootOnly);
    if (basic === undefined) return await access.authorizeLocally(call, rootOnly);
    const [name = '', ...password] = Buffer.from(basic, 'base64').toString().split(':');
    const user = access.accounts.users.get(name);
    // Password checks wait in a queue. Cancel this one if the client disconnects before it starts.
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    await access.passwords.check(user, password.join(':'), {
      address: response.req.socket.remoteAddress,
      signal: closed.signal,
    });
    if (!user?.roles.includes(root)) throw etcdError('permissionDenied');
  }

  /**
   * Disconnects the client if it loses the role root before its response is complete.
   *
   * @param isCheckedAgain - Whether a response that has not begun is checked before it is sent.
   */
  #keepAuthorized(request: HttpRequest, response: ServerResponse, isCheckedAgain: boolean): void {
    if (response.destroyed) return;
    const { machine, server } = this.#opened();
    const recheck = server.backend.access.follow(callOf(request));
    const check = (): void => {
      if ((response.headersSent || !isCheckedAgain) && !recheck(rootOnly)) response.destroy();
    };
    response.once('close', machine.subscribe({ onMetadata: check, onRestore: check }));
  }

  #opened(): OpenStore {
    if (this.#store === undefined) throw startingError(this.#id);
    return this.#store;
  }
}

const neverAborted = new AbortController().signal;

/** Returns a REST request as a call of etcd's API, with the token for etcd's authentication that it carries. */
export function callOf(request: HttpRequest, timeoutMs?: number, requestBytes = 0): Call {
  const token = request.header('grpc-metadata-token') ?? request.header('authorization');
  const { isUntrusted } = request;
  return {
    metadata: () => token,
    commonName: undefined,
    isUntrusted,
    timeoutMs,
    requestBytes,
    signal: neverAborted,
  };
}

/**
 * Rethrows an error of etcd's access control as an error of the REST interface, and any other error unchanged.
 *
 * The commands of `synod` first send a password in place of a token. A route that needs a token answers with
 * `LOGIN_REQUIRED`, which does not count as a refusal. Nobody can guess passwords that way, because such a route does
 * not check the password.
 */
export function throwAsRestError(error: unknown, request: HttpRequest): never {
  if (!(error instanceof RpcError)) throw error;
  if (error === remoteClientRefused) throw new RestError({ code: 'UNAUTHORIZED', message: error.message });
  // A diverged node cannot check the caller. Report that, so that the client tries another node.
  if (error.code === status.dataLoss && isSynodError(error.cause)) throw error.cause;
  if (error.code === status.unavailable)
    throw new RestError({ code: 'NOT_READY', message: error.message, retryable: true });
  if (error.code === status.resourceExhausted)
    throw new RestError({ code: 'OVERLOADED', message: error.message, retryable: true });
  if (error.code === status.unauthenticated && request.header('grpc-metadata-token')?.startsWith('Basic ')) {
    const message = 'this route accepts no password: get a token from /v3/auth/authenticate, and send that';
    throw new RestError({ code: 'LOGIN_REQUIRED', message });
  }
  const message = `${error.message}: authentication is enabled, so send the token of a user who may make this request. The commands of synod take --user NAME:PASSWORD`;
  throw new RestError({ code: 'UNAUTHORIZED', message });
}
