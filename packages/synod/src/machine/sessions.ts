/**
 * Sessions, which ensure that a command is executed only once, even if it is proposed several times (Raft dissertation
 * §6.3). They are part of the replicated state. A node has one session at a time. Because many calls can be in flight,
 * a session stores the results of its node's oldest unanswered call and of all later calls. The results of calls with
 * an idempotency key are kept separately, for a fixed time.
 */
import type { NodeId } from '@synod/core';
import type { Key } from '../state/container.js';
import { plainSize } from '../state/plain-data.js';
import type { StateTree } from '../state/state-tree.js';
import type { Outcome } from './machine-state.js';

/**
 * Answer of a call. For an error, only the code is replicated, because messages can differ between versions of Node.js.
 */
export type Answer = { readonly result: unknown } | { readonly code: string };

interface Session extends Record<string, unknown> {
  /** Random string that identifies the process that opened the session. */
  readonly token: string;
  /** Answers by call number. */
  readonly answers: Map<Key, Answer>;
  /** Calls below this number have been answered, and are never executed again. */
  lowest: number;
}

/**
 * Limit on the total size of a session's stored answers, in bytes. Above the limit, the session's calls are refused.
 */
const answerBytesMax = 64 * 1024 * 1024;

/** The session that a process opens. */
interface OpenRequest {
  readonly node: NodeId;
  readonly token: string;
  readonly version: number;
}

/** The sessions of all nodes. */
export class Sessions {
  readonly #tree: StateTree;
  /** Session ids by node. A session's id is the log index of the entry that opened the session. */
  readonly #nodes: Map<Key, number>;
  readonly #sessions: Map<Key, Session>;
  /** Newest version of the machine that each node has. */
  readonly #versions: Map<Key, number>;
  /** Size of the answers of each session, in bytes. */
  readonly #bytes = new Map<Key, number>();

  /**
   * @param tree - Tree of the replicated state.
   * @param runtime - The subtree that holds the sessions.
   */
  constructor(tree: StateTree, runtime: Record<string, unknown>) {
    this.#tree = tree;
    runtime.nodes ??= new Map();
    runtime.sessions ??= new Map();
    runtime.versions ??= new Map();
    this.#nodes = runtime.nodes as Map<Key, number>;
    this.#sessions = runtime.sessions as Map<Key, Session>;
    this.#versions = runtime.versions as Map<Key, number>;
    for (const [id, { answers }] of this.#sessions)
      for (const answer of answers.values()) this.#count(id, answer, 1);
  }

  /** Opens the session of a node unless the same process has opened it already. Returns the session id. */
  open({ node, token, version }: OpenRequest, index: number): number {
    const current = this.#nodes.get(node) ?? 0;
    if (this.#sessions.get(current)?.token === token) return current;
    this.#tree.delete(this.#sessions, current);
    this.#bytes.delete(current);
    this.#tree.set(this.#sessions, index, { token, answers: new Map(), lowest: 1 });
    this.#tree.set(this.#nodes, node, index);
    this.#tree.set(this.#versions, node, version);
    return index;
  }

  /** Returns the newest version that all of these nodes have; 0 if any of them has not opened a session yet. */
  versionOf(nodes: readonly NodeId[]): number {
    return Math.min(...nodes.map((node) => this.#versions.get(node) ?? 0));
  }

  /**
   * Deletes the stored results that the session's node has already received.
   *
   * @param id - The session.
   * @param lowest - Sequence number of the oldest unanswered call.
   * @returns Whether the session exists.
   */
  received(id: number, lowest: number): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined) return false;
    const { answers } = session;
    if (lowest <= session.lowest) return true;
    for (let number = session.lowest; number < lowest && answers.size > 0; number++) {
      this.#count(id, answers.get(number), -1);
      this.#tree.delete(answers, number);
    }
    this.#tree.set(session, 'lowest', lowest);
    return true;
  }

  /** Returns whether a call was executed before, or its answer was received. */
  isRepeated(id: number, call: number): boolean {
    const session = this.#sessions.get(id);
    return session === undefined || call < session.lowest || session.answers.has(call);
  }

  /** Keeps the answer of a call. */
  answer(id: number, call: number, outcome: Outcome): void {
    const answers = this.#sessions.get(id)?.answers;
    if (answers === undefined) return;
    const answer = outcome.type === 'done' ? { result: outcome.result } : { code: outcome.error.code };
    this.#tree.set(answers, call, answer);
    this.#count(id, answer, 1);
  }

  /** Returns the answers of a session; `undefined` if it was replaced by another one. */
  answersOf(id: number): ReadonlyMap<Key, Answer> | undefined {
    return this.#sessions.get(id)?.answers;
  }

  /** Returns whether a session can keep another result. */
  hasRoom(id: number): boolean {
    return (this.#bytes.get(id) ?? 0) < answerBytesMax;
  }

  #count(id: Key, answer: Answer | undefined, sign: 1 | -1): void {
    if (answer !== undefined && 'result' in answer)
      this.#bytes.set(id, (this.#bytes.get(id) ?? 0) + sign * plainSize(answer.result));
  }
}

interface KeptResult {
  readonly command: string;
  readonly result: unknown;
  /** Cluster uptime (see `Stamp.uptimeMs`) at which the command was executed. */
  readonly atMs: number;
}

/**
 * Prefix added to the idempotency keys of remote clients, so that a client can neither use nor block the keys of the
 * application.
 */
export const clientKeyPrefix = '\0';
/** Time for which a result is kept, in milliseconds. */
const keptMs = 10 * 60_000;
/**
 * Limit for the size of the kept results in bytes, applied separately to calls from clients and calls from nodes. At
 * the limit, calls with new keys are refused: evicting a result early could let its command run twice.
 */
const keptBytesMax = 128 * 1024 * 1024;

/** Results of the calls with an idempotency key. They are part of the replicated state. */
export class KeptResults {
  readonly #tree: StateTree;
  readonly #results: Map<Key, KeptResult>;
  readonly #bytes = { clients: 0, nodes: 0 };

  /**
   * @param tree - Tree of the replicated state.
   * @param runtime - The subtree that holds the results.
   */
  constructor(tree: StateTree, runtime: Record<string, unknown>) {
    this.#tree = tree;
    runtime.keys ??= new Map();
    this.#results = runtime.keys as Map<Key, KeptResult>;
    for (const [key, kept] of this.#results) this.#count(key, kept, 1);
  }

  /** Returns the result of an earlier call with this key. */
  get(key: string): KeptResult | undefined {
    return this.#results.get(key);
  }

  /** Returns whether the result of a call with this key can be kept. */
  hasRoomFor(key: string): boolean {
    return this.#bytes[ownerOf(key)] < keptBytesMax;
  }

  /** Keeps a result, which must not change afterwards. */
  keep(key: string, kept: KeptResult): void {
    this.#tree.set(this.#results, key, kept);
    this.#count(key, kept, 1);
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
    this.#bytes[ownerOf(key)] += sign * (plainSize(key) + plainSize(kept));
  }
}

function ownerOf(key: Key): 'clients' | 'nodes' {
  return String(key).startsWith(clientKeyPrefix) ? 'clients' : 'nodes';
}
