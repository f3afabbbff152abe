/**
 * Runs a whole cluster on one machine. Each node is a separate process, so that a crash affects only one node; the
 * gateway runs in this process. Nodes are restarted only on request, because an operator should
 * find out why a node has exited.
 */

import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { type EngineKind, InvalidArgumentError, type LogPosition, type NodeId } from '@synod/core';
import type { NodeTiming, SnapshotPolicy } from '@synod/node';
import type { RecordingPolicy } from '@synod/telemetry/internal';
import { RestError } from '@synod/telemetry/internal';
import { urlOf } from '../addresses.js';
import { faultsOfNode } from '../faults/node-faults.js';
import { type Gateway, startGateway } from '../gateway/gateway.js';
import type { FaultControl } from '../gateway/gateway-options.js';
import type { ReadStrategy } from '../gateway/node-balancer.js';
import { type ClusterIdentity, openClusterDirectory } from '../node/cluster-directory.js';
import type { StoreKind } from '../node/store-choice.js';
import type { ActiveFault } from '../rest/rest-documents.js';
import {
  type ClientPortFlags,
  type ClientSecurity,
  type ClientSecurityFlags,
  type PeerSecurityFlags,
  readClientPortSecurity,
  readClientSecurity,
} from '../security/security-options.js';
import { version } from '../version.js';
import { type ClusterPorts, choosePorts } from './free-ports.js';
import { NodeProcess, type NodeProcessOptions } from './node-process.js';

/** Options for certificates and tokens, as parsed from the command line. */
export interface ClusterSecurityFlags extends PeerSecurityFlags, ClientPortFlags, ClientSecurityFlags {}

/** Options of a local cluster. */
export interface LocalClusterOptions {
  /** Number of nodes. Default: as stored in the directory, or 3 for a new one. */
  readonly nodes: number | undefined;
  /** The engine. */
  readonly engine: EngineKind;
  /** Where the nodes keep values and history. */
  readonly store: StoreKind;
  /** Data directory of the cluster. */
  readonly data: string;
  /** Host of the gateway. The nodes listen on 127.0.0.1 only. */
  readonly host: string;
  /** Port of the gateway; 0 for any. */
  readonly port: number;
  /** Whether to fail instead of choosing another port if `port` is in use. */
  readonly exactPort: boolean;
  /** Whether faults can be injected through the gateway. */
  readonly allowFaults: boolean;
  /** Strategy by which reads are balanced. */
  readonly strategy: ReadStrategy;
  /** Timing of the engines. */
  readonly timing: NodeTiming;
  /** Snapshot policy. */
  readonly snapshots: SnapshotPolicy;
  /** Log positions of commands that the state machines skip. */
  readonly skipCommands?: readonly LogPosition[];
  /** Recording policy. Default: no recordings. */
  readonly recording?: RecordingPolicy;
  /** Files with certificates and tokens. `{id}` in a path is replaced by the node's id, or by `gateway`. */
  readonly security: ClusterSecurityFlags;
  /** Whether the nodes print their events. */
  readonly verbose: boolean;
  /** Called with every line that a node prints. */
  readonly onLine: NodeProcessOptions['onLine'];
  /** Called when a node exits unexpectedly. */
  readonly onUnexpectedExit: NodeProcessOptions['onUnexpectedExit'];
}

/** A running cluster. */
export interface LocalCluster {
  /** Name, nodes and engine of the cluster. */
  readonly identity: ClusterIdentity;
  /** The gateway. */
  readonly gateway: Gateway;
  /** TLS and token settings for connections to the gateway and the nodes. */
  readonly clientSecurity: ClientSecurity;
  /** URLs of the nodes' REST interfaces. */
  readonly clientUrls: ReadonlyMap<NodeId, string>;
  /** Processes of the nodes. */
  readonly processes: ReadonlyMap<NodeId, NodeProcess>;
  /** Stops the gateway and all nodes. Resolves when all processes have exited. */
  stop(): Promise<void>;
}

