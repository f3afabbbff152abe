/**
 * Implements etcd's membership API on top of the member service. Roles and transport addresses are in the log's
 * membership; names and URLs are in the store's metadata. A member that is added as a voter starts as a learner. The
 * leader promotes it once it has caught up. So adding a member that never starts cannot cause a loss of quorum.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type EngineKind,
  isNodeId,
  isSynodError,
  type LogIndex,
  type Member,
  type NodeId,
} from '@synod/core';
import { type EtcdMembers, etcdError } from '@synod/etcd-server';
import { encodeSetMetadata, type KvStateMachine } from '@synod/kv';
import type { Replica } from '@synod/replica';
import { fieldOf } from '../rest/rest-errors.js';
import { numericIdOf, transportAddressOf } from './etcd-addresses.js';
import type { MemberRequest } from './member-request.js';
import type { MemberService } from './member-service.js';
import type { NodeUrls } from './node-addresses.js';

/** Name and peer URLs of a member. The name is empty until an added member has started. */
export interface NamedMember {
  readonly id: NodeId;
  readonly name: string;
  readonly peerURLs: readonly string[];
}

/** The components that the membership API uses. */
export interface ClusterMembersParts {
  readonly cluster: string;
  readonly replica: Replica<unknown>;
  readonly machine: KvStateMachine;
  readonly service: MemberService;
  /** The members that the cluster had when this node first started. */
  readonly initial: readonly NamedMember[];
  /** Whether to refuse to add a voter while any other voter is disconnected. */
  readonly isStrict: boolean;
  /** Returns the addresses of a node. */
  urlsOf(id: NodeId): NodeUrls;
  /** Returns the connected peers. */
  connected(): readonly NodeId[];
  /** Proposes a command from any node, and resolves when it is applied here. */
  propose(command: Uint8Array): Promise<unknown>;
}

/**
 * Metadata of a member. The URLs in a list are separated by spaces. `awaitsVote` marks a member that was added as a
 * voter and is waiting for its promotion from learner.
 */
const fields = ['name', 'peerURLs', 'clientURLs', 'awaitsVote'] as const;
type Field = (typeof fields)[number];

const changeTimeoutMs = 5_000;
/** Time for which a promotion waits for a learner to catch up, in milliseconds. */
const catchUpMs = 1_500;
const pollMs = 20;

/** The members as etcd's clients see and change them. */
export class ClusterMembers implements EtcdMembers {
  readonly clusterId: bigint;
  readonly idOf = numericIdOf;
  readonly #parts: ClusterMembersParts;

  /** @param parts - The components. */
  constructor(parts: ClusterMembersParts) {
    this.#parts = parts;
    this.clusterId = numericIdOf(parts.cluster);
  }

