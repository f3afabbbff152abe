/** Opens a node that uses the real disk and network. */

import type { Server } from 'node:http';
import { type EngineKind, InvalidArgumentError, type NodeId } from '@synod/core';
import {
  describeValue,
  parseFunction,
  parseInteger,
  parseKnown,
  parseNodeId,
  parseObject,
} from '@synod/core/internal';
import { type NodeEvent, type NodeTiming, type NodeUrls, parseAddress, parseUrls } from '@synod/node';
import {
  openSystemPlatform,
  type PeerCredentials,
  readMemberFile,
  type SystemPlatformOptions,
} from '@synod/node/system';
import type { ServeOptions } from './clients/client-server.js';
import { type Machine, parseMachine } from './machine/machine.js';
import { MachineNode } from './node/machine-node.js';
import type { MonitoringOptions } from './node/monitoring.js';
import type { Node } from './node/node.js';
import { eventWarnings, warn } from './node/node-warnings.js';
import { openReplayFile, ReplayGuard, setupOf } from './node/replay-guard.js';
import { parseEngine } from './options.js';

/** How quickly the nodes react to a silent leader. Use the same values on all nodes. */
export interface Timing {
  /**
   * Time without a message from the leader after which an election starts, in milliseconds; each node waits between
   * once and twice this long. It must exceed the longest time for which the application blocks the event loop. When the
   * leader's process dies or closes its node, the election does not wait for this time. 30 to 600 000. Default 2000.
   */
  readonly electionTimeoutMs?: number;
  /**
   * Time between the leader's heartbeats in milliseconds, at most a third of `electionTimeoutMs`. Default: a fifth of it,
   * but at most 100.
   */
  readonly heartbeatMs?: number;
}

/** Options of {@link open}. */
export interface OpenOptions<State, Commands, Views = unknown> extends PeerCredentials {
  /** The state machine. All nodes must run the same one. */
  readonly machine: Machine<State, Commands, Views>;
  /** Id of this node. A node that replaces a lost one needs a new id. */
  readonly id: NodeId;
  /** Directory for the data of this node. It is created if it does not exist. */
  readonly directory: string;
  /**
   * Addresses of the founding members of the cluster, including this node, such as `{ n1: 'ws://10.0.0.1:7000' }`. All
   * of them must be running at the first start. After that, a majority is enough. Default: this node alone. Not needed
   * with `join`.
   */
  readonly peers?: Readonly<Record<NodeId, string>>;
  /**
   * Address of any member of a running cluster, such as `ws://10.0.0.1:7000`. At its first start, this node asks that
   * member for the member list, and is added as a learner. Later starts use the stored addresses.
   */
  readonly join?: string;
  /**
   * Address under which the other nodes reach this one. Required with `join`. Default: this node's address in `peers`,
   * or the address from the previous start.
   */
  readonly address?: string;
  /**
   * Where peers connect: a host and port, or the application's own HTTP server. A server is shared under the path of
   * `address`, such as `ws://10.0.0.1:8080/synod`, and is never closed by the node. Default: the host and port of
   * `address`.
   */
  readonly listen?:
    | { readonly host: string; readonly port: number }
    | { readonly server: Server; readonly path?: string };
  /** Name of the cluster. Nodes of other clusters are refused. Default `synod`. */
  readonly cluster?: string;
  /** Consensus protocol, which cannot be changed later. Default `raft`. */
  readonly engine?: EngineKind;
  /**
   * Allows a node that other machines can reach to run without `token` or `tls`. Anyone who can connect to it can then
   * join the cluster, read all data and remove all members. Default `false`.
   */
  readonly insecureAllowAnyPeer?: boolean;
  /** Election timeout and heartbeats. */
  readonly timing?: Timing;
  /**
   * Offers commands and views to web pages and other clients, which use `connect` from `synod/client`. Default: none.
   */
  readonly serve?: ServeOptions<Commands, Views>;
  /** Publishes the URL of this node's `requestHandler`, and switches recordings and traces on. Default: none of these. */
  readonly monitoring?: MonitoringOptions;
  /** Receives the events of the node, for logs and metrics. */
  readonly onEvent?: (event: NodeEvent) => void;
}

