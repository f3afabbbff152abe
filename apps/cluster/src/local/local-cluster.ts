/**
 * Runs a whole cluster on one machine. Each node is a separate process, so that a crash affects only one node; the
 * gateway runs in this process. Nodes are restarted only on request, because an operator should
 * find out why a node has exited. A node that is removed from the members is stopped.
 */

import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { parseChoice, shorten } from '@synod/core/toolkit';
import { parseIntegerText, RestError, urlOf } from '@synod/etcd-server/internal/http';
import { localPeerSecret, peerSecretVariable, type SettingName, settingTable } from '@synod/node/internal';
import { parseHostPort, type Scheme } from '../addresses.js';
import type { ActiveFault, FaultType } from '../api/rest-documents.js';
import { type FlagValues, formatFlags, readFlags, settingNames, variableOf } from '../config/flags.js';
import { readGatewaySecurity } from '../config/shared-flags.js';
import { type Gateway, startGateway } from '../gateway/gateway.js';
import type { FaultControl } from '../gateway/gateway-options.js';
import { parseStrategy } from '../gateway/node-balancer.js';
import {
  type ClientSecurity,
  readClientSecurity,
  type SecurityFlags,
  securityFileFlags,
} from '../security/security-options.js';
import { type ClusterIdentity, openClusterDirectory } from './cluster-directory.js';
import { DemoWorkers } from './demo-workers.js';
import { choosePorts } from './free-ports.js';
import { faultsOfNode } from './node-faults.js';
import { type NodeOutput, NodeProcess } from './node-process.js';
import { removedNodes } from './removed-nodes.js';

/**
 * Options of a local cluster, as parsed from the command line. In the names of certificate, key and token files, `{id}`
 * is replaced by each node's id, or by `gateway` for the gateway.
 */
export interface ClusterFlags extends SecurityFlags {
  readonly nodes?: string;
  readonly data: string;
  /** Host of the gateway. The nodes listen on 127.0.0.1 only. */
  readonly host: string;
  /** Port of the gateway. If it is not given and the default port is in use, a free port is chosen. */
  readonly port?: string;
  readonly strategy: string;
  readonly verbose?: boolean;
  readonly allowFaults?: boolean;
  /** Number of workers. Default: none. */
  readonly workers?: string;
}

/** The first port that is tried for the gateway. */
export const portDefault = 8_700;
/** Maximum number of nodes on one machine. */
export const nodesMax = 9;
const removalCheckMs = 1_000;
/** The settings that are passed on to every node. */
export const sharedSettings: readonly SettingName[] = [
  ...(Object.keys(settingTable.store) as SettingName[]),
  ...securityFileFlags,
  ...(['catchesUpFirst', 'insecureAllowAnyClient', 'record', 'recordBytesMax'] as const),
];
/** The settings whose values `startLocalCluster` computes, instead of passing them on from the command line. */
const ownSettings = ['id', 'directory', 'cluster', 'peers', 'clientListen', 'clientUrls'] as const;
/**
 * Removes the settings' environment variables from the nodes' processes, which get their settings as flags. A variable
 * such as `SYNOD_NAME` is meant for a single node, but every node would inherit it.
 */
const withoutVariables = Object.fromEntries(settingNames.map((name) => [variableOf(name), undefined]));

/** A running cluster. */
export interface LocalCluster {
  readonly identity: ClusterIdentity;
  readonly gateway: Gateway;
  /** TLS and token settings for connections to the gateway and the nodes. */
  readonly clientSecurity: ClientSecurity;
  /** URLs of the nodes' REST interfaces. */
  readonly clientUrls: ReadonlyMap<NodeId, string>;
  readonly processes: ReadonlyMap<NodeId, NodeProcess>;
  /** The workers of the demo. The caller starts them. */
  readonly workers: DemoWorkers | undefined;
  /** Stops the gateway, the workers and all nodes. Resolves when all processes have exited. */
  stop(): Promise<void>;
}

/**
 * Starts a cluster. It may not have a leader yet when the promise resolves.
 *
 * @param outputs - Receive what the nodes and the workers print, and their unexpected exits.
 * @throws InvalidArgumentError when an option is invalid, or the directory belongs to another cluster.
 * @throws ListenError when the port is in use.
 */
