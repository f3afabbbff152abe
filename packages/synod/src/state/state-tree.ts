/** The state of a machine: a tree of plain data that can be written to a snapshot while it changes. */
import type { StateMachineRestore } from '@synod/core';
import { DecodeError } from '@synod/core';
import { Capture } from './capture.js';
import { ChangeDigest } from './change-digest.js';
import { deleteKey, hasKey, type Key, type Keyed, setKey, valueAt } from './container.js';
import { StateReader, writeState } from './snapshot-format.js';

/**
 * Maximum number of snapshots that are written at the same time. At the limit, a new snapshot cancels the oldest, which
 * was probably abandoned: the tree is not notified when a reader stops early.
 */
const capturesMax = 4;

/** Key under which a snapshot stores the digest in the root object. */
const digestKey = 'digest';

/** A tree of plain data. Once a tree has been built, all changes must go through these methods. */
export class StateTree {
  /** Old values for the snapshots that are being written, oldest first. */
  #captures: readonly Capture[] = [];
  readonly #digest = new ChangeDigest();

  /** Digest of all changes. Equal on replicas that have applied the same commands. */
  get digest(): number {
    return this.#digest.value;
  }

  /** Sets the value of a key. The value must not be used anywhere else. */
  set(container: Keyed, key: Key, value: unknown): void {
    this.#digest.changed(key, value);
    for (const capture of this.#captures) capture.keep(container, key, false);
    setKey(container, key, value);
  }

  /** Deletes a key, if it exists. */
  delete(container: Keyed, key: Key): void {
    if (!hasKey(container, key)) return;
    this.#digest.deleted(key);
    for (const capture of this.#captures) capture.keep(container, key, true);
    deleteKey(container, key);
  }

  /** Replaces all elements of an array. */
  replaceElements(list: unknown[], elements: readonly unknown[]): void {
    this.#digest.replaced(elements);
    for (const capture of this.#captures) capture.keepList(list);
    list.length = elements.length;
    for (let position = 0; position < elements.length; position++) list[position] = elements[position];
  }

  /**
   * Writes the current state. The state may change while the pieces are read.
   *
   * @param root - The root of the tree.
   */
  snapshot(root: Keyed): Iterable<Uint8Array> {
    // Store the digest in the root, so that a restored tree can continue with the same digest. This write bypasses
    // `set`, because it must not change the digest itself.
    for (const earlier of this.#captures) earlier.keep(root, digestKey, false);
    setKey(root, digestKey, this.#digest.value);
    const capture = new Capture();
    this.#captures = [...this.#captures, capture].slice(-capturesMax);
    const release = () => {
      this.#captures = this.#captures.filter((each) => each !== capture);
    };
    return (function* () {
      try {
        yield* writeState(root, capture);
      } finally {
        release();
      }
    })();
  }

  /**
   * Reads a snapshot.
   *
   * @param restored - Called with the root of the new tree when the snapshot is complete.
   */
  restore(restored: (root: Keyed) => void): StateMachineRestore {
    const reader = new StateReader();
    return {
      write: (chunk) => reader.write(chunk),
      finish: () => {
        const root = reader.finish();
        if (typeof root !== 'object' || root === null || Array.isArray(root))
          throw new DecodeError('the snapshot does not contain an object');
        this.#captures = [];
        this.#digest.value = Number(valueAt(root as Keyed, digestKey));
        restored(root as Keyed);
      },
    };
  }
}
