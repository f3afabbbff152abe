/** The timers of a machine. They are part of the replicated data, and fire on the leader. */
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
  /** Present once the timer was postponed: the number of times that it has stopped a leader. */
  readonly stops?: number;
}

interface Due {
  readonly atMs: number;
  readonly id: string;
}

/** A draft of the replicated data. */
interface TimerData {
  readonly uptimeMs: number;
  readonly timers: Map<string, TimerRecord>;
}

/** Delays of a timer whose handler threw, and of one that is postponed, in milliseconds. Both double each time. */
const retryMs = 100;
const retryMsMax = 10_000;
const postponedMs = 30_000;
const postponedMsMax = 60 * 60_000;

/**
 * The timers of one working view. They fire by due time, then in the order in which they were started. The entries of
 * cancelled and restarted timers stay in the heap until they reach its top, or make up more than half of it.
 */
export class Timers {
  #heap = new Timetable<Due>();
  /** The current entry of each timer, in the order in which they were started. */
  readonly #current = new Map<string, Due>();

  constructor(committed: ReadonlyMap<string, TimerRecord>) {
    for (const [id, { dueMs }] of committed) this.#plan(id, dueMs);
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

  /** Starts a timer again that has stopped a leader this many times. */
  postpone(data: TimerData, id: string, timer: TimerRecord, stops: number): void {
    const dueMs = data.uptimeMs + Math.min(postponedMs * 2 ** stops, postponedMsMax);
    this.set(data, id, { ...timer, dueMs, stops });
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
