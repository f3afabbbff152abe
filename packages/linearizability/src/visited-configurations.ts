/**
 * Cache of the configurations that the search for a linearization has visited. A configuration has five parts:
 * 1. the frontier: the position of the earliest answer whose operation has not taken effect
 * 2. the closed (answered) operations beyond the frontier that have taken effect
 * 3. the state of the model
 * 4. the open operations (those with unknown outcome) that have taken effect, and whether the last change is unobserved
 * 5. the moment of the last overwrite (an operation that replaces the whole state, such as a write)
 *
 * Lowe's cache ("Testing for linearizability", 2017, section 4) stores only parts 1 to 3. Here they form an "entry",
 * and parts 4 and 5 form a "use" of that entry. A new configuration is pruned if a visited one is at least as good,
 * meaning that it allows every continuation of the new one. This is the case if the visited configuration:
 * - has the same entry,
 * - has used up no open operation that the new one still has available,
 * - ends with an unobserved change only if the new one does, and
 * - had its last overwrite at the same moment or later.
 *
 * All data is in typed arrays with open addressing and is compared word by word. A `Set` of strings would exceed its
 * maximum size on histories that fit here easily, and comparing only hashes would sometimes prune wrongly.
 */

const firstCapacity = 64;
const nothing = 0;

/**
 * Number of header words that precede the bitset in an entry: the head of its list in `#uses`, the frontier and the
 * state.
 */
const headWords = 3;

/** The values that identify a configuration. */
export interface Visit {
  readonly frontier: number;
  readonly state: number;
  /** Bitset of the closed operations beyond the frontier that have taken effect (part 2). */
  readonly closedBits: Int32Array;
  /** Moment of the last overwrite (part 5). An unconditional change called earlier can be placed just before it. */
  readonly overwrittenAt: number;
  /** Open operations that have taken effect. */
  readonly openBits: Int32Array;
}

/** Set of configurations of one partition. */
export class VisitedConfigurations {
  readonly #closedWords: number;
  readonly #entryWords: number;
  readonly #useWords: number;
  // Each entry has the layout (index of its first use + 1, frontier, state, closed bits...). The hash table stores the
  // index of each entry + 1.
  #entries: Int32Array;
  #entryCount = 0;
  #places = new Int32Array(firstCapacity);
  // One linked list of uses per entry. A use stores the rest of a visited configuration, with the layout (index of the
  // next use + 1, moment of the last overwrite, open bits...).
  #uses: Int32Array;
  #useCount = 0;

  /**
   * @param closedWords - Number of 32-bit words for the bits of concurrent closed operations.
   * @param openWords - Number of 32-bit words for the bits of open operations.
   */
  constructor(closedWords: number, openWords: number) {
    this.#closedWords = closedWords;
    this.#entryWords = headWords + closedWords;
    this.#useWords = 2 + openWords;
    this.#entries = new Int32Array((firstCapacity / 2) * this.#entryWords);
    this.#uses = new Int32Array((firstCapacity / 2) * this.#useWords);
  }

  /** Memory of the cache, in bytes. */
  get bytes(): number {
    return this.#entries.byteLength + this.#places.byteLength + this.#uses.byteLength;
  }

