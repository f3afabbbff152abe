/** Passes events to listeners. Errors thrown by listeners do not affect the replica. */
import { inspect } from 'node:util';
import {
  type Clock,
  describeAsyncValue,
  type EngineEvent,
  type GroupId,
  type NodeId,
  parseFunction,
} from '@synod/core';
import type { HostEventListener, RuntimeEvent } from './events.js';

/** Event stream of one host. */
export class EventStream {
  readonly #node: NodeId;
  readonly #clock: Clock;
  readonly #listeners = new Set<HostEventListener>();
  /** Listeners whose errors were already reported. */
  readonly #reported = new WeakSet<HostEventListener>();

  constructor(node: NodeId, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  /** Whether there are listeners. If there are none, hot paths skip creating events. */
  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /** Subscribes to all events, or to those of one group. */
  subscribe(listener: HostEventListener, group?: GroupId): () => void {
    parseFunction(listener, 'listener');
    // Create a new function for each subscription, so that the same listener can subscribe twice.
    const own: HostEventListener = (event) =>
      group === undefined || event.group === group ? listener(event) : undefined;
    this.#listeners.add(own);
    return () => {
      this.#listeners.delete(own);
    };
  }

  emit(group: GroupId | undefined, event: EngineEvent | RuntimeEvent): void {
    if (this.#listeners.size === 0) return;
    const stamped = { atMs: this.#clock.now(), node: this.#node, group, event };
    for (const listener of this.#listeners) {
      try {
        describeAsyncValue(listener(stamped), (error) => this.#report(listener, error));
      } catch (error) {
        this.#report(listener, error);
      }
    }
  }
  /**
   * Emits a warning for the first error of each listener. Throwing the error in the event loop would end the process.
   */
  #report(listener: HostEventListener, error: unknown): void {
    if (this.#reported.has(listener)) return;
    this.#reported.add(listener);
    process.emitWarning(`an event listener of ${this.#node} threw; its later errors are not reported`, {
      type: 'SynodWarning',
      code: 'LISTENER_FAILED',
      detail: inspect(error),
    });
  }
}
