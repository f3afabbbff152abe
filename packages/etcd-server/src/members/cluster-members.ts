/**
 * Implements etcd's membership API on top of `node.members`. Roles and transport addresses are in the consensus
 * configuration; names and URLs are in the store's metadata. A member that is added as a voter starts as a learner. The
 * leader promotes it once it has caught up. So adding a member that never starts cannot cause a loss of quorum.
 */
import { isSynodError, type LogIndex, type Member, type NodeId } from '@synod/core';
import type { Decoded, Wire } from '@synod/etcd-client/internal/wire';
import { type InternalNode, type MemberRequest, recoveriesOf } from '@synod/node/internal';
import { etcdError } from '../errors.js';
import type { ReplicatedKv } from '../replication/replicated-kv.js';
import { numericIdOf, transportAddressOf } from './member-addresses.js';

/** Name and peer URLs of a member. The name is empty until an added member has started. */
export interface NamedMember {
  /** Id of the node. */
  readonly id: NodeId;
  /** Name of the member. */
  readonly name: string;
  /** Addresses for other members, in etcd's form. */
  readonly peerURLs: readonly string[];
}

/**
 * Metadata of a member. The URLs in a list are separated by spaces. `awaitsVote` marks a member that was added as a
 * voter and is waiting for its promotion from learner.
 */
const fields = ['name', 'peerURLs', 'clientURLs', 'awaitsVote'] as const;
type Field = (typeof fields)[number];

const peerUrlsMax = 64;
const changeTimeoutMs = 5_000;
/** Time limit of a call that waits for a node to catch up, such as a promotion, in milliseconds. */
const catchUpMs = 2_000;

/** The members as etcd's clients see and change them. Changes work on any node. */
export class ClusterMembers {
  /** Returns the member id of a node. */
  readonly idOf = numericIdOf;
  readonly #kv: ReplicatedKv;
  readonly #node: InternalNode<unknown>;
  readonly #initial: readonly NamedMember[];
  readonly #isStrict: boolean;
  readonly #learnersMax: number;
  #clusterId: { readonly deferredEpoch: string; readonly id: bigint } | undefined;
  #isPromoting = false;

  constructor(kv: ReplicatedKv, initial: readonly NamedMember[], isStrict: boolean, learnersMax: number) {
    this.#kv = kv;
    this.#node = kv.node;
    this.#initial = initial;
    this.#isStrict = isStrict;
    this.#learnersMax = learnersMax;
  }

  /**
   * The cluster's unsigned 64-bit id, the same on all nodes. At first it depends only on the cluster's name, as in
   * etcd. A restore or recovery normally begins a new epoch (a new history of the cluster) and changes the id, so that
   * clients can notice. It is 0 until a new node knows its epoch and that epoch has begun.
   */
  get clusterId(): bigint {
    const { cluster, epoch } = this.#node;
    const { awaitsEpoch, deferredEpoch = '' } = this.#kv.machine;
    if (epoch === undefined || awaitsEpoch) return 0n;
    if (this.#clusterId?.deferredEpoch !== deferredEpoch) {
      // Use only the first ten characters of the epoch. If the data of each founding member was restored separately,
      // the members know only this prefix when they start.
      const name = recoveriesOf(epoch) === 0 ? cluster : `${cluster} ${epoch.slice(0, 10)}${deferredEpoch}`;
      this.#clusterId = { deferredEpoch, id: numericIdOf(name) };
    }
    return this.#clusterId.id;
  }

