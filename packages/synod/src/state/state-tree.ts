/** The state of a machine: a tree of plain data that can be written to a snapshot while it changes. */
import { DecodeError, type StateMachineRestore } from '@synod/core';
import {
  type Container,
  deleteKey,
  hasKey,
  isContainer,
  type Key,
  type Keyed,
  setKey,
  valueAt,
} from './container.js';
import { Capture, StateReader, writeState } from './snapshot-format.js';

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

  /** Called at each change. The key is `undefined` if any part of the container may have changed. */
  onChange: ((container: Container, key: Key) => void) | undefined;

  /** Digest of all changes. Equal on replicas that have applied the same commands. */
  get digest(): number {
    return this.#digest.value;
  }

  /** Sets the value of a key. The value must not be used anywhere else. */
  set(container: Keyed, key: Key, value: unknown): void {
    this.#digest.changed(key, value);
    for (const capture of this.#captures) capture.keep(container, key, false);
    setKey(container, key, value);
    this.onChange?.(container, key);
  }

  /** Deletes a key, if it exists. */
  delete(container: Keyed, key: Key): void {
    if (!hasKey(container, key)) return;
    this.#digest.deleted(key);
    for (const capture of this.#captures) capture.keep(container, key, true);
    deleteKey(container, key);
    this.onChange?.(container, key);
  }

  /** Replaces all elements of an array. */
  replaceElements(list: unknown[], elements: readonly unknown[]): void {
    this.#digest.replaced(elements);
    for (const capture of this.#captures) capture.keepList(list);
    list.length = elements.length;
    for (let position = 0; position < elements.length; position++) list[position] = elements[position];
    this.onChange?.(list, undefined);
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

/** Number of elements at each end of a changed array that are included in the digest. */
const elementsMax = 16;

/** Longer strings are encoded as UTF-8 and hashed four bytes at a time, which is faster than hashing each character. */
const shortTextMax = 32;
/** Number of characters that are encoded at a time. Each takes at most three bytes. */
const sliceLength = 4096;
const encoded = Buffer.alloc(3 * sliceLength + 4);
const words = new DataView(encoded.buffer, encoded.byteOffset, encoded.length);

/**
 * Digest of all changes of a state since its cluster was founded. Replicas that apply the same commands must have the
 * same digest. The digests differ if a handler is not deterministic, or if the nodes run different code.
 */
export class ChangeDigest {
  /** The digest. */
  value = 0;

  /** Adds the change of a key. */
  changed(key: Key, value: unknown): void {
    this.#add(key);
    this.#add(value);
  }

  /** Adds the deletion of a key. */
  deleted(key: Key): void {
    this.#mix(1);
    this.#add(key);
  }

  /**
   * Adds the change of an array. Only the first and last elements are read, because arrays can be long and mostly
   * change at their ends.
   */
  replaced(elements: readonly unknown[]): void {
    this.#mix(elements.length);
    for (const element of elements.slice(0, elementsMax)) this.#add(element);
    for (const element of elements.slice(elementsMax).slice(-elementsMax)) this.#add(element);
  }

  #add(value: unknown): void {
    if (typeof value === 'string') this.#addText(value);
    else if (typeof value === 'number') this.#addNumber(value);
    else if (value === undefined) this.#mix(4);
    else if (isContainer(value)) this.#addContainer(value);
    else if (value instanceof Uint8Array) for (const byte of value) this.#mix(byte);
    else this.#addText(value instanceof Date ? `${value.getTime()}` : String(value));
  }

  #addContainer(value: object): void {
    if (value instanceof Map) {
      for (const [key, part] of value) this.changed(key, part);
    } else if (Array.isArray(value) || value instanceof Set) for (const part of value) this.#add(part);
    else {
      const record = value as Readonly<Record<string, unknown>>;
      for (const name in record) this.changed(name, record[name]);
    }
    this.#mix(2);
  }

  #addText(text: string): void {
    let digest = this.value;
    if (text.length <= shortTextMax) {
      for (let at = 0; at < text.length; at++) digest = mix(digest, text.charCodeAt(at));
    } else {
      for (let start = 0; start < text.length; start += sliceLength) {
        const length = encoded.write(text.slice(start, start + sliceLength));
        // The last word must not include bytes of an earlier text.
        words.setInt32(length, 0);
        for (let at = 0; at < length; at += 4) digest = mix(digest, words.getInt32(at, true));
      }
    }
    this.value = mix(digest, ~text.length);
  }

  #addNumber(value: number): void {
    if (Number.isInteger(value)) {
      this.#mix(value | 0);
      this.#mix(Math.floor(value / 2 ** 32) | 0);
    } else this.#addText(String(value));
  }

  #mix(word: number): void {
    this.value = mix(this.value, word);
  }
}

/** FNV-1a with 32-bit words instead of bytes. */
function mix(digest: number, word: number): number {
  const mixed = Math.imul(digest ^ word, 0x01000193);
  return mixed ^ (mixed >>> 15);
}
