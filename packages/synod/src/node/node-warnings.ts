/**
 * Emits process warnings for problems that need an operator. Without a warning, the affected node would appear to work.
 */
import type { NodeId } from '@synod/core';
import type { HostEvent } from '@synod/replica';
import type { TransportEvent } from '@synod/transport-ws';

/** Time before a problem of the same type is reported again, in milliseconds. */
const againMs = 60_000;
/**
 * Number of seconds for which a node must be unable to answer calls before a warning is emitted. Normal elections and
 * restarts take less time.
 */
const waitingSeconds = 5;

/** Emits a warning of the type `SynodWarning`, which Node.js prints. */
export function warn(message: string): void {
  process.emitWarning(message, { type: 'SynodWarning' });
}

/** The warnings of one node. */
export class NodeWarnings {
  readonly #id: NodeId;
  readonly #reportedMs = new Map<string, number>();
  /** The last connection problem, formatted to be appended to a warning. */
  #connection = '';
  #timer: NodeJS.Timeout | undefined;

  constructor(id: NodeId) {
    this.#id = id;
  }

  /** Emits a warning when the node fails or cannot answer calls for a long time. Stops when the node is closed. */
  follow(node: { readonly failed: Promise<never>; readonly waitsFor: string | undefined }): void {
    let seconds = 0;
    this.#timer = setInterval(() => {
      const { waitsFor } = node;
      seconds = waitsFor === undefined ? 0 : seconds + 1;
      if (seconds >= waitingSeconds)
        this.#report('waiting', `cannot answer calls: ${waitsFor}${this.#connection}`);
    }, 1000).unref();
    node.failed.catch(({ message }: Error) => {
      clearInterval(this.#timer);
      this.#report('failed', `has stopped: ${message}`);
    });
  }

  /** Processes an event of the host. */
  hostEvent({ event }: HostEvent): void {
    const { type } = event;
    if (type === 'closed') clearInterval(this.#timer);
    else if (type === 'storageFull') this.#report(type, 'has a full disk: free some space');
    else if (type === 'snapshotFailed') this.#report(type, `cannot compact its log: ${event.reason}`);
    else if (type === 'refusedByPeer' || type === 'peerRefused') this.#refused(event.peer, event.refusal);
  }

  /** Processes an event of the transport. */
  transportEvent(event: TransportEvent): void {
    const { type } = event;
    if (type === 'up') this.#connection = '';
    else if (type === 'retrying') this.#connection = `; connection to ${event.peer}: ${event.reason}`;
    else if (type === 'handshakeFailed')
      this.#connection = `; connection from ${event.remote}: ${event.reason}`;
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
    const nowMs = performance.now();
    if (nowMs - (this.#reportedMs.get(type) ?? Number.NEGATIVE_INFINITY) < againMs) return;
    this.#reportedMs.set(type, nowMs);
    warn(`${this.#id} ${problem}`);
  }
}
