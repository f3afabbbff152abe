/**
 * The sessions of the clients of `expose` (Raft dissertation §6.3). A client may send a command to several servers, so
 * the sessions of nodes cannot recognize its repetitions.
 *
 * A client numbers its commands, and has one in flight. Its session stores the last number and that command's outcome.
 * A command without a session never runs, and no id is opened twice. So a session can be deleted at any time, and full
 * memory refuses nobody. Only the leader deletes sessions, so nodes may have different limits.
 */
import { memoryShare } from '@synod/node/internal';
import { heapSize } from '../state/heap-size.js';
import { copyPlain, plainSize } from '../state/plain-data.js';
import type { Failure, Outcome } from './outcome.js';
import type { ClientStamp } from './requests.js';

/** The sessions in the replicated data. The leader changes them through a *draft*, a proxy that records changes. */
export interface ClientData {
  readonly uptimeMs: number;
  /** Sessions by id. Absent until the first is opened. */
  clients?: Map<string, ClientSession>;
}

interface ClientSession {
  readonly user: string;
  /** Number of the last command that has run; 0 if none has. */
  readonly number: number;
  readonly outcome: Outcome;
  /** Estimated memory of this record. It is stored so that a new leader need not traverse all outcomes. */
  readonly bytes: number;
  /** Cluster uptime at which the record was written. */
  readonly atMs: number;
}

/** The leader's local summary of a session. It avoids reads through a draft, which are slower than most handlers. */
interface Summary extends Omit<ClientSession, 'outcome'> {
  readonly id: string;
}

/** Sessions, least recently used first, and their total memory. */
interface Group {
  readonly sessions: Set<Summary>;
  bytes: number;
}

/** Limits on the memory of sessions, in bytes. */
export interface ClientLimits {
  readonly userBytesMax: number;
  readonly bytesMax: number;
}

/** A session is deleted when it has not been used for this long. */
const idleMsMax = 24 * 3_600_000;
/** Memory of a record, its summary, and their entries in the maps and the digest, in bytes. */
const recordBytes = 600;
/** Maximum number of sessions that one call of `expire` deletes. After an idle day, all of them have expired at once. */
const expiredPerStepMax = 2000;

const unknownSession: Failure = { code: 'SESSION_LOST', message: 'the session of the client was deleted' };
const superseded: Failure = {
  code: 'SUPERSEDED',
  message: 'a later command of the same client has run',
  effect: 'unknown',
};
const resultLost: Failure = {
  code: 'RESULT_LOST',
  message: 'the command is not executed again, but its result was too large to keep: return less',
  effect: 'unknown',
};

/** Manages the clients' sessions on the leader, including uncommitted changes. Its methods take a draft of `ClientData`. */
export class ClientSessions {
  readonly #limits: ClientLimits;
  readonly #summaries = new Map<string, Summary>();
  readonly #all: Group = { sessions: new Set(), bytes: 0 };
  readonly #byUser = new Map<string, Group>();
  /** No session expires before this uptime. */
  #nextExpiryMs = 0;

  /** @param limits - Default: 1 MiB for each user, and for all a tenth of the heap, but at most 64 MiB. */
  constructor(
    committed: ClientData,
    limits: ClientLimits = { userBytesMax: 2 ** 20, bytesMax: memoryShare(1 / 20, 64 * 2 ** 20) },
  ) {
    this.#limits = limits;
    const sessions = [...(committed.clients ?? [])].sort(([, one], [, other]) => one.atMs - other.atMs);
    for (const [id, session] of sessions) this.#remember(id, session);
  }

  /** Opens a session, or runs a client's command unless it or a later one has run before. */
  executeOnce(data: ClientData, stamp: ClientStamp, execute: () => Outcome): Outcome {
    const { user, session: id, number } = stamp;
    const last = this.#summaries.get(id);
    if (last === undefined && number === 0) return this.#store(data, stamp, { result: undefined });
    if (last === undefined || last.user !== user) return unknownSession;
    if (number < last.number) return superseded;
    if (number === last.number)
      return copyPlain(data.clients?.get(id)?.outcome, 'the outcome', -4) as Outcome;
    // A failure is stored too. Otherwise a late attempt could succeed after the client was told of the failure.
    return this.#store(data, stamp, execute());
  }

  /** Deletes sessions that have been idle for a day, and the least recently used ones while all take too much memory. */
  expire(data: ClientData, uptimeMs: number): void {
    const isFull = () => this.#all.bytes > this.#limits.bytesMax;
    if (uptimeMs < this.#nextExpiryMs && !isFull()) return;
    let left = expiredPerStepMax;
    for (const oldest of this.#all.sessions) {
      this.#nextExpiryMs = oldest.atMs + idleMsMax;
      if (left-- === 0 || (uptimeMs < this.#nextExpiryMs && !isFull())) return;
      this.#delete(data, oldest);
    }
  }

  /** Replaces the record of a session, makes room for it, and returns the outcome. */
  #store(data: ClientData, { user, session: id, number }: ClientStamp, outcome: Outcome): Outcome {
    const { userBytesMax } = this.#limits;
    const fullBytes = memoryOf(user, outcome);
    const kept =
      fullBytes <= userBytesMax
        ? { outcome, bytes: fullBytes }
        : { outcome: resultLost, bytes: memoryOf(user, resultLost) };
    const session = { user, number, atMs: data.uptimeMs, ...kept };
    data.clients ??= new Map();
    data.clients.set(id, session);
    const own = this.#remember(id, session);
    for (const oldest of own.sessions) {
      if (own.bytes <= userBytesMax) break;
      this.#delete(data, oldest);
    }
    this.expire(data, session.atMs);
    return outcome;
  }

  /** Makes a session the most recently used one. Returns the sessions of its user. */
  #remember(id: string, { user, number, bytes, atMs }: ClientSession): Group {
    const own = this.#byUser.getOrInsertComputed(user, () => ({ sessions: new Set(), bytes: 0 }));
    const previous = this.#summaries.get(id);
    const summary = { id, user, number, bytes, atMs };
    this.#summaries.set(id, summary);
    for (const group of [own, this.#all]) {
      if (previous !== undefined) leave(group, previous);
      group.sessions.add(summary);
      group.bytes += bytes;
    }
    return own;
  }

  #delete(data: ClientData, summary: Summary): void {
    const own = this.#byUser.get(summary.user);
    data.clients?.delete(summary.id);
    this.#summaries.delete(summary.id);
    leave(this.#all, summary);
    if (own !== undefined) leave(own, summary);
    if (own?.sessions.size === 0) this.#byUser.delete(summary.user);
  }
}

function leave(group: Group, summary: Summary): void {
  group.sessions.delete(summary);
  group.bytes -= summary.bytes;
}

/** Estimates the memory of a record. Text counts twice, because a character can take two bytes. */
function memoryOf(user: string, outcome: Outcome): number {
  return recordBytes + 2 * (user.length + plainSize(outcome)) + heapSize(outcome);
}
