/**
 * Simulates a SWIM group in virtual time. The network delays and loses datagrams, and members crash, pause, leave and
 * return. All random choices derive from one seed: the same seed gives exactly the same run.
 */
import { InvalidArgumentError, type NodeId, Random } from '@synod/core';
import { Timetable } from '@synod/core/memory';
import { decodeSwimMessage, encodeSwimMessage } from '../swim/codec.js';
import type { SwimMessage } from '../swim/messages.js';
import type { SwimEffects, SwimEvent, SwimInput, SwimSend } from '../swim/swim-events.js';
import { SwimMember } from '../swim/swim-member.js';
import type { SwimOptions } from '../swim/swim-options.js';

/** The network of a simulated group. */
export interface SimulatedNetwork {
  /** Minimum delay of a datagram, in milliseconds. Default 1. */
  readonly leastMs?: number;
  /** Maximum delay of a datagram, in milliseconds. Delays are uniformly distributed. Default 5. */
  readonly mostMs?: number;
  /** Fraction of datagrams that are lost, 0 to 1. Default 0. */
  readonly loss?: number;
}

/** Options of a simulated group. */
export interface SimulatedGroupOptions {
  /** The same seed gives the same run. */
  readonly seed: number | string;
  /** Number of initial members: `m1`, `m2` and so on. They know each other. */
  readonly members: number;
  /** Delays and losses. */
  readonly network?: SimulatedNetwork;
  /** Settings of every member. */
  readonly swim?: Omit<SwimOptions, 'id' | 'address' | 'random' | 'knownMembers'>;
  /** Called with every event of every member. */
  readonly onEvent?: (member: NodeId, event: SwimEvent, atMs: number) => void;
  /** Called with every datagram when it is sent. */
  readonly onDatagram?: (from: NodeId, to: NodeId, bytes: Uint8Array, atMs: number) => void;
}

/** A scheduled event of a member or of the network. */
type Planned =
  | { readonly type: 'wake'; readonly running: RunningMember }
  | { readonly type: 'releaseMessages'; readonly running: RunningMember }
  | { readonly type: 'deliver'; readonly to: NodeId; readonly from: NodeId; readonly bytes: Uint8Array };

/** One run of a member, from its start to its crash. */
interface RunningMember {
  readonly id: NodeId;
  readonly member: SwimMember;
  wakeAtMs: number;
  /** Time until which the member is paused. Messages that arrive meanwhile are queued. */
  pausedUntilMs: number;
  pausedMs: number;
  reportsPause: boolean;
  /** Time until which the member's incoming and outgoing messages are held back. Its timers keep running. */
  delayedUntilMs: number;
  /** Outgoing messages that are being held back. */
  readonly unsent: SwimSend[];
  readonly waiting: { readonly from: NodeId; readonly bytes: Uint8Array }[];
}

/** A simulated group in virtual time. */
export class SimulatedGroup {
  readonly #options: SimulatedGroupOptions;
  readonly #random: Random;
  readonly #timetable = new Timetable<Planned>();
  readonly #running = new Map<NodeId, RunningMember>();
  /** Links that drop every datagram. Each key is the sender's id and the receiver's id, separated by a space. */
  readonly #cut = new Set<string>();
  #started = 0;
  #nowMs = 0;
  #loss: number;
  readonly #sent = new Map<SwimMessage['type'], number>();
  #bytesSent = 0;

  /**
   * @param options - Seed, size and other settings.
   * @throws InvalidArgumentError when a SWIM setting is invalid.
   */
  constructor(options: SimulatedGroupOptions) {
    this.#options = options;
    this.#random = new Random(`${options.seed}/network`);
    this.#loss = options.network?.loss ?? 0;
    const ids = Array.from({ length: options.members }, (_, position) => `m${position + 1}`);
    const knownMembers = ids.map((id) => ({ id, address: addressOf(id) }));
    for (const id of ids) this.#create(id, knownMembers);
  }

