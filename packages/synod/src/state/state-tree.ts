/** The state of a machine: a tree of plain data that can be written to a snapshot while it changes. */
import { type Container, deleteKey, hasKey, type Key, type Keyed, setKey, spliceList } from './container.js';
import { beforeDelete, beforeSet, beforeSplice } from './digest.js';
import { Capture, writeState } from './snapshot-format.js';

/** A change of one container. */
export type Change =
  | { readonly type: 'set' | 'delete'; readonly container: Keyed; readonly key: Key; value: unknown }
  | {
      readonly type: 'splice';
      readonly container: unknown[];
      readonly position: number;
      readonly count: number;
      readonly value: readonly unknown[];
    };

/** A tree of plain data. Once a tree has been built, all changes must go through these methods, which also update its digest. */
export class StateTree {
  /** One capture per snapshot in progress. It keeps the old values of all that has changed since the snapshot began. */
  #captures: readonly Capture[] = [];
  /**
   * Releases the capture of a snapshot whose reader dropped the iterator without finishing it. This has to wait for
   * garbage collection, because until then such a reader cannot be told from a slow one.
   */
  readonly #abandoned = new FinalizationRegistry<Capture>((capture) => this.#release(capture));
  /** Called at each change. The key is `undefined` if any part of the container may have changed. */
  onChange: ((container: Container, key: Key) => void) | undefined;

  /** Applies a change. */
  apply(change: Change): void {
    if (change.type === 'splice') this.splice(change.container, change.position, change.count, change.value);
    else if (change.type === 'set') this.set(change.container, change.key, change.value);
    else this.delete(change.container, change.key);
  }

  /** Sets the value of a key. The value must not be used anywhere else. */
  set(container: Keyed, key: Key, value: unknown): void {
    beforeSet(container, key, value);
    for (const capture of this.#captures) {
      if (!hasKey(container, key)) capture.keepMembers(container);
      capture.keepValue(container, key);
    }
    setKey(container, key, value);
    this.onChange?.(container, key);
  }

  /** Deletes a key, if it exists. */
  delete(container: Keyed, key: Key): void {
    if (!hasKey(container, key)) return;
    beforeDelete(container, key);
    for (const capture of this.#captures) {
      capture.keepMembers(container);
      capture.keepValue(container, key);
    }
    deleteKey(container, key);
    this.onChange?.(container, key);
  }

  /** Replaces `count` elements of an array, from a position on. */
  splice(list: unknown[], position: number, count: number, added: readonly unknown[]): void {
    if (count === 0 && added.length === 0) return;
    beforeSplice(list, position, count, added);
    for (const capture of this.#captures) capture.keepMembers(list);
    spliceList(list, position, count, added);
    this.onChange?.(list, undefined);
  }

  /** Writes the current state. The state may change while the pieces are read. */
  snapshot(root: Keyed): Iterable<Uint8Array> {
    const capture = new Capture();
    const pieces = this.#write(root, capture);
    this.#captures = [...this.#captures, capture];
    this.#abandoned.register(pieces, capture, capture);
    return pieces;
  }

  *#write(root: Keyed, capture: Capture): Generator<Uint8Array> {
    try {
      yield* writeState(root, capture);
    } finally {
      this.#release(capture);
    }
  }

  #release(capture: Capture): void {
    this.#captures = this.#captures.filter((each) => each !== capture);
    this.#abandoned.unregister(capture);
  }
}
