/** A node in the role of an etcd member: its services, its entry in the member list, and its removal. */

import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RecoveredState } from '@synod/core';
import { type EtcdServer, mayEnableAuth, RpcError, status } from '@synod/etcd-server';
import { type HttpRequest, RestError, startingError } from '@synod/etcd-server/http';
import type { OpenStore } from '@synod/etcd-server/internal';
import type { KvStateMachine } from '@synod/etcd-server/kv';
import type { NodeStatusDocument } from '@synod/telemetry';
import { EtcdMetrics } from './etcd-metrics.js';
import { MemberNames } from './member-names.js';
import type { NodeOptions } from './node-options.js';

/** The store and the services of an open node. */
export interface OpenMember extends OpenStore {
  names(): MemberNames;
}

/** Time between checks for the removal of this member, and between attempts to publish it, in milliseconds. */
const checkMs = 250;

/** The etcd side of a node. */
export class EtcdMember {
  readonly metrics: EtcdMetrics;
  readonly #options: NodeOptions;
  readonly #machine: KvStateMachine;
  #open: OpenMember | undefined;
  #names: { readonly version: number; readonly names: MemberNames } | undefined;
  #hasReadSinceLeaderChange = false;
  /** Highest index at which the recovered snapshot or log may enable authentication. */
  #authIndex = 0;
  #wasReady = false;

  constructor(options: NodeOptions, machine: KvStateMachine) {
    this.#options = options;
    this.#machine = machine;
    this.metrics = new EtcdMetrics(machine);
  }

  /** The services; `undefined` until the replica is open. */
  get server(): EtcdServer | undefined {
    return this.#open?.server;
  }

