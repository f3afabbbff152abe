/** Options of a node, and the checks of their combinations. */

import { type EngineKind, InvalidArgumentError, type LogPosition, type NodeId } from '@synod/core';
import { parseInteger, parseNodeId } from '@synod/core/internal';
import type { EtcdSettings, NamedMember } from '@synod/etcd-server';
import type { KnownMembers, NodeTiming, SnapshotPolicy } from '@synod/node';
import type { RecordingPolicy } from '@synod/telemetry/internal';
import {
  type HostPort,
  type ListenAddress,
  type NodeAddress,
  parseHostPort,
  parseNodeAddresses,
} from '../addresses.js';
import {
  type ClientPortFlags,
  type ClientPortSecurity,
  type PeerSecurity,
  type PeerSecurityFlags,
  readClientPortSecurity,
  readPeerSecurity,
} from '../security/security-options.js';
import { version } from '../version.js';
import { parseStoreKind, type StoreKind } from './store-choice.js';

/** Options of a node that was started with etcd's flags. */
interface EtcdMemberOptions {
  /** Name of the member. */
  readonly name: string;
  /** Advertised client URLs. If there are none, the listen addresses are advertised. */
  readonly clientURLs: readonly string[];
  /** The members that the cluster had when this node first started. */
  readonly initialMembers: readonly NamedMember[];
  /** Settings of the services. */
  readonly settings: Partial<EtcdSettings>;
  /** Whether to refuse to add a voter while any other voter is disconnected. */
  readonly isStrict: boolean;
  /** Whether the JSON gateway is served. */
  readonly servesJson: boolean;
  /** Maximum number of client connections. */
  readonly connectionsMax: number;
  /** Maximum number of open calls on one connection. */
  readonly streamsMax?: number;
}

/** Options of a node. */
export interface NodeOptions {
  /** Id of this node. */
  readonly id: NodeId;
  /** Name of the cluster. Nodes of other clusters are refused. */
  readonly cluster: string;
  /** Peer addresses from the command line. They have precedence over the addresses in the log. */
  readonly peers: readonly NodeAddress[];
  /** Founding members for a new data directory; `undefined` when the directory or the cluster supplies them. */
  readonly founders: readonly NodeId[] | undefined;
  /** Peer address of a member through which the node joins. */
  readonly join?: string | undefined;
  /** Addresses for the first start, which member changes may replace. */
  readonly initialMembers?: KnownMembers | undefined;
  /** Address to listen on for peers. */
  readonly peer: HostPort;
  /** Address for clients. */
  readonly client: ListenAddress;
  /** Further addresses to listen on. Those in `metrics` serve only metrics and health. */
  readonly additional?: Readonly<Record<'clients' | 'peers' | 'metrics', readonly ListenAddress[]>>;
  /** Known URLs of the nodes' REST interfaces, for leader hints. */
  readonly clientUrls: ReadonlyMap<NodeId, string>;
  /** Data directory. */
  readonly data: string;
  /** Consensus protocol. */
  readonly engine: EngineKind;
  /** Where values and history are kept. */
  readonly store: StoreKind;
  /** Timing of the engine. */
  readonly timing: NodeTiming;
  /** Snapshot policy. */
  readonly snapshots: SnapshotPolicy;
  /** Log positions of commands that the state machine skips. */
  readonly skipCommands: readonly LogPosition[];
  /** Recording policy. Default: no recording. */
  readonly recording?: RecordingPolicy;
  /** TLS and token settings for connections between nodes. */
  readonly peerSecurity: PeerSecurity;
  /** TLS and token settings of the client port. */
  readonly clientSecurity: ClientPortSecurity;
  /** Version of the program. */
  readonly version: string;
  /** Options of `synod etcd`. Without them, the etcd API is served with its defaults. */
  readonly etcd?: EtcdMemberOptions;
}

/** Options for timing, snapshots and recordings, as parsed from the command line. */
export interface EngineFlags {
  /** `--engine`. */
  readonly engine: string;
  /** `--store`. */
  readonly store?: string;
  /** `--tick-ms`. */
  readonly tickMs: string;
  /** `--election-ticks`. */
  readonly electionTicks: string;
  /** `--heartbeat-ticks`. */
  readonly heartbeatTicks: string;
  /** `--snapshot-entries`. */
  readonly snapshotEntries: string;
  /** `--retained-entries`. */
  readonly retainedEntries: string;
  /** `--skip-command`. */
  readonly skipCommand?: string;
  /** `--record`. */
  readonly record?: string;
  /** `--record-bytes-max`. */
  readonly recordBytesMax: string;
}

