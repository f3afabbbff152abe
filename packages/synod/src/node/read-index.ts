/** Finds the readers of a changed part of the state, in a time that does not depend on the readers of other parts. */
import type { Container, Key } from '../state/container.js';

/**
 * The parts of the state that one run of a query has read. Each run has a new one, because V8 takes time in proportion
 * to the size of a Set if one element is deleted and added again and again.
 */
export class ReadSet<Reader> {
  readonly reader: Reader;
  /** The keys that were read in each container (object, array, Map or Set). */
  readonly keys = new Map<Container, Set<Key> | 'all'>();

  constructor(reader: Reader) {
    this.reader = reader;
  }

  /** @param key - `undefined` for the whole container. */
  add(container: Container, key: Key): void {
    const keys = this.keys.get(container);
    if (keys !== 'all')
      this.keys.set(container, key === undefined ? 'all' : (keys ?? new Set<Key>()).add(key));
  }
}

/** Most parts have one reader, and a query can read millions of them. So only several readers get a Set. */
type Readers<Reader> = ReadSet<Reader> | Set<ReadSet<Reader>>;

const nobody: readonly never[] = [];

/** Read sets, by container and key. A read set must not change while it is in the index. */
export class ReadIndex<Reader> {
  readonly #all = new Set<ReadSet<Reader>>();
  readonly #ofWhole = new Map<Container, Readers<Reader>>();
  readonly #ofKeys = new Map<Container, Map<Key, Readers<Reader>>>();

  add(reads: ReadSet<Reader>): void {
    this.#all.add(reads);
    for (const [container, keys] of reads.keys) {
      if (keys === 'all') addReader(this.#ofWhole, container, reads);
      else {
        const byKey = this.#ofKeys.get(container) ?? new Map<Key, Readers<Reader>>();
        this.#ofKeys.set(container, byKey);
        for (const key of keys) addReader(byKey, key, reads);
      }
    }
  }

  delete(reads: ReadSet<Reader>): void {
    this.#all.delete(reads);
    for (const [container, keys] of reads.keys) {
      const byKey = this.#ofKeys.get(container);
      if (keys === 'all') deleteReader(this.#ofWhole, container, reads);
      else if (byKey !== undefined) {
        for (const key of keys) deleteReader(byKey, key, reads);
        if (byKey.size === 0) this.#ofKeys.delete(container);
      }
    }
  }

  /** Returns all readers. */
  readers(): readonly Reader[] {
    return Array.from(this.#all, ({ reader }) => reader);
  }

  /**
   * Returns the readers that a change affects, and forgets that they have read the changed parts. So further changes of
   * these parts cost nothing, even if the read sets are deleted only later. A reader can occur more than once.
   *
   * @param key - `undefined` if any part of the container may have changed.
   */
  takeReadersOf(container: Container, key: Key): readonly Reader[] {
    if (this.#all.size === 0) return nobody;
    const ofWhole = this.#ofWhole.get(container);
    const byKey = this.#ofKeys.get(container);
    this.#ofWhole.delete(container);
    if (key === undefined) {
      this.#ofKeys.delete(container);
      return [ofWhole, ...(byKey?.values() ?? [])].flatMap(listOf);
    }
    const ofKey = byKey?.get(key);
    byKey?.delete(key);
    return ofWhole === undefined ? listOf(ofKey) : [...listOf(ofWhole), ...listOf(ofKey)];
  }
}

function addReader<Part, Reader>(
  index: Map<Part, Readers<Reader>>,
  part: Part,
  reads: ReadSet<Reader>,
): void {
  const others = index.get(part);
  if (others instanceof Set) others.add(reads);
  else index.set(part, others === undefined ? reads : new Set([others, reads]));
}

function deleteReader<Part, Reader>(
  index: Map<Part, Readers<Reader>>,
  part: Part,
  reads: ReadSet<Reader>,
): void {
  const readers = index.get(part);
  // If the part was taken, its readers may be others by now.
  const isLast = readers instanceof Set ? readers.delete(reads) && readers.size === 0 : readers === reads;
  if (isLast) index.delete(part);
}

function listOf<Reader>(readers: Readers<Reader> | undefined): readonly Reader[] {
  if (readers === undefined) return nobody;
  return readers instanceof Set ? Array.from(readers, ({ reader }) => reader) : [readers.reader];
}
