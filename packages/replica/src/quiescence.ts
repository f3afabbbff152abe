/**
 * Quiescence: the engines of idle groups get no ticks, and so send no heartbeats, until something happens. Thousands of
 * idle groups then cost almost nothing. CockroachDB uses the same name; TiKV calls it hibernation.
 *
 * How a group becomes quiescent: nothing but heartbeats has happened for a while, and the leader sees that everything
 * is committed and applied locally, and that all members have acknowledged it. The leader's host then stops the ticks
 * of its replica and sends an offer to the hosts of the members. Each of them agrees, and makes its replica quiescent,
 * if the replica is idle at the same index under the same leader and term. When all have agreed, the leader's replica
 * is quiescent too. If a member does not agree in time, the leader gets ticks again, and its heartbeats wake the
 * others.
 *
 * Safety does not depend on any of this: an engine without ticks is a node whose clock stands still, which consensus
 * allows at any time. Only leader leases depend on clocks, so a replica that was woken does not use its lease until a
 * quorum has confirmed a read barrier (see `reads.ts`).
 *
 * Liveness depends on two mechanisms. First, a quiescent replica is woken by any call, by a peer's message, and by the
 * loss of the leader's host. Second, hosts regularly send each other a heartbeat (pulse) with a summary of the
 * quiescent groups that they lead. If the summaries keep differing, the hosts compare the groups one by one and wake
 * those on which they disagree. The protocol therefore tolerates the loss of any message between hosts.
 */
import {
  type Defer,
  type GroupId,
  MajorityQuorum,
  type NodeId,
  type Term,
  type Transport,
  unreachable,
} from '@synod/core';
import type { EventStream } from './event-stream.js';
import { HostOutbox } from './host-outbox.js';
import type { GroupPosition, QuiescenceMessage, QuiescentGroup } from './host-payload.js';
import type { IdlePosition, PausableReplica } from './idle-position.js';
import { PeerHost, pulseTicks } from './peer-host.js';

/** Number of ticks that a leader's host waits for the members to agree: much less than an election timeout. */
const offerTicksMax = 4;

/**
 * Maximum number of groups that one message lists when hosts compare their quiescent groups, and the maximum number of
 * bytes per group.
 */
const rollCallGroupsMax = 10_000;
const rollCallGroupBytes = 16;

/** Components that quiescence needs. */
export interface QuiescenceParts {
  readonly id: NodeId;
  readonly transport: Transport;
  readonly defer: Defer;
  readonly events: EventStream;
  /** Returns the open replica of a group. */
  readonly replicaOf: (group: GroupId) => PausableReplica | undefined;
  /** Starts or stops the ticks of a replica. */
  readonly setTicking: (group: GroupId, isTicking: boolean) => void;
}

/** A replica that gets no ticks. */
interface Pause {
  readonly replica: PausableReplica;
  readonly idlePosition: IdlePosition;
  /** The other members if this node leads; otherwise empty. */
  readonly others: readonly NodeId[];
  /** Members that have not agreed yet; `undefined` once the replica is quiescent. */
  awaited: Set<NodeId> | undefined;
  ticks: number;
}

/** Quiescent groups of one host. */
export class Quiescence {
  readonly #parts: QuiescenceParts;
  readonly #outbox: HostOutbox;
  readonly #peers = new Map<NodeId, PeerHost>();
  readonly #paused = new Map<GroupId, Pause>();
  readonly #offering = new Set<Pause>();
  #candidates: PausableReplica[] = [];
  #received: { readonly from: NodeId; readonly message: QuiescenceMessage }[] = [];
  #ticks = 0;
  #isScheduled = false;
  #isStopped = false;

  constructor(parts: QuiescenceParts) {
    this.#parts = parts;
    this.#outbox = new HostOutbox(parts.transport);
  }

  /** Number of quiescent groups. */
  get quiescent(): number {
    return this.#paused.size - this.#offering.size;
  }

  /**
   * Offers quiescence to a group's members. Called when this node leads the group and has been idle for long enough.
   */
  offerQuiescence(replica: PausableReplica): void {
    this.#candidates.push(replica);
    this.#schedule();
  }

  /** Wakes a replica, before it receives a call or message. `causedBy` is the peer that caused the wake-up. */
  wakeFor(group: GroupId, reason: string, causedBy?: NodeId): void {
    const pause = this.#paused.get(group);
    if (pause !== undefined) this.#wake(pause, reason, causedBy);
  }

  /** Tells all peers that a replica has started, so that their replicas of the group wake. */
  started(group: GroupId): void {
    for (const peer of this.#peers.values()) {
      if (peer.isConnected) this.#outbox.add(peer.id, { type: 'wake', group });
    }
    this.#schedule();
  }

  /** Removes a replica that was closed or has failed. */
  ended(group: GroupId): void {
    const pause = this.#paused.get(group);
    if (pause === undefined) return;
    this.#forget(pause);
    pause.replica.setQuiescence('active');
    const { leader } = pause.idlePosition;
    const others = leader === this.#parts.id ? pause.others : [leader];
    for (const peer of others) this.#outbox.add(peer, { type: 'wake', group });
    this.#schedule();
  }