const optionNames: readonly (keyof OpenOptions<unknown, unknown>)[] = [
  'machine',
  'id',
  'directory',
  'peers',
  'join',
  'address',
  'listen',
  'cluster',
  'engine',
  'token',
  'tls',
  'insecureAllowAnyPeer',
  'timing',
  'serve',
  'monitoring',
  'onEvent',
];

/**
 * Opens a node of a cluster. The node becomes active as soon as it has connected to enough peers; calls wait until
 * then.
 *
 * @param options - Machine, id, directory and addresses.
 * @throws InvalidArgumentError when an option is wrong, UnprotectedNodeError when other machines could connect without
 * `token` or `tls`, TransportListenError when the port is in use,
 * StorageLockedError when another process uses the directory, IdentityMismatchError when the directory belongs to
 * another node or cluster, and a SynodError with the code `JOIN_FAILED` when the address in `join` does not answer
 * within 15 seconds.
 *
 * @example The founding members of a cluster.
 * ```ts
 * const node = await open({
 *   machine: locks,
 *   id: 'n1',
 *   directory: 'data/n1',
 *   peers: { n1: 'ws://10.0.0.1:7000', n2: 'ws://10.0.0.2:7000', n3: 'ws://10.0.0.3:7000' },
 *   token: process.env.SYNOD_TOKEN,
 * });
 * const lock = await node.commands.acquire({ name: 'db', owner: 'me' });
 * ```
 *
 * @example A node that joins later.
 * ```ts
 * const [address, join] = ['ws://10.0.0.4:7000', 'ws://10.0.0.1:7000'];
 * const node = await open({ machine: locks, id: 'n4', directory: 'data/n4', address, join, token });
 * await node.members.replace('n3', 'n4');
 * ```
 */
export async function open<State, Commands, Views>(
  options: OpenOptions<State, Commands, Views>,
): Promise<Node<State, Commands>> {
  const { machine, directory, peers, join, onEvent } = parseKnown(options, 'options', optionNames);
  parseMachine(machine);
  const id = parseNodeId(options.id, 'id');
  const engine = parseEngine(options.engine);
  const timing = parseTiming(options.timing);
  if (peers !== undefined) parseObject(peers, 'peers');
  if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
  if (typeof directory !== 'string' || directory === '')
    throw new InvalidArgumentError("directory is missing: set it to this node's data directory");
  const setup = setupOf(machine);
  const address = await ownAddress(options);
  const listen = listenOf(options, address);
  const ownUrls = parseMonitoring(options, listen, address);
  const platform = await openSystemPlatform({
    id,
    directory,
    machineKind: 'synod',
    address,
    cluster: options.cluster ?? 'synod',
    listen,
    token: options.token,
    tls: options.tls,
    insecureAllowAnyPeer: options.insecureAllowAnyPeer,
    // A closed connection starts an election, so the transport must not give up on a blocked leader first.
    heartbeatMs: Math.max(1000, Math.ceil((timing.tickMs * timing.electionTicks) / 2)),
  });
  const warnAbout = eventWarnings(id);
  const addresses = Object.entries({ ...peers, ...(address === undefined ? {} : { [id]: address }) });
  const isChecked = process.env.NODE_ENV !== 'production';
  const replay = new ReplayGuard(setup, openReplayFile(directory), isChecked);
  const node = new MachineNode({
    machine,
    replay,
    monitoring: options.monitoring,
    timeOfDay: Date.now,
    isChecked,
    node: {
      id,
      platform,
      engine,
      timing,
      join,
      founders: peers === undefined ? undefined : addresses.map(([each]) => each),
      addresses: { ...Object.fromEntries(addresses.map(([each, peer]) => [each, { peer }])), [id]: ownUrls },
      onEvent: (event) => {
        warnAbout(event);
        return onEvent?.(event);
      },
    },
  });
  const { replica } = await node.open();
  if (isChecked) replay.snapshotOften(replica);
  node.failed.catch(({ message }: Error) => {
    const advice =
      replica.divergence === undefined ? '' : '. Until then, keep it running, because it still votes';
    warn(`${id} has stopped: ${message}${advice}`);
  });
  try {
    if (options.serve !== undefined) await node.serve(options.serve);
    return node;
  } catch (error) {
    await node.stop();
    throw error;
  }
}