export async function startLocalCluster(
  flags: ClusterFlags,
  outputs: { readonly nodes: NodeOutput; readonly workers: NodeOutput },
): Promise<LocalCluster> {
  const { host, data } = flags;
  if (host === '') throw new InvalidArgumentError('--host is empty: it must be an address of this machine');
  const count = flags.nodes === undefined ? undefined : parseIntegerText(flags.nodes, '--nodes', 1, nodesMax);
  const workerCount = parseIntegerText(flags.workers ?? 0, '--workers', 0, nodesMax);
  const port = flags.port === undefined ? portDefault : parseHostPort(flags.port, '--port').port;
  const strategy = parseStrategy(flags.strategy);
  const { engine } = (await readFlags('node', formatFlags(flags, sharedSettings))).settings;
  const security = await readGatewaySecurity(flagsOf('gateway', flags), host);
  const clientSecurity = readClientSecurity(flagsOf('gateway', flags));
  const identity = await openClusterDirectory(data, count, engine);
  const { cluster, nodes } = identity;
  const ports = await choosePorts(host, nodes.length, port, flags.port !== undefined);
  const urlsOf = (scheme: Scheme, list: readonly number[]) =>
    new Map(nodes.map((id, at) => [id, urlOf(scheme, '127.0.0.1', list[at] ?? 0)]));
  const listOf = (urls: ReadonlyMap<NodeId, string>) => [...urls].map(([id, url]) => `${id}=${url}`).join();
  const clientUrls = urlsOf(flags.cert === undefined ? 'http' : 'https', ports.clients);
  const peers = listOf(urlsOf(flags.peerCert === undefined ? 'ws' : 'wss', ports.peers));
  const processes = new Map<NodeId, NodeProcess>();
  const environment = { ...withoutVariables, ...(await secretVariables(flags)) };
  for (const [at, id] of nodes.entries()) {
    const own = { id, directory: path.join(data, id), clientListen: `127.0.0.1:${ports.clients[at]}` };
    const all = { ...flagsOf(id, flags), ...own, cluster, peers, clientUrls: listOf(clientUrls) };
    processes.set(id, new NodeProcess(id, argumentsOf(all), outputs.nodes, environment));
  }
  const workerIds = Array.from({ length: workerCount }, (_, at) => `w${at + 1}`);
  const workers =
    workerCount === 0 ? undefined : new DemoWorkers(workerIds, [...clientUrls.values()], clientSecurity);
  for (const id of workerIds) await workers?.add(id, outputs.workers);
  const faults = flags.allowFaults ? localFaults(processes, ports.peers, data, workers) : undefined;
  const gateway = await startGateway({
    nodes: [...clientUrls].map(([id, url]) => ({ id, url })),
    host,
    port: ports.gateway,
    strategy,
    security,
    nodeSecurity: clientSecurity,
    processOf: (id) => (processes.get(id) ?? workers?.all.get(id)?.process)?.document(),
    workers,
    ...(faults === undefined ? {} : { faults }),
  });
  for (const node of processes.values()) node.start();
  // Send an empty list, because each process delays its startup until it has received a list of faults.
  faults?.apply([]);
  const removalTimer = setInterval(() => stopRemoved(processes, gateway), removalCheckMs).unref();
  return {
    identity,
    gateway,
    clientUrls,
    clientSecurity,
    processes,
    workers,
    stop: async () => {
      clearInterval(removalTimer);
      // Stop the gateway and the workers first, because the nodes wait briefly for these clients to disconnect.
      await gateway.close();
      await workers?.stop();
      await Promise.all([...processes.values()].map((node) => node.stop()));
    },
  };
}

/** The dashboard has no card for a removed node, so nobody else could stop it. Its peers would keep refusing it. */
function stopRemoved(processes: ReadonlyMap<NodeId, NodeProcess>, { directory }: Gateway): void {
  for (const id of removedNodes([...processes.keys()], directory.leader()?.status?.engine))
    void processes.get(id)?.stop();
}

function flagsOf(id: string, flags: ClusterFlags): ClusterFlags {
  const files = securityFileFlags.map((name) => [name, flags[name]?.replaceAll('{id}', id)]);
  return { ...flags, ...Object.fromEntries(files) };
}