  /** Virtual time in milliseconds. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Running members, including paused ones. */
  get running(): readonly NodeId[] {
    return [...this.#running.keys()];
  }

  /** Number of datagrams sent so far, by type. */
  get sent(): ReadonlyMap<SwimMessage['type'], number> {
    return this.#sent;
  }

  /** Number of bytes sent so far. */
  get bytesSent(): number {
    return this.#bytesSent;
  }

  /**
   * Returns the running member with an id.
   *
   * @param id - Its id.
   * @throws InvalidArgumentError when there is none.
   */
  member(id: NodeId): SwimMember {
    return this.#runningMember(id).member;
  }

  /**
   * Starts a member, for the first time or after a crash. It has no earlier state, and joins through other members.
   *
   * @param id - Its id.
   * @param through - Members to which it sends its join request.
   */
  start(id: NodeId, through: readonly NodeId[]): void {
    if (this.#running.has(id)) throw new InvalidArgumentError(`${id} is already running: crash it first`);
    const running = this.#create(id, []);
    this.#step(running, { type: 'join', now: this.#nowMs, addresses: through.map(addressOf) });
  }

  /**
   * Stops a member without notifying the others.
   *
   * @param id - Its id.
   */
  crash(id: NodeId): void {
    this.#running.delete(id);
  }

  /**
   * Makes a member leave the group, then stops the member.
   *
   * @param id - Its id.
   */
  leave(id: NodeId): void {
    this.#step(this.#runningMember(id), { type: 'leave', now: this.#nowMs });
    this.#running.delete(id);
  }

  /**
   * Pauses a member, like a process that gets no processor time. Incoming messages are queued. When the member
   * continues, its timers run before it handles the queued messages.
   *
   * @param id - Its id.
   * @param ms - Duration in milliseconds.
   * @param isReported - Whether the next tick of the member reports the pause as `pausedMs`.
   */
  pause(id: NodeId, ms: number, isReported = false): void {
    const running = this.#runningMember(id);
    running.pausedUntilMs = this.#nowMs + ms;
    running.pausedMs = ms;
    running.reportsPause = isReported;
    running.wakeAtMs = running.pausedUntilMs;
    this.#timetable.put(running.wakeAtMs, { type: 'wake', running });
  }

  /**
   * Delays a member's incoming and outgoing messages while its timers run, as in the experiments of the Lifeguard paper
   * (§V).
   *
   * @param id - Its id.
   * @param ms - Duration in milliseconds.
   */
  delayMessages(id: NodeId, ms: number): void {
    const running = this.#runningMember(id);
    running.delayedUntilMs = this.#nowMs + ms;
    this.#timetable.put(running.delayedUntilMs, { type: 'releaseMessages', running });
  }

  /**
   * Drops all datagrams from one member to another.
   *
   * @param from - The sender.
   * @param to - The receiver.
   */
  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(`${from} ${to}`);
  }

  /** Restores all links. */
  heal(): void {
    this.#cut.clear();
  }

  /** Ends the random loss of datagrams. */
  stopLoss(): void {
    this.#loss = 0;
  }

  /**
   * Runs the simulation for some time.
   *
   * @param ms - Virtual time in milliseconds.
   */
  run(ms: number): void {
    const endMs = this.#nowMs + ms;
    while (this.#timetable.nextAt <= endMs) {
      this.#nowMs = this.#timetable.nextAt;
      const planned = this.#timetable.take();
      if (planned?.type === 'wake') this.#wake(planned.running);
      else if (planned?.type === 'releaseMessages') this.#releaseMessages(planned.running);
      else if (planned?.type === 'deliver') this.#deliver(planned);
    }
    this.#nowMs = endMs;
  }

  #runningMember(id: NodeId): RunningMember {
    const running = this.#running.get(id);
    if (running === undefined) throw new InvalidArgumentError(`${id} is not running`);
    return running;
  }

