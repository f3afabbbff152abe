/**
 * Client sessions (Ongaro, Raft dissertation §6.3). Each session stores the number of its last command and the result,
 * so that a retry gets this result and is not applied again. The table is bounded: when it is full, the least recently
 * used session is closed. Recency is determined by log order, so every node closes the same session.
 */
import type { RefusedResult, TransactionResult } from './result.js';

/** Result that a session can store. */
export type StoredResult = TransactionResult | RefusedResult;

/** One session. Immutable: the next command creates a new object. */
export interface Session {
  /** Log index of the command that opened it. */
  readonly id: number;
  /** Number of its last command; 0 before the first one. */
  readonly sequence: number;
  /** Result of that command; `undefined` before the first one. */
  readonly result: StoredResult | undefined;
}

/**
 * Node of a circular linked list that orders the sessions by last use. The table's anchor marks both ends of the list.
 */
class ListNode {
  session: Session;
  older: ListNode = this;
  newer: ListNode = this;

  constructor(session: Session) {
    this.session = session;
  }

  unlink(): void {
    this.older.newer = this.newer;
    this.newer.older = this.older;
  }

  linkBefore(anchor: ListNode): void {
    this.older = anchor.older;
    this.newer = anchor;
    anchor.older.newer = this;
    anchor.older = this;
  }
}

/** All open sessions, ordered by last use. */
export class SessionTable {
  readonly #nodes = new Map<number, ListNode>();
  readonly #anchor = new ListNode({ id: 0, sequence: 0, result: undefined });
  readonly #sessionsMax: number;

  /** @param sessionsMax - Maximum number of sessions. */
  constructor(sessionsMax: number) {
    this.#sessionsMax = sessionsMax;
  }

  /** Number of open sessions. */
  get size(): number {
    return this.#nodes.size;
  }

  /** Opens a session, and closes the least recently used one if there are too many. */
  open(id: number): void {
    this.set({ id, sequence: 0, result: undefined });
    if (this.size > this.#sessionsMax) this.close(this.#anchor.newer.session.id);
  }

  /** Returns a session. Does not count as use. */
  get(id: number): Session | undefined {
    return this.#nodes.get(id)?.session;
  }

  /** Stores the new state of a session and makes it the most recently used one. */
  set(session: Session): void {
    let node = this.#nodes.get(session.id);
    if (node === undefined) {
      node = new ListNode(session);
      this.#nodes.set(session.id, node);
    } else {
      node.session = session;
      node.unlink();
    }
    node.linkBefore(this.#anchor);
  }

  /** Closes a session; returns whether it was open. */
  close(id: number): boolean {
    const node = this.#nodes.get(id);
    node?.unlink();
    return this.#nodes.delete(id);
  }

  /** Returns all current sessions, least recently used first. */
  list(): readonly Session[] {
    const sessions: Session[] = [];
    for (let node = this.#anchor.newer; node !== this.#anchor; node = node.newer) {
      sessions.push(node.session);
    }
    return sessions;
  }
}
