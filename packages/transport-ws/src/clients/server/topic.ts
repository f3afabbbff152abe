/** One topic: what this process knows of its versions, its recent changes, its cursors and its load. */
import { createHmac, randomUUID } from 'node:crypto';
import { InvalidArgumentError } from '@synod/core';
import { parseInteger, parseObject } from '@synod/core/toolkit';
import { type EncodedUpdate, encodeUpdate } from './shared-update.js';

/** What all topics of one `createTopics` share. */
interface TopicSettings {
  load(topic: string): Loaded | PromiseLike<Loaded>;
  readonly checkMs: number;
  /** The running load of each name. It outlives a topic that is dropped, so that the next one starts no second load. */
  readonly loads: Map<string, Load>;
  /**
   * Calls a function in the `AsyncLocalStorage` context of `createTopics`. In that of a subscriber or publisher, a load
   * could show that user's data to all the others, and a timer would keep that data in memory.
   */
  inOwnContext<Result>(action: () => Result): Result;
}

interface Loaded {
  readonly version: number;
  readonly state: unknown;
}

/** One call of `load`. It is no promise, because one that never settles would keep every subscriber that has awaited it. */
export interface Load {
  /** The topic that has started it. Its outcome is of no use to another one, which came after a `reload`. */
  readonly topic: Topic;
  /** The functions to call when it has an outcome. */
  readonly waiters: Set<() => void>;
  outcome?: { readonly snapshot: EncodedUpdate } | { readonly error: unknown };
}

/** A topic that has subscribers, or had some recently. */
export class Topic {
  readonly name: string;
  /** The kept changes, by version. */
  readonly changes = new Map<number, EncodedUpdate>();
  /** For each subscriber, the function that makes it look at this topic again. It runs no code of the user. */
  readonly subscribers = new Set<() => void>();
  /** The highest version that was published or loaded. */
  newest = -1;
  /** Whether `checkMs` have passed without a new version or a load, so that the latest change may have been lost. */
  needsCheck = false;
  /** Whether the topic was forgotten. Its subscribers move to a new one of the same name. */
  isDropped = false;
  readonly #settings: TopicSettings;
  /** Signs cursors, so that one is valid only here, and a client cannot read the history before its own snapshot. */
  readonly #key = randomUUID();
  /** Also runs without subscribers. Otherwise a view that reconnects often would never be checked. */
  #checkTimer: NodeJS.Timeout | undefined;
  #lastSnapshot: WeakRef<EncodedUpdate> | undefined;

  constructor(name: string, settings: TopicSettings) {
    this.name = name;
    this.#settings = settings;
  }

  /** The load that is running for this name. */
  get loading(): Load | undefined {
    return this.#settings.loads.get(this.name);
  }

  /** Notes that a version exists, and wakes the subscribers. */
  learn(version: number): void {
    if (version > this.newest) this.#confirm(version);
    this.#wake();
  }

  /**
   * Starts a load, when none is running. The subscribers are woken when it has an outcome.
   *
   * @param onFinished - Called then too.
   */
  startLoad(onFinished: () => void): Load {
    const load: Load = { topic: this, waiters: new Set([onFinished]) };
    const finish = (outcome: NonNullable<Load['outcome']>): void => {
      load.outcome = outcome;
      this.#settings.loads.delete(this.name);
      this.#wake();
      for (const wake of load.waiters) wake();
    };
    // All subscribers that ask in this turn of the event loop share the load, even if it is synchronous.
    setImmediate(() => {
      this.#settings
        .inOwnContext(() => this.#loadSnapshot())
        .then(
          (snapshot) => finish({ snapshot }),
          (error: unknown) => finish({ error }),
        );
    });
    this.#settings.loads.set(this.name, load);
    return load;
  }

  /** Encodes a state or change, with its cursor. */
  encode(type: EncodedUpdate['type'], version: number, value: unknown): EncodedUpdate {
    return encodeUpdate(type, version, this.cursorOf(version), value);
  }

  /** Returns a version with its signature. */
  cursorOf(version: number): string {
    const signature = createHmac('sha256', this.#key).update(`${version}`).digest('base64url');
    return `${version}.${signature.slice(0, 16)}`;
  }

  /** Forgets all versions and changes, and tells the subscribers. */
  drop(): void {
    this.isDropped = true;
    this.#confirm(-1);
    this.changes.clear();
    this.#wake();
  }

  async #loadSnapshot(): Promise<EncodedUpdate> {
    const known = this.newest;
    const result = parseObject(this.#settings.load(this.name), 'the result of load');
    // A synchronous result may be the application's own state, so it is encoded before other code can change it.
    const { version, state } = 'then' in result ? parseObject(await result, 'the result of load') : result;
    if (parseVersion(version, 'the version that load returned') < known && !this.isDropped)
      throw new InvalidArgumentError(
        `load returned version ${version} after version ${known} was known: publish after the commit, load from the primary, and never let a version go back. After a restore, raise all versions and call reload`,
      );
    // If the change of this version was lost, the other subscribers now see a gap.
    this.#confirm(Math.max(this.newest, version));
    return this.#deduplicate(this.encode('snapshot', version, state));
  }

  /** A waiting stream keeps its last item alive. Without this, each viewer of a quiet topic would hold its own copy. */
  #deduplicate(snapshot: EncodedUpdate): EncodedUpdate {
    const last = this.#lastSnapshot?.deref();
    if (last !== undefined && Buffer.compare(last.bytes, snapshot.bytes) === 0) return last;
    this.#lastSnapshot = new WeakRef(snapshot);
    return snapshot;
  }

  /** Sets the newest version, and starts the wait for the next check anew. */
  #confirm(newest: number): void {
    this.newest = newest;
    this.needsCheck = false;
    clearTimeout(this.#checkTimer);
    if (this.isDropped) return;
    const check = (): void => {
      this.needsCheck = true;
      this.#wake();
    };
    this.#checkTimer = this.#settings.inOwnContext(() => setTimeout(check, this.#settings.checkMs).unref());
  }

  #wake(): void {
    for (const wake of this.subscribers) wake();
  }
}

/** @throws InvalidArgumentError when the value is no version. */
export function parseVersion(version: number, subject: string): number {
  return parseInteger(version, subject, 0, Number.MAX_SAFE_INTEGER);
}
