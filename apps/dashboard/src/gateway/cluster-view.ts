/**
 * State of the cluster as the gateway reports it (the documents of `apps/cluster/src/rest/rest-documents.ts`), parsed
 * from untrusted JSON. Field names match the engine status in `@synod/core`. A missing field is `undefined` and is
 * shown as unknown. Each type is what its parser returns.
 */
import type { EntryKind, PeerProgress, Role } from '@synod/core';
import { formatLatency } from '../formatting.js';
import type { Finding } from './diagnosis.js';
import {
  count,
  flag,
  type JsonRecord,
  milliseconds,
  type Parsed,
  parseJson,
  quantity,
  record,
  records,
  text,
  texts,
} from './untrusted.js';

/** State of the whole cluster at one time. */
export type ClusterView = Parsed<typeof parseCluster>;

/** An injected fault that has not been healed. */
export type FaultView = ReturnType<typeof parseFaults>[number];

/** State of one node, as reported by the gateway and by the node itself. */
export type NodeView = Parsed<typeof parseNode>;

/** Health state of a node in the gateway's load balancer. It determines the node's share of the reads. */
export type BalanceState = (typeof balanceStates)[number];

/** Status of an engine. */
export type StatusView = Parsed<typeof parseStatus>;

/** Replication progress of one peer, as known by the leader. */
export type PeerView = StatusView['peers'][number];

/** The newest committed entries, newest first. */
export interface LogTail {
  /** Node that reported them. */
  readonly node: string | undefined;
  readonly entries: readonly LogEntry[];
}

/** One committed entry. */
export type LogEntry = Parsed<typeof parseEntry>;

/** An event of the stream. */
export type FeedEvent = Parsed<typeof parseFeedEvent>;

/** State of a link, and its text. */
export interface LinkState {
  readonly quality: 'good' | 'poor' | 'broken' | 'unknown';
  readonly label: string;
  /** Whether only one direction of a broken link is blocked. */
  readonly isOneWay?: boolean;
}

const nodesMax = 64;
const entriesMax = 200;
const faultsMax = 256;
const strategiesMax = 32;
const roles: readonly Role[] = ['follower', 'pre-candidate', 'candidate', 'leader', 'learner'];
const kinds: readonly (EntryKind | 'snapshot')[] = ['command', 'noop', 'membership', 'snapshot'];
const nodeStates = ['starting', 'running', 'stopping', 'failed'] as const;
const balanceStates = ['fit', 'starting', 'trial', 'ejected', 'unhealthy'] as const;
const processStates = ['starting', 'running', 'stopped'] as const;
const progressStates: readonly PeerProgress['state'][] = ['probe', 'replicate', 'snapshot'];

// The same limits as in `synod explain`.
const silentMsMax = 2500;
const roundTripMsMax = 150;

/**
 * Parses the response of `GET v1/cluster`. Returns `undefined` when it does not describe a cluster.
 *
 * @param atMs - Current time, from which start times are computed.
 */
export function parseCluster(json: unknown, atMs: number) {
  const body = record(json);
  if (body === undefined || !Array.isArray(body.nodes)) return undefined;
  const gateway = record(body.gateway) ?? {};
  const nodes = records(body, 'nodes', nodesMax);
  return {
    name: text(body, 'cluster', 60),
    engine: nodes.map(engineKind).find((kind) => kind !== undefined),
    faultsEnabled: flag(gateway, 'faultsEnabled') === true,
    faults: parseFaults(gateway),
    /** Load balancing strategy that the gateway uses for reads. */
    strategy: text(gateway, 'strategy', 40),
    /** Strategies that the gateway offers. */
    strategies: texts(gateway, 'strategies', strategiesMax, 40),
    nodes: nodes.flatMap((node) => parseNode(node, atMs) ?? []),
  };
}

