/** Wakes the readers that wait for the next change of the state. */
import type { Defer } from '@synod/core';

/** A signal that can fire any number of times. All changes of one turn of the event loop count as one. */
export class ChangeSignal {
  readonly #defer: Defer;
  #next: Promise<void> | undefined;
  #resolve: () => void = () => undefined;
  #isPlanned = false;

  constructor(defer: Defer) {
    this.#defer = defer;
  }

  /** Resolves after the next change. */
  get next(): Promise<void> {
    this.#next ??= new Promise((resolve) => {
      this.#resolve = resolve;
    });
    return this.#next;
  }

  /** Reports a change. */
  give(): void {
    if (this.#next === undefined || this.#isPlanned) return;
    this.#isPlanned = true;
    this.#defer(() => {
      this.#isPlanned = false;
      this.#next = undefined;
      this.#resolve();
    });
  }
}
