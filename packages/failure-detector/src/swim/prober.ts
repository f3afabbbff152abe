/**
 * Probes one member in each period (SWIM §3.1). It sends a ping; if no answer arrives in time, it asks k other members
 * to ping the target; if there is still no answer at the end of the period, the target is suspected. It also pings
 * members on behalf of others, and sends a nack when the target is silent (Lifeguard §IV-A).
 */
import type { NodeId } from '@synod/core';
import type { LocalHealth } from './local-health.js';
import type { MemberTable } from './member-table.js';
import type { SwimMessage } from './messages.js';
import type { ProbeOrder } from './probe-order.js';
import type { LinkStatus, SwimEvent } from './swim-events.js';
import type { SwimSettings } from './swim-options.js';

/** A message without piggybacked updates. */
export type MessageWithoutUpdates = SwimMessage extends infer Message
  ? Message extends SwimMessage
    ? Omit<Message, 'updates'>
    : never
  : never;

/** Other parts of the member that the prober uses. */
export interface ProberContext {
  readonly order: ProbeOrder;
  readonly table: MemberTable;
  readonly health: LocalHealth;
  readonly events: SwimEvent[];
  /** Sends a message to a member, with piggybacked updates. */
  readonly send: (address: string, message: MessageWithoutUpdates, to: NodeId) => void;
}

interface Probe {
  readonly target: NodeId;
  readonly sequence: number;
  readonly startedAtMs: number;
  /** Time until which a direct answer is awaited. */
  directUntilMs: number;
  untilMs: number;
  /** Members that were asked to ping the target, and whether each sent a nack; `undefined` before any was asked. */
  asked: Map<NodeId, boolean> | undefined;
}

/** A ping on behalf of another member. */
interface Relay {
  readonly origin: NodeId;
  readonly originAddress: string;
  readonly originSequence: number;
  readonly target: NodeId;
  nackAtMs: number;
  untilMs: number;
  nacked: boolean;
}

/** Maximum number of concurrent pings on behalf of others. Further requests get a nack. */
const relaysMax = 256;
/** When a nack is sent, as a fraction of the requester's timeout (Lifeguard §IV-A: 80 %). */
const nackShare = 0.8;

const unknownLink: LinkStatus = { reach: 'unknown', roundTripMs: undefined };

/** Sends this member's probes. Also pings targets on behalf of other members. */
export class Prober {
  readonly #settings: SwimSettings;
  readonly #context: ProberContext;
  readonly #relays = new Map<number, Relay>();
  readonly #links = new Map<NodeId, LinkStatus>();
  #probe: Probe | undefined;
  #nextAtMs = 0;
  #sequence: number;

  constructor(settings: SwimSettings, context: ProberContext, nowMs: number) {
    this.#settings = settings;
    this.#context = context;
    this.#sequence = settings.random.integer(1, 2 ** 31);
    // Start at a random time, so that members that start together do not probe at the same moments.
    this.#nextAtMs = nowMs + settings.random.float() * settings.periodMs;
  }

