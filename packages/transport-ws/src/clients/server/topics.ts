/**
 * Sends the state of a topic and its changes to subscribers. A subscriber has no queue, only a position: the version of
 * its last update. It gets the next change if that is in the history, and otherwise a snapshot.
 */
import { createHmac, randomUUID } from 'node:crypto';
import { InvalidArgumentError } from '@synod/core';
import {
  onAbort,
  parseFunction,
  parseInteger,
  parseKnown,
  parseString,
  timerDelayMsMax,
} from '@synod/core/toolkit';
import type { ClientCall } from '../../calls/call-handler.js';
import type { Update } from '../../calls/call-types.js';
import { decodeValue, encodeValue } from '../../calls/call-values.js';
import { copyPayload, type Payload } from '../../calls/payload.js';
import { encodedMark } from '../../calls/typed-handlers.js';

type Loaded<State> = { readonly version: number; readonly state: State };

/** Options of {@link createTopics}. */
export interface TopicsOptions<State> {
  /** Reads the state of a topic together with the version of its last change. All subscribers share the result. */
  readonly load: (topic: string) => Loaded<State> | PromiseLike<Loaded<State>>;
  /** Maximum memory of the kept changes and idle topics together, in bytes. Default 16 MiB. */
  readonly historyBytesMax?: number | undefined;
  /** A topic with subscribers and no new version is loaded this often, to find a lost change, in milliseconds. Default 60000. */
  readonly checkMs?: number | undefined;
}

/** The topics of one process. */
export interface Topics<State, Change> {
  /** Announces the change that has led to `version`. Changes may be published late, twice or out of order. */
  publish(topic: string, version: number, change: Change): void;
  /** Returns the updates of a topic, for a handler to return or to `yield*`. They continue at the call's cursor. */
  subscribe(
    topic: string,
    call: Pick<ClientCall, 'cursor' | 'signal'>,
  ): AsyncGenerator<Update<State, Change>>;
  /** Forgets the history and versions of one topic or of all, and sends their subscribers a snapshot. */
  reload(topic?: string): void;
}

/** Estimated memory of a kept change without its bytes, and of an idle topic without its name. */
const changeOverheadBytes = 512;
const topicOverheadBytes = 1200;
/** Concurrent commits are often published out of order. A subscriber waits this long before it takes a snapshot instead. */
const reorderMs = 100;

/** A snapshot or change, encoded once for all subscribers. */
interface Encoded {
  readonly topic: Topic;
  readonly type: 'snapshot' | 'change';
  readonly version: number;
  readonly cursor: string;
  readonly bytes: Uint8Array;
}

class Topic {
  readonly name: string;
  readonly changes = new Map<number, Encoded>();
  readonly wakers = new Set<() => void>();
  /** The highest version that was published or loaded. */
  newest = -1;
  /** The value of `newest` at the last check. */
  checked = -1;
  checkTimer: NodeJS.Timeout | undefined;
  subscribers = 0;
  loading: Promise<Encoded> | undefined;
  isDropped = false;
  /** Signs cursors, so that one is valid only here, and a client cannot read the history before its own snapshot. */
  readonly #key = randomUUID();

  constructor(name: string) {
    this.name = name;
  }

  cursorOf(version: number): string {
    return `${version}.${createHmac('sha256', this.#key).update(`${version}`).digest('base64url').slice(0, 16)}`;
  }

  encode(type: Encoded['type'], version: number, value: unknown): Encoded {
    const cursor = this.cursorOf(version);
    const bytes = copyPayload(encodeValue({ type, cursor, [keyOf[type]]: value }));
    return { topic: this, type, version, cursor, bytes };
  }

  wake(): void {
    for (const wake of this.wakers) wake();
    this.wakers.clear();
  }
}

const keyOf = { snapshot: 'state', change: 'change' } as const;

