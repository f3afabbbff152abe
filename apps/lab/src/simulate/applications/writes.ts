/** Compares what callers were told about their writes with what was applied. */
import type { Outcome, Stage } from '@synod/simulator/internal/applications';

/** The writes of one run. Each has a number of its own. */
export class Writes {
  readonly #world: Stage['deployment']['world'];
  /** The revision or position at which a write was applied. */
  readonly #applied = new Map<number, number>();
  /** The errors of writes that have failed without effect. */
  readonly #refused = new Map<number, string>();
  #last = 0;

  constructor({ deployment }: Stage) {
    this.#world = deployment.world;
  }

  /** Returns the number for a new write. */
  next(): number {
    return ++this.#last;
  }

  /** Records that a write was applied. */
  applied(write: number, at: number): void {
    const earlier = this.#applied.get(write) ?? at;
    if (earlier !== at) this.#world.fail('writes', `write ${write} was applied at ${earlier} and at ${at}`);
    this.#applied.set(write, at);
    this.#checkRefusal(write);
  }

  /** Checks the answer that a write's caller got: the revision or position at which it was applied, or an error. */
  answered(write: number, { value, error }: Outcome<number>): void {
    const at = this.#applied.get(write);
    if (error?.effect === 'none') this.#refused.set(write, error.message);
    this.#checkRefusal(write);
    if (error === undefined && value !== at)
      this.#world.fail('writes', `write ${write} was acknowledged at ${value}, but applied at ${at}`);
  }

  #checkRefusal(write: number): void {
    const message = this.#refused.get(write);
    if (message !== undefined && this.#applied.has(write))
      this.#world.fail('writes', `write ${write} was applied, although it failed without effect: ${message}`);
  }
}