  /**
   * Whether this node must catch up before it serves its local state. Without `catchesUpFirst`, it must only while
   * its disk holds a snapshot or entry that is not applied yet and may enable authentication.
   */
  get isStarting(): boolean {
    if (this.#open !== undefined)
      this.#wasReady ||=
        this.#open.node.hasCaughtUp ||
        (!this.#options.settings.catchesUpFirst && this.#open.node.appliedIndex >= this.#authIndex);
    return !this.#wasReady;
  }

  /** Inspects what the storage has recovered. Must be called before {@link EtcdMember.open}. */
  recovered({ snapshot, entries }: RecoveredState): void {
    const entry = entries.filter(({ data }) => mayEnableAuth(data)).at(-1);
    this.#authIndex = Math.max(snapshot?.index ?? 0, entry?.index ?? 0);
  }

  /** Takes over the store once its node is open. */
  open(store: OpenStore): void {
    this.#open = { ...store, names: () => this.names() };
  }

  /**
   * Returns the replica and the services.
   *
   * @throws RestError `STARTING` until the replica is open.
   */
  opened(): OpenMember {
    if (this.#open === undefined) throw startingError(this.#options.id);
    return this.#open;
  }

  /** Records that the leader has changed or is no longer known. */
  leaderChanged(): void {
    this.#hasReadSinceLeaderChange = false;
  }

  /**
   * Waits for a read barrier, once per leader change. This is needed because after a restart or a partition, this node
   * may not know that authentication is enabled.
   */
  async caughtUp(timeoutMs: number, waitsForLeader: boolean): Promise<void> {
    if (this.#hasReadSinceLeaderChange) return;
    const { node } = this.opened();
    const endMs = performance.now() + timeoutMs;
    if (waitsForLeader) await node.waitForLeader({ timeoutMs });
    await node.read(
      () => {
        this.#hasReadSinceLeaderChange = true;
      },
      { timeoutMs: Math.max(1, Math.ceil(endMs - performance.now())) },
    );
  }

  /**
   * Resolves if authentication is disabled, or if the credentials are those of a user with the role root.
   *
   * @throws RestError `UNAUTHORIZED` otherwise, or `NOT_READY` when this cannot be decided now.
   */
  async authorizeRoot(credentials: string | undefined): Promise<void> {
    await this.server?.store.authorizeRoot({ token: credentials }).catch(throwAsRestError);
  }

  /** Like {@link EtcdMember.authorizeRoot}, for routes that reveal no data. Needs no leader, and accepts a password. */
  async authorizeDiagnosis(credentials: string | undefined, response: ServerResponse): Promise<void> {
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    const caller = { token: credentials };
    await this.server?.store.authorizeDiagnosis(caller, closed.signal).catch(throwAsRestError);
  }

  /**
   * Authorizes a stream again whenever users or roles may have changed, and disconnects the stream if authorization
   * fails.
   */
  keepAuthorized(credentials: string | undefined, stream: ServerResponse): void {
    if (stream.writableEnded || stream.destroyed) return;
    const authorize = (): void => {
      // Hold back all output until the authorization check ends. The check may have to wait for a read barrier.
      stream.cork();
      // Deferred, because the store reports a change while the replica is still applying it.
      Promise.resolve()
        .then(() => this.authorizeRoot(credentials))
        .then(
          () => stream.uncork(),
          () => stream.destroy(),
        );
    };
    stream.once('close', this.#machine.subscribe({ onMetadata: authorize, onRestore: authorize }));
  }

  /**
   * Publishes this member's name and client URLs. Resolves when the member serves clients and has the role with which
   * it was added, and never if the node ends first.
   */
  async publish(name: string, clientURLs: readonly string[]): Promise<void> {
    const { node, server } = this.opened();
    // Errors such as a full disk pass, and the node reports them itself.
    while (
      !(await server.publish(name, clientURLs).then(
        () => true,
        () => false,
      ))
    )
      await (node.ended.aborted ? new Promise(() => {}) : sleep(checkMs, undefined, { ref: false }));
  }

  /** Resolves when this node knows that its removal is committed. */
  async removed(): Promise<void> {
    while (!this.opened().node.status().isRemoved) await sleep(checkMs, undefined, { ref: false });
  }

  /** Returns the fields of the node's status that come from its role as an etcd member. */
  status(): Pick<NodeStatusDocument, 'memberId' | 'members' | 'needsLogin'> {
    const open = this.#open;
    const members = open?.node.status().engine.membership.members.map(({ id }) => ({
      id,
      clientUrl: open.server.members.clientUrlsOf(id).find((url) => url.startsWith('http')),
    }));
    return {
      memberId: this.#options.program === 'etcd' ? this.#options.id : undefined,
      members,
      needsLogin: open?.server.isAuthEnabled,
    };
  }

  /** Returns the current names of the members. Only members of `synod etcd` have names that differ from their ids. */
  names(): MemberNames {
    const { names = [], id: own } = this.#options;
    if (this.#open === undefined) return new MemberNames(names);
    // A member publishes its name in the metadata, so the names change only with its version.
    const version = this.#machine.metadataVersion;
    if (this.#names?.version === version) return this.#names.names;
    const { node, server } = this.#open;
    const ids = new Set([own, ...node.status().engine.membership.members.map(({ id }) => id)]);
    this.#names = { version, names: new MemberNames([...ids].map((id) => server.members.describe(id))) };
    return this.#names.names;
  }
}

/** Returns the token for etcd's authentication that a REST request carries. */
export function credentialsOf(request: HttpRequest): string | undefined {
  return request.header('grpc-metadata-token') ?? request.header('authorization');
}

/** Rethrows an error of etcd's access control as `UNAUTHORIZED`, and any other error unchanged. */
export function throwAsRestError(error: unknown): never {
  if (!(error instanceof RpcError)) throw error;
  if (error.code === status.unavailable)
    throw new RestError({ code: 'NOT_READY', message: error.message, retryable: true });
  if (error.code === status.resourceExhausted)
    throw new RestError({ code: 'OVERLOADED', message: error.message, retryable: true });
  const message = `${error.message}: authentication is enabled, so send the token of a user who may make this request. synod explain, top and log-level also take --user root:PASSWORD`;
  throw new RestError({ code: 'UNAUTHORIZED', message });
}
