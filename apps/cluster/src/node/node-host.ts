/**
 * Composition root of a node: connects storage, transport, consensus engine, replica, key-value store and client
 * interfaces. These components do not depend on each other; only this module knows them all.
 */

import {
  type ConsensusEngine,
  type EngineMessage,
  type EngineStart,
  type LogIndex,
  type Membership,
  type NodeId,
  Random,
} from '@synod/core';
import { invariant } from '@synod/core/internal';
import { type ProposalListener, sizeLimits } from '@synod/etcd-server';
import { KvStateMachine, widestKvLimits } from '@synod/kv';
import {
  type HostEvent,
  IdentityMismatchError,
  openReplicaHost,
  type Replica,
  type ReplicaHost,
} from '@synod/replica';
import { openWalDirectory, type WalStorage } from '@synod/storage-wal';
import { createWebSocketTransport, type TransportTls, type WebSocketTransport } from '@synod/transport-ws';
import { isWildcard, reachableHost, urlOf } from '../addresses.js';
import { describeError } from '../exit-codes.js';
import { answerStatusCalls, observeCluster } from '../explain/explain-route.js';
import { EventFeed } from '../http/event-feed.js';
import { type NodeConnections, nodeConnections } from '../http/http-limits.js';
import { withListenOption } from '../http/listeners.js';
import { isNoteworthy, RepeatedEvents } from '../log/frequent-events.js';
import { type LogThreshold, logLineOf } from '../log/log-lines.js';
import { MemberService } from '../members/member-service.js';
import { NodeAddresses, type NodeUrls } from '../members/node-addresses.js';
import { snapshotFailedProblem, stateDivergedProblem, storageFullProblem } from '../rest/operator-notices.js';
import type { EventDocument, NodeState, NodeStatusDocument, ResyncDocument } from '../rest/rest-documents.js';
import { RestError } from '../rest/rest-errors.js';
import { CertificatesInUse } from '../security/certificates-in-use.js';
import { transportTls } from '../security/peer-tls.js';
import type { TlsMaterial } from '../security/security-files.js';
import { NodeSignals } from '../signals/node-signals.js';
import { tracing } from '../tracing/process-tracing.js';
import { ClientPorts } from './client-ports.js';
import { checkPeers, foundersFor, withDataOption, wrongEngine } from './directory-owner.js';
import { type EngineChoice, withEngine } from './engine-choice.js';
import { credentialsOf, EtcdMember, type OpenMember } from './etcd-member.js';
import { campaignIfLeaderLost, leadIfAlone, transferLeadership } from './leadership.js';
import { LogTail } from './log-tail.js';
import { nodeRoutes } from './node-api.js';
import { LiveBackups } from './node-downloads.js';
import { NodeMetrics } from './node-metrics.js';
import type { NodeOptions } from './node-options.js';
import { NodeRecording } from './node-recording.js';
import { StoreFile } from './store-choice.js';
import { describeWaiting, PeerProblems, WaitingReport } from './waiting-report.js';

/** A running node. */
export interface RunningNode {
  /** URL for clients. */
  readonly clientUrl: string;
  /** All URLs on which it listens for clients. */
  readonly listenUrls: readonly string[];
  /** The node as an etcd member. */
  readonly etcd: Pick<EtcdMember, 'publish' | 'removed'>;
  /** URL for peers. */
  readonly peerUrl: string;
  /** Never resolves; rejects when the node can no longer take part. */
  readonly failed: Promise<never>;
  /** Events of the node. */
  readonly events: EventFeed;
  /**
   * Prepares the shutdown so that clients see no errors: transfers the leadership, asks clients to disconnect, and
   * completes the requests in flight. Takes at most four seconds; then call `close`.
   */
  drain(): Promise<void>;
  /** Stops the node immediately and releases all resources. Requests in flight fail with an error. */
  close(): Promise<void>;
}

/**
 * Starts a node. Its REST interface starts first and returns `STARTING` until storage, transport and replica are ready.
 *
 * @param logThreshold - The log level, which the REST interface can change.
 * @throws SynodError when an address cannot be bound or the storage cannot be used. In that case, all resources are
 * released.
 */