/** An update for one subscriber. A handler that reads its value gets a copy, and that copy is sent, with any edits. */
class SharedUpdate {
  readonly type: string;
  readonly cursor: string;
  readonly #encoded: Encoded;
  #decoded: Record<string, unknown> | undefined;
  static readonly #value = {
    enumerable: true,
    get(this: SharedUpdate): unknown {
      this.#decoded ??= decodeValue(this.#encoded.bytes, { limits: {} }) as Record<string, unknown>;
      return this.#decoded[keyOf[this.#encoded.type]];
    },
  };

  constructor(encoded: Encoded) {
    this.type = encoded.type;
    this.cursor = encoded.cursor;
    this.#encoded = encoded;
    Object.freeze(Object.defineProperty(this, keyOf[encoded.type], SharedUpdate.#value));
  }

  [encodedMark](): Payload {
    return this.#decoded === undefined ? this.#encoded.bytes : encodeValue(this.#decoded);
  }
}

/** The topics that have subscribers or had some recently, within one budget of memory. */
class History {
  readonly topics = new Map<string, Topic>();
  /** The kept changes and idle topics with their sizes, oldest first. */
  readonly #entries = new Map<Encoded | Topic, number>();
  readonly #bytesMax: number;
  readonly #watch: (topic: Topic) => NodeJS.Timeout;
  #bytes = 0;

  constructor(bytesMax: number, watch: (topic: Topic) => NodeJS.Timeout) {
    this.#bytesMax = bytesMax;
    this.#watch = watch;
  }

  join(name: string): Topic {
    const topic = this.topics.get(name) ?? new Topic(name);
    this.topics.set(name, topic);
    if (topic.subscribers++ === 0) topic.checkTimer = this.#watch(topic);
    this.#forget(topic);
    return topic;
  }

  leave(topic: Topic): void {
    if (--topic.subscribers > 0) return;
    clearInterval(topic.checkTimer);
    if (!topic.isDropped) this.keep(topic, topicOverheadBytes + 2 * topic.name.length);
  }

  keep(entry: Encoded | Topic, bytes: number): void {
    this.#entries.set(entry, bytes);
    this.#bytes += bytes;
    if (this.#bytes <= this.#bytesMax) return;
    // Free a sixteenth at once, because finding the first entry of a Map is slow after many deletions.
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= this.#bytesMax * (15 / 16)) return;
      if (oldest instanceof Topic) this.drop(oldest);
      else oldest.topic.changes.delete(oldest.version);
      this.#forget(oldest);
    }
  }

  drop(topic: Topic): void {
    this.topics.delete(topic.name);
    for (const entry of [topic, ...topic.changes.values()]) this.#forget(entry);
    topic.changes.clear();
    topic.isDropped = true;
    clearInterval(topic.checkTimer);
    topic.wake();
  }

  #forget(entry: Encoded | Topic): void {
    this.#bytes -= this.#entries.get(entry) ?? 0;
    this.#entries.delete(entry);
  }
}

/**
 * Creates topics, which `call.follow` turns into live views.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 */
export function createTopics<State, Change = never>(options: TopicsOptions<State>): Topics<State, Change> {
  const {
    load,
    historyBytesMax = 2 ** 24,
    checkMs = 60_000,
  } = parseKnown(options, 'options', ['load', 'historyBytesMax', 'checkMs']);
  parseFunction(load, 'load');
  parseInteger(historyBytesMax, 'historyBytesMax', 1, Number.MAX_SAFE_INTEGER);
  parseInteger(checkMs, 'checkMs', 1, timerDelayMsMax);
  // No later change reveals the loss of the latest one, as when its writer dies between the commit and the message.
  const check = (topic: Topic): void => {
    if (topic.checked === topic.newest) topic.loading ??= loadSnapshot(topic, load);
    topic.loading?.catch(() => {});
    topic.checked = topic.newest;
  };
  const history = new History(historyBytesMax, (topic) => setInterval(check, checkMs, topic).unref());
  const { topics } = history;
  return {
    publish(name, version, change) {
      const topic = topics.get(parseString(name, 'topic'));
      parseVersion(version);
      // Encode the change even if nobody needs it, so that a mistake does not depend on who is connected.
      if (topic === undefined || topic.changes.has(version)) return void encodeValue(change);
      const encoded = topic.encode('change', version, change);
      topic.changes.set(version, encoded);
      topic.newest = Math.max(topic.newest, version);
      history.keep(encoded, changeOverheadBytes + encoded.bytes.buffer.byteLength);
      topic.wake();
    },
    subscribe(name, call) {
      if (!(call?.signal instanceof AbortSignal))
        throw new InvalidArgumentError('subscribe needs the call: pass the second argument of the handler');
      return updatesOf(history, load, parseString(name, 'topic'), call) as AsyncGenerator<
        Update<State, Change>
      >;
    },
    reload(name) {
      for (const topic of name === undefined
        ? [...topics.values()]
        : [topics.get(parseString(name, 'topic'))])
        if (topic !== undefined) history.drop(topic);
    },
  };
}

