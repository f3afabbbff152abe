/** Notifies subscribers of changes to the keys that they watch, as the store applies these changes. */
import { type Change, type KeyInterval, type KvStateMachine, keyText } from '@synod/kv';

/** Receives the changes of an interval of keys. */
export interface Subscriber {
  readonly interval: KeyInterval;
  /** Called once per revision that changes keys of the interval. */
  onChanges(revision: number, changes: readonly Change[]): void;
  /**
   * Called with the first revision whose changes the feed has skipped. The feed skips changes when a snapshot has
   * replaced the state, or when reporting a revision to all subscribers at once would take too long.
   */
  onGap(revision: number): void;
}

/** Upper bound for the encoded size of an event without its keys and values. */
export const eventOverheadBytes = 128;
/** Maximum total size of the changes reported for one revision. The remaining subscribers get `onGap` instead. */
const reportedBytesMax = 16 * 2 ** 20;

/** The subscribers of one node. */
export class ChangeFeed {
  readonly #machine: KvStateMachine;
  readonly #subscribers = new Set<Subscriber>();
  readonly #index = new IntervalIndex<Subscriber>();
  #unsubscribe: (() => void) | undefined;

  constructor(machine: KvStateMachine) {
    this.#machine = machine;
  }

  add(subscriber: Subscriber): void {
    this.#unsubscribe ??= this.#subscribe();
    this.#subscribers.add(subscriber);
    this.#index.add(subscriber);
  }

  delete(subscriber: Subscriber): void {
    this.#subscribers.delete(subscriber);
    this.#index.delete(subscriber);
    if (this.#subscribers.size > 0) return;
    // Writes are faster when the store does not have to report their changes.
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  #subscribe(): () => void {
    let reported = this.#machine.revision;
    return this.#machine.subscribe({
      onChange: (revision, changes) => {
        reported = revision;
        let bytes = 0;
        for (const [subscriber, select] of matchChanges(this.#index, changes)) {
          if (bytes >= reportedBytesMax) subscriber.onGap(revision);
          else {
            const matching = select();
            for (const change of matching) bytes += bytesOf(change);
            subscriber.onChanges(revision, matching);
          }
        }
      },
      onRestore: () => {
        for (const subscriber of [...this.#subscribers]) subscriber.onGap(reported + 1);
        reported = this.#machine.revision;
      },
    });
  }
}

/**
 * Returns the items whose intervals contain changed keys. Each item comes with a function that returns the matching
 * changes in their original order. The lists are created on demand, because together they may not fit into memory.
 */
export function matchChanges<Item extends Subscriber>(
  index: IntervalIndex<Item>,
  changes: readonly Change[],
): [Item, () => readonly Change[]][] {
  const sorted = changes
    .map((change, position) => ({
      change,
      position,
      key: keyText(change.type === 'put' ? change.kv.key : change.key),
    }))
    .sort((left, right) => (left.key < right.key ? -1 : 1));
  const select = (start: number, end: number) =>
    end - start === changes.length
      ? changes
      : sorted
          .slice(start, end)
          .sort((left, right) => left.position - right.position)
          .map(({ change }) => change);
  const matches: [Item, () => readonly Change[]][] = [];
  index.search(
    sorted.map(({ key }) => key),
    (item, start, end) => matches.push([item, () => select(start, end)]),
  );
  return matches;
}

function bytesOf(change: Change): number {
  const bytes = change.type === 'put' ? change.kv.key.length + change.kv.value.length : change.key.length;
  return eventOverheadBytes + bytes + (change.prevKv?.value.length ?? 0);
}

/** Longer prefixes are truncated, which limits the lookups per search. */
const prefixLengthMax = 128;

/**
 * Finds the intervals that contain a key. Each interval is stored under the prefix that all its keys share, so a search
 * needs one lookup per distinct prefix length. The number of watched keys and prefixes does not matter.
 */
export class IntervalIndex<Item extends { readonly interval: KeyInterval }> {
  readonly #byLength = new Map<number, Map<string, Set<Item>>>();

  add(item: Item): void {
    const prefix = sharedPrefix(item.interval);
    const prefixes = this.#byLength.get(prefix.length) ?? new Map<string, Set<Item>>();
    prefixes.set(prefix, (prefixes.get(prefix) ?? new Set<Item>()).add(item));
    this.#byLength.set(prefix.length, prefixes);
  }

  delete(item: Item): void {
    const prefix = sharedPrefix(item.interval);
    const prefixes = this.#byLength.get(prefix.length);
    const items = prefixes?.get(prefix);
    items?.delete(item);
    if (items?.size === 0) prefixes?.delete(prefix);
    if (prefixes?.size === 0) this.#byLength.delete(prefix.length);
  }

  /**
   * Visits each item whose interval contains at least one of the keys. An item is visited once, at a cost that does not
   * depend on the number of keys that match.
   *
   * @param keys - In ascending order.
   * @param visit - Receives the item and the range of `keys` that it matches, from `start` up to but excluding `end`.
   */
  search(keys: readonly string[], visit: (item: Item, start: number, end: number) => void): void {
    for (const [length, prefixes] of this.#byLength) {
      let previous: Set<Item> | undefined;
      for (const key of keys) {
        const items = prefixes.get(key.slice(0, length));
        if (items === undefined || items === previous) continue;
        previous = items;
        for (const item of items) {
          const start = countBelow(keys, item.interval.first);
          const end = countBelow(keys, item.interval.end);
          if (start < end) visit(item, start, end);
        }
      }
    }
  }
}

function countBelow(keys: readonly string[], bound: string | undefined): number {
  if (bound === undefined) return keys.length;
  let low = 0;
  for (let high = keys.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] ?? '') < bound) low = middle + 1;
    else high = middle;
  }
  return low;
}

function sharedPrefix({ first, end = '' }: KeyInterval): string {
  let length = 0;
  while (length < first.length && first[length] === end[length]) length++;
  // The end of an interval is exclusive, so the prefix can be one character longer: all keys in ["ab", "ac") begin with
  // "ab".
  if (end.length === length + 1 && end.charCodeAt(length) === first.charCodeAt(length) + 1) length++;
  return first.slice(0, Math.min(length, prefixLengthMax));
}