  list(): ReturnType<EtcdMembers['list']> {
    const members = this.#members.map(({ id, role }) => {
      const { name, peerURLs } = this.describe(id);
      const isLearner = role === 'learner' && !this.awaitsVote(id);
      return { ID: numericIdOf(id), name, peerURLs, clientURLs: this.clientUrlsOf(id), isLearner };
    });
    return members.sort((left, right) => Number(left.ID - right.ID));
  }

  async add(peerURLs: readonly string[], isLearner: boolean): Promise<bigint> {
    const id = randomBytes(8).toString('hex');
    const ifIndex = this.#index;
    const peer = this.#addressFor(id, peerURLs);
    if (this.#parts.isStrict && !isLearner) this.#checkHealth();
    // Write the metadata before adding the member. If the addition fails, the leftover metadata is harmless.
    await this.#write(id, {
      name: '',
      peerURLs: peerURLs.join(' '),
      awaitsVote: isLearner ? undefined : 'true',
    });
    await this.#change({ type: 'set', id, role: 'learner', urls: { peer }, ifIndex });
    return numericIdOf(id);
  }

  async remove(memberId: bigint): Promise<void> {
    const { id } = this.#find(memberId);
    if (!this.#members.some((other) => other.id !== id && other.role === 'voter'))
      throw etcdError('memberNotEnoughStarted');
    await this.#change({ type: 'remove', id });
    if (id === this.#parts.replica.id) return;
    // The removal is complete even if the member's metadata remains.
    this.#write(id, Object.fromEntries(fields.map((field) => [field, undefined]))).catch(() => {});
  }

  async update(memberId: bigint, peerURLs: readonly string[]): Promise<void> {
    const ifIndex = this.#index;
    const { id } = this.#find(memberId);
    const peer = this.#addressFor(id, peerURLs);
    // Write the metadata before changing the address, because the address change may disconnect this node.
    await this.#write(id, { peerURLs: peerURLs.join(' ') });
    await this.#change({ type: 'set', id, urls: { peer }, ifIndex });
  }

  async promote(memberId: bigint): Promise<void> {
    const { id, role } = this.#find(memberId);
    if (role !== 'learner' || this.awaitsVote(id)) throw etcdError('memberNotLearner');
    await this.#change({ type: 'set', id, role: 'voter', urls: {} }, catchUpMs);
  }

  /** Returns the name and peer URLs of a member. */
  describe(id: NodeId): NamedMember {
    const initial = this.#parts.initial.find((member) => member.id === id);
    const peerURLs =
      this.#read(id, 'peerURLs') ??
      initial?.peerURLs.join(' ') ??
      this.#parts.urlsOf(id).peer?.replace(/^ws/, 'http');
    return { id, name: this.#read(id, 'name') ?? initial?.name ?? id, peerURLs: peerURLs?.split(' ') ?? [] };
  }

  /** Returns the client URLs of a member. */
  clientUrlsOf(id: NodeId): readonly string[] {
    return (this.#read(id, 'clientURLs') ?? this.#parts.urlsOf(id).client)?.split(' ') ?? [];
  }

  /** Returns whether a member was added as a voter and its promotion is not complete. */
  awaitsVote(id: NodeId): boolean {
    return this.#read(id, 'awaitsVote') !== undefined;
  }

  /** If this node's name or client URLs have changed, stores them where the other members can read them. */
  async publish(name: string, urls: readonly string[]): Promise<void> {
    const { id } = this.#parts.replica;
    const clientURLs = urls.join(' ');
    if (this.#read(id, 'name') !== name || this.#read(id, 'clientURLs') !== clientURLs)
      await this.#write(id, { name, clientURLs });
  }

  /**
   * On the leader, promotes the connected learners that were added as voters. Rejects if one of them has not caught up
   * yet.
   */
  async promoteNewVoters(): Promise<void> {
    if (!this.#parts.replica.isLeader) return;
    for (const { id, role } of this.#members) {
      if (!this.awaitsVote(id) || !this.#isConnected(id)) continue;
      if (role === 'learner') await this.#change({ type: 'set', id, role: 'voter', urls: {} });
      await this.#write(id, { awaitsVote: undefined });
    }
  }

  get #members(): readonly Member[] {
    return this.#parts.replica.status().engine.membership.members;
  }

  get #index(): LogIndex {
    return this.#parts.replica.status().engine.membershipIndex ?? 0;
  }

  #find(memberId: bigint): Member {
    const member = this.#members.find(({ id }) => numericIdOf(id) === memberId);
    if (member === undefined) throw etcdError('memberNotFound');
    return member;
  }

  #addressFor(id: NodeId, peerURLs: readonly string[]): string {
    const taken = this.#members.flatMap((other) => (other.id === id ? [] : this.describe(other.id).peerURLs));
    if (peerURLs.some((url) => taken.includes(url))) throw etcdError('peerURLExist');
    const { urlsOf, replica } = this.#parts;
    try {
      return transportAddressOf(peerURLs, urlsOf(replica.id).peer?.startsWith('wss:') === true);
    } catch {
      throw etcdError('memberBadURLs');
    }
  }

  #checkHealth(): void {
    const voters = this.#members.filter(({ id, role }) => role === 'voter' || this.awaitsVote(id));
    if (!voters.every(({ id }) => this.#isConnected(id))) throw etcdError('unhealthy');
  }

  #isConnected(id: NodeId): boolean {
    return id === this.#parts.replica.id || this.#parts.connected().includes(id);
  }

  async #change(request: MemberRequest, timeoutMs = changeTimeoutMs): Promise<void> {
    const { index, waitsFor } = await this.#parts.service
      .execute(request, timeoutMs)
      .catch((error: unknown) => {
        if (!isSynodError(error) || error.effect !== 'none') throw error;
        if (error.code === 'NODE_NOT_FOUND') throw etcdError('memberNotFound');
        throw ['NOT_READY', 'CONFLICT'].includes(error.code) ? etcdError('unhealthy') : error;
      });
    const isPromotion = request.type === 'set' && request.role === 'voter';
    if (waitsFor !== undefined) throw etcdError(isPromotion ? 'learnerNotReady' : 'timeout');
    // Wait until this node has the change, because the response lists the members from this node's local state.
    const endMs = performance.now() + catchUpMs;
    while (this.#index < index && performance.now() < endMs) await sleep(pollMs);
  }

  #read(id: NodeId, field: Field): string | undefined {
    return this.#parts.machine.metadata.get(`member/${id}/${field}`);
  }

  async #write(id: NodeId, values: { readonly [Name in Field]?: string | undefined }): Promise<void> {
    const entries = Object.entries(values).map(([field, value]) => [`member/${id}/${field}`, value] as const);
    await this.#parts.propose(encodeSetMetadata(entries));
  }
}

/** Path of the description on a peer URL. */
export const descriptionPath = '/synod/cluster';

/**
 * The cluster description that a `synod etcd` member needs in order to start. Running members serve it on their peer
 * URLs, where joining members fetch it.
 */
export interface ClusterDescription {
  readonly cluster: string;
  readonly engine: EngineKind;
  /** Log index of the membership entry; 0 for the founding members. */
  readonly index: LogIndex;
  readonly members: readonly NamedMember[];
}

/** Returns whether parsed JSON is a description. */
export function isClusterDescription(value: unknown): value is ClusterDescription {
  const [engine, members] = [fieldOf(value, 'engine'), fieldOf(value, 'members')];
  return (
    typeof fieldOf(value, 'cluster') === 'string' &&
    (engine === 'raft' || engine === 'paxos') &&
    Number.isSafeInteger(fieldOf(value, 'index')) &&
    Array.isArray(members) &&
    members.every(isNamedMember)
  );
}

function isNamedMember(value: unknown): boolean {
  const urls = fieldOf(value, 'peerURLs');
  const hasUrls = Array.isArray(urls) && urls.every((url) => typeof url === 'string');
  return hasUrls && isNodeId(fieldOf(value, 'id')) && typeof fieldOf(value, 'name') === 'string';
}