async function* updatesOf(
  history: History,
  load: TopicsOptions<unknown>['load'],
  name: string,
  { cursor = '', signal }: Pick<ClientCall, 'cursor' | 'signal'>,
): AsyncGenerator<unknown> {
  let topic = history.join(name);
  const claimed = Number.parseInt(cursor, 10);
  let position = topic.cursorOf(claimed) === cursor ? claimed : undefined;
  let hasBegun = false;
  /** When the wait for a missing change ends. */
  let overdueMs: number | undefined;
  let resume: ((snapshot?: Encoded) => void) | undefined;
  const wake = (): void => resume?.();
  const release = onAbort(signal, wake);
  const wait = async (delayMs?: number): Promise<void> => {
    const timer = delayMs === undefined ? undefined : setTimeout(wake, delayMs);
    topic.wakers.add(wake);
    await new Promise<unknown>((resolve) => (resume = resolve));
    topic.wakers.delete(wake);
    clearTimeout(timer);
  };
  try {
    while (!signal.aborted) {
      if (topic.isDropped) [topic, position] = [history.join(name), undefined];
      if (position !== undefined) {
        const change = topic.changes.get(position + 1);
        if (change !== undefined || position >= topic.newest) {
          overdueMs = undefined;
          if (!hasBegun) yield { type: 'resumed' };
          else if (change === undefined) await wait();
          else {
            position++;
            yield new SharedUpdate(change);
          }
          hasBegun = true;
          continue;
        }
        overdueMs ??= performance.now() + reorderMs;
        if (performance.now() < overdueMs) {
          await wait(overdueMs - performance.now());
          continue;
        }
      }
      topic.loading ??= loadSnapshot(topic, load);
      const snapshot = await new Promise<Encoded | undefined>((resolve, reject) => {
        resume = resolve;
        topic.loading?.then(resolve, reject);
      });
      // A load that another subscriber has begun may be older than this one's position.
      if (snapshot === undefined || snapshot.version <= (position ?? -1)) continue;
      [position, hasBegun, overdueMs] = [snapshot.version, true, undefined];
      yield new SharedUpdate(snapshot);
    }
  } finally {
    release();
    history.leave(topic);
  }
}

async function loadSnapshot(topic: Topic, load: TopicsOptions<unknown>['load']): Promise<Encoded> {
  const { newest } = topic;
  try {
    const result = load(topic.name);
    // A synchronous result may be the application's own state, so it is encoded before other code can change it.
    const { version, state } = 'then' in result ? await result : result;
    if (parseVersion(version) < newest && !topic.isDropped)
      throw new InvalidArgumentError(
        `load returned version ${version} after version ${newest} was known: publish after the commit, load from the primary, and call reload if versions start anew`,
      );
    // If the change of this version was lost, the other subscribers now see a gap.
    topic.newest = Math.max(topic.newest, version);
    topic.wake();
    return topic.encode('snapshot', version, state);
  } finally {
    // After a synchronous load, this block runs before the caller has stored the promise.
    queueMicrotask(() => (topic.loading = undefined));
  }
}

function parseVersion(version: number): number {
  return parseInteger(version, 'version', 0, Number.MAX_SAFE_INTEGER);
}