/** Options of `synod node`, as parsed from the command line. */
export interface NodeFlags extends EngineFlags, PeerSecurityFlags, ClientPortFlags {
  /** `--id`. */
  readonly id: string;
  /** `--cluster`. */
  readonly cluster: string;
  /** `--peers`. */
  readonly peers: string;
  /** `--listen`; default: the address of this node in `--peers`. */
  readonly listen?: string;
  /** `--client-listen`. */
  readonly clientListen: string;
  /** `--client-urls`. */
  readonly clientUrls?: string;
  /** `--data`. */
  readonly data: string;
}

/**
 * Validates the options of a node.
 *
 * @param flags - Options from the command line.
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readNodeOptions(flags: NodeFlags): NodeOptions {
  const id = parseNodeId(flags.id, '--id');
  const peerSecurity = readPeerSecurity(flags);
  const peers = parseNodeAddresses(flags.peers, '--peers', peerSecurity.tls === undefined ? 'ws' : 'wss');
  const own = peers.find((peer) => peer.id === id);
  if (own === undefined)
    throw new InvalidArgumentError(`--peers does not contain ${id}: list all nodes, including this one`);
  const { hostname, port } = new URL(own.url);
  if (flags.cluster === '')
    throw new InvalidArgumentError('--cluster is empty: set the same name on all nodes');
  const listen = flags.listen ?? `${hostname}:${port}`;
  const urls =
    flags.clientUrls === undefined
      ? []
      : parseNodeAddresses(flags.clientUrls, '--client-urls', 'http', 'https');
  const client = parseHostPort(flags.clientListen, '--client-listen');
  return {
    id,
    cluster: flags.cluster,
    peers,
    founders: peers.map((peer) => peer.id),
    peer: parseHostPort(listen, '--listen'),
    client,
    clientUrls: new Map(urls.map((address) => [address.id, address.url])),
    data: flags.data,
    ...readEngineFlags(flags),
    peerSecurity,
    clientSecurity: readClientPortSecurity(flags, client.host),
    version,
  };
}

/**
 * Validates the options for timing, snapshots and recordings.
 *
 * @param flags - Options from the command line.
 * @throws {@link InvalidArgumentError} naming the first invalid option.
 */
export function readEngineFlags(flags: EngineFlags): {
  readonly engine: EngineKind;
  readonly store: StoreKind;
  readonly timing: NodeTiming;
  readonly snapshots: SnapshotPolicy;
  readonly skipCommands: readonly LogPosition[];
  readonly recording?: RecordingPolicy;
} {
  const engine = parseEngineKind(flags.engine);
  const store = parseStoreKind(flags.store);
  const timing = {
    tickMs: parseInteger(Number(flags.tickMs), '--tick-ms', 5, 10_000),
    electionTicks: parseInteger(Number(flags.electionTicks), '--election-ticks', 3, 10_000),
    heartbeatTicks: parseInteger(Number(flags.heartbeatTicks), '--heartbeat-ticks', 1, 3_000),
  };
  if (timing.electionTicks < 3 * timing.heartbeatTicks) {
    throw new InvalidArgumentError('--election-ticks must be at least 3 times --heartbeat-ticks');
  }
  const snapshots = {
    snapshotEntries: parseInteger(Number(flags.snapshotEntries), '--snapshot-entries', 1, 1_000_000_000),
    retainedEntries: parseInteger(Number(flags.retainedEntries), '--retained-entries', 0, 1_000_000_000),
  };
  const bytesMax = parseInteger(Number(flags.recordBytesMax), '--record-bytes-max', 4_096);
  const skipCommands = parseSkipCommands(flags.skipCommand);
  if (flags.record === undefined) return { engine, store, timing, snapshots, skipCommands };
  if (flags.record === '') throw new InvalidArgumentError('--record is empty: it must be a directory');
  return { engine, store, timing, snapshots, skipCommands, recording: { directory: flags.record, bytesMax } };
}

/**
 * Parses the name of an engine.
 *
 * @throws InvalidArgumentError when there is no engine with this name.
 */
export function parseEngineKind(text: string): EngineKind {
  if (text === 'raft' || text === 'paxos') return text;
  throw new InvalidArgumentError(`--engine is ${JSON.stringify(text)}: it must be raft or paxos`);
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