/** Returns the arguments with which Node.js runs one node. */
function argumentsOf(flags: ClusterFlags & FlagValues): readonly string[] {
  return [
    ...(flags.allowFaults ? agentArguments : []),
    // The build writes the program's entry point, `main.js`, next to the bundle that contains this code.
    fileURLToPath(new URL('./main.js', import.meta.url)),
    'node',
    ...formatFlags(flags, [...ownSettings, ...sharedSettings]),
    ...(flags.verbose ? ['--verbose', '--log-format', 'text'] : []),
  ];
}

/** Node.js arguments that preload `fault-agent.js`, which the build writes to the same directory as `main.js`. */
const agentArguments: readonly string[] = ['--import', new URL('./fault-agent.js', import.meta.url).href];

/**
 * Injects faults into the processes of a local cluster: by signals, and through the agent that each process preloads.
 *
 * @param processes - The nodes' processes. Each must be started with {@link agentArguments}.
 * @param ports - The nodes' peer ports, in the order of `processes`.
 */
function localFaults(
  processes: ReadonlyMap<NodeId, NodeProcess>,
  ports: readonly number[],
  data: string,
  workers?: DemoWorkers,
): FaultControl {
  const peerPorts = new Map([...processes.keys()].map((id, at) => [id, ports[at] ?? 0]));
  let applied: readonly ActiveFault[] = [];
  return { kill, restart, active, apply };

  async function kill(id: NodeId): Promise<void> {
    await (workers?.all.get(id)?.process ?? running(id)).kill();
  }

  async function restart(id: NodeId): Promise<void> {
    const node = workers?.all.get(id)?.process ?? processOf(id);
    if (node.isAlive)
      throw new RestError({ code: 'PROCESS_STATE', message: `node ${id} is running: kill it first` });
    node.start();
    apply(active());
  }

  function active(): readonly ActiveFault[] {
    // A pause fault is no longer active once the paused process has exited.
    return applied.filter(
      ({ type, nodes }) => type !== 'pause' || nodes.every((id) => processOf(id).isPaused),
    );
  }

  function apply(faults: readonly ActiveFault[]): void {
    for (const fault of faults) check(fault);
    applied = faults;
    workers?.setFaults(faults);
    for (const [id, node] of processes) {
      node.send({ data: path.join(data, id), ...faultsOfNode(id, faults, peerPorts) });
      node.setPaused(faults.some(({ type, nodes }) => type === 'pause' && nodes.includes(id)));
    }
  }

  function check({ type, nodes }: ActiveFault): void {
    if (type === 'slow-worker' || nodes.length === 0) return checkWorkers(type, nodes);
    for (const id of nodes) processOf(id);
    if (type === 'partition' && nodes.length === processes.size)
      throw new InvalidArgumentError(
        'the partition has all nodes on one side: leave at least one on the other',
      );
    if (type !== 'pause') return;
    if (process.platform === 'win32')
      throw new RestError({
        code: 'UNSUPPORTED',
        message: 'Windows cannot pause a process: use a partition',
      });
    for (const id of nodes) running(id);
  }

  function checkWorkers(type: FaultType, ids: readonly string[]): void {
    if (workers === undefined)
      throw new InvalidArgumentError(
        `${type} needs workers, but this demo has none: start it with --workers 3`,
      );
    for (const id of ids) parseChoice(id, 'the worker', [...workers.all.keys()]);
  }

  function running(id: NodeId): NodeProcess {
    const node = processOf(id);
    if (node.isAlive) return node;
    throw new RestError({ code: 'PROCESS_STATE', message: `node ${id} is already stopped` });
  }

  function processOf(id: NodeId): NodeProcess {
    const node = processes.get(id);
    if (node !== undefined) return node;
    const message = `unknown node ${shorten(id, 64)}: this gateway runs ${[...processes.keys()].join(', ')}`;
    throw new RestError({ code: 'NODE_NOT_FOUND', message });
  }
}

/** Lets nodes without credentials share a secret in the cluster's directory, if the user's own file is unusable. */
async function secretVariables({ data, peerCert, peerTokenFile }: ClusterFlags): Promise<NodeJS.ProcessEnv> {
  if (peerCert !== undefined || peerTokenFile !== undefined || (await localPeerSecret()).isShared) return {};
  return { [peerSecretVariable]: path.resolve(data, '.peer-secret') };
}