export async function startNode(
  options: NodeOptions,
  logThreshold: LogThreshold = { level: 'info' },
): Promise<RunningNode> {
  const node = withEngine(options.engine, (engine) => new Node(options, engine, logThreshold));
  try {
    await node.open();
  } catch (error) {
    await node.close();
    throw error;
  }
  return node;
}

/**
 * Minimum number of other nodes for which connections are reserved, because members can be added while the node runs.
 */
const peersMin = 4;
/** Time for which removed members stay connected, so that they learn of their removal, in milliseconds. */
const removalDelayMs = 5_000;
/** Maximum time to wait until another node has taken over the leadership, in milliseconds. */
const transferTimeoutMs = 1_500;
/**
 * Maximum time between attempts to connect to a peer, in milliseconds. A restarted peer may have to wait this long
 * until the leader reconnects to it.
 */
const reconnectMsMax = 500;

class Node<Message extends EngineMessage> implements RunningNode {
  readonly #options: NodeOptions;
  readonly #engine: EngineChoice<Message>;
  readonly #startedMs = performance.now();
  readonly #storeFile: StoreFile | undefined;
  readonly #machine: KvStateMachine;
  readonly #log = new LogTail();
  readonly #metrics = new NodeMetrics();
  #traceProposal: ProposalListener | undefined;
  readonly #connections: NodeConnections;
  readonly #ports: ClientPorts;
  readonly etcd: EtcdMember;
  #storage: WalStorage | undefined;
  #transport: WebSocketTransport | undefined;
  #host: ReplicaHost | undefined;
  #replica: Replica<unknown> | undefined;
  #recording: NodeRecording<Message> | undefined;
  readonly #certificates = new CertificatesInUse((event) => this.#publish(event));
  readonly #peerProblems = new PeerProblems();
  readonly #signals: NodeSignals;
  readonly #repeated = new RepeatedEvents((event) => this.#emit(toPlainData(event)));
  readonly #addresses: NodeAddresses;
  #members: MemberService | undefined;
  /** Disconnects removed members after {@link removalDelayMs}. */
  #removalTimer: NodeJS.Timeout | undefined;
  #waiting: NodeJS.Timeout | undefined;
  #clientPort: number;
  #state: NodeState = 'starting';
  #reason = 'it is opening its storage';
  readonly events = new EventFeed(Date.now());

