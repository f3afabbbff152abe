/** The node of the program: the store from `openStore`, with its client ports and its observer. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '@synod/core';
import { sizeLimits } from '@synod/etcd-server';
import {
  type NodeConnections,
  nodeConnections,
  operatorRoutes,
  withListenOption,
} from '@synod/etcd-server/http';
import { fitQuota, openStore } from '@synod/etcd-server/internal';
import { type KvResult, KvStateMachine } from '@synod/etcd-server/kv';
import type { ClusterNode, NodeUrls } from '@synod/node';
import type { TlsMaterial } from '@synod/node/internal';
import { storeKind } from '@synod/node/internal';
import { openSystemPlatform, type SystemPlatform } from '@synod/node/system';
import type { EventFeed, LogThreshold } from '@synod/telemetry/internal';
import type { TransportTls } from '@synod/transport-ws';
import { isWildcard, reachableHost, urlOf } from '../addresses.js';
import { transportTls } from '../security/peer-tls.js';
import { ClientPorts } from './client-ports.js';
import { withOptionNames } from './directory-owner.js';
import { EtcdMember } from './etcd-member.js';
import { keyRoutes } from './key-routes.js';
import { logLevelRoutes } from './log-level-routes.js';
import type { NodeOptions } from './node-options.js';
import { ProgramObserver } from './program-observer.js';
import { StoreFile } from './store-choice.js';

/**
 * Starts a node. Its client ports open first, so that diagnostics are reachable while it reads its log.
 *
 * @param logThreshold - The log level, which the REST interface can change.
 * @throws SynodError when an address cannot be bound or the storage cannot be used. In that case, all resources are
 * released.
 */
export async function startNode(
  options: NodeOptions,
  logThreshold: LogThreshold = { level: 'info' },
): Promise<RunningNode> {
  const node = new RunningNode(options, logThreshold);
  try {
    await node.open();
  } catch (error) {
    await node.close();
    const option = options.program === 'node' ? '--listen and --peers' : '--listen-peer-urls';
    throw withOptionNames(withListenOption(error, option), options.data);
  }
  return node;
}

/**
 * Minimum number of other nodes for which connections are reserved, because members can be added while the node runs.
 */
const peersMin = 4;
/**
 * Time after the log was read for which gRPC connections wait until the node has caught up, in milliseconds. After that,
 * a node without a quorum answers with errors.
 */
const catchUpMs = 5_000;
const unprotected =
  'other machines can reach the peer port without credentials, so anyone on the network can pose as a member and read ' +
  'and change all data: use certificates for peers';

/** A node that {@link startNode} has started. */
export class RunningNode {
  readonly #options: NodeOptions;
  readonly #storeFile: StoreFile | undefined;
  readonly #machine: KvStateMachine;
  readonly #observer: ProgramObserver;
  readonly #connections: NodeConnections;
  readonly #ports: ClientPorts;
  readonly etcd: EtcdMember;
  readonly events: EventFeed;
  #platform: SystemPlatform | undefined;
  #node: ClusterNode<KvResult> | undefined;
  #markStarted: () => void = () => undefined;

  constructor(options: NodeOptions, logThreshold: LogThreshold) {
    this.#options = options;
    this.#storeFile = options.settings.store === 'lmdb' ? new StoreFile() : undefined;
    this.#machine = new KvStateMachine({ blocks: this.#storeFile });
    this.etcd = new EtcdMember(options, this.#machine);
    this.#observer = new ProgramObserver(options, this.#machine, this.etcd);
    this.events = this.#observer.events;
    this.#connections = nodeConnections(
      Math.max(options.peers.length, options.initialMembers?.members.length ?? 0, peersMin),
      undefined,
      options.settings.connectionsMax,
    );
    this.#ports = new ClientPorts(
      options,
      [
        ...keyRoutes(() => this.etcd.opened()),
        ...operatorRoutes(this.#observer),
        ...logLevelRoutes(logThreshold),
      ],
      this.etcd,
      this.#connections.clients,
      new Promise((resolve) => {
        this.#markStarted = resolve;
      }),
    );
    this.#observer.follow(this.#ports);
  }

  get clientUrl(): string {
    return this.listenUrls[0] ?? '';
  }

  /** All URLs on which it listens for clients. */
  get listenUrls(): readonly string[] {
    return this.#ports.urls;
  }

