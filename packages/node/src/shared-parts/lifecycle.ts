/** Whether a node runs, and why it has ended. */
import { isSynodError, type SynodError } from '@synod/core';
import { deferred } from '@synod/core/toolkit';
import { type ClosedError, ReplicaFailedError } from '../contracts/errors.js';
import type { EventStream } from '../contracts/events.js';

/**
 * Lifecycle state of a node. It is `starting` until the node takes part in consensus. At its first start, a node must
 * wait for its peers to accept it.
 */
export type NodeState = 'starting' | 'running' | 'stopping' | 'failed' | 'closed';

/** Stops the work of a node. Pending calls are rejected with `ofCalls`, and `reason` is why the node has ended. */
export type OnEnd = (ofCalls: SynodError, reason: SynodError) => void;

/** The lifecycle of one node. */
export class Lifecycle {
  state: NodeState = 'starting';
  /** Whether the engine gets inputs: the node was accepted by its peers, has started, and has not ended. */
  isRunning = false;
  /**
   * Number of ticks that the node must still wait before it starts. Before its restart, the node may have granted a
   * leader lease (a promise not to vote for another node) for longer than its current settings allow. That lease must
   * expire first.
   */
  leaseTicks: number;
  /** The error of all calls, once the node has ended. */
  endError: SynodError | undefined;
  /** The first failure of the storage after the owner has stopped the node, such as that of a save in flight. */
  lateStorageError: SynodError | undefined;
  readonly #failed = deferred<never>();
  readonly failed = this.#failed.promise;
  readonly #ending = new AbortController();
  readonly ended: AbortSignal = this.#ending.signal;
  readonly #events: EventStream;
  readonly #onEnd: OnEnd;

  /** @param onEnd - Called once, before any listener learns of the end. */
  constructor(events: EventStream, leaseTicks: number, onEnd: OnEnd) {
    this.#events = events;
    this.leaseTicks = leaseTicks;
    this.#onEnd = onEnd;
  }

  /** Whether the node has failed or was closed. */
  get hasEnded(): boolean {
    return this.endError !== undefined;
  }

  /** Lets the engine get inputs. */
  start(): void {
    if (this.state === 'starting') this.state = 'running';
    this.isRunning = true;
  }

  /** Ends the node with a ReplicaFailedError. After any exception in the middle of a step, continuing would be unsafe. */
  fail(cause: unknown): void {
    if (this.hasEnded) return this.#noteLateError(cause);
    // An unknown command keeps its code, because it has a remedy of its own.
    const isUnknownCommand = isSynodError(cause) && cause.code === 'UNKNOWN_COMMAND';
    this.failWith(isUnknownCommand ? cause : ReplicaFailedError.of(cause));
  }

  /** Like `fail`, but if `cause` is a SynodError, such as a storage error, `failed` rejects with it unwrapped. */
  failWith(cause: unknown): void {
    if (this.hasEnded) return this.#noteLateError(cause);
    const error = isSynodError(cause) ? cause : ReplicaFailedError.of(cause);
    const ofCalls = error instanceof ReplicaFailedError ? error : ReplicaFailedError.of(error);
    this.state = 'failed';
    this.#failed.reject(error);
    this.#end(ofCalls, error);
    this.#events.emit({ type: 'failed', reason: ofCalls.reason, cause: ofCalls.cause });
  }

  /** Ends the node because its owner closes it. */
  stop(error: ClosedError): void {
    this.state = 'closed';
    if (!this.hasEnded) this.#end(error, error);
  }

  #noteLateError(cause: unknown): void {
    // A node that has failed has already reported why.
    if (this.endError instanceof ReplicaFailedError) return;
    if (isSynodError(cause) && ['STORAGE_FAILED', 'STORAGE_LOST'].includes(cause.code))
      this.lateStorageError ??= cause;
  }

  #end(ofCalls: SynodError, reason: SynodError): void {
    this.endError = ofCalls;
    this.isRunning = false;
    this.#onEnd(ofCalls, reason);
    this.#ending.abort(reason);
  }
}
