/** A node inside an application's process: the options that `open` and `embed` share. */
import type { Server } from 'node:http';
import { InvalidArgumentError, type NodeId } from '@synod/core';
import { describeValue, parseFunction, parseKnown, parseNodeId, parseObject } from '@synod/core/toolkit';
import { type NodeUrls, parseAddress, parseUrls } from '../contracts/addresses.js';
import type { NodeEvent } from '../contracts/events.js';
import { readMemberFile } from '../data-directory/member-file.js';
import type { NodeOptions } from '../node-options.js';
import { type NodeSettings, pickSettings, type SettingOptions } from '../settings/settings.js';
import type { PeerCredentials } from './join-route.js';
import { eventWarnings } from './node-warnings.js';
import { simulated } from './simulated-parts.js';
import { openSystemPlatform, type SystemPlatformOptions } from './system-platform.js';

/** Options of a node that runs inside an application. */
export interface ApplicationOptions extends PeerCredentials, SettingOptions<NodeSettings> {
  /** Id of this node. A node that replaces a lost one needs a new id. */
  readonly id: NodeId;
  /** Directory for the data of this node. It is created if it does not exist. */
  readonly directory: string;
  /**
   * The voters that the cluster should have, with their addresses, such as `{ n1: 'ws://10.0.0.1:7000' }`. Give all nodes
   * the same list.
   *
   * - A node with an empty directory must be in the list. It joins the cluster of the listed nodes, and founds one only
   *   if all of them run and are empty.
   * - To grow or shrink, deploy another list. It takes effect once, when all its nodes and a majority of the current
   *   voters run with it. `status()` says whom it waits for.
   *
   * Default: the voters stay as they are, and an empty node without `join` founds a cluster alone.
   */
  readonly peers?: Readonly<Record<NodeId, string>>;
  /**
   * Address of any member of a running cluster, such as `ws://10.0.0.1:7000`. At its first start, this node asks that
   * member for the member list, and is added as a learner. At later starts it is only a hint, and need not answer. Set it also
   * when you move a node to another `address`.
   */
  readonly join?: string;
  /**
   * Address under which the other nodes reach this one. Required with `join`. Default: this node's address in `peers`,
   * or the address from the previous start.
   */
  readonly address?: string;
  /**
   * Where peers connect: a host and port, or the application's own HTTP server. A server is shared under the path of
   * `address`, such as `ws://10.0.0.1:8080/synod`, and is never closed by the node. It needs `token` even on loopback,
   * because a reverse proxy may publish it. Default: the host and port of `address`.
   */
  readonly listen?:
    | { readonly host: string; readonly port: number }
    | { readonly server: Server; readonly path?: string };
  /** Name of the cluster. Nodes of other clusters are refused. Default `synod`. */
  readonly cluster?: string;
  /**
   * Allows a node that other machines can reach to run without `token` or `tls`. Anyone who can connect to it can then
   * join the cluster, read all data and remove all members. Default `false`.
   */
  readonly insecureAllowAnyPeer?: boolean;
  /** Receives the events of the node, for logs and metrics. */
  readonly onEvent?: (event: NodeEvent) => void;
}

/** The part of the option `monitoring` that is checked here. `@synod/telemetry` describes it. */
interface Monitored {
  readonly monitoring?: { readonly url?: string | undefined; readonly traces?: boolean | undefined };
}

/** Names of the {@link ApplicationOptions} that are not settings, and of the option `monitoring`. */
export const applicationOptionNames = [
  'id',
  'directory',
  'peers',
  'join',
  'address',
  'listen',
  'cluster',
  'token',
  'tls',
  'insecureAllowAnyPeer',
  'monitoring',
  'onEvent',
] as const;

/**
 * Checks the options of an application and opens the data directory. Returns all options of `openNode` except for the
 * state machine. Problems that need an operator are emitted as process warnings.
 *
 * @param settings - The result of `parseSettings`, which has also checked the names of the options.
 * @param product - Kind of the state machine, and the limits of the transport that it needs.
 * @throws InvalidArgumentError when an option is wrong, and the errors of {@link openSystemPlatform}.
 */
export async function prepareApplicationNode(
  options: ApplicationOptions & { readonly monitoring?: object },
  settings: NodeSettings,
  product: Pick<SystemPlatformOptions, 'machineKind' | 'limits'>,
  signal?: AbortSignal,
): Promise<Omit<NodeOptions<unknown>, 'machine'>> {
  const { directory, peers, join, onEvent } = options;
  const id = parseNodeId(options.id, 'id');
  if (peers !== undefined) parseObject(peers, 'peers');
  if (onEvent !== undefined) parseFunction(onEvent, 'onEvent');
  if (typeof directory !== 'string' || directory === '')
    throw new InvalidArgumentError("directory is missing: set it to this node's data directory");
  const address = await ownAddress(options);
  const listen = listenOf(options, address);
  const ownUrls = parseMonitoring(options, listen, address);
  const openPlatform = simulated<typeof openSystemPlatform>('openPlatform') ?? openSystemPlatform;
  const platformOptions = {
    id,
    directory,
    ...product,
    address,
    cluster: options.cluster ?? 'synod',
    listen,
    token: options.token,
    tls: options.tls,
    insecureAllowAnyPeer: options.insecureAllowAnyPeer,
    // A closed connection starts an election, so the transport must not give up on a blocked leader first.
    heartbeatMs: Math.max(1000, Math.ceil(settings.electionTimeoutMs / 2)),
  };
  const platform = await openPlatform(platformOptions, { signal });
  const warnAbout = eventWarnings(id);
  const addresses = Object.entries({ ...peers, ...(address === undefined ? {} : { [id]: address }) });
  return {
    ...pickSettings(settings, 'node'),
    id,
    platform,
    join,
    wantedVoters: peers && Object.keys(peers),
    addresses: { ...Object.fromEntries(addresses.map(([each, peer]) => [each, { peer }])), [id]: ownUrls },
    onEvent: (event) => {
      warnAbout(event);
      return onEvent?.(event);
    },
  };
}

/** Returns the address of this node; `undefined` for a single node that has none. */
async function ownAddress({
  id,
  directory,
  address,
  peers,
  join,
}: ApplicationOptions): Promise<string | undefined> {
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
  { id, listen }: ApplicationOptions,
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
  { id, monitoring = {} }: ApplicationOptions & Monitored,
  listen: SystemPlatformOptions['listen'],
  peer: string | undefined,
): NodeUrls {
  const { url, traces = false } = parseKnown(monitoring, 'monitoring', ['url', 'record', 'traces']);
  if (typeof traces !== 'boolean')
    throw new InvalidArgumentError(`monitoring.traces is ${describeValue(traces)}: it must be true or false`);
  const urls = parseUrls({ peer, client: typeof url === 'string' ? url.replace(/\/$/, '') : url }, id);
  // The transport answers all requests below its path.
  if (
    'server' in listen &&
    url !== undefined &&
    `${urls.client}/`.replace('http', 'ws').startsWith(`${peer}/`)
  )
    throw new InvalidArgumentError(
      `monitoring.url is ${url}, but peers connect at ${listen.path}: use a path outside of that one, such as /ops`,
    );
  return urls;
}
