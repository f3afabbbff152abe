/**
 * Finds work that is asked for and makes no progress: an operation whose calls all fail, or a reader whose input waits.
 * The kind of the error does not matter, because only the application knows which errors it expects.
 *
 * An *operation* is one of a fixed set, such as a method or a command. Its *subject*, such as a prefix of keys or the
 * address of a client, is chosen by the caller. Each subject is counted by itself, so that a working one does not hide
 * a broken one. All calls of an operation are also counted together, for callers that never repeat a subject.
 */
import { describeThrown, describeValue, shorten } from '@synod/core/toolkit';
import type { Stall } from '../documents/explain-documents.js';
import { detailOf } from './occurrences.js';
import { formatDuration, limits } from './quantities.js';

/** Returns the position of a reader's next item, and the position after its newest one; `undefined` if nothing waits. */
export type Backlog = () => readonly [next: number, end: number] | undefined;

/** The failures since the last success. */
interface Streak {
  readonly firstAtMs: number;
  lastAtMs: number;
  longestPauseMs: number;
  count: number;
  code: string;
  message: string;
}

interface Reader {
  readonly operation: string;
  readonly subject: string | undefined;
  readonly backlog: Backlog;
  /** Earlier ends of the backlog that the reader has not reached, oldest first. */
  marks: { readonly end: number; readonly atMs: number }[];
  sampledAtMs: number;
}

type Method = (...values: never[]) => Promise<unknown>;

/** Work is stalled after `ms` without progress. A streak also needs `failures`, so that a few bad calls are no fault. */
const patience = { ms: 15_000, failures: 10 };
const sampleMs = 1_000;
/** What is kept: subjects for each operation, and readers, which an application can abandon without ending them. */
const kept = {
  subjectsMax: 1_024,
  subjectLengthMax: 200,
  messageLengthMax: 2_000,
  readersMax: 10_000,
  marksMax: 16,
};
/** What a status shows. */
const shown = { stallsMax: 64, subjectsMax: 4, detailLengthMax: 500 };

/** The progress of the work of one node's callers. Times come from `performance.now()`. */
export class StalledWork {
  /** By operation and subject. The subject `undefined` stands for all calls of the operation. */
  readonly #streaks = new Map<string, Map<string | undefined, Streak>>();
  readonly #readers = new Set<Reader>();
  /** When the streaks of an operation were last searched for those that are over. */
  readonly #sweptAtMs = new Map<string, number>();

  /**
   * Makes a call and counts its outcome, which may be a promise.
   *
   * @param isAnswer - Recognizes the errors that are a negative answer, and count as a success.
   */
  count<Result>(
    operation: string,
    subject: string | undefined,
    call: () => Result,
    isAnswer?: (error: unknown) => boolean,
  ): Result {
    const succeeded = <Value>(value: Value) => {
      this.succeeded(operation, subject);
      return value;
    };
    const failed = (error: unknown): never => {
      if (isAnswer?.(error)) this.succeeded(operation, subject);
      else this.failed(operation, subject, error);
      throw error;
    };
    try {
      const result = call();
      // The caller gets the derived promise, so that a rejection which it ignores is still reported as unhandled.
      return typeof Object(result).then === 'function'
        ? Object(result).then(succeeded, failed)
        : succeeded(result);
    } catch (error) {
      return failed(error);
    }
  }

  /** Returns a copy of a record of functions, whose calls are counted as the operations `OWNER.NAME`. */
  counting<Methods extends Record<string, Method>>(owner: string, methods: Methods): Methods {
    const entries = Object.entries(methods).map(([name, method]) => [
      name,
      (...values: never[]) => this.count(`${owner}.${name}`, undefined, () => method(...values)),
    ]);
    return Object.fromEntries(entries);
  }

  /** Returns whether a success of an operation would change anything. If not, its subject need not be computed. */
  hasFailed(operation: string): boolean {
    return this.#streaks.has(operation);
  }

  /** Records that a call has returned an answer, which may be a negative one. */
  succeeded(operation: string, subject?: string): void {
    const streaks = this.#streaks.get(operation);
    if (streaks === undefined) return;
    streaks.delete(keyOf(subject));
    streaks.delete(undefined);
    if (streaks.size === 0) this.#streaks.delete(operation);
  }

