/**
 * The known members, and the rules by which updates change them (SWIM §4.2). The state of a member only moves upwards:
 * to a higher incarnation or, within the same incarnation, in the order alive, suspect, dead, left. So all members that
 * receive the same updates agree, in whatever order they receive them.
 */
import type { NodeId } from '@synod/core';
import type { GossipQueue } from './gossip-queue.js';
import type { LocalHealth } from './local-health.js';
import { incarnationMax, type MemberState, type MemberUpdate, overrides } from './messages.js';
import type { ProbeOrder } from './probe-order.js';
import { Suspicion, suspicionTimeout } from './suspicion.js';
import type { SwimEvent } from './swim-events.js';
import type { SwimSettings } from './swim-options.js';

/** State of another member. */
export interface MemberRecord {
  readonly id: NodeId;
  address: string;
  state: MemberState;
  incarnation: number;
  /** The member that reported the state. */
  by: NodeId;
  sinceMs: number;
  /** Members that raised a suspicion against this incarnation. */
  accusers: NodeId[];
}

/**
 * Maximum number of accusers (members that raised a suspicion) stored per member, so that a peer cannot exhaust this
 * member's memory.
 */
const accusersMax = 16;

/** Other parts of the member that the table updates. */
export interface MemberTableContext {
  readonly order: ProbeOrder;
  readonly gossip: GossipQueue;
  readonly health: LocalHealth;
  readonly events: SwimEvent[];
}

/** All known members and current suspicions. */
export class MemberTable {
  readonly #settings: SwimSettings;
  readonly #order: ProbeOrder;
  readonly #gossip: GossipQueue;
  readonly #health: LocalHealth;
  readonly #events: SwimEvent[];
  readonly #records = new Map<NodeId, MemberRecord>();
  readonly #suspicions = new Map<NodeId, Suspicion>();
  /** Members that died or left, oldest first. They are removed in this order. */
  readonly #gone = new Set<NodeId>();
  #incarnation: number;
  #hasLeft = false;
  #refused = 0;

