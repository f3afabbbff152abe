/** What is known about a cluster at one moment, arranged for the rules of the diagnosis. */
import type { EngineStatus, NodeId } from '@synod/core';
import type {
  ExplainDocument,
  Finding,
  PeerSignals,
  SignalsDocument,
  TrafficSignals,
} from '../rest/explain-documents.js';
import type { NodeStatusDocument, ProcessDocument } from '../rest/rest-documents.js';
import { limits } from '../signals/quantities.js';

/** The input of a diagnosis. */
export interface Observation {
  /** The node that collected the observation, or `gateway`. */
  readonly observer: NodeId;
  /** Time of the observation, in milliseconds since 1970. */
  readonly timeMs: number;
  readonly nodes: readonly ObservedNode[];
  readonly gatewayTraffic?: TrafficSignals;
  /** Present if the nodes run as `synod etcd`. */
  readonly etcd?: { nameOf(id: NodeId): string | undefined } | undefined;
}

/** One member. */
export interface ObservedNode {
  readonly id: NodeId;
  /** Its current status; absent when it did not answer. */
  readonly status?: NodeStatusDocument | undefined;
  /** Why there is no status. */
  readonly reason?: string | undefined;
  /** State of its process, if the observer started that process. */
  readonly process?: ProcessDocument | undefined;
}

/** A link as measured by the node `from`. */
export interface Link extends PeerSignals {
  readonly from: NodeId;
}

/**
 * A node status in which `signals` is present. Signals are the node's recent measurements of its links, disk, clock and
 * clients.
 */
export type Report = NodeStatusDocument & { readonly signals: SignalsDocument };

/** An observation, and values derived from it. */
export interface ClusterView extends Observation {
  readonly reports: readonly Report[];
  readonly links: readonly Link[];
  /** Recent traffic on the client ports of the nodes and the gateway. */
  readonly ports: readonly { readonly id: NodeId; readonly traffic: TrafficSignals }[];
  readonly voters: readonly NodeId[];
  /** Size of a majority of the voters. */
  readonly quorum: number;
  readonly leader: NodeId | undefined;
  /** The leader's engine status, if the leader answered. */
  readonly leading: EngineStatus | undefined;
}

/** A finding that has an age in milliseconds instead of a start time. */
export type Symptom = Omit<Finding, 'sinceMs'> & { readonly ageMs?: number | undefined };

/** Derives a {@link ClusterView} from an observation. */
export function viewOf(observation: Observation): ClusterView {
  const { nodes, gatewayTraffic } = observation;
  const ids = nodes.map(({ id }) => id);
  const reports = nodes.flatMap(({ status }) =>
    status?.signals === undefined ? [] : [{ ...status, signals: status.signals }],
  );
  const links = reports.flatMap(({ id, signals }) =>
    signals.peers.filter(({ peer }) => ids.includes(peer)).map((link) => ({ from: id, ...link })),
  );
  const engines = nodes
    .flatMap(({ status }) => status?.engine ?? [])
    .sort((left, right) => right.term - left.term);
  const leading = engines.find(({ role }) => role === 'leader');
  // A follower keeps reporting a dead leader until its election timeout expires. So use a follower's report only if its
  // link to that leader works.
  const following = engines.find(
    ({ id, leader }) =>
      links.some((link) => link.from === id && link.peer === leader && works(link)) &&
      !engines.some((each) => each.id === leader),
  );
  const members = (leading ?? engines[0])?.membership.members ?? [];
  const voters =
    members.length === 0 ? ids : members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  const ports = reports.map(({ id, signals }) => ({ id, traffic: signals.traffic }));
  return {
    ...observation,
    reports,
    links,
    ports: gatewayTraffic === undefined ? ports : [...ports, { id: 'gateway', traffic: gatewayTraffic }],
    voters,
    quorum: Math.floor(voters.length / 2) + 1,
    leader: leading?.id ?? following?.leader,
    leading,
  };
}

