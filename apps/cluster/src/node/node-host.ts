/** The node of the program: the key-value store on `openNode`, with its client ports and its observers. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConsensusEngine, EngineMessage, EngineStart, LogIndex, NodeId } from '@synod/core';
import { sizeLimits } from '@synod/etcd-server';
import { type KvResult, KvStateMachine, widestKvLimits } from '@synod/kv';
import { type ClusterNode, type EngineChoice, type NodeEvent, type NodeUrls, openNode } from '@synod/node';
import { openSystemPlatform, type SystemPlatform } from '@synod/node/system';
import type { TransportTls } from '@synod/transport-ws';
import { isWildcard, reachableHost, urlOf } from '../addresses.js';
import { describeError } from '../exit-codes.js';
import { answerStatusCalls, observeCluster } from '../explain/explain-route.js';
import { EventFeed } from '../http/event-feed.js';
import { type NodeConnections, nodeConnections } from '../http/http-limits.js';
import { withListenOption } from '../http/listeners.js';
import { isNoteworthy, RepeatedEvents } from '../log/frequent-events.js';
import { type LogThreshold, logLineOf } from '../log/log-lines.js';
import { snapshotFailedProblem, stateDivergedProblem, storageFullProblem } from '../rest/operator-notices.js';
import type { EventDocument, NodeStatusDocument, ResyncDocument } from '../rest/rest-documents.js';
import { RestError } from '../rest/rest-errors.js';
import { CertificatesInUse } from '../security/certificates-in-use.js';
import { transportTls } from '../security/peer-tls.js';
import type { TlsMaterial } from '../security/security-files.js';
import { NodeSignals } from '../signals/node-signals.js';
import { tracing } from '../tracing/process-tracing.js';
import { ClientPorts } from './client-ports.js';
import { withOptionNames } from './directory-owner.js';
import { credentialsOf, EtcdMember } from './etcd-member.js';
import { LogTail } from './log-tail.js';
import { nodeRoutes } from './node-api.js';
import { LiveBackups } from './node-downloads.js';
import { NodeMetrics } from './node-metrics.js';
import type { NodeOptions } from './node-options.js';
import { NodeRecording } from './node-recording.js';
import { StoreFile } from './store-choice.js';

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
  const node = new Node(options, logThreshold);
  try {
    await node.open();
  } catch (error) {
    await node.close();
    const option = options.etcd === undefined ? '--listen and --peers' : '--listen-peer-urls';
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

class Node implements RunningNode {
  readonly #options: NodeOptions;
  readonly #startedMs = performance.now();
  readonly #storeFile: StoreFile | undefined;
  readonly #machine: KvStateMachine;
  readonly #log = new LogTail();
  readonly #metrics = new NodeMetrics();
  #traceProposal: ((outcome: Promise<LogIndex>) => void) | undefined;
  readonly #connections: NodeConnections;
  readonly #ports: ClientPorts;
  readonly etcd: EtcdMember;
  #platform: SystemPlatform | undefined;
  #node: ClusterNode<KvResult> | undefined;
  #recording: NodeRecording<EngineMessage> | undefined;
  readonly #certificates = new CertificatesInUse((event) => this.#publish(event));
  readonly #signals: NodeSignals;
  readonly #repeated = new RepeatedEvents((event) => this.#emit(toPlainData(event)));
  #markStarted: () => void = () => undefined;
  readonly events = new EventFeed(Date.now());

  constructor(options: NodeOptions, logThreshold: LogThreshold) {
    this.#options = options;
    this.#storeFile = options.store === 'lmdb' ? new StoreFile() : undefined;
    this.#machine = new KvStateMachine({ blocks: this.#storeFile, ...widestKvLimits });
    this.etcd = new EtcdMember(options, this.#machine);
    this.#connections = nodeConnections(
      Math.max(options.peers.length, options.initialMembers?.members.length ?? 0, peersMin),
      undefined,
      options.etcd?.connectionsMax,
    );
    this.#ports = new ClientPorts(
      options,
      nodeRoutes({
        id: options.id,
        status: (withHash) => ({ ...this.#status(withHash), ...this.etcd.status() }),
        store: () => this.etcd.opened(),
        backups: new LiveBackups({ node: options.id, cluster: options.cluster, engine: options.engine }),
        recordings: {
          recording: () => this.#recording,
          replica: () => this.#node?.replica.status(),
          authorize: (request) => this.etcd.authorizeRoot(credentialsOf(request)),
        },
        resync: () => this.#resync(),
        log: this.#log,
        observe: async () => ({
          ...(await observeCluster(this.#platform?.transport, () => this.#status(false, true))),
          etcd: options.etcd && this.etcd,
        }),
        logThreshold,
        events: this.events,
        metrics: () => ({
          ...this.#metrics.values(
            this.#status(false),
            this.#platform?.transport.stats(),
            this.#platform?.storage.stats(),
          ),
          ...this.etcd.metrics.values(this.etcd.server, this.#ports.etcdTraffic),
        }),
        etcdNames: options.etcd !== undefined,
        members: async (request, timeoutMs) =>
          await this.etcd.opened().node.members.execute(this.etcd.names().resolve(request), timeoutMs),
      }),
      this.etcd,
      this.#connections.clients,
      new Promise((resolve) => {
        this.#markStarted = resolve;
      }),
    );
    this.#signals = new NodeSignals({
      directory: options.data,
      traffic: this.#ports.server.traffic,
      peers: () =>
        (this.#node?.knownPeers() ?? []).flatMap(({ id, address }) => (address ? [{ id, address }] : [])),
      replica: () => this.#node?.replica.status(),
      isDiskFull: () => this.#platform?.storage.space.isFull === true,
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
    return urlOf(scheme, reachableHost(host), this.#platform?.transport.address?.port ?? port);
  }

  get failed(): Promise<never> {
    return this.#node?.failed ?? new Promise(() => {});
  }

  async open(): Promise<void> {
    const { id, engine, founders, join, initialMembers, timing, snapshots, skipCommands, etcd } =
      this.#options;
    const clientPort = await this.#ports.listen();
    const platform = await this.#openPlatform();
    const node = await openNode({
      ...{ id, platform, engine, founders, join, initialMembers, timing, snapshots, skipCommands },
      machine: this.#machine,
      addresses: this.#addresses(clientPort),
      joinNeedsAdd: etcd !== undefined,
      limits: { commandBytesMax: sizeLimits(etcd?.settings.requestBytesMax).commandBytesMax },
      wrapEngine: (created, choice, start) => this.#observeEngine(created, choice, start),
      onSubmit: (outcome) => this.#traceProposal?.(outcome),
      onEvent: (event) => this.#observe(event),
    });
    this.#node = node;
    this.#metrics.follow(node.replica);
    this.etcd.open(node);
    void Promise.race([node.ready(), sleep(catchUpMs, undefined, { ref: false })]).then(
      this.#markStarted,
      this.#markStarted,
    );
  }

  async #openPlatform(): Promise<SystemPlatform> {
    const { id, cluster, data, peer, peers, additional, peerSecurity, recording, etcd } = this.#options;
    const platform = await openSystemPlatform({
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
      tls: peerSecurity.tls && this.#peerTls(peerSecurity.tls.material),
      insecureAllowAnyPeer: peerSecurity.allowsAnyPeer,
      limits: {
        ...sizeLimits(etcd?.settings.requestBytesMax).transport,
        pendingHandshakesMax: this.#connections.unauthenticated,
      },
    });
    this.#platform = platform;
    if (platform.isUnprotected) this.#publish({ type: 'unprotected', message: unprotected });
    await this.#storeFile?.open(data, (event) => this.#publish(event));
    const owner = { node: id, incarnation: platform.storage.incarnations.own };
    if (recording !== undefined)
      this.#recording = await NodeRecording.open(owner, recording, (event) => this.#publish(event));
    this.#followCertificates(platform);
    this.#signals.start(platform.transport);
    answerStatusCalls(platform.transport, id, () => this.#status(false, true));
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
        this.#publish({
          type: 'peerCertificateRefused',
          message: `a certificate for ${peer} is refused: ${reason}`,
        }),
    );
  }

  async drain(): Promise<void> {
    if (this.#node?.state === 'running') await this.#node.close({ drain: () => this.#ports.drain() });
  }

  async close(): Promise<void> {
    const hasFailed = this.#node?.state === 'failed';
    this.#signals.close();
    this.#certificates.close();
    this.etcd.close();
    this.#metrics.close();
    this.#markStarted();
    // The node is closed first: this settles the pending requests, and the server can then send their responses.
    const settled = this.#node?.stop() ?? this.#platform?.storage.close();
    try {
      await Promise.all([settled, this.#ports.close()]);
    } finally {
      await this.#recording?.close('the node was closed', { hasFailed });
      await this.#storeFile?.close();
    }
  }

  #followCertificates({ transport }: SystemPlatform): void {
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

  #observeEngine<Message extends EngineMessage>(
    created: ConsensusEngine<Message>,
    { codec, commitIndexOf }: EngineChoice<Message>,
    start: EngineStart,
  ): ConsensusEngine<Message> {
    const { cluster, timing } = this.#options;
    this.etcd.recovered(start.recovered);
    const recording = this.#recording as NodeRecording<Message> | undefined;
    const subject = { cluster, codec, commitIndexOf, stateHash: () => this.#machine.digest() };
    const engine = this.#log.watch(recording?.watch(created, subject, timing) ?? created);
    const tracer = this.#platform && tracing()?.traceWrites(engine, this.#platform.transport);
    this.#traceProposal = tracer && ((outcome) => tracer.follow(outcome));
    return tracer?.engine ?? engine;
  }

  /** Replaces the local state with a snapshot from the leader. */
  #resync(): ResyncDocument {
    const { id, engine } = this.#options;
    const replica = this.#node?.replica;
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

  /**
   * Returns the status. While authentication is enabled, client addresses are omitted by default, because anyone can
   * read the status without logging in as an etcd user.
   */
  #status(withHash: boolean, withClients = this.etcd.server?.isAuthEnabled === false): NodeStatusDocument {
    const { id, cluster, version } = this.#options;
    const {
      state = 'starting',
      reason,
      host,
      replica,
    } = this.#node?.status() ?? { reason: 'it is opening its storage' };
    const founders = host?.founders;
    return {
      id,
      cluster,
      ...(founders === undefined ? {} : { founders }),
      version,
      pid: process.pid,
      uptimeMs: Math.round(performance.now() - this.#startedMs),
      state: state === 'closed' ? 'stopping' : state,
      ...(reason === undefined ? {} : { reason }),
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
    const { diverged, snapshotFailure } = this.#node?.replica.status() ?? {};
    const problems = [
      ...(this.#platform?.storage.space.isFull === true ? [storageFullProblem] : []),
      ...(diverged === true ? [stateDivergedProblem] : []),
      ...(snapshotFailure === undefined || this.#platform?.storage.space.isFull === true
        ? []
        : [snapshotFailedProblem(snapshotFailure)]),
      ...this.#certificates.problems(),
    ];
    return problems.length === 0 ? {} : { problems };
  }

  #counters(withHash: boolean): Pick<NodeStatusDocument, 'replica' | 'storage' | 'transport' | 'keyValue'> {
    const node = this.#node;
    if (node === undefined) return {};
    const { host, replica } = node.status();
    const { engine: _, applied: __, ...runtime } = replica;
    const stats = this.#machine.stats();
    return {
      replica: { ...runtime, ...node.replica.metrics() },
      storage: { ...this.#platform?.storage.stats(), full: this.#platform?.storage.space.isFull },
      transport: { ...this.#platform?.transport.stats(), admission: host.admission },
      keyValue: withHash ? { ...stats, hash: this.#machine.hash() } : stats,
    };
  }

  #observe({ event }: NodeEvent): void {
    if (event.type === 'saved') this.#signals.disk.saved(event.durationMs);
    else if (event.type === 'leaderChanged') this.etcd.leaderChanged();
    this.#signals.observe(event);
    this.#metrics.countTransportEvent(event);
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

/** Converts an event to plain data: errors are not JSON-serializable, and cause chains can be cyclic. */
function toPlainData(event: { readonly type: string }): EventDocument['event'] {
  const fields: readonly [string, unknown][] = Object.entries(event);
  const entries = fields.map(([name, value]) => [
    name,
    value instanceof Error ? describeError(value) : value,
  ]);
  return { ...Object.fromEntries(entries), type: event.type };
}
