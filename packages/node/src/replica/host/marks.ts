/**
 * Durable findings of a node about its own data. They are kept as marks in the storage, so that a restart does not make
 * a node serve again that has found its disk or state to be wrong.
 *
 * | name | content |
 * |---|---|
 * | `lost` | why the disk is known to lack acknowledged data |
 * | `wiped` | the peer that has recorded another incarnation of this node |
 * | `peer-writes` | the number of durable writes that each peer has reported |
 * | `diverged-GROUP` | the index at which the state differed |
 * | `skipped-GROUP` | the commands that were listed in `skipCommands` before a snapshot covered them |
 * | `decided-GROUP` | the commands that a majority has agreed to skip |
 */
import { type IncarnationRegister, isSynodError } from '@synod/core';

/** Number of ticks between two attempts to store a mark on a full disk. */
const retryTicks = 20;

/** The marks of one host. */
export class Marks {
  readonly #register: IncarnationRegister;
  readonly #failed: (cause: unknown) => void;
  /** The current marks, including changes that are not durable yet. */
  readonly #texts: Map<string, string>;
  /** Names of the marks that did not fit on the disk. */
  readonly #unsaved = new Set<string>();
  #ticks = 0;

  /** @param failed - Called when the storage has failed. */
  constructor(register: IncarnationRegister, failed: (cause: unknown) => void) {
    this.#register = register;
    this.#failed = failed;
    this.#texts = new Map(register.marks);
  }

  get(name: string): string | undefined {
    return this.#texts.get(name);
  }

  /**
   * Sets a mark, or removes it if `text` is `undefined`. Resolves when the change is durable or the attempt has failed.
   * On a full disk, the attempt is repeated.
   */
  async set(name: string, text: string | undefined): Promise<void> {
    if (this.#texts.get(name) === text) return;
    if (text === undefined) this.#texts.delete(name);
    else this.#texts.set(name, text);
    await this.#save(name);
  }

  /** Advances the time by one tick. */
  tick(): void {
    if (this.#unsaved.size === 0 || ++this.#ticks % retryTicks !== 0) return;
    for (const name of [...this.#unsaved]) void this.#save(name);
  }

  async #save(name: string): Promise<void> {
    this.#unsaved.delete(name);
    try {
      await this.#register.mark?.(name, this.#texts.get(name));
    } catch (cause) {
      if (isSynodError(cause) && cause.code === 'STORAGE_FULL') this.#unsaved.add(name);
      else this.#failed(cause);
    }
  }
}