/** Returns whether a link is connected and pings on it are answered. */
export function works({ connected, silentMs }: PeerSignals): boolean {
  return connected && silentMs <= limits.silentMs;
}

/** Returns the time since any of the links last worked; `undefined` if the list is empty. */
export function silenceOf(links: readonly Link[]): number | undefined {
  return links.length === 0 ? undefined : Math.min(...links.map(({ silentMs }) => silentMs));
}

/** Returns the number of committed entries that a node has not stored or applied; `undefined` when unknown. */
export function lagOf({ leading }: ClusterView, { id, status }: ObservedNode): number | undefined {
  if (leading === undefined) return undefined;
  // Statuses are from different moments, so only indexes within one status are compared.
  const stored = leading.peers.find((peer) => peer.id === id)?.matchIndex ?? leading.commitIndex;
  const { commitIndex = 0, appliedIndex = 0 } = status?.engine ?? {};
  // A new leader starts with a match index of 0 for each peer, so 0 may only mean that the index is unknown.
  if (stored === 0 && status === undefined) return undefined;
  return Math.max(0, leading.commitIndex - Math.max(stored, commitIndex), commitIndex - appliedIndex);
}

// The parts of a diagnosis that differ between `synod node` and `synod etcd`: flags, commands and names of nodes.

/** Phrases that a finding uses to tell the operator what to do next. */
export interface Advice {
  readonly electionFlag: string;
  /** The flags to correct after a refused handshake, by refusal code. */
  readonly flagsByRefusal: Readonly<Record<string, string>>;
  /** What to correct after any other refusal. */
  readonly memberFlags: string;
  replace(id: NodeId): string;
  renewCertificate(id: NodeId): string;
}

const forNode: Advice = {
  electionFlag: '--election-ticks',
  flagsByRefusal: {
    WRONG_CLUSTER: 'the same --cluster as the other nodes',
    UNAUTHENTICATED: 'the same --peer-token-file as the other nodes',
    WRONG_CERTIFICATE: 'a --peer-cert that has its id as a DNS name',
    VERSION_MISMATCH: 'the same release as the other nodes',
  },
  memberFlags: 'the same --peers and --engine as the other nodes',
  replace: (id) => `start a node NEW with --join and run: synod member replace ${id} NEW`,
  renewCertificate: (id) =>
    `Write a new certificate to the same file (no restart is needed): synod certificates --nodes ${id}`,
};

const forEtcd: Advice = {
  electionFlag: '--election-timeout',
  flagsByRefusal: {
    WRONG_CLUSTER: 'the same --initial-cluster and --initial-cluster-token as the other members',
    WRONG_CERTIFICATE: 'a --peer-cert-file that the others accept',
    VERSION_MISMATCH: 'the same release as the other nodes',
  },
  memberFlags: 'the same --initial-cluster and --engine as the other members',
  replace: (id) => `replace ${id}: etcdctl member list, then member remove and member add`,
  renewCertificate: (id) => `Write a new certificate to the same file on ${id}. No restart is needed.`,
};

/** Returns the advice for `synod node` or for `synod etcd`, depending on how the nodes were started. */
export function adviceFor({ etcd }: Observation): Advice {
  return etcd === undefined ? forNode : forEtcd;
}

/**
 * Replaces the hexadecimal ids of etcd members by their names, including ids in messages quoted from the engine or the
 * transport. A member without a unique name keeps its id.
 */
export function withMemberNames({ etcd, nodes }: Observation, document: ExplainDocument): ExplainDocument {
  if (etcd === undefined) return document;
  const nameOf = (word: string): string => {
    const name = etcd.nameOf(word);
    return name && nodes.every(({ id }) => id === word || etcd.nameOf(id) !== name) ? name : word;
  };
  return JSON.parse(JSON.stringify(document), (_, value: unknown) =>
    typeof value === 'string' ? value.replace(/\b[0-9a-f]{8,16}\b/g, nameOf) : value,
  );
}
