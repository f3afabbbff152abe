/**
 * A member of a SWIM group (Das, Gupta and Motivala, DSN 2002) with Lifeguard's extensions (Dadgar, Phillips and
 * Currey, DSN-W 2018): a pure state machine that takes the time and messages, and returns messages and events.
 */
import { MonotonicClock, type NodeId, unreachable } from '@synod/core';
import { parseNumber } from '../phi/phi-options.js';
import { headerBytesMax, updateBytesOf } from './codec.js';
import { GossipQueue } from './gossip-queue.js';
import { LocalHealth } from './local-health.js';
import { MemberTable } from './member-table.js';
import type { MemberUpdate, SwimMessage } from './messages.js';
import { ProbeOrder } from './probe-order.js';
import { type MessageWithoutUpdates, Prober } from './prober.js';
import { decimalLogarithm } from './suspicion.js';
import type { SwimEffects, SwimEvent, SwimInput, SwimSend, SwimStatus } from './swim-events.js';
import { checkMemberAddress, parseSwimOptions, type SwimOptions, type SwimSettings } from './swim-options.js';

/** Maximum number of `sync` requests that are answered in one period, to limit the cost of a flood. */
const syncRepliesMax = 16;

/**
 * A member of a SWIM group. It probes the others, learns who joined, left or died, and refutes suspicions about itself.
 *
 * @remarks Has no clock and no socket. Call `step` with a `tick` at {@link SwimMember.wakeAtMs} and with a `receive`
 *   for each incoming message, and send the returned messages. Equal seeds and inputs give equal outputs.
 *
 * Messages are not authenticated: anyone who can send to a member can declare any other one dead. Authenticate the
 * messages, or use a private network.
 *
 * @example
 * ```ts
 * const [id, address] = ['n1', '10.0.0.1:7946'];
 * const member = new SwimMember({ id, address, random: new Random(id), periodMs: 1000 }, 0);
 * member.step({ type: 'join', now: 0, addresses: ['10.0.0.2:7946'] }).send; // [{ address: '10.0.0.2:7946', message: ... }]
 * ```
 */
export class SwimMember {
  readonly #settings: SwimSettings;
  readonly #clock = new MonotonicClock();
  readonly #order: ProbeOrder;
  readonly #gossip = new GossipQueue();
  readonly #health: LocalHealth;
  readonly #table: MemberTable;
  readonly #prober: Prober;
  #sends: SwimSend[] = [];
  /** Other components hold a reference to this array, so it is emptied in place and never replaced. */
  readonly #events: SwimEvent[] = [];
  #seeds: readonly string[] = [];
  #joinAtMs = Number.POSITIVE_INFINITY;
  /** Until this time, `sync` messages are treated as answers to this member's join request. */
  #joiningUntilMs = Number.NEGATIVE_INFINITY;
  #syncAtMs: number;
  /** Per-period rate limit on replies to `sync` requests and on `sync` requests to unknown senders. */
  #syncBudget = { fromMs: Number.NEGATIVE_INFINITY, syncReplies: 0, syncedWithUnknown: false };

  /**
   * @param options - Identity and settings.
   * @param now - The time in milliseconds.
   * @throws InvalidArgumentError when an option is invalid.
   */
  constructor(options: SwimOptions, now: number) {
    const settings = parseSwimOptions(options);
    const nowMs = this.#clock.at(now);
    const events = this.#events;
    this.#settings = settings;
    this.#order = new ProbeOrder(settings.random);
    this.#health = new LocalHealth(settings.localHealthMax, events);
    const order = this.#order;
    const health = this.#health;
    this.#table = new MemberTable(settings, { order, gossip: this.#gossip, health, events });
    const send = (address: string, message: MessageWithoutUpdates, to: NodeId): void =>
      this.#send(address, message, to);
    this.#prober = new Prober(settings, { order, table: this.#table, health, events, send }, nowMs);
    this.#syncAtMs = nowMs + settings.random.float() * this.#syncEveryMs();
  }

  /** This member. */
  get id(): NodeId {
    return this.#settings.id;
  }