  /** Returns the members that this node knows, as etcd's API describes them. */
  list(): readonly Decoded<Wire<'Member'>>[] {
    const members = this.#members.map(({ id, role }) => {
      const { name, peerURLs } = this.describe(id);
      const isLearner = role === 'learner' && !this.awaitsVote(id);
      return { ID: numericIdOf(id), name, peerURLs, clientURLs: this.clientUrlsOf(id), isLearner };
    });
    return members.sort((left, right) => Number(left.ID - right.ID));
  }

  /** Whether this node is a learner. */
  get isLearner(): boolean {
    return this.list().some(({ ID, isLearner }) => isLearner && ID === numericIdOf(this.#node.id));
  }

  /** Adds a member, and returns its id. */
  async add(peerURLs: readonly string[], isLearner: boolean): Promise<bigint> {
    const { random } = this.#node.platform;
    const id = [random.uint32(), random.uint32()].map((half) => half.toString(16).padStart(8, '0')).join('');
    const ifIndex = this.#index;
    const peer = this.#addressFor(id, peerURLs);
    if (this.#isStrict && !isLearner) this.#checkHealth();
    if (isLearner && this.list().filter((each) => each.isLearner).length >= this.#learnersMax)
      throw etcdError('tooManyLearners');
    // Write the metadata before adding the member. If the addition fails, the leftover metadata is harmless.
    await this.#write(id, {
      name: '',
      peerURLs: peerURLs.join(' '),
      awaitsVote: isLearner ? undefined : 'true',
    });
    await this.#change({ type: 'set', id, role: 'learner', urls: { peer }, ifIndex });
    return numericIdOf(id);
  }

  /** Removes a member. */
  async remove(memberId: bigint): Promise<void> {
    const { id } = this.#find(memberId);
    if (!this.#members.some((other) => other.id !== id && other.role === 'voter'))
      throw etcdError('memberNotEnoughStarted');
    await this.#change({ type: 'remove', id });
    if (id === this.#node.id) return;
    // Delete the member's metadata. A failure is ignored, because the member has already been removed.
    this.#write(id, Object.fromEntries(fields.map((field) => [field, undefined]))).catch(() => {});
  }

  /** Changes the peer addresses of a member. */
  async update(memberId: bigint, peerURLs: readonly string[]): Promise<void> {
    const ifIndex = this.#index;
    const { id } = this.#find(memberId);
    const peer = this.#addressFor(id, peerURLs);
    // Write the metadata before changing the address, because the address change may disconnect this node.
    await this.#write(id, { peerURLs: peerURLs.join(' ') });
    await this.#change({ type: 'set', id, urls: { peer }, ifIndex });
  }

  /** Makes a learner a voter. */
  async promote(memberId: bigint): Promise<void> {
    const { id, role } = this.#find(memberId);
    if (role !== 'learner' || this.awaitsVote(id)) throw etcdError('memberNotLearner');
    await this.#change({ type: 'set', id, role: 'voter', urls: {} }, catchUpMs);
  }

  /** Returns the name and peer URLs of a member. */
  describe(id: NodeId): NamedMember {
    const initial = this.#initial.find((member) => member.id === id);
    const peerURLs =
      this.#read(id, 'peerURLs') ??
      initial?.peerURLs.join(' ') ??
      this.#node.urlsOf(id).peer?.replace(/^ws/, 'http');
    return { id, name: this.#read(id, 'name') ?? initial?.name ?? id, peerURLs: peerURLs?.split(' ') ?? [] };
  }

  /** Returns the client URLs of a member. */
  clientUrlsOf(id: NodeId): readonly string[] {
    return (this.#read(id, 'clientURLs') ?? this.#node.urlsOf(id).client)?.split(' ').filter(Boolean) ?? [];
  }

  /** Returns whether a member was added as a voter and its promotion is not complete. */
  awaitsVote(id: NodeId): boolean {
    return this.#read(id, 'awaitsVote') !== undefined;
  }

  /** If this node's name or client URLs have changed, stores them where the other members can read them. */
  async publish(name: string, urls: readonly string[]): Promise<void> {
    const { id } = this.#node;
    const clientURLs = urls.join(' ');
    // Store the peer URLs too. A founder's URLs come from command-line flags, which members added later cannot see.
    const peerURLs = this.describe(id).peerURLs.join(' ');
    if (this.#read(id, 'name') !== name || this.#read(id, 'clientURLs') !== clientURLs)
      await this.#write(id, {
        name,
        clientURLs,
        ...(this.#read(id, 'peerURLs') === undefined && { peerURLs }),
      });
  }

  /** On the leader, promotes the connected learners that were added as voters. Called periodically. */
  tick(): void {
    if (!this.#node.isLeader || this.#isPromoting) return;
    if (![this.#node, ...this.#node.knownPeers()].some(({ id }) => this.awaitsVote(id))) return;
    this.#isPromoting = true;
    // A promotion fails while the learner has not caught up. The next tick tries again.
    const end = () => {
      this.#isPromoting = false;
    };
    this.#promoteNewVoters().then(end, end);
  }

  async #promoteNewVoters(): Promise<void> {
    for (const { id, role } of this.#members) {
      if (!this.awaitsVote(id) || !this.#isConnected(id)) continue;
      if (role === 'learner') await this.#change({ type: 'set', id, role: 'voter', urls: {} });
      await this.#write(id, { awaitsVote: undefined });
    }
  }

  get #members(): readonly Member[] {
    return this.#node.status().engine.membership.members;
  }

  get #index(): LogIndex {
    return this.#node.status().engine.membershipIndex ?? 0;
  }

  #find(memberId: bigint): Member {
    const member = this.#members.find(({ id }) => numericIdOf(id) === memberId);
    if (member === undefined) throw etcdError('memberNotFound');
    return member;
  }

  #addressFor(id: NodeId, peerURLs: readonly string[]): string {
    if (peerURLs.length > peerUrlsMax) throw etcdError('memberBadURLs');
    const taken = this.#members.flatMap((other) => (other.id === id ? [] : this.describe(other.id).peerURLs));
    if (peerURLs.some((url) => taken.includes(url))) throw etcdError('peerURLExist');
    try {
      return transportAddressOf(peerURLs, this.#node.urlsOf(this.#node.id).peer?.startsWith('wss:') === true);
    } catch {
      throw etcdError('memberBadURLs');
    }
  }

  #checkHealth(): void {
    const voters = this.#members.filter(({ id, role }) => role === 'voter' || this.awaitsVote(id));
    if (!voters.every(({ id }) => this.#isConnected(id))) throw etcdError('unhealthy');
  }

  #isConnected(id: NodeId): boolean {
    return id === this.#node.id || this.#node.platform.transport.connected().includes(id);
  }

  async #change(request: MemberRequest, timeoutMs = changeTimeoutMs): Promise<void> {
    const { index, waitsFor } = await this.#node.members
      .execute(request, timeoutMs)
      .catch((error: unknown) => {
        if (!isSynodError(error) || error.effect !== 'none') throw error;
        if (error.code === 'NODE_NOT_FOUND') throw etcdError('memberNotFound');
        throw ['NOT_READY', 'CONFLICT'].includes(error.code) ? etcdError('unhealthy') : error;
      });
    const isPromotion = request.type === 'set' && request.role === 'voter';
    if (waitsFor !== undefined) throw etcdError(isPromotion ? 'learnerNotReady' : 'timeout');
    // Wait until this node has the change, because the response lists the members from this node's local state.
    if (this.#index < index) await this.#kv.barrier(catchUpMs).catch(() => undefined);
  }

  #read(id: NodeId, field: Field): string | undefined {
    return this.#kv.machine.metadata.get(`member/${id}/${field}`);
  }

  async #write(id: NodeId, values: { readonly [Name in Field]?: string | undefined }): Promise<void> {
    const entries = Object.entries(values).map(([field, value]) => [`member/${id}/${field}`, value] as const);
    await this.#kv.control(() => ({ type: 'setMetadata', entries }));
  }
}
