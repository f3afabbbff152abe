/**
 * Sessions, which ensure that a command is executed only once, even if it is proposed several times (Raft dissertation
 * §6.3), and never after a later call of the same caller. They are part of the replicated state. A node has one session
 * at a time, and so has each remote client. Because many calls can be in flight, a session stores the results of its
 * caller's oldest unanswered call and of all later calls. The results of calls with an idempotency key are kept
 * separately, for a fixed time.
 */
import { type NodeId, SynodError } from '@synod/core';
import { OverloadedError } from '@synod/node';
import type { Key } from '../state/container.js';
import { plainSize } from '../state/plain-data.js';
import type { StateTree } from '../state/state-tree.js';
import { ClientShares } from './client-shares.js';
import type { ClientCall, Command, LogRequest } from './log-format.js';
import type { Outcome } from './machine-state.js';

/**
 * Answer of a call. For an error, only the code is replicated, because messages can differ between versions of Node.js.
 */
export type Answer = { readonly result: unknown } | { readonly code: string };

/** Why a request was skipped: an earlier call has not been executed yet, or a newer session has replaced its session. */
export type Skipped = { readonly type: 'early' } | { readonly type: 'replaced' };

interface Session extends Record<string, unknown> {
  /** Calls up to this number have been executed or given up, and are never executed again. */
  last: number;
}

/**
 * The answers to one request, in one array: for each call its number and its result, or its negated number and its error
 * code. An entry for each call would cost more than most handlers, because every stored object enters the digest.
 */
type Answers = unknown[];

interface NodeSession extends Session {
  /** The log index of the entry that opened the session. */
  readonly id: number;
  /** Random string that identifies the process that opened the session. */
  readonly token: string;
  /** Newest version of the machine that the node has. */
  readonly version: number;
  /** Answers with their size in bytes, by the number of their last call, ascending. */
  readonly requests: Map<Key, { readonly answers: Answers; readonly bytes: number }>;
  /** Size of all these answers. */
  bytes: number;
}

interface ClientSession extends Session {
  /** Answers by call number, ascending. */
  readonly answers: Map<Key, Answer>;
  /** Cluster uptime (see `Stamp.uptimeMs`) of the last call. */
  atMs: number;
}

/**
 * Limit on the total size of a session's stored answers, in bytes. Above the limit, the session's calls are refused.
 */
const answerBytesMax = 64 * 1024 * 1024;
/** Memory that an answer needs besides its result, in bytes. */
const answerBytes = 64;
/**
 * What the session of a node stores for the call of a client. The outcome is in the client's session, so that clients
 * cannot fill the node's. With this code, the node closes the connection, and the client asks again.
 */
const askAgainCode = 'OUTCOME_UNKNOWN';
const lostCode = 'RESULT_LOST';

/** The sessions of all nodes. */
export class Sessions {
  readonly #tree: StateTree;
  readonly #sessions: Map<Key, NodeSession>;

  /** @param runtime - The part of the tree that holds the sessions. */
  constructor(tree: StateTree, runtime: Record<string, unknown>) {
    this.#tree = tree;
    runtime.nodes ??= new Map();
    this.#sessions = runtime.nodes as Map<Key, NodeSession>;
  }

  /** Opens the session of a node unless the same process has opened it already. Returns the session id. */
  open({ node, token, version }: Extract<LogRequest, { type: 'open' }>, id: number): number {
    const current = this.#sessions.get(node);
    if (current?.token === token) return current.id;
    this.#tree.set(this.#sessions, node, { id, token, version, requests: new Map(), bytes: 0, last: 0 });
    return id;
  }