  /** Returns when the next `tick` is due, on the caller's clock; `Infinity` when no timer is set. */
  wakeAtMs(): number {
    if (this.#table.hasLeft) return Number.POSITIVE_INFINITY;
    const parts = [this.#prober.wakeAtMs(), this.#table.wakeAtMs(), this.#joinAtMs, this.#syncAtMs];
    return this.#clock.readingAt(Math.min(...parts));
  }

  /**
   * Handles one input. The state changes only through this method.
   *
   * @param input - The input.
   * @returns Messages to send, and events.
   * @throws InvalidArgumentError when the caller's own numbers or addresses are invalid; never for a message that
   * {@link decodeSwimMessage} returned.
   */
  step(input: SwimInput): SwimEffects {
    const nowMs = this.#clock.at(input.now);
    switch (input.type) {
      case 'tick':
        this.#tick(nowMs, parseNumber(input.pausedMs ?? 0, 'pausedMs', 0));
        break;
      case 'receive':
        this.#receive(input.message, input.address, nowMs);
        break;
      case 'join':
        this.#join(input.addresses, nowMs);
        break;
      case 'leave':
        this.#leave();
        break;
      default:
        unreachable(input);
    }
    for (const event of this.#events) if (event.type === 'reclaimed') this.#prober.forget(event.member);
    const effects = { send: this.#sends, events: this.#events.splice(0) };
    this.#sends = [];
    return effects;
  }

  /** Returns the status of the member and its group. */
  status(): SwimStatus {
    return {
      id: this.#settings.id,
      incarnation: this.#table.incarnation,
      healthScore: this.#health.score,
      left: this.#table.hasLeft,
      members: Array.from(this.#table.records(), ({ id, address, state, incarnation, sinceMs, accusers }) => {
        return {
          id,
          address,
          state,
          incarnation,
          sinceMs,
          accusers: [...accusers],
          link: this.#prober.link(id),
        };
      }),
      gossipWaiting: this.#gossip.length,
      membersRefused: this.#table.refused,
    };
  }

  #tick(nowMs: number, pausedMs: number): void {
    if (this.#table.hasLeft) return;
    if (pausedMs > 0) {
      this.#prober.extend(pausedMs);
      this.#table.extendSuspicions(pausedMs);
      if (pausedMs >= this.#settings.pingTimeoutMs)
        this.#health.change(1, `this process was paused for ${pausedMs} ms`);
    }
    this.#table.expire(nowMs);
    this.#prober.tick(nowMs);
    if (nowMs >= this.#joinAtMs) this.#joinThroughSeeds(nowMs);
    if (nowMs >= this.#syncAtMs) this.#syncWithOne(nowMs);
  }

  #join(addresses: readonly string[], nowMs: number): void {
    for (const address of addresses) checkMemberAddress(address, 'address to join through');
    this.#seeds = addresses.filter((address) => address !== this.#settings.address);
    this.#joinThroughSeeds(nowMs);
  }

  #joinThroughSeeds(nowMs: number): void {
    const isAlone = this.#order.ids.length === 0;
    this.#joinAtMs =
      isAlone && this.#seeds.length > 0 ? nowMs + this.#settings.periodMs : Number.POSITIVE_INFINITY;
    if (isAlone) this.#joiningUntilMs = nowMs + this.#settings.periodMs;
    if (isAlone) for (const address of this.#seeds) this.#sync(address, true);
  }

  /**
   * Exchanges member lists with a random member that has not left. A dead member may be chosen, because it may only
   * have been cut off by a network partition.
   */
  #syncWithOne(nowMs: number): void {
    this.#syncAtMs = nowMs + this.#syncEveryMs();
    const candidates = Array.from(this.#table.records()).filter(({ state }) => state !== 'left');
    if (candidates.length === 0) return;
    const chosen = candidates[this.#settings.random.integer(0, candidates.length)];
    if (chosen !== undefined) this.#sync(chosen.address, true);
  }

  #syncEveryMs(): number {
    return this.#settings.syncEveryMs === 0 ? Number.POSITIVE_INFINITY : this.#settings.syncEveryMs;
  }

  /**
   * Leaves the group. Sends the update directly to as many members as are needed to spread the update to the whole
   * group.
   */
  #leave(): void {
    if (this.#table.hasLeft) return;
    this.#table.leave();
    for (const id of this.#order.sample(this.#transmissions())) {
      const record = this.#table.get(id);
      if (record !== undefined) this.#send(record.address, { type: 'gossip', from: this.#settings.id }, id);
    }
  }

  #receive(message: SwimMessage, address: string | undefined, nowMs: number): void {
    const { from } = message;
    if (address !== undefined) checkMemberAddress(address, 'address of the sender');
    if (from === this.#settings.id || this.#table.hasLeft) return;
    // Merge the updates before answering, so that the answer already contains a refutation.
    const isJoining = message.type === 'sync' && nowMs < this.#joiningUntilMs;
    for (const update of message.updates) this.#table.merge(update, nowMs, isJoining);
    const replyTo = address ?? this.#table.get(from)?.address;
    switch (message.type) {
      case 'ping':
        if (message.target === this.#settings.id && replyTo !== undefined)
          this.#send(replyTo, { ...this.#answerFields(message), type: 'ack' }, from);
        break;
      case 'ack':
        this.#prober.ack(message, nowMs);
        break;
      case 'nack':
        this.#prober.nack(message);
        break;
      case 'pingRequest':
        if (replyTo !== undefined) this.#prober.relay(message, replyTo, nowMs);
        break;
      case 'sync':
        if (message.wantsReply && replyTo !== undefined) this.#answerSync(replyTo, nowMs);
        break;
      case 'gossip':
        break;
      default:
        unreachable(message);
    }
    if (replyTo !== undefined && this.#table.get(from) === undefined) this.#syncWithUnknown(replyTo, nowMs);
  }

  #answerFields({ sequence, target }: Extract<SwimMessage, { type: 'ping' }>) {
    return { from: this.#settings.id, sequence, target };
  }

  #answerSync(address: string, nowMs: number): void {
    if (this.#currentSyncBudget(nowMs).syncReplies >= syncRepliesMax) return;
    this.#syncBudget.syncReplies++;
    this.#sync(address, false);
  }

  /** Sends a `sync` request to an unknown sender, so that the sender announces itself. */
  #syncWithUnknown(address: string, nowMs: number): void {
    if (this.#currentSyncBudget(nowMs).syncedWithUnknown) return;
    this.#syncBudget.syncedWithUnknown = true;
    this.#post(
      { type: 'sync', from: this.#settings.id, wantsReply: true, updates: [this.#table.self()] },
      address,
    );
  }

  #currentSyncBudget(nowMs: number): { readonly syncReplies: number; readonly syncedWithUnknown: boolean } {
    if (nowMs - this.#syncBudget.fromMs >= this.#settings.periodMs)
      this.#syncBudget = { fromMs: nowMs, syncReplies: 0, syncedWithUnknown: false };
    return this.#syncBudget;
  }

  /** Sends all known members, in as many messages as needed. Each message is valid without the others. */
  #sync(address: string, wantsReply: boolean): void {
    let updates: MemberUpdate[] = [this.#table.self()];
    let bytes = updateBytesOf(this.#table.self());
    let requestsReply = wantsReply;
    const post = (): void => {
      this.#post({ type: 'sync', from: this.#settings.id, wantsReply: requestsReply, updates }, address);
      requestsReply = false;
      updates = [];
      bytes = 0;
    };
    for (const { id, address: memberAddress, state, incarnation, by } of this.#table.records()) {
      const update = { id, address: memberAddress, state, incarnation, by };
      const size = updateBytesOf(update);
      if (bytes + size > this.#updateBytesMax()) post();
      updates.push(update);
      bytes += size;
    }
    if (updates.length > 0) post();
  }

  /**
   * Sends a message with piggybacked updates. If the receiver is considered suspect or dead, that update comes first,
   * so that the receiver can refute it (Lifeguard §IV-C).
   */
  #send(address: string, message: MessageWithoutUpdates, to: NodeId): void {
    const accusation = this.#accusationOf(to);
    const bytes = this.#updateBytesMax() - (accusation === undefined ? 0 : updateBytesOf(accusation));
    const updates = this.#gossip.take(bytes, this.#transmissions(), accusation?.id);
    this.#post(
      { ...message, updates: accusation === undefined ? updates : [accusation, ...updates] },
      address,
    );
  }

  #accusationOf(to: NodeId): MemberUpdate | undefined {
    const record = this.#table.get(to);
    if (record === undefined || record.state === 'alive') return undefined;
    if (record.state === 'suspect' && !this.#settings.buddySystem) return undefined;
    const { id, address, state, incarnation, by } = record;
    return { id, address, state, incarnation, by };
  }

  #post(message: SwimMessage, address: string): void {
    this.#sends.push({ address, message });
  }

  #updateBytesMax(): number {
    return this.#settings.messageBytesMax - headerBytesMax;
  }

  /** Returns how many times each update is sent: λ log n (SWIM §4.1). */
  #transmissions(): number {
    const decades = Math.ceil(decimalLogarithm(this.#table.liveCount + 1));
    return this.#settings.retransmitMultiplier * decades;
  }
}