  /**
   * Adds a configuration.
   *
   * @returns `false` if a visited configuration is at least as good, so that this one can be pruned.
   */
  add({ frontier, state, closedBits, overwrittenAt, openBits }: Visit): boolean {
    const mask = this.#places.length - 1;
    let place = this.#hash(frontier, state, closedBits, 0) & mask;
    for (;;) {
      const entry = (this.#places[place] ?? 0) - 1;
      if (entry < 0) break;
      if (this.#isEntry(entry * this.#entryWords, frontier, state, closedBits)) {
        return this.#addUse(entry, overwrittenAt, openBits);
      }
      place = (place + 1) & mask;
    }
    const entry = this.#addEntry(frontier, state, closedBits);
    this.#places[place] = entry + 1;
    if (this.#entryCount * 2 >= this.#places.length) this.#rehash();
    return this.#addUse(entry, overwrittenAt, openBits);
  }

  #isEntry(at: number, frontier: number, state: number, closed: Int32Array): boolean {
    const entries = this.#entries;
    if (entries[at + 1] !== frontier || entries[at + 2] !== state) return false;
    for (let word = 0; word < this.#closedWords; word++) {
      if (entries[at + headWords + word] !== closed[word]) return false;
    }
    return true;
  }

  #addEntry(frontier: number, state: number, closed: Int32Array): number {
    const at = this.#entryCount * this.#entryWords;
    if (at + this.#entryWords > this.#entries.length) this.#entries = twiceAsLong(this.#entries);
    this.#entries[at] = nothing;
    this.#entries[at + 1] = frontier;
    this.#entries[at + 2] = state;
    for (let word = 0; word < this.#closedWords; word++) {
      this.#entries[at + headWords + word] = closed[word] ?? 0;
    }
    return this.#entryCount++;
  }

  /** Adds a use to the list of an entry, and removes the uses that the new use supersedes. */
  #addUse(entry: number, overwrittenAt: number, open: Int32Array): boolean {
    const head = entry * this.#entryWords;
    let before = -1;
    let use = (this.#entries[head] ?? 0) - 1;
    while (use >= 0) {
      const at = use * this.#useWords;
      const order = this.#compare(at + 1, overwrittenAt, open);
      if (order === 'as good') return false;
      const next = (this.#uses[at] ?? 0) - 1;
      if (order === 'incomparable') before = use;
      else if (before < 0) this.#entries[head] = next + 1;
      else this.#uses[before * this.#useWords] = next + 1;
      use = next;
    }
    const at = this.#useCount * this.#useWords;
    if (at + this.#useWords > this.#uses.length) this.#uses = twiceAsLong(this.#uses);
    this.#uses[at] = this.#entries[head] ?? 0;
    this.#uses[at + 1] = overwrittenAt;
    this.#uses.set(open, at + 2);
    this.#useCount += 1;
    this.#entries[head] = this.#useCount;
    return true;
  }

  /** Compares a stored use with a new one: whether the stored one is at least as good, worse, or neither. */
  #compare(at: number, overwrittenAt: number, open: Int32Array): 'as good' | 'worse' | 'incomparable' {
    const known = this.#uses[at] ?? 0;
    let asGood = known >= overwrittenAt;
    let worse = known <= overwrittenAt;
    for (let word = 0; word < open.length && (asGood || worse); word++) {
      const knownBits = this.#uses[at + 1 + word] ?? 0;
      const givenBits = open[word] ?? 0;
      if ((knownBits & ~givenBits) !== 0) asGood = false;
      if ((givenBits & ~knownBits) !== 0) worse = false;
    }
    if (asGood) return 'as good';
    return worse ? 'worse' : 'incomparable';
  }

  #rehash(): void {
    const places = new Int32Array(this.#places.length * 2);
    const mask = places.length - 1;
    for (let entry = 0; entry < this.#entryCount; entry++) {
      const at = entry * this.#entryWords;
      const frontier = this.#entries[at + 1] ?? 0;
      let place = this.#hash(frontier, this.#entries[at + 2] ?? 0, this.#entries, at + headWords) & mask;
      while (places[place] !== 0) place = (place + 1) & mask;
      places[place] = entry + 1;
    }
    this.#places = places;
  }

  #hash(frontier: number, state: number, bits: Int32Array, from: number): number {
    let hash = Math.imul(frontier, 0x9e3779b1) ^ Math.imul(state + 1, 0x85ebca6b);
    for (let word = 0; word < this.#closedWords; word++) {
      hash = Math.imul(hash ^ (hash >>> 15) ^ (bits[from + word] ?? 0), 0xc2b2ae35);
    }
    hash = Math.imul(hash ^ (hash >>> 16), 0x7feb352d);
    return hash ^ (hash >>> 15);
  }
}

function twiceAsLong(words: Int32Array): Int32Array {
  const longer = new Int32Array(words.length * 2);
  longer.set(words);
  return longer;
}
