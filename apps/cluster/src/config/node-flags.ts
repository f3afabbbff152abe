/** Translates the flags of `synod node` into the options of a node. */
import { type EngineKind, InvalidArgumentError, type LogPosition } from '@synod/core';
import { parseChoice, parseInteger, parseNodeId } from '@synod/core/toolkit';
import { urlOf } from '@synod/etcd-server/http';
import { parseSettings } from '@synod/node';
import { type HostPort, isWildcard, parseHostPort, parseNodeAddresses, type Scheme } from '../addresses.js';
import type { NodeOptions } from '../node/node-options.js';
import {
  readClientPortSecurity,
  readPeerSecurity,
  type SecurityFlags,
} from '../security/security-options.js';
import { findCluster } from './join-cluster.js';

/** Options for timing, snapshots and recordings, as parsed from the command line. */
export interface EngineFlags {
  readonly engine: string;
  readonly store?: string;
  readonly electionTimeoutMs: string;
  readonly heartbeatMs: string;
  readonly snapshotEntries: string;
  readonly retainedEntries: string;
  readonly skipCommand?: string;
  readonly record?: string;
  readonly recordBytesMax: string;
}

/** Options of `synod node`, as parsed from the command line. It has either `cluster` and `peers`, or `join`. */
export interface NodeFlags extends EngineFlags, SecurityFlags {
  readonly id: string;
  readonly data: string;
  readonly clientListen: string;
  readonly cluster?: string;
  readonly peers?: string;
  readonly clientUrls?: string;
  readonly join?: string | undefined;
  readonly listen?: string;
  readonly advertise?: string | undefined;
}

/**
 * Validates the options of a node. With `--join`, this may contact the running cluster.
 *
 * @throws SynodError naming the first invalid option, or when the cluster cannot be reached.
 */
export async function readNodeOptions(flags: NodeFlags): Promise<NodeOptions> {
  const { join, data, advertise } = flags;
  const id = parseNodeId(flags.id, '--id');
  const client = parseHostPort(flags.clientListen, '--client-listen');
  const peerSecurity = readPeerSecurity(flags);
  const clientSecurity = readClientPortSecurity(flags, client.host);
  const shared = {
    id,
    data,
    client,
    peerSecurity,
    clientSecurity,
    ...readEngineFlags(flags),
  };
  const scheme = peerSecurity.tls === undefined ? 'ws' : 'wss';
  if (join === undefined) return { program: 'node', ...shared, ...readFounders(flags, scheme) };
  if (flags.peers !== undefined || flags.cluster !== undefined)
    throw new InvalidArgumentError(
      '--join cannot be combined with --cluster and --peers: omit both when joining',
    );
  if (flags.listen === undefined)
    throw new InvalidArgumentError(
      '--listen is missing: --join needs the address on which this node accepts peer connections',
    );
  const peer = parseHostPort(flags.listen, '--listen');
  const own = {
    peer: addressOf(scheme, peer, '--listen', advertise),
    client: addressOf(clientSecurity.tls ? 'https' : 'http', client, '--client-listen', advertise),
  };
  const addresses = { peer, peers: [{ id, url: own.peer }], clientUrls: new Map([[id, own.client]]) };
  const { engine, ...found } = await findCluster(id, own, { ...flags, join }, peerSecurity);
  return { program: 'node', ...shared, ...addresses, ...found, settings: { ...shared.settings, engine } };
}

function readFounders({ id, cluster, peers: list, listen, clientUrls }: NodeFlags, scheme: Scheme) {
  if (cluster === undefined || list === undefined)
    throw new InvalidArgumentError(
      `${cluster === undefined ? '--cluster' : '--peers'} is missing: use --cluster and --peers, or --join URL to join a running cluster`,
    );
  if (cluster === '') throw new InvalidArgumentError('--cluster is empty: set the same name on all nodes');
  const peers = parseNodeAddresses(list, '--peers', scheme);
  const own = peers.find((peer) => peer.id === id);
  if (own === undefined)
    throw new InvalidArgumentError(`--peers does not contain ${id}: list all nodes, including this one`);
  const { hostname, port } = new URL(own.url);
  const urls =
    clientUrls === undefined ? [] : parseNodeAddresses(clientUrls, '--client-urls', 'http', 'https');
  return {
    cluster,
    peers,
    founders: peers.map((peer) => peer.id),
    peer: parseHostPort(listen ?? `${hostname}:${port}`, '--listen'),
    clientUrls: new Map(urls.map((address) => [address.id, address.url])),
  };
}

/**
 * Returns the URL under which other nodes reach this one. Refuses wildcard addresses and port 0, because other nodes
 * cannot connect to those.
 */
function addressOf(
  scheme: Scheme,
  { host, port }: HostPort,
  option: string,
  advertised: string | undefined,
): string {
  if (port === 0)
    throw new InvalidArgumentError(`${option} has port 0: with --join, a fixed port is required`);
  if (advertised === undefined && isWildcard(host)) {
    throw new InvalidArgumentError(
      `${option} is ${host}, which others cannot reach: add --advertise with the name or address of this machine`,
    );
  }
  return urlOf(scheme, advertised ?? host, port);
}

/**
 * Validates the options for timing, snapshots and recordings.
 *
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readEngineFlags(flags: EngineFlags): Pick<NodeOptions, 'settings' | 'recording'> {
  const settings = parseSettings(
    {
      engine: parseEngineKind(flags.engine),
      store: parseStoreKind(flags.store ?? 'memory'),
      electionTimeoutMs: Number(flags.electionTimeoutMs),
      heartbeatMs: Number(flags.heartbeatMs),
      snapshotEntries: Number(flags.snapshotEntries),
      retainedEntries: Number(flags.retainedEntries),
      skipCommands: parseSkipCommands(flags.skipCommand),
    },
    'store',
    { program: 'node' },
  );
  const bytesMax = parseInteger(Number(flags.recordBytesMax), '--record-bytes-max', 4_096);
  if (flags.record === undefined) return { settings };
  if (flags.record === '') throw new InvalidArgumentError('--record is empty: it must be a directory');
  return { settings, recording: { directory: flags.record, bytesMax } };
}

/** Parses the value of `--engine`. */
export function parseEngineKind(text: string): EngineKind {
  return parseChoice(text, '--engine', ['raft', 'paxos']);
}

/** Parses the value of `--store`. */
export function parseStoreKind(text: string): NodeOptions['settings']['store'] {
  return parseChoice(text, '--store', ['memory', 'lmdb']);
}

/** Parses the value of `--skip-command`. */
export function parseSkipCommands(list: string | undefined): readonly LogPosition[] {
  return list?.split(',').map(parseSkip) ?? [];
}

function parseSkip(text: string): LogPosition {
  const [, index, term] = /^(\d+)@(\d+)$/.exec(text) ?? [];
  if (index !== undefined && term !== undefined) return { index: Number(index), term: Number(term) };
  throw new InvalidArgumentError(
    `--skip-command contains ${JSON.stringify(text)}: it must be INDEX@TERM, such as 1207@3, as in the error message of the node`,
  );
}

/** Turns parsed options into the words of a command line again. Options without a value are left out. */
export function formatFlags(flags: Partial<NodeFlags>, names: readonly (keyof NodeFlags)[]): string[] {
  return names.flatMap((name) =>
    flags[name] === undefined
      ? []
      : [`--${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`, String(flags[name])],
  );
}
