/**
 * Sessions, which ensure that a command is executed only once, even if it is proposed several times (Raft dissertation
 * §6.3), and never after a later call of the same caller. They are part of the replicated state. A node has one session
 * at a time, and so has each remote client. Because many calls can be in flight, a session stores the results of its
 * caller's oldest unanswered call and of all later calls. The results of calls with an idempotency key are kept
 * separately, for a fixed time.
 */
import type { NodeId } from '@synod/core';
import { plainSize } from '../state/plain-data.js';
import { ClientShares } from './client-shares.js';
import type { Failure, Outcome } from './outcome.js';
import type { Command, NumberedCommand, Request } from './requests.js';

/** The sessions in the replicated data. The leader changes them through a draft. */
export interface SessionData {
  readonly uptimeMs: number;
  readonly nodes: Map<NodeId, NodeSession>;
  /** Sessions by the token of their client. */
  readonly clients: Map<string, ClientSession>;
  /** Results by idempotency key, oldest first. */
  readonly keys: Map<string, KeptResult>;
}

/** The outcome of a call, or the place where it is stored. So a result is in the log only once. */
export type Answer = Outcome | { readonly key: string } | { readonly client: string; readonly call: number };

/** What an entry tells the node of a session. */
export type Notice =
  | readonly [type: 'opened', session: number, token: string]
  /** The answers to a request are in the session, under the number of its last call. */
  | readonly [type: 'stored', session: number, last: number]
  /** The answer for a remote client. It is not in the node's session, so that clients cannot fill that. */
  | readonly [type: 'answered', session: number, call: number, answer: Answer]
  /** A request was skipped: an earlier call has not been executed yet, or a newer session has replaced this one. */
  | readonly [type: 'early' | 'replaced', session: number];

interface NodeSession {
  readonly id: number;
  /** Random string that identifies the process that opened the session. */
  readonly token: string;
  /** Newest version of the machine that the node has. */
  readonly version: number;
  /**
   * The answers to each request, by the number of its last call, ascending. They are one array: for each call its number
   * and its result, or its negated number and its answer. An object for each call would cost more than most handlers.
   */
  readonly requests: Map<number, Sized<unknown[]>>;
  /** Calls up to this number have been executed or given up, and are never executed again. */
  last: number;
}

/** What a view knows about the session of a node. Reading it through drafts would cost more than most handlers. */
interface SessionIndex {
  readonly node: NodeId;
  /** The sizes of the session's `requests`, and their sum. */
  readonly requests: Map<number, Sized<unknown>>;
  bytes: number;
}

interface ClientSession extends Pick<NodeSession, 'last'> {
  /** Answers by call number, ascending. */
  readonly answers: Map<number, Sized<Answer>>;
  /** Cluster uptime (see `Stamp.uptimeMs`) of the last call. */
  atMs: number;
}

type Sized<Value> = readonly [bytes: number, value: Value];

interface KeptResult {
  readonly command: string;
  /** `undefined` if the result was too large for the share of its client. */
  readonly outcome: Outcome | undefined;
  readonly bytes: number;
  /** Cluster uptime at which the command was executed. */
  readonly atMs: number;
  /** Token of the client that made the call; `undefined` for the call of a node. */
  readonly client: string | undefined;
}

/** Limit on the total size of a session's stored answers, in bytes. Above the limit, the session's calls are refused. */
const answerBytesMax = 64 * 1024 * 1024;
/** Memory that an answer needs besides its result, in bytes. */
const answerBytes = 64;
/** Time for which the result of a call with a key, and the session of an idle client, are kept. In milliseconds. */
const keptMs = 10 * 60_000;
/** Maximum number of client sessions. At the limit, new clients are refused: an evicted client's call could run twice. */
const clientsMax = 100_000;
/** Memory for the answers that clients have not acknowledged, and what each client can always use. In bytes. */
const clientAnswerBytesMax = 128 * 1024 * 1024;
const clientShareBytesMin = 2048;
/** Time between two searches for idle clients, in milliseconds. */
const sweepMs = 30_000;
/** Prefix of the keys that remote clients choose, so that they can neither use nor block those of the application. */
const clientKeyPrefix = 'c';
const nodeKeyPrefix = 'n';
/**
 * Limit for the size of the kept results in bytes, applied separately to calls from clients and calls from nodes. At
 * the limit, calls with new keys are refused: evicting a key early could let its command run twice.
 */
const keptBytesMax = 128 * 1024 * 1024;

