/** Counts events, and detects those that keep recurring. An event is forgotten five minutes after it last occurred. */
import { shorten } from '@synod/core/toolkit';
import type { HistoryKind } from '../documents/diagnosis-codes.js';
import type { Occurrence } from '../documents/explain-documents.js';
import { limits } from './quantities.js';

interface Run<Kind = string> {
  readonly kind: Kind;
  readonly peer: string | undefined;
  readonly firstAtMs: number;
  seriesAtMs: number;
  lastAtMs: number;
  count: number;
  /** Start times of the latest episodes. Occurrences within the same second count as one episode. */
  readonly episodes: number[];
  detail: string;
}

const episodeMs = 1_000;
const episodesKept = 5;
const recurringMsMax = 120_000;
/** Has room for any error of Synod. Of a longer text the middle is left out, because its end may name the client. */
const detailLengthMax = 2_000;
/** Matches what `describeValue` says of a string, in the message of an invalid argument. */
const refusedString =
  /\b(is|contains) (?:a string of \d+ characters that begins with )?"(?:[^"\\]|\\.){0,800}"(?=: (?:it must|use) )/g;

/** Occurrences by kind and peer. Both must come from a bounded set. Times come from `performance.now()`. */
export class Occurrences<Kind extends string = HistoryKind> {
  readonly #runs = new Map<string, Run<Kind>>();
  readonly #burstMs: number;

  /** @param burstMs - An event counts as recurring after three episodes within this time, or after five in total. */
  constructor(burstMs = 30_000) {
    this.#burstMs = burstMs;
  }

  /** Records an occurrence. `describe` returns its `detail`, and is called at most once a second per kind and peer. */
  add(kind: Kind, describe: () => string, peer?: string, nowMs = performance.now()): void {
    const key = `${kind} ${peer}`;
    let run = this.#runs.get(key);
    if (run === undefined || nowMs - run.lastAtMs > limits.memoryMs) {
      const times = { firstAtMs: nowMs, seriesAtMs: nowMs, lastAtMs: nowMs };
      run = { kind, peer, ...times, count: 0, episodes: [], detail: '' };
      this.#runs.set(key, run);
    }
    if (nowMs - run.lastAtMs >= limits.recentMs && !recurs(run, nowMs, this.#burstMs)) run.seriesAtMs = nowMs;
    run.count++;
    run.lastAtMs = nowMs;
    if (nowMs - (run.episodes.at(-1) ?? Number.NEGATIVE_INFINITY) < episodeMs) return;
    if (run.episodes.push(nowMs) > episodesKept) run.episodes.shift();
    run.detail = detailOf(describe(), detailLengthMax);
  }

  /** Forgets the occurrences of one kind and peer, such as disconnects that turn out to be a restart. */
  forget(kind: Kind, peer?: string): void {
    this.#runs.delete(`${kind} ${peer}`);
  }

  /** Returns what has happened in the last five minutes. */
  document(nowMs = performance.now()): readonly Occurrence<Kind>[] {
    for (const [key, { lastAtMs }] of this.#runs)
      if (nowMs - lastAtMs > limits.memoryMs) this.#runs.delete(key);
    return [...this.#runs.values()].map((run) => ({
      kind: run.kind,
      peer: run.peer,
      count: run.count,
      ageMs: Math.round(nowMs - run.lastAtMs),
      firstAgeMs: Math.round(nowMs - run.firstAtMs),
      seriesAgeMs: Math.round(nowMs - run.seriesAtMs),
      recurs: recurs(run, nowMs, this.#burstMs),
      isUsualPause: isUsualPause(run, nowMs),
      detail: run.detail,
    }));
  }
}

/**
 * Prepares the message of an error for a finding, which is logged and printed to terminals. Removes control characters,
 * because the text can come from a client or a peer, and what can quote the application's data: the complaints of a
 * schema, and a refused argument.
 */
export function detailOf(message: string, lengthMax: number): string {
  const text = message
    .replace(/(the (?:value|input) of .{1,800}? is not valid): .*/s, '$1')
    .replaceAll(refusedString, '$1 a string')
    .replaceAll(/the bigint -?\d+/g, 'a bigint')
    .replace(/the value is -?\d[\d.e+-]*(?=: it must)/, 'the value is a number');
  return shorten(text.replaceAll(/\p{Cc}+/gu, ' '), lengthMax, lengthMax / 2);
}

/**
 * Returns whether an event is still recurring, which means that its next episode is not overdue. An episode is overdue
 * after 1.5 times the mean interval. The last three episodes span two intervals, hence the factor 0.75. The allowed
 * pause is at least `limits.recentMs` and at most `recurringMsMax`.
 */
function recurs({ episodes, lastAtMs }: Run, nowMs: number, burstMs: number): boolean {
  const [first, , third] = episodes.slice(-3);
  if (first === undefined || third === undefined) return false;
  if (third - first > burstMs && episodes.length < episodesKept) return false;
  return nowMs - lastAtMs < Math.min(Math.max(0.75 * (third - first), limits.recentMs), recurringMsMax);
}

/** Compares the present pause with the second longest one, because a single long pause lies between separate faults. */
function isUsualPause({ episodes, lastAtMs }: Run, nowMs: number): boolean {
  const pausesMs = episodes.slice(1).map((atMs, before) => atMs - (episodes[before] ?? atMs));
  const [, usualMs = 0] = pausesMs.sort((left, right) => right - left);
  return nowMs - lastAtMs < 1.5 * usualMs;
}