  constructor(settings: SwimSettings, { order, gossip, health, events }: MemberTableContext) {
    this.#settings = settings;
    this.#order = order;
    this.#gossip = gossip;
    this.#health = health;
    this.#events = events;
    this.#incarnation = settings.incarnation;
    gossip.put(this.self());
    for (const { id, address } of settings.knownMembers) this.#addKnown(id, address);
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  get refused(): number {
    return this.#refused;
  }

  /** Number of members that have neither died nor left, including this one. */
  get liveCount(): number {
    return this.#order.ids.length + 1;
  }

  get(id: NodeId): MemberRecord | undefined {
    return this.#records.get(id);
  }

  records(): IterableIterator<MemberRecord> {
    return this.#records.values();
  }

  /** Returns the update in which this member announces its own state. */
  self(): MemberUpdate {
    const { id, address } = this.#settings;
    return { id, address, state: this.#hasLeft ? 'left' : 'alive', incarnation: this.#incarnation, by: id };
  }

  /** Returns when the next suspicion expires or the next dead member can be removed. */
  wakeAtMs(): number {
    let wakeAtMs = Number.POSITIVE_INFINITY;
    for (const { untilMs } of this.#suspicions.values()) wakeAtMs = Math.min(wakeAtMs, untilMs);
    for (const id of this.#gone) {
      const sinceMs = this.#records.get(id)?.sinceMs ?? wakeAtMs;
      return Math.min(wakeAtMs, sinceMs + this.#settings.deadRetentionMs);
    }
    return wakeAtMs;
  }

  /**
   * Applies an update, and queues it for gossip if it changed something.
   *
   * @param update - The update.
   * @param nowMs - The current time.
   * @param isJoining - Whether the update answers this member's own request to join. Such an update need not be
   *   gossiped. If it reports this member as suspect or dead, the report refers to the time before this member
   *   restarted.
   */
  merge(update: MemberUpdate, nowMs: number, isJoining = false): void {
    if (update.id === this.#settings.id) {
      this.#refute(update, isJoining);
      return;
    }
    const known = this.#records.get(update.id);
    if (known === undefined) this.#addUnknown(update, nowMs, isJoining);
    else if (overrides(update, known)) this.#change(known, update, nowMs);
    else if (update.state === 'suspect' && update.incarnation === known.incarnation)
      this.#confirm(known, update);
    else if (isGone(known.state) && overrides(known, update)) this.#repeatGossip(known);
  }

  /** Suspects another member, because it did not answer this member's own probe. */
  accuse(id: NodeId, nowMs: number): void {
    const known = this.#records.get(id);
    if (known === undefined) return;
    const { address, incarnation } = known;
    const state = this.#settings.suspicionMultiplier === 0 ? 'dead' : 'suspect';
    this.merge({ id, address, state, incarnation, by: this.#settings.id }, nowMs);
  }

  /**
   * Declares a suspected member dead when its suspicion timeout has expired, and removes members that died or left long
   * ago.
   */
  expire(nowMs: number): void {
    for (const [id, suspicion] of this.#suspicions) {
      const known = this.#records.get(id);
      if (known === undefined || nowMs < suspicion.untilMs) continue;
      const { address, incarnation } = known;
      this.merge({ id, address, state: 'dead', incarnation, by: this.#settings.id }, nowMs);
    }
    for (const id of this.#gone) {
      const sinceMs = this.#records.get(id)?.sinceMs ?? nowMs;
      if (nowMs - sinceMs < this.#settings.deadRetentionMs) break;
      this.#gone.delete(id);
      this.#records.delete(id);
      this.#events.push({ type: 'reclaimed', member: id });
    }
  }

  /** Extends every suspicion by the length of a pause of this process. */
  extendSuspicions(ms: number): void {
    for (const suspicion of this.#suspicions.values()) suspicion.extend(ms);
  }

  /** Marks this member as having left, and queues the update. */
  leave(): void {
    this.#hasLeft = true;
    this.#gossip.put(this.self());
  }

  /**
   * Handles an update about this member. If the update differs from this member's own state, the member refutes the
   * update with a higher incarnation.
   */
  #refute({ state, incarnation, address, by }: MemberUpdate, isJoining: boolean): void {
    if (this.#hasLeft || incarnation < this.#incarnation) return;
    const isOwn =
      state === 'alive' && incarnation === this.#incarnation && address === this.#settings.address;
    if (isOwn || incarnation >= incarnationMax) return;
    this.#incarnation = incarnation + 1;
    this.#gossip.put(this.self());
    if (!isJoining && (state === 'suspect' || state === 'dead'))
      this.#health.change(1, `${by} considers this member ${state}, because its answers were late`);
    this.#events.push({ type: 'accused', by, as: state, incarnation: this.#incarnation });
  }

  /**
   * Queues the update about a dead or departed member again, because some peer still reports that member as alive.
   */
  #repeatGossip({ id, address, state, incarnation, by }: MemberRecord): void {
    if (!this.#gossip.has(id)) this.#gossip.put({ id, address, state, incarnation, by });
  }

  /** Adds a member from the configuration. */
  #addKnown(id: NodeId, address: string): void {
    if (id === this.#settings.id || this.#records.has(id)) return;
    this.#records.set(id, { id, address, state: 'alive', incarnation: 0, by: id, sinceMs: 0, accusers: [] });
    this.#order.add(id);
  }

  /**
   * Adds a new member. Ignores unknown members that are dead or have left: otherwise gossip would keep re-adding their
   * records after they were removed.
   */
  #addUnknown(update: MemberUpdate, nowMs: number, isJoining: boolean): void {
    const { id, address, state, incarnation, by } = update;
    if (isGone(state)) return;
    if (this.#records.size >= this.#settings.membersMax) {
      this.#refused++;
      return;
    }
    const record: MemberRecord = { id, address, state, incarnation, by, sinceMs: nowMs, accusers: [] };
    this.#records.set(id, record);
    this.#order.add(id);
    this.#events.push({ type: 'joined', member: id, incarnation, address });
    if (state === 'suspect') this.#suspect(record, update, nowMs);
    if (!isJoining) this.#gossip.put(update);
  }

  #change(record: MemberRecord, update: MemberUpdate, nowMs: number): void {
    const { state: before } = record;
    const isGoneNow = isGone(update.state);
    if (update.incarnation > record.incarnation) record.accusers = [];
    record.incarnation = update.incarnation;
    record.address = update.address;
    record.state = update.state;
    record.by = update.by;
    this.#suspicions.delete(record.id);
    if (update.state !== before) record.sinceMs = nowMs;
    if (isGoneNow !== isGone(before)) this.#updatePresence(record.id, !isGoneNow);
    this.#emitChange(record, update, before, nowMs);
    this.#gossip.put(update);
  }

  #updatePresence(id: NodeId, isPresent: boolean): void {
    if (isPresent) {
      this.#gone.delete(id);
      this.#order.add(id);
    } else {
      this.#gone.add(id);
      this.#order.remove(id);
    }
  }

  #emitChange(record: MemberRecord, update: MemberUpdate, before: MemberState, nowMs: number): void {
    const { id, incarnation, by } = update;
    if (isGone(before) && !isGone(update.state))
      this.#events.push({ type: 'returned', member: id, incarnation, from: before });
    switch (update.state) {
      case 'alive':
        if (before === 'suspect') this.#events.push({ type: 'refuted', member: id, incarnation });
        break;
      case 'suspect':
        this.#suspect(record, update, nowMs);
        break;
      case 'dead': {
        const accusers = [...record.accusers];
        const isOwn = by === this.#settings.id;
        const reason = isOwn ? reasonOfDeath(accusers) : `reported by ${by}`;
        this.#events.push({ type: 'died', member: id, incarnation, by, accusers, reason });
        break;
      }
      case 'left':
        this.#events.push({ type: 'left', member: id, incarnation });
        break;
    }
  }

  #suspect(record: MemberRecord, { id, incarnation, by }: MemberUpdate, nowMs: number): void {
    const timeout = suspicionTimeout(this.liveCount, this.#settings);
    this.#suspicions.set(id, new Suspicion(by, nowMs, timeout));
    record.accusers.push(by);
    const reason =
      by === this.#settings.id
        ? 'it answered neither direct nor indirect pings'
        : `${by} reports that it does not answer`;
    this.#events.push({ type: 'suspected', member: id, incarnation, by, reason });
  }

  #confirm(record: MemberRecord, update: MemberUpdate): void {
    const { id, by } = update;
    if (record.state !== 'suspect' || record.accusers.includes(by)) return;
    if (record.accusers.length < accusersMax) record.accusers.push(by);
    if (!this.#suspicions.get(id)?.confirm(by)) return;
    this.#events.push({ type: 'confirmed', member: id, by });
    this.#gossip.put(update);
  }
}

function isGone(state: MemberState): boolean {
  return state === 'dead' || state === 'left';
}

function reasonOfDeath(accusers: readonly NodeId[]): string {
  if (accusers.length === 0) return 'it did not answer, and the suspicion timeout is 0';
  return `it did not refute the suspicion by ${accusers.join(', ')} in time`;
}