  #create(id: NodeId, knownMembers: SwimOptions['knownMembers'] & object): RunningMember {
    const random = new Random(`${this.#options.seed}/${id}/${this.#started++}`);
    const options = { ...this.#options.swim, id, address: addressOf(id), random, knownMembers };
    const member = new SwimMember(options, this.#nowMs);
    const running: RunningMember = {
      id,
      member,
      wakeAtMs: Number.POSITIVE_INFINITY,
      pausedUntilMs: 0,
      pausedMs: 0,
      reportsPause: false,
      delayedUntilMs: 0,
      unsent: [],
      waiting: [],
    };
    this.#running.set(id, running);
    this.#planWake(running);
    return running;
  }

  #wake(running: RunningMember): void {
    if (
      this.#running.get(running.id) !== running ||
      running.wakeAtMs !== this.#nowMs ||
      this.#nowMs < running.pausedUntilMs
    )
      return;
    const { pausedMs, reportsPause } = running;
    running.pausedMs = 0;
    running.wakeAtMs = Number.POSITIVE_INFINITY;
    const pause = reportsPause && pausedMs > 0 ? { pausedMs } : {};
    this.#step(running, { type: 'tick', now: this.#nowMs, ...pause });
    if (this.#nowMs >= running.delayedUntilMs) this.#receiveWaiting(running);
  }

  #releaseMessages(running: RunningMember): void {
    if (this.#running.get(running.id) !== running || this.#nowMs < running.delayedUntilMs) return;
    for (const send of running.unsent.splice(0)) this.#send(running.id, send);
    if (this.#nowMs >= running.pausedUntilMs) this.#receiveWaiting(running);
  }

  #receiveWaiting(running: RunningMember): void {
    for (const { from, bytes } of running.waiting.splice(0)) this.#receive(running, from, bytes);
  }

  #deliver({ from, to, bytes }: Extract<Planned, { type: 'deliver' }>): void {
    const running = this.#running.get(to);
    if (running === undefined) return;
    const isDelayed = this.#nowMs < Math.max(running.pausedUntilMs, running.delayedUntilMs);
    if (isDelayed || running.waiting.length > 0) running.waiting.push({ from, bytes });
    else this.#receive(running, from, bytes);
  }

  #receive(running: RunningMember, from: NodeId, bytes: Uint8Array): void {
    const message = decodeSwimMessage(bytes);
    this.#step(running, { type: 'receive', now: this.#nowMs, message, address: addressOf(from) });
  }

  #step(running: RunningMember, input: SwimInput): void {
    this.#execute(running, running.member.step(input));
    this.#planWake(running);
  }

  #execute(running: RunningMember, { send, events }: SwimEffects): void {
    for (const event of events) this.#options.onEvent?.(running.id, event, this.#nowMs);
    for (const one of send) {
      if (this.#nowMs < running.delayedUntilMs) running.unsent.push(one);
      else this.#send(running.id, one);
    }
  }

  #send(from: NodeId, { address, message }: SwimSend): void {
    const to = idAt(address);
    const bytes = encodeSwimMessage(message);
    this.#sent.set(message.type, (this.#sent.get(message.type) ?? 0) + 1);
    this.#bytesSent += bytes.length;
    this.#options.onDatagram?.(from, to, bytes, this.#nowMs);
    const { leastMs = 1, mostMs = 5 } = this.#options.network ?? {};
    const latencyMs = leastMs + this.#random.float() * (mostMs - leastMs);
    const isLost = this.#random.chance(this.#loss) || this.#cut.has(`${from} ${to}`);
    if (!isLost) this.#timetable.put(this.#nowMs + latencyMs, { type: 'deliver', from, to, bytes });
  }

  #planWake(running: RunningMember): void {
    if (this.#nowMs < running.pausedUntilMs) return;
    const wakeAtMs = Math.max(this.#nowMs, running.member.wakeAtMs());
    if (wakeAtMs === running.wakeAtMs || wakeAtMs === Number.POSITIVE_INFINITY) return;
    running.wakeAtMs = wakeAtMs;
    this.#timetable.put(wakeAtMs, { type: 'wake', running });
  }
}

function addressOf(id: NodeId): string {
  return `${id}:7946`;
}

function idAt(address: string): NodeId {
  return address.slice(0, address.indexOf(':'));
}