  /** Advances the time by one tick. */
  tick(): void {
    this.#ticks++;
    for (const peer of this.#peers.values()) {
      if (peer.tick()) this.#handlePeerLoss(peer, `the host of ${peer.id} stopped sending heartbeats`);
      if (peer.isConnected && this.#ticks % pulseTicks === 0)
        this.#outbox.add(peer.id, { type: 'pulse', led: peer.led });
    }
    for (const pause of this.#offering) {
      if (++pause.ticks > offerTicksMax) this.#wake(pause, 'not every member agreed to become quiescent');
    }
    this.#schedule();
  }

  /** Queues a message from a peer's host. */
  receive(from: NodeId, message: QuiescenceMessage): void {
    this.#received.push({ from, message });
    this.#schedule();
  }

  peerUp(peer: NodeId): void {
    this.#peer(peer).connected();
  }

  peerDown(id: NodeId): void {
    const peer = this.#peer(id);
    peer.isConnected = false;
    this.#handlePeerLoss(peer, `the connection to ${id} was lost`);
  }

  /** Stops all processing, because the host has failed or is closed. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Schedules the processing and sending of messages. Groups that are already scheduled run first. Otherwise an engine
   * message that is still queued could wake a group that has just become quiescent.
   */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#parts.defer(() => {
      this.#isScheduled = false;
      if (this.#isStopped) return;
      const received = this.#received;
      this.#received = [];
      for (const { from, message } of received) this.#act(from, message);
      const candidates = this.#candidates;
      this.#candidates = [];
      for (const replica of candidates) this.#offer(replica);
      this.#outbox.flush();
    });
  }

  #act(from: NodeId, message: QuiescenceMessage): void {
    switch (message.type) {
      case 'pulse':
        return this.#handlePulse(this.#peer(from), message.led);
      case 'offer':
        return this.#handleOffer(from, message);
      case 'agree':
        return this.#handleAgreement(from, message);
      case 'wake':
        return this.wakeFor(message.group, `the group is not quiescent on ${from}`, from);
      case 'rollCall':
        return this.#handleRollCall(from, message.from, message.through, message.groups);
      default:
        return unreachable(message);
    }
  }

  #offer(replica: PausableReplica): void {
    const { id } = this.#parts;
    const idlePosition = replica.idlePosition();
    if (idlePosition?.leader !== id || this.#paused.has(replica.group)) return;
    const others: NodeId[] = [];
    for (const member of idlePosition.membership.members) {
      if (member.id === id) continue;
      if (!this.#peer(member.id).isAlive) return;
      others.push(member.id);
    }
    const pause = this.#pause(replica, idlePosition, others);
    const { term, index } = idlePosition;
    for (const peer of others) this.#outbox.add(peer, { type: 'offer', group: replica.group, term, index });
    if (others.length === 0) this.#becomeQuiescent(pause);
  }

  #handleOffer(from: NodeId, { group, term, index }: GroupPosition): void {
    const pause = this.#paused.get(group);
    const replica = this.#parts.replicaOf(group);
    const idlePosition = pause?.idlePosition ?? replica?.idlePosition();
    const isSame =
      idlePosition?.leader === from && idlePosition.term === term && idlePosition.index === index;
    if (replica === undefined || !isSame || !this.#peer(from).isAlive) {
      if (pause !== undefined)
        this.#wake(pause, `${from} offered quiescence at a different log position`, from);
      this.#outbox.add(from, { type: 'wake', group });
      return;
    }
    if (pause === undefined) this.#becomeQuiescent(this.#pause(replica, idlePosition, []));
    this.#outbox.add(from, { type: 'agree', group, term, index });
  }

  #handleAgreement(from: NodeId, { group, term, index }: GroupPosition): void {
    const pause = this.#paused.get(group);
    if (
      pause?.awaited === undefined ||
      pause.idlePosition.term !== term ||
      pause.idlePosition.index !== index
    )
      return;
    pause.awaited.delete(from);
    if (pause.awaited.size > 0) return;
    // Checks the position again, because the engine may have processed messages from peers since the offer.
    const idlePosition = pause.replica.idlePosition();
    if (idlePosition?.leader === this.#parts.id && idlePosition.term === term && idlePosition.index === index)
      this.#becomeQuiescent(pause);
    else this.#wake(pause, 'the group became active before every member had agreed to quiesce');
  }

  #handlePulse(peer: PeerHost, led: { readonly count: number; readonly sum: number }): void {
    const wasAlive = peer.isAlive;
    if (peer.pulse(led)) this.#sendRollCall(peer);
    if (wasAlive) return;
    // The peer may have restarted, or the lost connection may have woken its replicas. In both cases, those replicas
    // need heartbeats from their leader.
    for (const pause of this.#paused.values()) {
      if (pause.others.includes(peer.id)) this.#wake(pause, `the host of ${peer.id} is available again`);
    }
  }

  #sendRollCall(peer: PeerHost): void {
    const all: QuiescentGroup[] = [];
    for (const [group, { idlePosition, awaited }] of this.#paused) {
      if (awaited === undefined && idlePosition.leader === peer.id)
        all.push({ group, term: idlePosition.term });
    }
    all.sort((left, right) => left.group - right.group);
    const { payloadBytesMax } = this.#parts.transport;
    const groupsMax = Math.min(rollCallGroupsMax, Math.floor(payloadBytesMax / rollCallGroupBytes) - 2);
    let from = 0;
    for (let start = 0; start === 0 || start < all.length; start += groupsMax) {
      const groups = all.slice(start, start + groupsMax);
      const isLast = start + groupsMax >= all.length;
      const through = isLast ? 0xffff_ffff : (groups.at(-1)?.group ?? 0);
      this.#outbox.add(peer.id, { type: 'rollCall', from, through, groups });
      from = through + 1;
    }
  }

  /** Processes the list of groups that are quiescent on a member's host and led by this node. */
  #handleRollCall(peer: NodeId, from: GroupId, through: GroupId, groups: readonly QuiescentGroup[]): void {
    const termOf = new Map<GroupId, Term>();
    for (const { group, term } of groups) {
      termOf.set(group, term);
      const own = this.#paused.get(group);
      const isKnown = own?.idlePosition.leader === this.#parts.id && own.idlePosition.term === term;
      if (!isKnown) this.#outbox.add(peer, { type: 'wake', group });
    }
    for (const [group, pause] of this.#paused) {
      const isInRange = group >= from && group <= through && pause.others.includes(peer);
      if (isInRange && pause.awaited === undefined && termOf.get(group) !== pause.idlePosition.term)
        this.#wake(pause, `the group is not quiescent on ${peer}`);
    }
  }

  #handlePeerLoss(peer: PeerHost, reason: string): void {
    for (const pause of this.#paused.values()) {
      const { idlePosition, others, awaited } = pause;
      if (idlePosition.leader === peer.id) this.#wake(pause, reason, peer.id);
      else if (others.includes(peer.id) && (awaited !== undefined || !this.#hasQuorum(idlePosition)))
        this.#wake(pause, reason);
    }
  }

  /**
   * Returns whether the leader can reach a quorum, as far as its host knows. A leader without a quorum must get ticks,
   * so that it steps down.
   */
  #hasQuorum({ membership }: IdlePosition): boolean {
    const isReachable = (id: NodeId) => id === this.#parts.id || this.#peer(id).isAlive;
    return new MajorityQuorum(membership).voteResult(isReachable) === 'won';
  }

  #pause(replica: PausableReplica, idlePosition: IdlePosition, others: readonly NodeId[]): Pause {
    const pause: Pause = { replica, idlePosition, others, awaited: new Set(others), ticks: 0 };
    this.#paused.set(replica.group, pause);
    this.#offering.add(pause);
    this.#parts.setTicking(replica.group, false);
    replica.setQuiescence('offering');
    return pause;
  }

  #becomeQuiescent(pause: Pause): void {
    const { replica, idlePosition, others } = pause;
    pause.awaited = undefined;
    this.#offering.delete(pause);
    replica.setQuiescence('quiescent');
    if (idlePosition.leader !== this.#parts.id)
      this.#peer(idlePosition.leader).followed.add(replica.group, idlePosition.term);
    for (const peer of others) this.#peer(peer).led.add(replica.group, idlePosition.term);
    const { leader, term, index } = idlePosition;
    this.#parts.events.emit(replica.group, { type: 'quiesced', leader, at: { index, term } });
  }

  #wake(pause: Pause, reason: string, causedBy?: NodeId): void {
    const { replica, idlePosition, awaited } = pause;
    this.#forget(pause);
    replica.setQuiescence('active');
    this.#parts.setTicking(replica.group, true);
    if (awaited === undefined) this.#parts.events.emit(replica.group, { type: 'unquiesced', reason });
    // A leader wakes the other members by its heartbeats. A follower must wake its leader explicitly, because without
    // heartbeats the follower would start an election.
    if (idlePosition.leader === this.#parts.id || idlePosition.leader === causedBy) return;
    this.#outbox.add(idlePosition.leader, { type: 'wake', group: replica.group });
    this.#schedule();
  }

  #forget(pause: Pause): void {
    const { replica, idlePosition, others, awaited } = pause;
    this.#paused.delete(replica.group);
    this.#offering.delete(pause);
    if (awaited !== undefined) return;
    if (idlePosition.leader !== this.#parts.id)
      this.#peer(idlePosition.leader).followed.remove(replica.group, idlePosition.term);
    for (const peer of others) this.#peer(peer).led.remove(replica.group, idlePosition.term);
  }

  #peer(id: NodeId): PeerHost {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = new PeerHost(id);
      this.#peers.set(id, peer);
    }
    return peer;
  }
}