  get peerUrl(): string {
    const { host, port } = this.#options.peer;
    const scheme = this.#options.peerSecurity.tls === undefined ? 'ws' : 'wss';
    return urlOf(scheme, reachableHost(host), this.#platform?.transport.address?.port ?? port);
  }

  /** Never resolves; rejects when the node can no longer take part. */
  get failed(): Promise<never> {
    return this.#node?.failed ?? new Promise(() => {});
  }

  async open(): Promise<void> {
    const { id, founders, join, initialMembers, names = [], settings: given } = this.#options;
    const clientPort = await this.#ports.listen();
    const platform = await this.#openPlatform();
    const hooks = await this.#observer.hooks(platform);
    const warn = (message: string) => this.#observer.publish({ type: 'quotaTooLarge', message });
    // A store in a file may be larger than the memory.
    const settings = this.#storeFile ? given : { ...given, quotaBytes: fitQuota(given.quotaBytes, warn) };
    const store = await openStore(
      {
        ...{ id, platform, founders, join, initialMembers },
        addresses: this.#addresses(clientPort),
        joinNeedsAdd: this.#options.joinNeedsAdd,
        wrapEngine: (created, choice, start, parts) => {
          this.etcd.recovered(start.recovered);
          return hooks.wrapEngine(created, choice, start, parts);
        },
        onSubmit: (outcome) => this.#observer.traceWrite(outcome),
        onEvent: (event) => {
          if (event.event.type === 'leaderChanged') this.etcd.leaderChanged();
          hooks.onEvent(event);
        },
      },
      { machine: this.#machine, settings, initialMembers: names },
    );
    const { node } = store;
    this.#node = node;
    this.#observer.attach(node);
    this.#observer.attachServer(store.server);
    this.etcd.open(store);
    this.#observer.followNames();
    void Promise.race([node.ready(), sleep(catchUpMs, undefined, { ref: false })]).then(
      this.#markStarted,
      this.#markStarted,
    );
  }

  async #openPlatform(): Promise<SystemPlatform> {
    const { id, cluster, data, peer, peers, additional, peerSecurity, settings } = this.#options;
    const platform = await openSystemPlatform({
      machineKind: storeKind,
      id,
      cluster,
      directory: data,
      listen: {
        host: peer.host,
        port: peer.port,
        additional: (additional?.peers ?? []).map(({ host, port }) => ({ host, port })),
      },
      address: peers.find((each) => each.id === id)?.url,
      token: peerSecurity.tokens,
      tls: peerSecurity.tls && this.#peerTls(peerSecurity.tls),
      insecureAllowAnyPeer: peerSecurity.allowsAnyPeer,
      limits: {
        ...sizeLimits(settings.requestBytesMax).transport,
        pendingHandshakesMax: this.#connections.unauthenticated,
      },
    });
    this.#platform = platform;
    if (platform.isUnprotected) this.#observer.publish({ type: 'unprotected', message: unprotected });
    await this.#storeFile?.open(data, (event) => this.#observer.publish(event));
    const { certificates } = this.#observer;
    certificates.follow('port for clients', this.#options.clientSecurity.tls, (tls) =>
      this.#ports.renew(tls),
    );
    certificates.follow('connections between nodes', peerSecurity.tls, (tls) =>
      platform.transport.renewTls(this.#peerTls(tls)),
    );
    return platform;
  }

  /** Returns the configured addresses. This node's client URL is one that others can reach, even with a wildcard. */
  #addresses(clientPort: number): Record<NodeId, NodeUrls> {
    const { id, peers, clientUrls, client, initialMembers } = this.#options;
    const urls = new Map<NodeId, NodeUrls>(peers.map((each) => [each.id, { peer: each.url }]));
    const own = urls.get(id)?.peer ?? initialMembers?.members.find((each) => each.id === id)?.address;
    const host = isWildcard(client.host) ? new URL(own ?? this.peerUrl).hostname : client.host;
    for (const [each, url] of new Map([
      [id, urlOf(this.#ports.server.scheme, host, clientPort)],
      ...clientUrls,
    ]))
      urls.set(each, { ...urls.get(each), client: url });
    return Object.fromEntries(urls);
  }

  #peerTls(material: TlsMaterial): TransportTls {
    return transportTls(
      this.#options.peerSecurity,
      material,
      (peer) => this.#platform?.addressOf(peer) ?? this.#node?.urlsOf(peer).peer,
      (peer, reason) =>
        this.#observer.publish({
          type: 'peerCertificateRefused',
          message: `a certificate for ${peer} is refused: ${reason}`,
        }),
    );
  }

  /**
   * Prepares the shutdown so that clients see no errors: transfers the leadership, asks clients to disconnect, and
   * completes the requests in flight. Takes at most four seconds; then call `close`.
   */
  async drain(): Promise<void> {
    if (this.#node?.state === 'running') await this.#node.close({ drain: () => this.#ports.drain() });
  }

  /** Stops the node immediately and releases all resources. Requests in flight fail with an error. */
  async close(): Promise<void> {
    this.#markStarted();
    // The node is closed first: this settles the pending requests, and the server can then send their responses.
    const settled = this.#node?.stop() ?? this.#platform?.storage.close();
    try {
      await Promise.all([settled, this.#ports.close()]);
    } finally {
      await this.#observer.close();
      await this.#storeFile?.close();
    }
  }
}
