/**
 * The timers of a machine. They are part of the replicated data, and fire on the leader.
 *
 * A timer has no caller who gives up, so one that blocks or crashes its leader would do the same to each successor. A
 * leader therefore commits an attempt before it fires timers that its predecessor may have fired. A successor that finds
 * the attempt postpones them. After that, each has attempts of its own, so that only the faulty one keeps backing off.
 */
import { Timetable } from '@synod/core/memory';
import { encode } from '../state/codec.js';
import { copyPlain } from '../state/plain-data.js';

/** A timer that waits. */
export interface TimerRecord {
  readonly name: string;
  readonly input: unknown;
  readonly dueMs: number;
  /** Number of times in a row that the handler has thrown or was missing. */
  readonly failures: number;
  /** Present once the timer was postponed: the number of leaders that were lost during its attempts. */
  readonly losses?: number;
}

/** The timers that a leader is firing: one that has losses, or all without losses that are due by some uptime. */
type Attempt = { readonly id: string } | { readonly dueMs: number };

interface Due {
  readonly atMs: number;
  readonly id: string;
}

/** The timers in the replicated data. The leader changes them through a draft. */
export interface TimerData {
  readonly uptimeMs: number;
  readonly timers: Map<string, TimerRecord>;
  timerAttempt?: Attempt | undefined;
}

/** Delay of a timer whose handler threw, in milliseconds. It doubles each time. */
const retryMs = 100;
const retryMsMax = 10_000;
/** Delay after the first lost attempt, which may be a coincidence, and after later ones, where it doubles. In milliseconds. */
const firstBackoffMs = 1000;
const backoffMs = 15_000;
const backoffMsMax = 10 * 60_000;
/** Longest delay of the other timers with the same handler, which may have the same fault. In milliseconds. */
const siblingBackoffMsMax = 10_000;
/** An earlier leader may have fired the timers that are due this soon after its last entry, in milliseconds. */
const inheritedMs = 2000;

/**
 * The timers of one working view. They fire by due time, then in the order in which they were started. The entries of
 * cancelled and restarted timers stay in the heap until they reach its top, or make up more than half of it.
 */
export class Timers {
  #heap = new Timetable<Due>();
  /** The current entry of each timer, in the order in which they were started. */
  readonly #current = new Map<string, Due>();
  /** Uptime up to which an earlier leader may have fired timers. */
  readonly #inheritedUntilMs: number;
  /** The timers of an attempt that an earlier leader has not ended. */
  readonly #lost: string[] = [];

  /** @param isNew - Whether the cluster has had no leader before. */
  constructor(committed: TimerData, isNew: boolean) {
    this.#inheritedUntilMs = isNew ? Number.NEGATIVE_INFINITY : committed.uptimeMs + inheritedMs;
    for (const [id, timer] of committed.timers) {
      this.#plan(id, timer.dueMs);
      if (covers(committed.timerAttempt, id, timer)) this.#lost.push(id);
    }
  }

  /** Uptime at which the next timer fires; `undefined` if none is waiting. */
  get nextMs(): number | undefined {
    return this.#next()?.atMs;
  }

  /** Returns the id and a copy of the next timer, if it is due. */
  due(data: TimerData): readonly [id: string, timer: TimerRecord] | undefined {
    const next = this.#next();
    if (next === undefined || next.atMs > data.uptimeMs) return undefined;
    return [next.id, copyPlain(data.timers.get(next.id), 'the timer', -1) as TimerRecord];
  }

  /** Starts a timer. Without a record, cancels it. */
  set({ timers }: TimerData, id: string, timer: TimerRecord | undefined): void {
    // Deleted first, so that the order of the map is the order in which the timers were started.
    timers.delete(id);
    this.#current.delete(id);
    if (timer === undefined) return;
    timers.set(id, timer);
    this.#plan(id, timer.dueMs);
  }

  /** Starts a timer again that has failed. */
  retry(data: TimerData, id: string, { name, input, failures }: TimerRecord): void {
    const dueMs = data.uptimeMs + Math.min(retryMs * 2 ** failures, retryMsMax);
    this.set(data, id, { name, input, dueMs, failures: failures + 1 });
  }

  /** Begins or ends an attempt, if the next timer needs that. The change must be committed before any handler runs. */
  changeAttempt(data: TimerData, due: ReturnType<Timers['due']>): boolean {
    const { timerAttempt, uptimeMs } = data;
    if (due !== undefined) {
      const [id, timer] = due;
      if (covers(timerAttempt, id, timer)) return false;
      if (timer.losses !== undefined || timer.dueMs <= this.#inheritedUntilMs) {
        data.timerAttempt = timer.losses ? { id } : { dueMs: uptimeMs };
        return true;
      }
    }
    if (timerAttempt === undefined) return false;
    data.timerAttempt = undefined;
    return true;
  }

  /** Postpones the timers during whose attempt a leader was lost. Returns the delay for each name, in milliseconds. */
  postponeLost(data: TimerData): ReadonlyMap<string, number> {
    const delays = new Map<string, number>();
    if (this.#lost.length === 0) return delays;
    const lost = new Set(this.#lost.splice(0));
    const { uptimeMs } = data;
    const soon = [...this.#current.values()].filter(({ atMs }) => atMs < uptimeMs + siblingBackoffMsMax);
    // The lost timers are the first, and timers with the same delay keep their order.
    for (const { id } of soon.sort((one, other) => one.atMs - other.atMs)) {
      const timer = copyPlain(data.timers.get(id), 'the timer', -1) as TimerRecord;
      const losses = (timer.losses ?? 0) + Number(lost.has(id));
      if (lost.has(id)) delays.set(timer.name, backoffMsOf(losses));
      const delayMs = delays.get(timer.name);
      if (delayMs === undefined) continue;
      const dueMs = uptimeMs + (lost.has(id) ? delayMs : Math.min(delayMs, siblingBackoffMsMax));
      if (dueMs > timer.dueMs) this.set(data, id, { ...timer, dueMs, losses });
    }
    data.timerAttempt = undefined;
    return delays;
  }

  #plan(id: string, atMs: number): void {
    const due = { atMs, id };
    this.#current.set(id, due);
    this.#heap.put(atMs, due);
    if (this.#heap.size <= 2 * this.#current.size + 64) return;
    this.#heap = new Timetable();
    for (const each of this.#current.values()) this.#heap.put(each.atMs, each);
  }

  #next(): Due | undefined {
    const heap = this.#heap;
    while (heap.next !== undefined && this.#current.get(heap.next.id) !== heap.next) heap.take();
    return heap.next;
  }
}

function covers(attempt: Attempt | undefined, id: string, timer: TimerRecord): boolean {
  if (attempt === undefined) return false;
  return 'id' in attempt ? attempt.id === id : !timer.losses && timer.dueMs <= attempt.dueMs;
}

function backoffMsOf(losses: number): number {
  return losses === 1 ? firstBackoffMs : Math.min(backoffMs * 2 ** (losses - 2), backoffMsMax);
}

/** Returns the id of a timer. */
export function timerId(name: string, input: unknown): string {
  // The quotation mark alone is the encoding of a number.
  if (typeof input === 'string' && input !== '') return `${name} "${input}`;
  return `${name} ${Buffer.from(encode(withSortedKeys(input))).toString('latin1')}`;
}

/** Makes `{ a, b }` and `{ b, a }` the same input. */
function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype)
    return value;
  return Object.fromEntries(
    Object.keys(value)
      .sort()
      .map((name) => [name, withSortedKeys(Reflect.get(value, name))]),
  );
}