  constructor(options: NodeOptions, engine: EngineChoice<Message>, logThreshold: LogThreshold) {
    this.#options = options;
    this.#engine = engine;
    this.#clientPort = options.client.port;
    this.#addresses = new NodeAddresses(
      options.peerSecurity.tls === undefined ? 'ws' : 'wss',
      configuredAddresses(options),
      options.addressesAtJoin,
    );
    this.#storeFile = options.store === 'lmdb' ? new StoreFile() : undefined;
    this.#machine = new KvStateMachine({ blocks: this.#storeFile, ...widestKvLimits });
    this.etcd = new EtcdMember(options, this.#machine);
    this.#connections = nodeConnections(
      Math.max(this.#addresses.peers(options.id).length, peersMin),
      undefined,
      options.etcd?.connectionsMax,
    );
    this.#ports = new ClientPorts(
      options,
      nodeRoutes({
        id: options.id,
        status: (withHash) => ({ ...this.#status(withHash), ...this.etcd.status() }),
        store: () => this.#openStore(),
        backups: new LiveBackups({ node: options.id, cluster: options.cluster, engine: options.engine }),
        recordings: {
          recording: () => this.#recording,
          replica: () => this.#replica?.status(),
          authorize: (request) => this.etcd.authorizeRoot(credentialsOf(request)),
        },
        resync: () => this.#resync(),
        log: this.#log,
        observe: async () => ({
          ...(await observeCluster(this.#transport, () => this.#status(false, true))),
          etcd: options.etcd && this.etcd,
        }),
        logThreshold,
        events: this.events,
        metrics: () => ({
          ...this.#metrics.values(this.#status(false), this.#transport?.stats(), this.#storage?.stats()),
          ...this.etcd.metrics.values(this.etcd.server, this.#ports.etcdTraffic),
        }),
        etcdNames: options.etcd !== undefined,
        members: async (request, timeoutMs) =>
          await this.#openMembers().execute(this.etcd.names().resolve(request), timeoutMs),
      }),
      this.etcd,
      this.#connections.clients,
    );
    this.#signals = new NodeSignals({
      directory: options.data,
      traffic: this.#ports.server.traffic,
      peers: () => this.#addresses.peers(options.id).filter(({ id }) => id !== options.id),
      replica: () => this.#replica?.status(),
      isDiskFull: () => this.#storage?.space.isFull === true,
      publish: (event) => this.#publish(event),
    });
    this.#signals.onRoundTrip = (peer, ms) => this.#metrics.observeRoundTrip(peer, ms);
  }

  get clientUrl(): string {
    return this.listenUrls[0] ?? '';
  }

  get listenUrls(): readonly string[] {
    return this.#ports.urls;
  }

  get peerUrl(): string {
    const { host, port } = this.#options.peer;
    const scheme = this.#options.peerSecurity.tls === undefined ? 'ws' : 'wss';
    return urlOf(scheme, reachableHost(host), this.#transport?.address?.port ?? port);
  }

  get failed(): Promise<never> {
    return this.#host?.failed ?? new Promise(() => {});
  }

  async open(): Promise<void> {
    const { id, cluster, data, timing, recording, etcd } = this.#options;
    this.#clientPort = await this.#ports.listen();
    this.#storage = await openWalDirectory(data, { onEvent: (event) => this.#publish(event) }).catch(
      (error: unknown) => {
        throw withDataOption(error, data);
      },
    );
    const founders = foundersFor(this.#storage.incarnations.identity, this.#options);
    await this.#storeFile?.open(data, (event) => this.#publish(event));
    const owner = { node: id, incarnation: this.#storage.incarnations.own };
    if (recording !== undefined)
      this.#recording = await NodeRecording.open(owner, recording, (event) => this.#publish(event));
    this.#transport = this.#createTransport(this.#storage);
    this.#followCertificates(this.#transport);
    this.#startObserving(this.#transport);
    this.#reason = 'it is waiting to be admitted by its peers';
    this.#host = await openReplicaHost({
      id,
      ...(founders === undefined ? {} : { membershipIds: founders }),
      storage: this.#storage,
      transport: this.#transport,
      tickMs: timing.tickMs,
      onEvent: (event) => this.#publishHostEvent(event),
    }).catch((error: unknown) => {
      throw withListenOption(error, etcd === undefined ? '--listen and --peers' : '--listen-peer-urls');
    });
    this.#members = new MemberService({
      id,
      cluster,
      engine: this.#options.engine,
      host: this.#host,
      transport: this.#transport,
      incarnations: this.#storage.incarnations,
      addresses: this.#addresses,
      own: () => this.#ownUrls(),
      replica: () => this.#replica,
    });
    this.#followHost(this.#host);
    // A joining node waits for its peers in the background, because it must already respond to requests and be able to
    // shut down.
    if (founders === undefined)
      this.#host.founders
        .then(() => this.#openGroup())
        .catch((error: unknown) => this.#setState('failed', describeError(error)));
    else this.#openGroup();
  }

  #createTransport(storage: WalStorage): WebSocketTransport {
    const { id, cluster, peer, additional, peerSecurity, etcd } = this.#options;
    return createWebSocketTransport({
      clusterId: cluster,
      id,
      listen: {
        host: peer.host,
        port: peer.port,
        additional: (additional?.peers ?? []).map(({ host, port }) => ({ host, port })),
      },
      ...(peerSecurity.tls === undefined ? {} : { tls: this.#peerTls(peerSecurity.tls.material) }),
      ...(peerSecurity.tokens === undefined ? {} : { token: peerSecurity.tokens }),
      ...(etcd === undefined ? {} : { onRequest: this.etcd.describeCluster }),
      peers: this.#addresses.peers(id),
      limits: {
        ...sizeLimits(this.#options.etcd?.settings.requestBytesMax).transport,
        pendingHandshakesMax: this.#connections.unauthenticated,
      },
      reconnect: { capMs: reconnectMsMax },
      random: new Random(`${storage.incarnations.own} ${Date.now()}`),
      onEvent: (event) => {
        this.#peerProblems.update(event);
        this.#signals.observe(event);
        this.#metrics.countTransportEvent(event);
        this.#publish(event);
      },
    });
  }

  #peerTls(material: TlsMaterial): TransportTls {
    return transportTls(
      this.#options.peerSecurity,
      material,
      (peer) => this.#addresses.of(peer).peer,
      (peer, reason) =>
        this.#publish({
          type: 'peerCertificateRefused',
          message: `a certificate for ${peer} is refused: ${reason}`,
        }),
    );
  }

  #openGroup(): void {
    const host = this.#host;
    if (host === undefined) return;
    try {
      this.#startReplica(host);
    } catch (error) {
      const { engine, data } = this.#options;
      if (error instanceof IdentityMismatchError && error.option === 'engine')
        throw wrongEngine(error.recorded, engine, data);
      throw error;
    }
  }

