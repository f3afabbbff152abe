/**
 * Checks whether two hosts may work together. When they connect, each sends an introduction with the founding members
 * of its cluster and, for each open group, the settings that all replicas must share. A group's payloads are dropped
 * until both hosts are known to have equal settings for that group. So nodes that were founded separately, run
 * different engines or measure leases differently never count each other's votes. Both sides make the same comparison,
 * so neither needs to send a refusal. The exception is two processes with the same node id: only their peers can detect
 * this, so the peers notify both processes.
 *
 * An introduction can be lost like any other payload. A host therefore asks again for missing ones. The size of
 * its messages is limited, so that each fits in one payload of the transport.
 */
import {
  ByteWriter,
  type EngineLimits,
  type HelloRefusal,
  InvalidArgumentError,
  type NodeId,
  type Transport,
} from '@synod/core';
import { entryBytes } from '@synod/core/toolkit';
import type { ReplicaSettings } from '../limits.js';
import {
  type HostMessage,
  HostOutbox,
  type SharedSettings,
  type WriteCount,
  writeHostMessage,
} from './host-payload.js';

/** Version of the messages between hosts and replicas, other than those of the engines. */
const hostVersion = 1;

/** Number of ticks between two requests for missing introductions. */
const askTicks = 4;

/**
 * Number of processes remembered for each node, to distinguish a restart from two processes that run at the same time.
 */
const processesMax = 16;

/** A peer whose identity does not match. */
export interface PeerMismatch {
  /** The peer. */
  readonly peer: NodeId;
  /** The group whose settings differ; absent when the whole node is refused. */
  readonly group?: number;
  /** Has the code `IDENTITY_MISMATCH`. The reason names the difference, both values and the remedy. */
  readonly refusal: HelloRefusal;
}

/** Components that the comparison needs. */
export interface PeerIdentitiesParts {
  readonly id: NodeId;
  /** Number that identifies this process among the processes of the node. */
  readonly process: number;
  readonly transport: Transport;
  /** The founding voters of the cluster. */
  readonly founders: readonly NodeId[];
  /** Returns the current voters as far as known here, and the index of the entry that contains them. */
  readonly voters: () => { readonly ids: readonly NodeId[]; readonly index: number };
  /** Returns the highest write count that a peer has reported. */
  readonly seen?: (peer: NodeId) => WriteCount | undefined;
  /** Called when a peer has introduced itself. */
  readonly introduced: (peer: NodeId, message: HostMessage & { readonly type: 'node' }) => void;
  /** Called when a connected peer belongs to the same cluster. */
  readonly matched: (peer: NodeId) => void;
  /** Called when a peer does not match. Each reason is reported once. */
  readonly refused: (mismatch: PeerMismatch) => void;
}

/** State of one peer. */
class Peer {
  isUp = false;
  /** Whether a payload arrived for a group that the peer has not introduced. */
  isMissed = false;
  founders: readonly NodeId[] | undefined;
  problem: string | undefined;
  /** Settings of the peer's groups. */
  readonly settings = new Map<number, SharedSettings>();
  /** Groups that have the same settings on both sides. Empty while the node as a whole does not match. */
  readonly agreed = new Set<number>();
  readonly processes = new PeerProcesses();
}

/**
 * Distinguishes a restart of a node from two processes that run under its id on copies of one directory. After a
 * restart, the earlier process never sends anything again. So if an earlier process sends introductions again after a
 * later one has appeared, both are running. A single late introduction is tolerated.
 */
class PeerProcesses {
  readonly #seen: number[] = [];
  #returns = 0;

  /** Whether two processes are known to be running. A single late introduction does not prove this. */
  get areTwoConfirmed(): boolean {
    return this.#returns > 1;
  }

  /** Records the process that sent an introduction, and returns whether the peer must be refused. */
  areTwo(process: number): boolean {
    if (!this.#seen.includes(process)) {
      this.#seen.push(process);
      if (this.#seen.length > processesMax) this.#seen.shift();
      this.#returns = 0;
      return false;
    }
    const isNewest = this.#seen.at(-1) === process;
    if (!isNewest) this.#returns++;
    return !isNewest || this.areTwoConfirmed;
  }
}

/** Identities of all peers of one host. */
export class PeerIdentities {
  readonly #parts: PeerIdentitiesParts;
  readonly #outbox: HostOutbox;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #own = new Map<number, SharedSettings>();
  readonly #mismatches = new Map<string, PeerMismatch>();
  #ticks = 0;