/** Parses the field `faults` of a document. */
export function parseFaults(document: JsonRecord) {
  return records(document, 'faults', faultsMax).map((fault) => ({
    id: text(fault, 'id') ?? '',
    nodes: texts(fault, 'nodes', nodesMax, 60),
    description: text(fault, 'description') ?? 'unknown fault',
  }));
}

/** Parses the response of `GET v1/cluster/log`. */
export function parseLogTail(json: unknown): LogTail | undefined {
  const body = record(json);
  if (body === undefined || !Array.isArray(body.entries)) return undefined;
  const entries = records(body, 'entries', entriesMax).flatMap((entry) => parseEntry(entry) ?? []);
  return { node: text(body, 'node', 60), entries: entries.sort((a, b) => b.index - a.index) };
}

/** Parses one message of the event stream. */
export function parseFeedEvent(message: string) {
  const body = record(parseJson(message));
  if (body === undefined) return undefined;
  const details = record(body.event);
  const type = details && text(details, 'type', 60);
  if (details === undefined || type === undefined) return undefined;
  return {
    /** Increases with each event, even across restarts of the gateway. */
    id: count(body, 'id'),
    node: text(body, 'node', 60),
    timeMs: milliseconds(body, 'gatewayTimeMs') ?? milliseconds(body, 'timeMs'),
    type,
    details,
  };
}

/**
 * Returns the leader: a reachable node that reports this role. If there are several, the one with the greatest term.
 */
export function leaderOf(view: ClusterView): NodeView | undefined {
  let leader: NodeView | undefined;
  for (const node of view.nodes) {
    if (!node.reachable || node.status?.role !== 'leader') continue;
    if (leader?.status === undefined || node.status.term > leader.status.term) leader = node;
  }
  return leader;
}

/** Returns the greatest commit index of all reachable nodes. */
export function commitIndexOf(view: ClusterView): number | undefined {
  const known = view.nodes.flatMap((node) =>
    node.reachable && node.status ? [node.status.commitIndex] : [],
  );
  return known.length === 0 ? undefined : Math.max(...known);
}

function engineKind(node: JsonRecord): string | undefined {
  const status = record(node.status);
  const engine = status && record(status.engine);
  return engine && text(engine, 'kind', 30);
}

function parseNode(node: JsonRecord, atMs: number) {
  const id = text(node, 'id', 60);
  if (id === undefined) return undefined;
  const status = record(node.status) ?? {};
  const engine = record(status.engine);
  const process = record(node.process);
  const signals = record(status.signals) ?? {};
  const uptimeMs = milliseconds(status, 'uptimeMs');
  return {
    id,
    url: text(node, 'url', 200),
    /** Whether the node answered the gateway's last request. */
    reachable: flag(node, 'reachable') === true,
    /** Lifecycle state; `undefined` when the node has not reported it. */
    state: nodeStates.find((state) => state === status.state),
    /** Reason why the node is unreachable or not running. */
    problem: text(node, 'reason') ?? text(status, 'reason'),
    pid: (process && count(process, 'pid')) ?? count(status, 'pid'),
    /** Start time of its process. */
    startedAtMs: uptimeMs === undefined ? process && milliseconds(process, 'startedAtMs') : atMs - uptimeMs,
    /** Health state in the gateway's load balancer; `undefined` when it is not reported. */
    balance: balanceStates.find((state) => state === record(node.balance)?.state),
    /** Present only if the gateway started the nodes itself. */
    process: process && parseProcess(process),
    /**
     * Last reported status of its engine. When `reachable` is false, it dates from before the node became unreachable.
     */
    status: engine && parseStatus(engine, record(status.replica) ?? {}),
    links: records(signals, 'peers', nodesMax).map(parseLink),
    /** Free space on the disk of its data directory. */
    freeBytes: count(record(signals.disk) ?? {}, 'freeBytes'),
  };
}