  #startReplica(host: ReplicaHost): void {
    const replica = host.openGroup({
      createEngine: (start) => {
        this.etcd.recovered(start.recovered);
        return this.#traced(this.#log.watch(this.#makeEngine(start)));
      },
      codec: this.#engine.codec,
      stateMachine: this.#machine,
      snapshotEveryEntries: this.#options.snapshots.snapshotEntries,
      limits: { commandBytesMax: sizeLimits(this.#options.etcd?.settings.requestBytesMax).commandBytesMax },
      skipCommands: this.#options.skipCommands,
    });
    this.#replica = replica;
    this.#metrics.follow(replica);
    const { membership, membershipIndex = 0 } = replica.status().engine;
    this.#followMembers(membership, membershipIndex);
    const [transport, service] = [this.#transport, this.#members];
    invariant(
      transport !== undefined && service !== undefined,
      'the transport and the member service must be created before the replica',
    );
    const urlsOf = (id: NodeId) => (id === replica.id ? this.#ownUrls() : this.#addresses.of(id));
    this.etcd.open({ replica, transport, service, urlsOf, onProposal: this.#traceProposal });
    host.admitted.then(
      () => leadIfAlone(replica),
      () => {},
    );
  }

  #startObserving(transport: WebSocketTransport): void {
    this.#signals.start(transport);
    answerStatusCalls(transport, this.#options.id, () => this.#status(false, true));
    const report = new WaitingReport((message) =>
      this.#publish({ type: message.startsWith('waiting') ? 'waiting' : 'waitingEnded', message }),
    );
    this.#waiting = setInterval(() => report.update(this.#waitsFor(), performance.now()), 500);
    this.#waiting.unref();
  }

  async drain(): Promise<void> {
    if (this.#state !== 'running' || this.#replica === undefined) return;
    this.#setState('stopping', 'it is shutting down');
    const replica = this.#replica;
    const connected = () => this.#transport?.connected() ?? [];
    await transferLeadership(replica, connected, transferTimeoutMs);
    await this.#ports.drain();
    // Another node that is shutting down may have transferred the leadership to this node in the meantime.
    await transferLeadership(replica, connected, transferTimeoutMs / 2);
  }

  async close(): Promise<void> {
    clearInterval(this.#waiting);
    this.#signals.close();
    clearTimeout(this.#removalTimer);
    this.#certificates.close();
    this.etcd.close();
    this.#metrics.close();
    // The replica is closed first: this settles the pending requests, and the server can then send their responses.
    const settled = this.#host?.close() ?? this.#storage?.close();
    try {
      await Promise.all([settled, this.#ports.close()]);
    } finally {
      await this.#recording?.close('the node was closed', { hasFailed: this.#state === 'failed' });
      await this.#storeFile?.close();
    }
  }

  #followCertificates(transport: WebSocketTransport): void {
    const { peerSecurity, clientSecurity } = this.#options;
    if (clientSecurity.tls !== undefined)
      this.#certificates.followPort('port for clients', clientSecurity.tls, '--', (tls) =>
        this.#ports.renew(tls),
      );
    if (peerSecurity.tls !== undefined)
      this.#certificates.followPort('connections between nodes', peerSecurity.tls, '--peer-', (material) =>
        transport.renewTls(this.#peerTls(material)),
      );
  }

  #makeEngine(start: EngineStart): ConsensusEngine<Message> {
    const { electionTicks, heartbeatTicks } = this.#options.timing;
    const limits = {
      electionTicks,
      heartbeatTicks,
      retainedEntries: this.#options.snapshots.retainedEntries,
    };
    const engine = this.#engine.create({ ...start, ...limits });
    const founders = this.#host?.status().founders ?? [];
    checkPeers(founders, engine.status().membership, this.#options);
    return (
      this.#recording?.watch(
        engine,
        {
          cluster: this.#options.cluster,
          codec: this.#engine.codec,
          commitIndexOf: this.#engine.commitIndexOf,
          stateHash: () => this.#machine.digest(),
        },
        this.#options.timing,
      ) ?? engine
    );
  }

  #traced(engine: ConsensusEngine<Message>): ConsensusEngine<Message> {
    const tracer = this.#transport && tracing()?.traceWrites(engine, this.#transport);
    if (tracer === undefined) return engine;
    this.#traceProposal = (proposal) => tracer.follow(proposal);
    return tracer.engine;
  }

  #followHost(host: ReplicaHost): void {
    host.admitted.then(
      () => this.#setState('running', ''),
      () => {},
    );
    host.failed.catch((error: unknown) => this.#setState('failed', describeError(error)));
  }

  /** Handles a membership change: connects new members immediately and disconnects removed ones after a delay. */
  #followMembers(membership: Membership, index: LogIndex): void {
    const { id } = this.#options;
    const before = this.#addresses.peers(id);
    this.#addresses.setMembership(membership, index);
    const now = this.#addresses.peers(id);
    const leaving = before.filter((peer) => !now.some((each) => each.id === peer.id));
    this.#transport?.updatePeers([...now, ...leaving]);
    clearTimeout(this.#removalTimer);
    this.#removalTimer = setTimeout(
      () => this.#transport?.updatePeers(this.#addresses.peers(id)),
      removalDelayMs,
    );
    this.#removalTimer.unref();
  }

  /** Returns the addresses under which others reach this node, even if it listens on all interfaces. */
  #ownUrls(): NodeUrls {
    const { id, client } = this.#options;
    const { peer = this.peerUrl, client: configured } = this.#addresses.of(id);
    const host = isWildcard(client.host) ? new URL(peer).hostname : client.host;
    return { peer, client: configured ?? urlOf(this.#ports.server.scheme, host, this.#clientPort) };
  }

  #openMembers(): MemberService {
    if (this.#members !== undefined && this.#isServing) return this.#members;
    throw this.#notReady();
  }

  /** Replaces the local state with a snapshot from the leader. */
  #resync(): ResyncDocument {
    const { id, engine } = this.#options;
    const replica = this.#replica;
    if (replica === undefined)
      throw new RestError({ code: 'STARTING', message: `node ${id} is starting`, retryable: true });
    if (engine === 'paxos') {
      const message = `${id} uses Multi-Paxos, which cannot request a snapshot: restart the node, or replace it with a new one`;
      throw new RestError({ code: 'UNSUPPORTED', message });
    }
    if (replica.isLeader) {
      const message = `${id} is the leader, which cannot request a snapshot from itself: try again when another node is leader`;
      throw new RestError({ code: 'NOT_READY', message, retryable: true });
    }
    replica.requestSnapshot();
    return { node: id, requested: true };
  }

  #waitsFor(): string | undefined {
    if (this.#host === undefined || this.#state === 'failed') return undefined;
    const { id: self } = this.#options;
    const others = this.#addresses
      .peers(self)
      .map(({ id }) => id)
      .filter((id) => id !== self);
    return describeWaiting(this.#host.status(), this.#replica?.status(), others, this.#peerProblems);
  }

  #setState(state: NodeState, reason: string): void {
    this.#state = state;
    this.#reason = reason;
  }

  #openStore(): OpenMember {
    if (this.#isServing) return this.etcd.opened();
    throw this.#notReady();
  }

  get #isServing(): boolean {
    return this.#state === 'running' || this.#state === 'stopping';
  }

  #notReady(): RestError {
    const message = `node ${this.#options.id} is ${this.#state}: ${this.#reason}`;
    return new RestError({ code: 'STARTING', message, retryable: true });
  }

  /**
   * Returns the status. While authentication is enabled, client addresses are omitted by default, because anyone can
   * read the status without logging in as an etcd user.
   */
  #status(withHash: boolean, withClients = this.etcd.server?.isAuthEnabled === false): NodeStatusDocument {
    const { id, cluster } = this.#options;
    const { version } = this.#options;
    const replica = this.#replica?.status();
    const reason = this.#state === 'failed' ? this.#reason : (this.#waitsFor() ?? this.#reason);
    const founders = this.#host?.status().founders;
    return {
      id,
      cluster,
      ...(founders === undefined ? {} : { founders }),
      version,
      pid: process.pid,
      uptimeMs: Math.round(performance.now() - this.#startedMs),
      state: this.#state,
      ...(reason === '' ? {} : { reason }),
      ...this.#problems(),
      certificates: this.#certificates.certificates(),
      addresses: { peer: this.peerUrl, client: this.clientUrl },
      clients: { connections: this.#ports.server.connections, refusals: this.#ports.server.refusals },
      ...(replica === undefined ? {} : { engine: replica.engine }),
      ...this.#counters(withHash),
      signals: this.#signals.document(withClients),
    };
  }

  #problems(): Pick<NodeStatusDocument, 'problems'> {
    const { diverged, snapshotFailure } = this.#replica?.status() ?? {};
    const problems = [
      ...(this.#storage?.space.isFull === true ? [storageFullProblem] : []),
      ...(diverged === true ? [stateDivergedProblem] : []),
      ...(snapshotFailure === undefined || this.#storage?.space.isFull === true
        ? []
        : [snapshotFailedProblem(snapshotFailure)]),
      ...this.#certificates.problems(),
    ];
    return problems.length === 0 ? {} : { problems };
  }

  #counters(withHash: boolean): Pick<NodeStatusDocument, 'replica' | 'storage' | 'transport' | 'keyValue'> {
    if (this.#replica === undefined) return {};
    const { engine: _, applied: __, ...runtime } = this.#replica.status();
    const stats = this.#machine.stats();
    return {
      replica: { ...runtime, ...this.#replica.metrics() },
      storage: { ...this.#storage?.stats(), full: this.#storage?.space.isFull },
      transport: { ...this.#transport?.stats(), admission: this.#host?.status().admission },
      keyValue: withHash ? { ...stats, hash: this.#machine.hash() } : stats,
    };
  }

  #publishHostEvent({ event }: HostEvent): void {
    if (event.type === 'saved') this.#signals.disk.saved(event.durationMs);
    if (event.type === 'membershipChanged') this.#followMembers(event.membership, event.index);
    if (event.type === 'leaderChanged') this.etcd.leaderChanged();
    if (this.#replica !== undefined && this.#state === 'running') campaignIfLeaderLost(this.#replica, event);
    this.#publish(event);
  }

  #publish(event: { readonly type: string; readonly [field: string]: unknown }): void {
    if (isNoteworthy(event.type)) this.#repeated.add(event);
  }

  #emit(event: EventDocument['event']): void {
    this.events.publish(this.etcd.names().inDocument({ node: this.#options.id, timeMs: Date.now(), event }));
    if (this.#recording === undefined) return;
    const { level, message } = logLineOf(event);
    if (level !== 'debug') this.#recording.note(message);
  }
}

function configuredAddresses({ peers, clientUrls }: NodeOptions): ReadonlyMap<NodeId, NodeUrls> {
  const urls = new Map<NodeId, NodeUrls>(peers.map(({ id, url }) => [id, { peer: url }]));
  for (const [id, client] of clientUrls) urls.set(id, { ...urls.get(id), client });
  return urls;
}

/** Converts an event to plain data: errors are not JSON-serializable, and cause chains can be cyclic. */
function toPlainData(event: { readonly type: string }): EventDocument['event'] {
  const fields: readonly [string, unknown][] = Object.entries(event);
  const entries = fields.map(([name, value]) => [
    name,
    value instanceof Error ? describeError(value) : value,
  ]);
  return { ...Object.fromEntries(entries), type: event.type };
}