  constructor(parts: PeerIdentitiesParts) {
    this.#parts = parts;
    this.#outbox = new HostOutbox(parts.transport);
  }

  /** Peers that do not match, with the differences. */
  get mismatches(): readonly PeerMismatch[] {
    return [...this.#mismatches.values()];
  }

  /** Returns whether a peer has introduced itself as a node of the same cluster. */
  matches(id: NodeId): boolean {
    const peer = this.#peers.get(id);
    return peer?.founders !== undefined && peer.problem === undefined;
  }

  /** Returns whether payloads of a group may be accepted from a peer. */
  accepts(from: NodeId, group: number): boolean {
    const peer = this.#peers.get(from);
    if (peer?.agreed.has(group) === true) return true;
    if (peer !== undefined && !peer.settings.has(group)) peer.isMissed = true;
    return false;
  }

  /** Processes a new connection. This node introduces itself before it sends anything else. */
  peerUp(id: NodeId): void {
    const peer = this.#peer(id);
    peer.isUp = true;
    this.#sendIdentity(id);
    this.#reportMatch(id, peer);
  }

  /** Processes the loss of a connection. The peer may return with other settings. */
  peerDown(id: NodeId): void {
    const peer = this.#peer(id);
    peer.isUp = false;
    peer.founders = undefined;
    peer.settings.clear();
    peer.agreed.clear();
    for (const [key, mismatch] of this.#mismatches) if (mismatch.peer === id) this.#mismatches.delete(key);
  }

  /** Announces a group that was opened here. */
  opened(group: number, settings: SharedSettings): void {
    this.#own.set(group, settings);
    for (const [id, peer] of this.#peers) {
      if (!peer.isUp) continue;
      this.#outbox.send(id, { type: 'groups', settings, groups: [group] });
      this.#compareGroup(id, peer, group);
    }
  }

  /** Removes a group that was closed here. */
  closed(group: number): void {
    this.#own.delete(group);
    for (const peer of this.#peers.values()) peer.agreed.delete(group);
  }

  /** Advances the time by one tick. */
  tick(): void {
    if (++this.#ticks % askTicks !== 0) return;
    for (const [id, peer] of this.#peers) {
      const isComplete = peer.founders !== undefined && peer.problem === undefined && !peer.isMissed;
      if (!peer.isUp || isComplete) continue;
      peer.isMissed = false;
      this.#outbox.send(id, { type: 'ask' });
    }
  }

  /** Processes a message from a peer's host. */
  receive(from: NodeId, message: HostMessage): void {
    if (message.type === 'ask') return this.#sendIdentity(from);
    if (message.type === 'copied') return this.#refuseAll(from, twoProcesses(this.#parts.id));
    const peer = this.#peer(from);
    if (message.type === 'node') {
      const isNew = peer.founders === undefined;
      peer.founders = message.founders;
      this.#parts.introduced(from, message);
      this.#compareNode(from, peer, message);
      if (isNew) this.#reportMatch(from, peer);
    } else if (message.type === 'groups') {
      for (const group of message.groups) {
        peer.settings.set(group, message.settings);
        this.#compareGroup(from, peer, group);
      }
    }
  }

  #sendIdentity(to: NodeId): void {
    const { process, founders, voters: currentVoters, transport } = this.#parts;
    const { payloadBytesMax } = transport;
    // A list of founding members that is too long for this message does not fit into a log entry either, so `openGroup`
    // fails and reports the reason.
    if (!idsFit(founders, payloadBytesMax)) return;
    const { ids, index } = currentVoters();
    // Omit the current voters if they do not fit. Only a joining node needs them, and it can learn them from another
    // peer or from the log.
    const voters = idsFit(ids, payloadBytesMax) ? ids : [];
    const seen = this.#parts.seen?.(to);
    const messages: HostMessage[] = [
      { type: 'node', version: hostVersion, process, founders, voters, index, seen },
    ];
    const groupsOf = new Map<SharedSettings, number[]>();
    for (const [group, settings] of this.#own) {
      const groups = groupsOf.get(settings);
      if (groups === undefined) groupsOf.set(settings, [group]);
      else groups.push(group);
    }
    for (const [settings, groups] of groupsOf) {
      groups.sort((left, right) => left - right);
      const groupsMax = groupsPerMessage(settings, payloadBytesMax);
      for (let start = 0; start < groups.length; start += groupsMax)
        messages.push({ type: 'groups', settings, groups: groups.slice(start, start + groupsMax) });
    }
    this.#outbox.send(to, ...messages);
  }

  #compareNode(id: NodeId, peer: Peer, message: HostMessage & { readonly type: 'node' }): void {
    peer.problem =
      versionProblem(id, message.version) ??
      this.#foundersProblem(id, message.founders) ??
      (peer.processes.areTwo(message.process) ? twoProcesses(id) : undefined);
    if (peer.processes.areTwoConfirmed) this.#outbox.send(id, { type: 'copied' });
    if (peer.problem === undefined) this.#mismatches.delete(id);
    else this.#refuseAll(id, peer.problem);
    for (const group of peer.settings.keys()) this.#compareGroup(id, peer, group);
  }

  #foundersProblem(id: NodeId, theirs: readonly NodeId[]): string | undefined {
    const own = this.#parts.founders;
    if (own.join() === theirs.join()) return undefined;
    return (
      `the founding members of ${id} are ${theirs.join(', ')}, but those of ${this.#parts.id} are ` +
      `${own.join(', ')}: they belong to two clusters, even if both have the same name. Restart ` +
      "the misconfigured node with its existing directory and the other node's founding members. " +
      'If that is refused, replace it with a node that has a new id and an empty directory'
    );
  }

  #compareGroup(id: NodeId, peer: Peer, group: number): void {
    const key = `${id} ${group}`;
    const own = this.#own.get(group);
    const theirs = peer.settings.get(group);
    if (own === undefined || theirs === undefined || peer.founders === undefined) return;
    const problem = own === theirs ? undefined : settingsProblem(this.#parts.id, own, id, theirs);
    if (problem !== undefined)
      this.#refuse({ peer: id, group, refusal: { code: 'IDENTITY_MISMATCH', reason: problem } });
    else this.#mismatches.delete(key);
    if (problem === undefined && peer.problem === undefined) peer.agreed.add(group);
    else peer.agreed.delete(group);
  }

  /** Refuses the whole node, not one of its groups. */
  #refuseAll(peer: NodeId, reason: string): void {
    this.#refuse({ peer, refusal: { code: 'IDENTITY_MISMATCH', reason } });
  }