/** The sessions of one working view. Its methods take a draft of the data. */
export class Sessions {
  readonly #committed: SessionData;
  readonly #answerShares = new ClientShares<string>(clientAnswerBytesMax, clientShareBytesMin);
  readonly #keyShares = new ClientShares<string>(keptBytesMax, clientShareBytesMin);
  readonly #indexes = new Map<number, SessionIndex>();
  #nodeKeyBytes = 0;

  constructor(committed: SessionData) {
    this.#committed = committed;
    for (const [node, { id, requests }] of committed.nodes) {
      const bytes = [...requests.values()].reduce((sum, [each]) => sum + each, 0);
      this.#indexes.set(id, { node, requests: new Map(requests), bytes });
    }
    for (const kept of committed.keys.values()) this.#countKey(kept, 1);
    for (const [token, { answers }] of committed.clients)
      for (const [bytes] of answers.values()) this.#answerShares.add(token, bytes);
  }

  /** Opens the session of a node unless the same process has opened it already. Returns the session id. */
  open({ nodes }: SessionData, { node, token, version }: Extract<Request, { type: 'open' }>): number {
    const current = nodes.get(node);
    if (current?.token === token) return current.id;
    const id = 1 + Math.max(0, ...Array.from(nodes.values(), (session) => session.id));
    nodes.set(node, { id, token, version, requests: new Map(), last: 0 });
    if (current) this.#indexes.delete(current.id);
    this.#indexes.set(id, { node, requests: new Map(), bytes: 0 });
    return id;
  }

  /**
   * Executes those calls of a request that have not been executed before, unless the request must be skipped.
   *
   * @returns `false` if it has stopped before a call, because `mustPause` said so.
   */
  execute(
    data: SessionData,
    { session: id, lowest, after, calls }: Extract<Request, { type: 'calls' }>,
    notices: Notice[],
    execute: (command: Command) => Outcome,
    mustPause: (command: NumberedCommand) => boolean,
  ): boolean {
    const index = this.#indexes.get(id);
    const session = index && data.nodes.get(index.node);
    if (!index || !session || after > session.last) {
      notices.push([session ? 'early' : 'replaced', id]);
      return true;
    }
    const { requests } = session;
    index.bytes -= release(index.requests, lowest, requests);
    let bytes = 0;
    let last = Math.max(session.last, lowest - 1);
    const answers: unknown[] = [];
    for (const command of calls) {
      if (command.number <= last) continue;
      if (mustPause(command)) break;
      last = command.number;
      const isOwn = command.client === undefined;
      const answer =
        isOwn && index.bytes + bytes >= answerBytesMax
          ? overloaded('the open calls of this node')
          : this.executeOnce(data, command, execute);
      if (!isOwn) notices.push(['answered', id, last, answer]);
      if (isOwn && 'result' in answer) answers.push(last, answer.result);
      else answers.push(-last, isOwn ? answer : undefined);
      bytes += answerBytes + plainSize(answers[answers.length - 1]);
    }
    if (answers.length > 0) {
      requests.set(last, [bytes, answers]);
      index.requests.set(last, [bytes, undefined]);
      notices.push(['stored', id, last]);
    }
    index.bytes += bytes;
    session.last = last;
    return last >= (calls.at(-1)?.number ?? 0);
  }

