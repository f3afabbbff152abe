/**
 * Emits process warnings for problems that need an operator. Without a warning, the affected node would appear to work.
 */
import type { NodeId } from '@synod/core';
import type { NodeEvent } from '@synod/node';

/** Time before a problem of the same type is reported again, in milliseconds. */
const againMs = 60_000;

/** Emits a warning of the type `SynodWarning`, which Node.js prints. */
export function warn(message: string): void {
  process.emitWarning(message, { type: 'SynodWarning' });
}

/** The warnings of one node. */
export class NodeWarnings {
  readonly #id: NodeId;
  readonly #reportedMs = new Map<string, number>();

  constructor(id: NodeId) {
    this.#id = id;
  }

  /** Emits a warning when the node fails. */
  follow(failed: Promise<never>): void {
    failed.catch(({ message }: Error) => this.#report('failed', `has stopped: ${message}`));
  }

  /** Processes an event of the node. */
  observe({ event }: NodeEvent): void {
    const { type } = event;
    if (type === 'waiting') this.#warn(type, event.message.replace('waiting: ', ''));
    else if (type === 'storageFull') this.#report(type, 'has a full disk: free some space');
    else if (type === 'snapshotFailed') this.#report(type, `cannot compact its log: ${event.reason}`);
    else if (type === 'refusedByPeer' || type === 'peerRefused') this.#refused(event.peer, event.refusal);
    else if (type === 'refused') this.#refused(event.peer ?? event.remote, event.refusal);
    else if (type === 'listenerFailed' || type === 'callbackFailed')
      this.#report(type, `has a problem with its connections: ${event.reason}`);
  }

  #refused(peer: string, { code, reason }: { readonly code: string; readonly reason: string }): void {
    // Do not warn about an unknown node: some members learn of a joining node slightly later than others.
    if (code !== 'UNKNOWN_NODE')
      this.#report('refused', `and ${peer} cannot work together (${code}): ${reason}`);
  }

  #report(type: string, problem: string): void {
    this.#warn(type, `${this.#id} ${problem}`);
  }

  #warn(type: string, message: string): void {
    const nowMs = performance.now();
    if (nowMs - (this.#reportedMs.get(type) ?? Number.NEGATIVE_INFINITY) < againMs) return;
    this.#reportedMs.set(type, nowMs);
    warn(message);
  }
}