  #refuse(mismatch: PeerMismatch): void {
    const { peer, group, refusal } = mismatch;
    const key = group === undefined ? peer : `${peer} ${group}`;
    if (this.#mismatches.get(key)?.refusal.reason === refusal.reason) return;
    this.#mismatches.set(key, mismatch);
    this.#parts.refused(mismatch);
  }

  #reportMatch(id: NodeId, peer: Peer): void {
    if (peer.isUp && peer.founders !== undefined && peer.problem === undefined) this.#parts.matched(id);
  }

  #peer(id: NodeId): Peer {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = new Peer();
      this.#peers.set(id, peer);
    }
    return peer;
  }
}

function versionProblem(id: NodeId, version: number): string | undefined {
  if (version === hostVersion) return undefined;
  return `${id} uses version ${version} of the protocol between hosts, this node version ${hostVersion}: run the same release on both`;
}

function twoProcesses(id: NodeId): string {
  return (
    `two processes run with the id ${id} on copies of one directory: stop both, delete the copy, and start the ` +
    'one with the original directory. If the copy has stored anything, that start fails: then replace the node'
  );
}

function settingsProblem(
  own: NodeId,
  ours: SharedSettings,
  peer: NodeId,
  theirs: SharedSettings,
): string | undefined {
  const names = [...new Set([...Object.keys(ours), ...Object.keys(theirs)])];
  const differences = names
    .filter((name) => ours[name] !== theirs[name] && !isSharedSize(name))
    .map(
      (name) => `${name} is ${ours[name] ?? 'not set'} on ${own} and ${theirs[name] ?? 'not set'} on ${peer}`,
    );
  if (differences.length === 0)
    return sizeProblem(own, ours, peer, theirs) ?? sizeProblem(peer, theirs, own, ours);
  return (
    `${differences.join('; ')}: these must be equal on all nodes. Restart ` +
    'the misconfigured node with the value that the other nodes use'
  );
}

/**
 * Maximum size of a group's settings in bytes. The limit applies to every transport, because the settings are sent on
 * every connection.
 */