/**
 * Starts a cluster. It may not have a leader yet when the promise resolves.
 *
 * @throws InvalidArgumentError when the directory belongs to another cluster.
 * @throws ListenError when the port is in use.
 */
export async function startLocalCluster(options: LocalClusterOptions): Promise<LocalCluster> {
  const { host, port, exactPort, data, strategy } = options;
  const gatewayFlags = securityOf('gateway', options.security);
  const security = readClientPortSecurity(gatewayFlags, host);
  const identity = await openClusterDirectory(data, options.nodes, options.engine);
  const ports = await choosePorts(host, identity.nodes.length, port, exactPort);
  const clientSecurity = readClientSecurity(gatewayFlags);
  const scheme = gatewayFlags.cert === undefined ? 'http' : 'https';
  const clientUrls = new Map(
    identity.nodes.map((id, at) => [id, urlOf(scheme, '127.0.0.1', ports.clients[at] ?? 0)]),
  );
  const processes = new Map(
    identity.nodes.map((id) => [id, nodeProcess(id, options, identity, ports, clientUrls)]),
  );
  const faults = options.allowFaults ? new LocalFaults(processes, ports.peers, data) : undefined;
  const gateway = await startGateway({
    nodes: identity.nodes.map((id) => ({ id, url: clientUrls.get(id) ?? '' })),
    host,
    port: ports.gateway,
    strategy,
    version,
    security,
    nodeSecurity: clientSecurity,
    dashboardDirectory: fileURLToPath(new URL('./dashboard', import.meta.url)),
    processOf: (id) => processes.get(id)?.document(),
    ...(faults === undefined ? {} : { faults }),
  });
  for (const node of processes.values()) node.start();
  // Send an empty list, because each process delays its startup until it has received a list of faults.
  faults?.apply([]);
  return {
    identity,
    gateway,
    clientUrls,
    clientSecurity,
    processes,
    stop: async () => {
      // The gateway is closed first, because nodes wait until their clients have disconnected.
      await gateway.close();
      await Promise.all([...processes.values()].map((node) => node.stop()));
    },
  };
}

function securityOf(id: string, flags: ClusterSecurityFlags): ClusterSecurityFlags {
  const entries = Object.entries(flags).map(([name, value]) => [
    name,
    typeof value === 'string' ? value.replaceAll('{id}', id) : value,
  ]);
  return Object.fromEntries(entries);
}

function nodeProcess(
  id: NodeId,
  options: LocalClusterOptions,
  identity: ClusterIdentity,
  ports: ClusterPorts,
  clientUrls: ReadonlyMap<NodeId, string>,
): NodeProcess {
  const { timing, snapshots, skipCommands = [], recording } = options;
  const security = securityOf(id, options.security);
  const peerScheme = security.peerCert === undefined ? 'ws' : 'wss';
  const at = identity.nodes.indexOf(id);
  const flags: Readonly<Record<string, string | number | undefined>> = {
    id,
    cluster: identity.cluster,
    peers: identity.nodes
      .map((peer, position) => `${peer}=${urlOf(peerScheme, '127.0.0.1', ports.peers[position] ?? 0)}`)
      .join(','),
    'client-listen': `127.0.0.1:${ports.clients[at] ?? 0}`,
    'client-urls': [...clientUrls].map(([peer, url]) => `${peer}=${url}`).join(','),
    data: path.join(options.data, id),
    engine: options.engine,
    store: options.store,
    'tick-ms': timing.tickMs,
    'election-ticks': timing.electionTicks,
    'heartbeat-ticks': timing.heartbeatTicks,
    'snapshot-entries': snapshots.snapshotEntries,
    'retained-entries': snapshots.retainedEntries,
    'skip-command': skipCommands.map(({ index, term }) => `${index}@${term}`).join(',') || undefined,
    record: recording?.directory,
    'record-bytes-max': recording?.bytesMax,
    'peer-cert': security.peerCert,
    'peer-key': security.peerKey,
    'peer-ca': security.peerCa,
    'peer-token-file': security.peerTokenFile,
    cert: security.cert,
    key: security.key,
    'client-ca': security.clientCa,
    'token-file': security.tokenFile,
  };
  return new NodeProcess({
    id,
    programArguments: [
      ...(options.allowFaults ? agentArguments : []),
      // The build combines all source files into dist/main.js, so this is the path of the running program.
      fileURLToPath(new URL('./main.js', import.meta.url)),
      'node',
      ...Object.entries(flags).flatMap(([name, value]) =>
        value === undefined ? [] : [`--${name}`, String(value)],
      ),
      ...(options.verbose ? ['--verbose', '--log-format', 'text'] : []),
    ],
    onLine: options.onLine,
    onUnexpectedExit: options.onUnexpectedExit,
  });
}