  /** Returns the newest version that all of these nodes have; 0 if any of them has not opened a session yet. */
  versionOf(nodes: readonly NodeId[]): number {
    return Math.min(...nodes.map((node) => this.#sessions.get(node)?.version ?? 0));
  }

  /**
   * Executes those calls of a request that have not been executed before, unless the request must be skipped.
   *
   * @param answered - Receives the outcome of each call, or the reason for which the request was skipped.
   */
  execute(
    { session: id, lowest, after, calls }: Extract<LogRequest, { type: 'calls' }>,
    execute: (command: Command) => Outcome,
    answered: (call: number, outcome: Outcome | Skipped) => void,
  ): void {
    const session = this.#find(id);
    if (session === undefined) return answered(lowest, { type: 'replaced' });
    const heldBytes = session.bytes - release(this.#tree, session.requests, lowest, ({ bytes }) => bytes);
    this.#tree.set(session, 'bytes', heldBytes);
    if (after > session.last) return answered(lowest, { type: 'early' });
    let bytes = 0;
    let last = Math.max(session.last, lowest - 1);
    const answers: Answers = [];
    for (const command of calls) {
      if (command.number <= last) continue;
      last = command.number;
      const isOwn = command.client === undefined;
      const isFull = isOwn && heldBytes + bytes >= answerBytesMax;
      const outcome = isFull ? overloaded('the open calls of this node') : execute(command);
      const isKept = isOwn && outcome.type === 'done';
      if (isKept) answers.push(last, outcome.result);
      else answers.push(-last, isOwn && outcome.type === 'failed' ? outcome.error.code : askAgainCode);
      bytes += answerBytes + (isKept ? plainSize(outcome.result) : 0);
      answered(last, outcome);
    }
    if (answers.length > 0) this.#tree.set(session.requests, last, { answers, bytes });
    this.#tree.set(session, 'bytes', heldBytes + bytes);
    this.#tree.set(session, 'last', last);
  }

  /** Returns the answers of a session; `undefined` if it was replaced by another one. */
  answersOf(id: number): ReadonlyMap<Key, Answer> | undefined {
    const session = this.#find(id);
    const byCall = new Map<Key, Answer>();
    for (const { answers } of session?.requests.values() ?? [])
      for (let at = 0; at < answers.length; at += 2) {
        const [number, value] = [Number(answers[at]), answers[at + 1]];
        byCall.set(Math.abs(number), number > 0 ? { result: value } : { code: String(value) });
      }
    return session && byCall;
  }

  #find(id: number): NodeSession | undefined {
    return [...this.#sessions.values()].find((session) => session.id === id);
  }
}

/** Time for which the result of a call with a key, and the session of an idle client, are kept. In milliseconds. */
const keptMs = 10 * 60_000;
/** Maximum number of client sessions. At the limit, new clients are refused: an evicted client's call could run twice. */
const clientsMax = 100_000;
/** Memory for the answers that clients have not acknowledged, and what each client can always use. In bytes. */
const clientAnswerBytesMax = 128 * 1024 * 1024;
const clientShareBytesMin = 2048;
/** Time between two searches for idle clients, in milliseconds. */
const sweepMs = 30_000;

/**
 * The sessions of remote clients. A node submits the calls of a connection in their order, and a client that reconnects
 * repeats all its open calls in their order. So it is enough to refuse calls that have been overtaken.
 */
export class ClientSessions {
  readonly #tree: StateTree;
  /** Sessions by the token of their client. */
  readonly #sessions: Map<Key, ClientSession>;
  readonly #shares = new ClientShares<Key>(clientAnswerBytesMax, clientShareBytesMin);

  /** @param runtime - The part of the tree that holds the sessions. */
  constructor(tree: StateTree, runtime: Record<string, unknown>) {
    this.#tree = tree;
    runtime.clients ??= new Map();
    this.#sessions = runtime.clients as Map<Key, ClientSession>;
    for (const [token, { answers }] of this.#sessions)
      for (const answer of answers.values()) this.#shares.add(token, sizeOf(answer));
  }

  /** Executes the call of a client, or returns its earlier outcome. */
  execute(
    name: string,
    { token, number, lowest }: ClientCall,
    atMs: number,
    execute: () => Outcome,
  ): Outcome {
    if (!this.#sessions.has(token) && this.#sessions.size < clientsMax)
      this.#tree.set(this.#sessions, token, { answers: new Map(), last: 0, atMs });
    const session = this.#sessions.get(token);
    if (session === undefined) {
      const message = `${clientsMax} clients have made calls in the last ten minutes, which is the maximum`;
      return { type: 'failed', error: new OverloadedError(message) };
    }
    this.#shares.add(token, -release(this.#tree, session.answers, lowest, sizeOf));
    this.#tree.set(session, 'atMs', atMs);
    if (number <= session.last) return outcomeOf(name, session.answers.get(number));
    this.#tree.set(session, 'last', number);
    const outcome = execute();
    const answer = answerOf(outcome);
    const bytes = sizeOf(answer);
    // The answer is only needed if the connection is lost. Without it, the call is still not executed twice.
    if (this.#shares.fits(token, bytes)) {
      this.#tree.set(session.answers, number, answer);
      this.#shares.add(token, bytes);
    }
    return outcome;
  }

  /** Deletes the sessions of idle clients. Called when the uptime has advanced. */
  expire(fromMs: number, toMs: number): void {
    if (Math.floor(fromMs / sweepMs) === Math.floor(toMs / sweepMs)) return;
    for (const [token, session] of this.#sessions) {
      if (session.atMs + keptMs > toMs) continue;
      for (const answer of session.answers.values()) this.#shares.add(token, -sizeOf(answer));
      this.#tree.delete(this.#sessions, token);
    }
  }
}

interface KeptResult {
  readonly command: string;
  /** `undefined` if the result was too large for the share of its client. */
  readonly answer: Answer | undefined;
  /** Cluster uptime at which the command was executed. */
  readonly atMs: number;
  /** Token of the client that made the call; `undefined` for the call of a node. */
  readonly client: string | undefined;
}

/** Prefix of the keys that remote clients choose, so that they can neither use nor block those of the application. */
const clientKeyPrefix = 'c';
const nodeKeyPrefix = 'n';
/**
 * Limit for the size of the kept results in bytes, applied separately to calls from clients and calls from nodes. At
 * the limit, calls with new keys are refused: evicting a key early could let its command run twice.
 */
const keptBytesMax = 128 * 1024 * 1024;

/** Results of the calls with an idempotency key. They are part of the replicated state. */
export class KeptResults {
  readonly #tree: StateTree;
  readonly #results: Map<Key, KeptResult>;
  readonly #shares = new ClientShares<string>(keptBytesMax, clientShareBytesMin);
  #nodeBytes = 0;

  /** @param runtime - The part of the tree that holds the results. */
  constructor(tree: StateTree, runtime: Record<string, unknown>) {
    this.#tree = tree;
    runtime.keys ??= new Map();
    this.#results = runtime.keys as Map<Key, KeptResult>;
    for (const [key, kept] of this.#results) this.#count(key, kept, 1);
  }

  /** Executes a command, or returns the result of an earlier call with the same key. */
  execute(command: Command, atMs: number, execute: () => Outcome): Outcome {
    const { name } = command;
    const client = command.client?.token;
    const key = (client === undefined ? nodeKeyPrefix : clientKeyPrefix) + command.key;
    const earlier = this.#results.get(key);
    if (earlier?.command === name) return outcomeOf(name, earlier.answer);
    if (earlier !== undefined) {
      const message = `the key of this call was already used for the command ${earlier.command}: use a new key for each request`;
      return { type: 'failed', error: new SynodError({ code: 'KEY_REUSED', message }) };
    }
    if (client === undefined ? this.#nodeBytes >= keptBytesMax : !this.#shares.fits(client, 0))
      return overloaded('the calls with a key in the last ten minutes');
    const outcome = execute();
    // A call that failed has changed nothing, so it can be repeated with the same key.
    if (outcome.type === 'failed') return outcome;
    const answer = answerOf(outcome);
    const fits = client === undefined || this.#shares.fits(client, sizeOf(answer));
    const kept = { command: name, answer: fits ? answer : undefined, atMs, client };
    this.#tree.set(this.#results, key, kept);
    this.#count(key, kept, 1);
    return outcome;
  }

  /** Deletes expired results. Called when the uptime has advanced. */
  expire(fromMs: number, toMs: number): void {
    // Expire results only once a second. Creating an iterator is costly, because it must first skip all entries that
    // were recently deleted from the Map.
    if (Math.floor(fromMs / 1000) === Math.floor(toMs / 1000)) return;
    for (const [key, kept] of this.#results) {
      if (kept.atMs + keptMs > toMs) return;
      this.#tree.delete(this.#results, key);
      this.#count(key, kept, -1);
    }
  }

  #count(key: Key, kept: KeptResult, sign: 1 | -1): void {
    const bytes = sign * (plainSize(key) + plainSize(kept));
    if (kept.client === undefined) this.#nodeBytes += bytes;
    else this.#shares.add(kept.client, bytes);
  }
}

/** Converts a stored answer to the outcome of its call. `undefined` stands for an answer that was not stored. */
export function outcomeOf(command: string, answer: Answer | undefined): Outcome {
  if (answer === undefined) {
    const message = `${command} was sent before and is not executed again, but its outcome was not kept: read the state to find out`;
    return { type: 'failed', error: new SynodError({ code: lostCode, message, effect: 'unknown' }) };
  }
  if ('result' in answer) return { type: 'done', result: answer.result };
  const message = `${command} failed; the error message is not available, because only the code of an error is replicated`;
  const effect = answer.code === lostCode ? 'unknown' : 'none';
  return { type: 'failed', error: new SynodError({ code: answer.code, message, effect }) };
}

function answerOf(outcome: Outcome): Answer {
  return outcome.type === 'done' ? { result: outcome.result } : { code: outcome.error.code };
}

/** Deletes the answers of the calls below `lowest`, which the caller has received. Returns their size in bytes. */
function release<Stored>(
  tree: StateTree,
  answers: Map<Key, Stored>,
  lowest: number,
  size: (stored: Stored) => number,
): number {
  let bytes = 0;
  for (const [number, answer] of answers) {
    if (Number(number) >= lowest) break;
    bytes += size(answer);
    tree.delete(answers, number);
  }
  return bytes;
}

function sizeOf(answer: Answer): number {
  return answerBytes + ('result' in answer ? plainSize(answer.result) : 0);
}

function overloaded(calls: string): Outcome {
  const error = new OverloadedError(`the results of ${calls} have reached their maximum size`);
  return { type: 'failed', error };
}