  /** Records that a call has ended with an error. Only the error's code and message are kept. */
  failed(operation: string, subject: string | undefined, error: unknown, nowMs = performance.now()): void {
    const streaks = this.#streaks.get(operation) ?? new Map<string | undefined, Streak>();
    this.#streaks.set(operation, streaks);
    for (const key of new Set([undefined, keyOf(subject)])) {
      if (key !== undefined && !streaks.has(key) && !this.#makeRoom(operation, streaks, nowMs)) continue;
      const streak = streaks.get(key) ?? newStreak(nowMs);
      streaks.set(key, streak);
      streak.longestPauseMs = Math.max(streak.longestPauseMs, nowMs - streak.lastAtMs);
      streak.lastAtMs = nowMs;
      if (++streak.count < patience.failures) continue;
      streak.code = codeOf(error);
      streak.message = shorten(describeThrown(error), kept.messageLengthMax);
    }
  }

  /** Follows a reader until the returned function is called. `backlog` must not throw. */
  follow(operation: string, subject: string | undefined, backlog: Backlog): () => void {
    const reader = { operation, subject, backlog, marks: [], sampledAtMs: Number.NEGATIVE_INFINITY };
    if (this.#readers.size < kept.readersMax) this.#readers.add(reader);
    return () => void this.#readers.delete(reader);
  }

  /** Samples the readers, and returns the stalled work. Without `withClients`, it omits subjects and messages. */
  document(withClients: boolean, nowMs = performance.now()): readonly Stall[] {
    const all = [...this.#failingCalls(nowMs), ...this.#slowReaders(nowMs)];
    return [...Map.groupBy(all, ({ kind, operation }) => `${kind} ${operation}`).values()]
      .flatMap((stalls) => stalls.slice(0, shown.subjectsMax))
      .slice(0, shown.stallsMax)
      .map(({ subject, detail, ageMs, ...stall }) => ({
        ...stall,
        subject: withClients && subject !== undefined ? describeValue(subject) : undefined,
        ageMs: Math.round(ageMs),
        detail: withClients ? detailOf(detail, shown.detailLengthMax) : '',
      }));
  }

  /**
   * Returns whether another subject fits. A new one never replaces one that still fails, or else many subjects that
   * fail in turn would replace each other before any of them is reported.
   */
  #makeRoom(operation: string, streaks: Map<string | undefined, Streak>, nowMs: number): boolean {
    if (streaks.size <= kept.subjectsMax) return true;
    if (nowMs - (this.#sweptAtMs.get(operation) ?? Number.NEGATIVE_INFINITY) < sampleMs) return false;
    this.#sweptAtMs.set(operation, nowMs);
    for (const [subject, streak] of streaks) if (!isCurrent(streak, nowMs)) streaks.delete(subject);
    return streaks.size <= kept.subjectsMax;
  }

  *#failingCalls(nowMs: number): Iterable<Stall> {
    for (const [operation, streaks] of this.#streaks) {
      const stalled = [...streaks].filter(([, streak]) => isStalled(streak, nowMs));
      for (const [subject, { firstAtMs, count, code, message }] of stalled) {
        if (subject === undefined && stalled.length > 1) continue;
        const detail = `${count} calls have failed, the last with ${code}: ${message}`;
        yield { kind: 'calls', operation, subject, code, ageMs: nowMs - firstAtMs, detail };
      }
    }
  }

  *#slowReaders(nowMs: number): Iterable<Stall> {
    for (const reader of this.#readers) {
      if (nowMs - reader.sampledAtMs >= sampleMs) sample(reader, nowMs);
      const { operation, subject, marks, sampledAtMs } = reader;
      const ageMs = sampledAtMs - (marks[0]?.atMs ?? sampledAtMs);
      if (ageMs < patience.ms) continue;
      const detail = `its next item has waited at least ${formatDuration(ageMs)}`;
      yield { kind: 'reader', operation, subject, ageMs, detail };
    }
  }
}

/** Returns the name under which a subject is counted. An application without types can pass anything. */
function keyOf(subject: unknown): string | undefined {
  return typeof subject === 'string'
    ? shorten(subject, kept.subjectLengthMax, kept.subjectLengthMax / 2)
    : undefined;
}

function newStreak(nowMs: number): Streak {
  return { firstAtMs: nowMs, lastAtMs: nowMs, longestPauseMs: 0, count: 0, code: '', message: '' };
}

function isStalled(streak: Streak, nowMs: number): boolean {
  const { count, firstAtMs, lastAtMs } = streak;
  return count >= patience.failures && lastAtMs - firstAtMs >= patience.ms && isCurrent(streak, nowMs);
}

/** Returns whether another call is to be expected. A streak whose callers have stopped calling is no fault. */
function isCurrent({ lastAtMs, longestPauseMs }: Streak, nowMs: number): boolean {
  return nowMs - lastAtMs < Math.min(Math.max(1.5 * longestPauseMs, limits.recentMs), limits.memoryMs);
}

/** The application's own errors can have any `code`, and getters that throw. */
function codeOf(error: unknown): string {
  try {
    return /^[A-Z_]{1,40}$/.exec(Object(error).code)?.[0] ?? 'an error';
  } catch {
    return 'an error';
  }
}

function sample(reader: Reader, nowMs: number): void {
  const [next = 0, end = next] = reader.backlog() ?? [];
  reader.sampledAtMs = nowMs;
  reader.marks = reader.marks.filter((mark) => next < mark.end && next < end);
  if (end > (reader.marks.at(-1)?.end ?? next) && reader.marks.length < kept.marksMax)
    reader.marks.push({ end, atMs: nowMs });
}