const settingsBytesMax = 64 * 1024;
/** Bytes of a payload that are reserved for group numbers. */
const groupsBytes = 128;
/** Maximum size of a group number in bytes. */
const groupBytes = 5;
/** Maximum size of a node's identity message in bytes without its lists of nodes. */
const nodeHeadBytes = 64;

/**
 * Returns the maximum number of groups in one message.
 *
 * @param settings - Settings that the groups share.
 */
function groupsPerMessage(settings: SharedSettings, payloadBytesMax: number): number {
  return Math.min(Math.floor((payloadBytesMax - 1 - settingsBytes(settings)) / groupBytes), 10_000);
}

/**
 * Checks that the settings of a group fit in one message.
 *
 * @throws InvalidArgumentError when they are too large.
 */
export function checkSettingsFit(settings: SharedSettings, payloadBytesMax: number): void {
  const bytes = settingsBytes(settings);
  const most = Math.min(settingsBytesMax, payloadBytesMax - groupsBytes);
  if (bytes <= most) return;
  throw new InvalidArgumentError(
    `the settings of the state machine take ${bytes} bytes: at most ${most} are allowed. ` +
      'Use short names and values, such as the hash of a long value',
  );
}

/** Returns whether a list of node ids takes at most half of an identity message. */
function idsFit(ids: readonly NodeId[], payloadBytesMax: number): boolean {
  const bytes = ids.reduce((sum, { length }) => sum + length + 1, nodeHeadBytes / 2);
  return bytes <= payloadBytesMax / 2;
}

function settingsBytes(settings: SharedSettings): number {
  const writer = new ByteWriter();
  writeHostMessage(writer, { type: 'groups', settings, groups: [] });
  // Leave room for the group count, which takes more bytes in a real message than the count of 0 encoded here.
  return writer.length + groupBytes;
}

/** Default maximum size of the entries in one engine message, in bytes. */
const batchBytesMax = 1024 * 1024;

/** Names of the sizes in the shared settings: the maximum size that a node sends, and the one that it accepts. */
const pairs = [
  {
    sent: 'entryBytesSent',
    taken: 'entryBytesTaken',
    what: 'entries',
    remedy: "raise the transport's frameBytesMax and the storage's recordBytesMax",
  },
  {
    sent: 'payloadBytesSent',
    taken: 'payloadBytesTaken',
    what: 'payloads',
    remedy: "raise the transport's frameBytesMax",
  },
] as const;

const names: ReadonlySet<string> = new Set(pairs.flatMap(({ sent, taken }) => [sent, taken]));

/**
 * Returns the size limits that the replicas of a group compare with each other. The limits may differ, so that they can
 * be raised one node at a time. But no node may send more than another one accepts: an entry that the leader has
 * accepted and a follower cannot store would block the group permanently or stop the follower.
 *
 * @param longestRecovered - Length of the longest entry data in its log.
 */
export function sharedSizes(
  limits: EngineLimits,
  { snapshotChunkBytes }: ReplicaSettings,
  longestRecovered: number,
): SharedSettings {
  const { commandBytesMax, messageBytesMax, saveBytesMax } = limits;
  const entry = entryBytes(Math.max(commandBytesMax, longestRecovered));
  const payload = Math.max(entry, snapshotChunkBytes, Math.min(batchBytesMax, messageBytesMax));
  return {
    entryBytesSent: String(entry),
    entryBytesTaken: String(Math.min(messageBytesMax, saveBytesMax)),
    payloadBytesSent: String(payload),
    payloadBytesTaken: String(messageBytesMax),
  };
}

/** Returns whether a shared setting is a size limit, which may differ between nodes. */
function isSharedSize(name: string): boolean {
  return names.has(name);
}

/** Returns a description if one node may send more than another one accepts; otherwise `undefined`. */
function sizeProblem(
  sender: NodeId,
  ofSender: SharedSettings,
  receiver: NodeId,
  ofReceiver: SharedSettings,
): string | undefined {
  for (const { sent, taken, what, remedy } of pairs) {
    const most = Number(ofReceiver[taken] ?? Number.POSITIVE_INFINITY);
    const length = Number(ofSender[sent] ?? 0);
    if (length <= most) continue;
    return (
      `${sender} may send ${what} of ${length} bytes, but ${receiver} accepts at most ${most}: ${remedy} on ${receiver}, ` +
      `or lower commandBytesMax on ${sender}`
    );
  }
  return undefined;
}