/** Arguments for `node` that preload the agent. The build puts the agent beside the program. */
const agentArguments: readonly string[] = ['--import', new URL('./fault-agent.js', import.meta.url).href];

/**
 * Injects faults into the processes of a local cluster: by signals, and through the agent that each process preloads.
 */
class LocalFaults implements FaultControl {
  readonly #processes: ReadonlyMap<NodeId, NodeProcess>;
  readonly #peerPorts: ReadonlyMap<NodeId, number>;
  readonly #data: string;
  #active: readonly ActiveFault[] = [];

  /**
   * @param processes - The node processes. Their arguments must include {@link agentArguments}.
   * @param peerPorts - Their peer ports, in the same order.
   * @param data - Directory of the cluster.
   */
  constructor(processes: ReadonlyMap<NodeId, NodeProcess>, peerPorts: readonly number[], data: string) {
    this.#processes = processes;
    this.#peerPorts = new Map([...processes.keys()].map((id, at) => [id, peerPorts[at] ?? 0]));
    this.#data = data;
  }

  async kill(id: NodeId): Promise<void> {
    await this.#running(id).kill();
  }

  async restart(id: NodeId): Promise<void> {
    const node = this.#process(id);
    if (node.isAlive)
      throw new RestError({ code: 'PROCESS_STATE', message: `node ${id} is running: kill it first` });
    node.start();
    this.apply(this.active());
  }

  active(): readonly ActiveFault[] {
    // A pause fault is no longer active once the paused process has exited.
    return this.#active.filter(
      ({ type, nodes }) => type !== 'pause' || nodes.every((id) => this.#process(id).isPaused),
    );
  }

  apply(faults: readonly ActiveFault[]): void {
    for (const fault of faults) this.#check(fault);
    this.#active = faults;
    for (const [id, node] of this.#processes) {
      node.send({ data: path.join(this.#data, id), ...faultsOfNode(id, faults, this.#peerPorts) });
      node.setPaused(faults.some(({ type, nodes }) => type === 'pause' && nodes.includes(id)));
    }
  }

  #check({ type, nodes }: ActiveFault): void {
    for (const id of nodes) this.#process(id);
    if (type === 'partition' && nodes.length === this.#processes.size)
      throw new InvalidArgumentError(
        'the partition has all nodes on one side: leave at least one on the other',
      );
    if (type !== 'pause') return;
    if (process.platform === 'win32')
      throw new RestError({
        code: 'UNSUPPORTED',
        message: 'Windows cannot pause a process: use a partition',
      });
    for (const id of nodes) this.#running(id);
  }

  #running(id: NodeId): NodeProcess {
    const node = this.#process(id);
    if (node.isAlive) return node;
    throw new RestError({ code: 'PROCESS_STATE', message: `node ${id} is already stopped` });
  }

  #process(id: NodeId): NodeProcess {
    const node = this.#processes.get(id);
    if (node !== undefined) return node;
    const message = `unknown node ${id.slice(0, 64)}: this gateway runs ${[...this.#processes.keys()].join(', ')}`;
    throw new RestError({ code: 'NODE_NOT_FOUND', message });
  }
}
