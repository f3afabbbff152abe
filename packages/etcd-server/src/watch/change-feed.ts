/** Passes the changes of the store to the subscribers of their keys, while they are applied. */
import { type Change, type KeyInterval, type KvStateMachine, keyText } from '@synod/kv';
import { IntervalIndex } from './interval-index.js';

/** Receives the changes of an interval of keys. */
export interface Subscriber {
  readonly interval: KeyInterval;
  /** Called once per revision that changes keys of the interval. */
  onChanges(revision: number, changes: readonly Change[]): void;
  /** Called when a snapshot has replaced the state, with the first revision that was not reported. */
  onGap(revision: number): void;
}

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
        for (const [subscriber, matching] of matchChanges(this.#index, changes))
          subscriber.onChanges(revision, matching);
      },
      onRestore: () => {
        for (const subscriber of [...this.#subscribers]) subscriber.onGap(reported + 1);
        reported = this.#machine.revision;
      },
    });
  }
}

/** Groups changes by the items whose intervals contain their keys. */
export function matchChanges<Item extends Subscriber>(
  index: IntervalIndex<Item>,
  changes: readonly Change[],
): Map<Item, Change[]> {
  const matches = new Map<Item, Change[]>();
  for (const change of changes) {
    index.search(keyText(change.type === 'put' ? change.kv.key : change.key), (item) => {
      const earlier = matches.get(item);
      if (earlier === undefined) matches.set(item, [change]);
      else earlier.push(change);
    });
  }
  return matches;
}
