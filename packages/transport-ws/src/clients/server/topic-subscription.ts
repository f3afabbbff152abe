/**
 * One subscriber of a topic. It has no queue, only a position: the version of its last update. It gets the next change
 * if that is in the history, and otherwise a snapshot. So a slow subscriber delays nobody, and holds no changes.
 */
import { deferred, onAbort } from '@synod/core/toolkit';
import type { ClientCall } from '../../calls/call-handler.js';
import type { Update } from '../../calls/call-types.js';
import { CallFailedError } from '../../calls/exchange-error.js';
import { type EncodedUpdate, shareUpdate } from './shared-update.js';
import type { Load, Topic } from './topic.js';
import type { TopicHistory } from './topic-history.js';

/** Concurrent commits are often published out of order. A subscriber waits this long before it takes a snapshot instead. */
const reorderMs = 100;
/** A view that is known to be out of date goes offline if its snapshot takes longer than this. */
const behindMsMax = 3000;
/** Any other view goes offline if a load takes longer than this. */
const loadMsMax = 60_000;

type Call = Pick<ClientCall, 'cursor' | 'signal'>;

/** Yields the updates of a topic until the call is aborted, or a load fails. */
export async function* updatesOf(
  history: TopicHistory,
  name: string,
  call: Call,
): AsyncGenerator<Update, void> {
  const subscription = new Subscription(history, name, call);
  const release = onAbort(call.signal, () => subscription.end());
  if (call.signal.aborted) subscription.end();
  try {
    while (!subscription.isEnded) {
      const update = subscription.takeChange() ?? (await subscription.advance());
      if (update !== undefined) yield update;
    }
  } finally {
    release();
    subscription.end();
    // A stream counts against its client's limits until it ends. Without this wait, a client could start any number of
    // loads, by leaving one topic after the other.
    if (call.signal.aborted) await subscription.ownLoad;
  }
}

class Subscription {
  isEnded = false;
  /** Resolves when the last load that this subscriber has started has an outcome. */
  ownLoad: Promise<void> | undefined;
  readonly #history: TopicHistory;
  #topic: Topic;
  /** The version of the view; `undefined` if it needs a snapshot. */
  #position: number | undefined;
  /** The version that the client has, even if it is from another process or from before a `reload`. */
  #seen: number;
  /** Whether the client was told that its view is current. */
  #hasBegun = false;
  #resume: (() => void) | undefined;
  readonly #wake = (): void => this.#resume?.();

  constructor(history: TopicHistory, name: string, { cursor = '' }: Call) {
    this.#history = history;
    this.#topic = history.join(name, this.#wake);
    this.#seen = Number.parseInt(cursor, 10) || 0;
    if (cursor === this.#topic.cursorOf(this.#seen)) this.#position = this.#seen;
  }

  /** Returns the next change, if the client can have it now. */
  takeChange(): Update | undefined {
    if (!this.#hasBegun || this.#position === undefined) return undefined;
    const change = this.#topic.changes.get(this.#position + 1);
    return change && this.#moveTo(change);
  }

  /** Returns `resumed` or a snapshot if one is due. Otherwise it waits until there may be something to do. */
  async advance(): Promise<Update | undefined> {
    if (this.#topic.isDropped) {
      this.#topic = this.#history.join(this.#topic.name, this.#wake);
      this.#position = undefined;
    }
    if (this.#position === undefined) return await this.#takeSnapshot();
    if (this.#hasGap()) {
      await this.#until(() => !this.#hasGap(), reorderMs);
      return this.#hasGap() ? await this.#takeSnapshot() : undefined;
    }
    if (this.#topic.needsCheck) await this.#load(loadMsMax, () => !this.#topic.needsCheck);
    else if (this.#hasBegun) await this.#woken();
    else {
      this.#hasBegun = true;
      return { type: 'resumed' };
    }
    return undefined;
  }

  end(): void {
    this.isEnded = true;
    this.#history.leave(this.#topic, this.#wake);
    this.#wake();
  }

  /** Whether a later version is known, but not the next change. */
  #hasGap(): boolean {
    const { newest, changes } = this.#topic;
    return this.#position !== undefined && this.#position < newest && !changes.has(this.#position + 1);
  }

  async #takeSnapshot(): Promise<Update | undefined> {
    const { loading, newest } = this.#topic;
    const timeoutMs = this.#hasBegun ? behindMsMax : loadMsMax;
    const isGapClosed = () => this.#position !== undefined && !this.#hasGap();
    let snapshot = await this.#load(timeoutMs, isGapClosed);
    // A load that had begun earlier may be older than what the client has seen, here or in another process.
    if (loading !== undefined && snapshot !== undefined && snapshot.version < Math.max(newest, this.#seen))
      snapshot = await this.#load(timeoutMs, isGapClosed);
    return snapshot && this.#moveTo(snapshot);
  }

  /**
   * Waits for a load, and returns its snapshot or throws its error. A `reload` does not interrupt the wait, because
   * frequent ones would then keep every snapshot from arriving.
   *
   * @returns `undefined` if the load is no longer needed, or had begun before a `reload`.
   */
  async #load(timeoutMs: number, isNeedless: () => boolean): Promise<EncodedUpdate | undefined> {
    if (this.isEnded) return undefined;
    const load = this.#topic.loading ?? this.#startLoad();
    load.waiters.add(this.#wake);
    await this.#until(() => load.outcome !== undefined || isNeedless(), timeoutMs);
    load.waiters.delete(this.#wake);
    if (this.isEnded || isNeedless()) return undefined;
    if (load.outcome === undefined) {
      const message = `the state was not loaded within ${timeoutMs} ms`;
      throw new CallFailedError({ code: 'TIMED_OUT', message, retryable: true });
    }
    if (load.topic !== this.#topic) return undefined;
    if ('error' in load.outcome) throw load.outcome.error;
    return load.outcome.snapshot;
  }

  #startLoad(): Load {
    const finished = deferred();
    this.ownLoad = finished.promise;
    return this.#topic.startLoad(finished.resolve);
  }

  /** Waits until a condition holds, the time is up, or the subscription ends. */
  async #until(condition: () => boolean, timeoutMs: number): Promise<void> {
    let isOverdue = false;
    const timer = setTimeout(() => {
      isOverdue = true;
      this.#wake();
    }, timeoutMs);
    while (!isOverdue && !this.isEnded && !condition()) await this.#woken();
    clearTimeout(timer);
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  #moveTo(update: EncodedUpdate): Update {
    this.#position = this.#seen = update.version;
    this.#hasBegun = true;
    return shareUpdate(update);
  }
}