function parseLink(link: JsonRecord) {
  return {
    peer: text(link, 'peer', 60),
    connected: flag(link, 'connected') === true,
    /** Time since the peer last answered. */
    silentMs: milliseconds(link, 'silentMs') ?? 0,
    roundTripMs: milliseconds(link, 'roundTripMs'),
    /** Share of the recent pings that were lost or late, from 0 to 1. */
    loss: quantity(link, 'loss') ?? 0,
  };
}

function parseProcess(process: JsonRecord) {
  const state = processStates.find((known) => known === process.state);
  if (state === undefined) return undefined;
  const exit = record(process.exit);
  return {
    state,
    /** How the process last exited. The first line has the error and the advice; causes or a stack trace follow it. */
    exit: exit && (text(exit, 'message', 4000)?.split('\n')[0] ?? text(exit, 'signal')),
  };
}

function parseStatus(status: JsonRecord, replica: JsonRecord) {
  const snapshot = record(status.snapshot);
  const commitIndex = count(status, 'commitIndex') ?? 0;
  return {
    role: roles.find((role) => role === status.role),
    term: count(status, 'term') ?? 0,
    leader: text(status, 'leader', 60),
    commitIndex,
    appliedIndex: count(status, 'appliedIndex') ?? 0,
    firstIndex: count(status, 'firstIndex') ?? 1,
    lastIndex: count(status, 'lastIndex') ?? commitIndex,
    snapshotIndex: (snapshot && count(snapshot, 'index')) ?? 0,
    peers: records(status, 'peers', nodesMax).flatMap(parsePeer),
    // The replica's explanation adds what the engine cannot know, such as a full disk.
    explanation: text(replica, 'explanation') ?? text(status, 'explanation'),
  };
}

function parsePeer(peer: JsonRecord) {
  const id = text(peer, 'id', 60);
  const matchIndex = count(peer, 'matchIndex');
  if (id === undefined || matchIndex === undefined) return [];
  const state = progressStates.find((known) => known === peer.state);
  return [{ id, matchIndex, nextIndex: count(peer, 'nextIndex') ?? matchIndex + 1, state }];
}

function parseEntry(entry: JsonRecord) {
  const index = count(entry, 'index');
  if (index === undefined) return undefined;
  return {
    index,
    term: count(entry, 'term'),
    kind: kinds.find((kind) => kind === entry.kind),
    summary: text(entry, 'summary', 200),
    timeMs: milliseconds(entry, 'timeMs'),
  };
}

/**
 * Returns the state of a link, based on the end with the worse measurements. The measurements of an unreachable node
 * are ignored, because they are outdated. The direction of a one-way partition comes from `findings`.
 */
export function linkBetween(a: NodeView, b: NodeView, findings: readonly Finding[] = []): LinkState {
  const oneWay = findings.find(
    ({ code, nodes }) => code === 'ONE_WAY_PARTITION' && nodes.includes(a.id) && nodes.includes(b.id),
  );
  if (oneWay !== undefined)
    return { quality: 'broken', label: `no link\n${oneWay.nodes.join(' → ')}`, isOneWay: true };
  const measured = (from: NodeView, to: NodeView) =>
    from.reachable ? from.links.filter(({ peer }) => peer === to.id) : [];
  const ends = [...measured(a, b), ...measured(b, a)];
  if (ends.length === 0) return { quality: 'unknown', label: 'not measured' };
  if (ends.some(({ connected, silentMs }) => !connected || silentMs > silentMsMax))
    return { quality: 'broken', label: 'no link' };
  const roundTripMs = Math.max(...ends.map((end) => end.roundTripMs ?? 0));
  const loss = Math.max(...ends.map((end) => end.loss));
  const latency = roundTripMs === 0 ? 'connected' : formatLatency(roundTripMs);
  return {
    quality: loss > 0 || roundTripMs > roundTripMsMax ? 'poor' : 'good',
    label: loss > 0 ? `${latency}\n${Math.round(loss * 100)} % loss` : latency,
  };
}