/** The options that do not depend on the machine. */
type NodeOptions = Omit<OpenOptions<unknown, unknown>, 'machine' | 'serve'>;

/** Returns the address of this node; `undefined` for a single node that has none. */
async function ownAddress({ id, directory, address, peers, join }: NodeOptions): Promise<string | undefined> {
  const saved = await readMemberFile(directory);
  const own = address ?? peers?.[id] ?? saved?.members.find((member) => member.id === id)?.address;
  if (own === undefined && join !== undefined)
    throw new InvalidArgumentError(
      'address is missing: with join, set it to the address at which the other nodes reach this one, such as ws://10.0.0.4:7000',
    );
  if (own === undefined && peers !== undefined)
    throw new InvalidArgumentError(
      `peers has no address for ${id}: it must contain all nodes, including this one. It has ${Object.keys(peers).join(', ')}`,
    );
  return own;
}

function listenOf(
  { id, listen }: NodeOptions,
  address = 'ws://127.0.0.1:0',
): SystemPlatformOptions['listen'] {
  const { host, port, ...path } = parseAddress(address, `the address of ${id}`);
  if (listen === undefined) return { host, port, ...path };
  const given = { ...path, ...parseObject(listen, 'listen') };
  if (!('server' in given)) return given;
  if (given.path !== undefined) return { ...given, path: given.path };
  throw new InvalidArgumentError(
    `the address of ${id} is ${address}: with listen.server it needs a path, such as ${address}/synod`,
  );
}

/** Checks the option `monitoring`, and returns the URLs that this node publishes. */
function parseMonitoring(
  { id, monitoring = {} }: NodeOptions,
  listen: SystemPlatformOptions['listen'],
  peer: string | undefined,
): NodeUrls {
  const { url, traces = false } = parseKnown(monitoring, 'monitoring', ['url', 'record', 'traces']);
  if (typeof traces !== 'boolean')
    throw new InvalidArgumentError(`monitoring.traces is ${describeValue(traces)}: it must be true or false`);
  const urls = parseUrls({ peer, client: typeof url === 'string' ? url.replace(/\/$/, '') : url }, id);
  // The transport answers all requests below its path.
  if ('server' in listen && `${urls.client}/`.replace('http', 'ws').startsWith(`${peer}/`))
    throw new InvalidArgumentError(
      `monitoring.url is ${url}, but peers connect at ${listen.path}: use a path outside of that one, such as /ops`,
    );
  return urls;
}

function parseTiming(timing: Timing = {}): NodeTiming {
  const { electionTimeoutMs = 2000 } = parseKnown(timing, 'timing', ['electionTimeoutMs', 'heartbeatMs']);
  parseInteger(electionTimeoutMs, 'timing.electionTimeoutMs', 30, 600_000);
  const { heartbeatMs = Math.min(100, Math.floor(electionTimeoutMs / 5)) } = timing;
  parseInteger(heartbeatMs, 'timing.heartbeatMs', 1, Math.floor(electionTimeoutMs / 3));
  const tickMs = Math.min(50, heartbeatMs);
  return {
    tickMs,
    electionTicks: Math.ceil(electionTimeoutMs / tickMs),
    heartbeatTicks: Math.floor(heartbeatMs / tickMs),
  };
}
