/** Starts the calls of one connection in the order of their arrival, even if some must wait for a schema first. */

/** Stands for the `start` of the call that is starting. Its place stays occupied meanwhile. */
function starting(): void {}

/** The calls that have arrived, but whose handlers cannot start yet. */
export class StartOrder<Call extends object> {
  /** The function that starts each call, in the order of arrival; `undefined` until the call is ready. */
  readonly #waiting = new Map<object, (() => void) | undefined>();

  /** Returns whether no earlier call is still waiting. */
  isNext(call: Call): boolean {
    return this.#waiting.size === 0 || this.#waiting.keys().next().value === call;
  }

  /** Makes later calls wait until this one has started or left. A call that is starting keeps its place. */
  hold(call: Call): void {
    this.#waiting.set(call, undefined);
  }

  /** Calls `start` once all earlier calls have started or left, or at once if the call has no place. It must not throw. */
  startInTurn(call: Call, start: () => void): void {
    if (!this.#waiting.has(call)) return start();
    this.#waiting.set(call, start);
    this.#advance();
  }

  /** Gives up the place of a call. If its `start` was waiting, it is called now, so that the call can end. */
  leave(call: Call): void {
    const start = this.#waiting.get(call);
    if (!this.#waiting.delete(call)) return;
    start?.();
    this.#advance();
  }

  /** Resolves when all calls that wait now have started or left. */
  untilStarted(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.set({}, resolve);
      this.#advance();
    });
  }

  #advance(): void {
    for (const [call, start] of this.#waiting) {
      if (start === undefined || start === starting) return;
      this.#waiting.set(call, starting);
      start();
      if (this.#waiting.get(call) === starting) this.#waiting.delete(call);
      // The handler has begun a validation, and holds its place again.
      else if (this.#waiting.has(call)) return;
    }
  }
}