  /** Executes a command, unless its client or its idempotency key shows that it was executed before. */
  executeOnce(data: SessionData, command: Command, execute: (command: Command) => Outcome): Answer {
    if (command.client === undefined) return this.#executeWithKey(data, command, execute);
    const { clients, uptimeMs: atMs } = data;
    const { token, number, lowest } = command.client;
    if (!clients.has(token) && clients.size < clientsMax)
      clients.set(token, { answers: new Map(), last: 0, atMs });
    const session = clients.get(token);
    if (session === undefined) {
      const message = `${clientsMax} clients have made calls in the last ten minutes, which is the maximum`;
      return { code: 'OVERLOADED', message };
    }
    this.#answerShares.add(token, -release(session.answers, lowest));
    session.atMs = atMs;
    // A node submits the calls of a connection in their order, and a client that reconnects repeats all its open calls
    // in their order. So it is enough to refuse calls that have been overtaken.
    if (number <= session.last) return { client: token, call: number };
    session.last = number;
    const answer = this.#executeWithKey(data, command, execute);
    const bytes = answerBytes + plainSize(answer);
    // The answer is only needed if the connection is lost. Without it, the call is still not executed twice.
    if (!this.#answerShares.fits(token, bytes)) return answer;
    session.answers.set(number, [bytes, answer]);
    this.#answerShares.add(token, bytes);
    return { client: token, call: number };
  }

  /** Deletes expired results and the sessions of idle clients. Called when the uptime advances. */
  expire(data: SessionData, fromMs: number, toMs: number): void {
    // Only once a second. Creating an iterator is costly, because it must first skip all entries that were recently
    // deleted from the Map.
    if (Math.floor(fromMs / 1000) === Math.floor(toMs / 1000)) return;
    for (const [key, kept] of data.keys) {
      if (kept.atMs + keptMs > toMs) break;
      this.#countKey(kept, -1);
      data.keys.delete(key);
    }
    if (Math.floor(fromMs / sweepMs) === Math.floor(toMs / sweepMs)) return;
    // The committed sessions are much faster to search than their drafts.
    for (const [token, { atMs }] of this.#committed.clients) {
      const session = atMs + keptMs > toMs ? undefined : data.clients.get(token);
      if (session === undefined || session.atMs + keptMs > toMs) continue;
      for (const [bytes] of session.answers.values()) this.#answerShares.add(token, -bytes);
      data.clients.delete(token);
    }
  }

  #executeWithKey(data: SessionData, command: Command, execute: (command: Command) => Outcome): Answer {
    if (command.key === undefined) return execute(command);
    const { keys, uptimeMs: atMs } = data;
    const client = command.client?.token;
    const key = (client === undefined ? nodeKeyPrefix : clientKeyPrefix) + command.key;
    const earlier = keys.get(key);
    if (earlier?.command === command.name) return { key };
    if (earlier !== undefined) {
      const message = `the key of this call was already used for the command ${earlier.command}: use a new key for each request`;
      return { code: 'KEY_REUSED', message };
    }
    if (client === undefined ? this.#nodeKeyBytes >= keptBytesMax : !this.#keyShares.fits(client, 0))
      return overloaded('the calls with a key in the last ten minutes');
    const outcome = execute(command);
    // A call that failed has changed nothing, so it can be repeated with the same key.
    if ('code' in outcome) return outcome;
    const fits = client === undefined || this.#keyShares.fits(client, answerBytes + plainSize(outcome));
    const kept = { command: command.name, outcome: fits ? outcome : undefined, bytes: 0, atMs, client };
    kept.bytes = plainSize(key) + plainSize(kept);
    keys.set(key, kept);
    this.#countKey(kept, 1);
    return fits ? { key } : outcome;
  }

  #countKey({ client, bytes }: KeptResult, sign: 1 | -1): void {
    if (client === undefined) this.#nodeKeyBytes += sign * bytes;
    else this.#keyShares.add(client, sign * bytes);
  }
}

/** Reports the outcomes that the session of a node stores: those of the request that ends with the call `last`, or all. */
export function readOutcomes(
  data: SessionData,
  id: number,
  last: number | undefined,
  report: (call: number, outcome: Outcome) => void,
): void {
  const requests = [...data.nodes.values()].find((session) => session.id === id)?.requests;
  for (const request of last === undefined ? (requests?.values() ?? []) : [requests?.get(last)]) {
    const answers = request?.[1] ?? [];
    for (let at = 0; at < answers.length; at += 2) {
      const number = Number(answers[at]);
      const value = answers[at + 1];
      report(
        Math.abs(number),
        number > 0 ? { result: value } : outcomeOf(data, (value ?? askAgain) as Answer),
      );
    }
  }
}

/** For the call of a client whose notice a snapshot has replaced. The node closes the connection, and the client asks again. */
const askAgain: Failure = {
  code: 'OUTCOME_UNKNOWN',
  message: 'the outcome is in the session of the client',
  effect: 'unknown',
};

/** Returns the outcome for which an answer stands. */
export function outcomeOf(data: SessionData, answer: Answer | undefined): Outcome {
  if (answer === undefined) {
    const message =
      'the call was sent before and is not executed again, but its outcome was not kept: read the state to find out';
    return { code: 'RESULT_LOST', message, effect: 'unknown' };
  }
  if ('key' in answer) return outcomeOf(data, data.keys.get(answer.key)?.outcome);
  return 'client' in answer
    ? outcomeOf(data, data.clients.get(answer.client)?.answers.get(answer.call)?.[1])
    : answer;
}

/** Deletes the answers below `lowest`, which the caller has received, from one or both maps. Returns their size in bytes. */
function release(answers: Map<number, Sized<unknown>>, lowest: number, copy?: Map<number, unknown>): number {
  let bytes = 0;
  for (const number of answers.keys()) {
    if (number >= lowest) break;
    bytes += answers.get(number)?.[0] ?? 0;
    answers.delete(number);
    copy?.delete(number);
  }
  return bytes;
}

function overloaded(calls: string): Failure {
  return { code: 'OVERLOADED', message: `the results of ${calls} have reached their maximum size` };
}