  /** Returns when the next action is due. */
  wakeAtMs(): number {
    let wakeAtMs = this.#nextAtMs;
    if (this.#probe !== undefined && this.#probe.asked === undefined)
      wakeAtMs = Math.min(wakeAtMs, this.#probe.directUntilMs);
    for (const { nacked, nackAtMs, untilMs } of this.#relays.values())
      wakeAtMs = Math.min(wakeAtMs, nacked ? untilMs : nackAtMs);
    return wakeAtMs;
  }

  link(id: NodeId): LinkStatus {
    return this.#links.get(id) ?? unknownLink;
  }

  /** Deletes the link status of a member that was removed. */
  forget(id: NodeId): void {
    this.#links.delete(id);
  }

  tick(nowMs: number): void {
    this.#nackLate(nowMs);
    const probe = this.#probe;
    if (probe !== undefined && probe.asked === undefined && nowMs >= probe.directUntilMs)
      this.#ask(probe, nowMs);
    else if (probe !== undefined && nowMs >= probe.untilMs) this.#fail(probe, nowMs);
    if (nowMs >= this.#nextAtMs) this.#begin(nowMs);
  }

  /** Extends all waiting times by the length of a pause of this process. */
  extend(ms: number): void {
    this.#nextAtMs += ms;
    if (this.#probe !== undefined) {
      this.#probe.directUntilMs += ms;
      this.#probe.untilMs += ms;
    }
    for (const relay of this.#relays.values()) {
      relay.nackAtMs += ms;
      relay.untilMs += ms;
    }
  }

  #begin(nowMs: number): void {
    const { order, table, health, send } = this.#context;
    const interval = health.stretch(this.#settings.periodMs);
    // Schedule the next probe relative to the planned time, so that delays do not accumulate. If this process is more
    // than a period late, use the current time instead.
    this.#nextAtMs = this.#nextAtMs + interval > nowMs ? this.#nextAtMs + interval : nowMs + interval;
    const target = order.next();
    const record = target === undefined ? undefined : table.get(target);
    if (target === undefined || record === undefined) return;
    const sequence = this.#nextSequence();
    const directUntilMs = nowMs + health.stretch(this.#settings.pingTimeoutMs);
    this.#probe = {
      target,
      sequence,
      startedAtMs: nowMs,
      directUntilMs,
      untilMs: this.#nextAtMs,
      asked: undefined,
    };
    send(record.address, { type: 'ping', from: this.#settings.id, sequence, target }, target);
  }

  #ask(probe: Probe, nowMs: number): void {
    const { order, table, send } = this.#context;
    const { target, sequence } = probe;
    // Give the indirect probes their full time, even if this process sends the requests late.
    probe.untilMs = Math.max(probe.untilMs, nowMs + (probe.untilMs - probe.directUntilMs));
    this.#nextAtMs = Math.max(this.#nextAtMs, probe.untilMs);
    const asked = new Map<NodeId, boolean>();
    probe.asked = asked;
    for (const peer of order.sample(this.#settings.indirectPeers, target)) {
      const record = table.get(peer);
      // Suspected members are asked, too: at worst they do not answer.
      if (record === undefined) continue;
      asked.set(peer, false);
      send(record.address, { type: 'pingRequest', from: this.#settings.id, sequence, target }, peer);
    }
  }

  #fail(probe: Probe, nowMs: number): void {
    const { table, health } = this.#context;
    this.#probe = undefined;
    this.#links.set(probe.target, { reach: 'none', roundTripMs: this.link(probe.target).roundTripMs });
    const silent = [...(probe.asked ?? [])].filter(([, nacked]) => !nacked).map(([peer]) => peer);
    if ((probe.asked?.size ?? 0) === 0)
      health.change(1, `${probe.target} did not answer, and there is no member for an indirect ping`);
    else if (silent.length > 0)
      health.change(
        silent.length,
        `${probe.target} did not answer, and neither did ${silent.join(', ')}, which were asked to ping it`,
      );
    table.accuse(probe.target, nowMs);
  }

  /** Handles an ack. */
  ack({ from, sequence, target }: Extract<SwimMessage, { type: 'ack' }>, nowMs: number): void {
    const probe = this.#probe;
    if (probe?.sequence === sequence && probe.target === target) {
      if (from === target) this.#reached(probe, nowMs);
      else if (probe.asked?.has(from)) this.#reachedThrough(probe, from);
      return;
    }
    const relay = this.#relays.get(sequence);
    if (relay === undefined || relay.target !== from || target !== from) return;
    this.#relays.delete(sequence);
    this.#answer(relay, 'ack');
  }

  /** Handles a nack: the member that was asked to ping is alive, but the target has not answered that member's ping. */
  nack({ from, sequence, target }: Extract<SwimMessage, { type: 'nack' }>): void {
    const probe = this.#probe;
    if (probe?.sequence === sequence && probe.target === target && probe.asked?.has(from))
      probe.asked.set(from, true);
  }

  #reached(probe: Probe, nowMs: number): void {
    const { events, health } = this.#context;
    const wasBroken = this.link(probe.target).reach === 'indirect';
    this.#probe = undefined;
    this.#links.set(probe.target, { reach: 'direct', roundTripMs: nowMs - probe.startedAtMs });
    if (wasBroken) events.push({ type: 'linkRestored', member: probe.target });
    health.change(-1, `${probe.target} answered in time`);
  }

  #reachedThrough(probe: Probe, through: NodeId): void {
    const { events, health } = this.#context;
    const { reach, roundTripMs } = this.link(probe.target);
    this.#probe = undefined;
    this.#links.set(probe.target, { reach: 'indirect', roundTripMs });
    if (reach !== 'indirect') events.push({ type: 'linkBroken', member: probe.target, through });
    health.change(-1, `${probe.target} answered ${through} in time`);
  }

  /**
   * Pings a member on behalf of another. Only known members are pinged, so that nobody can make this member send to an
   * arbitrary address.
   */
  relay(request: Extract<SwimMessage, { type: 'pingRequest' }>, originAddress: string, nowMs: number): void {
    const { table, send } = this.#context;
    const { from: origin, sequence: originSequence, target } = request;
    const record = table.get(target);
    if (record === undefined || this.#relays.size >= relaysMax) {
      const { id } = this.#settings;
      send(originAddress, { type: 'nack', from: id, sequence: originSequence, target }, origin);
      return;
    }
    const sequence = this.#nextSequence();
    const { periodMs, pingTimeoutMs } = this.#settings;
    const waitMs = periodMs - pingTimeoutMs;
    const relay: Relay = {
      origin,
      originAddress,
      originSequence,
      target,
      nackAtMs: nowMs + waitMs * nackShare,
      untilMs: nowMs + periodMs,
      nacked: false,
    };
    this.#relays.set(sequence, relay);
    send(record.address, { type: 'ping', from: this.#settings.id, sequence, target }, target);
  }

  #nackLate(nowMs: number): void {
    for (const [sequence, relay] of this.#relays) {
      if (!relay.nacked && nowMs >= relay.nackAtMs) {
        relay.nacked = true;
        this.#answer(relay, 'nack');
      }
      if (nowMs >= relay.untilMs) this.#relays.delete(sequence);
    }
  }

  #answer({ origin, originAddress, originSequence, target }: Relay, type: 'ack' | 'nack'): void {
    this.#context.send(
      originAddress,
      { type, from: this.#settings.id, sequence: originSequence, target },
      origin,
    );
  }

  #nextSequence(): number {
    this.#sequence = (this.#sequence % Number.MAX_SAFE_INTEGER) + 1;
    return this.#sequence;
  }
}
