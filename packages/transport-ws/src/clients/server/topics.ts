/**
 * Topics: the serving side of live views. The application loads the state of a topic and publishes its numbered
 * changes, and each subscriber gets a snapshot and then exactly the changes after it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { InvalidArgumentError } from '@synod/core';
import {
  checkSignal,
  describeThrown,
  parseFunction,
  parseInteger,
  parseKnown,
  parseString,
  timerDelayMsMax,
} from '@synod/core/toolkit';
import type { ClientCall } from '../../calls/call-handler.js';
import type { SendableOnly, Update } from '../../calls/call-types.js';
import { encodeValue } from '../../calls/call-values.js';
import { parseVersion, Topic } from './topic.js';
import { TopicHistory } from './topic-history.js';
import { updatesOf } from './topic-subscription.js';

/** The state of a topic, as `load` returns it. */
export interface VersionedState<State> {
  /** The version of the last change that the state includes: an integer, usually 0 before the first change. */
  readonly version: number;
  /** Any value that a typed call can carry. */
  readonly state: State;
}

/** Options of {@link createTopics}. */
export interface TopicsOptions<State> {
  /**
   * Reads the state of a topic and its version together, in one statement, or in a transaction at `REPEATABLE READ` or
   * above. At PostgreSQL's default isolation, two statements can see different commits. If it is asynchronous, it must
   * return a copy that later changes leave alone.
   *
   * The subscribers of a topic share one load, so it gets no identity, and runs in the `AsyncLocalStorage` context of
   * `createTopics`. It is not called again for a topic while it runs, so give its query a timeout. If it throws a
   * `CallRefusedError`, the views that wait for it end. After an unexpected error, they go offline and try again.
   */
  readonly load: (topic: string) => VersionedState<State> | PromiseLike<VersionedState<State>>;
  /**
   * Maximum memory of the kept changes and of the topics without subscribers, in bytes. The oldest go first, and a
   * subscriber that still needs them gets a snapshot instead. Default 16 MiB.
   */
  readonly historyBytesMax?: number | undefined;
  /**
   * A topic that has subscribers is loaded after this long without a new version, in milliseconds. That reveals the loss
   * of its latest change, as when a writer dies between its commit and `publish`. Default 60000.
   */
  readonly checkMs?: number | undefined;
}

/** The topics of one process. */
export interface Topics<State, Change> {
  /**
   * Announces a change, after its commit. Changes may be published late, twice or out of order. If one is missing for
   * 100 ms although a later one is known, the subscribers get a snapshot.
   *
   * @param version - The version to which the change has raised the topic.
   * @param change - Any value that a typed call can carry. It is copied.
   * @throws InvalidArgumentError when an argument is invalid, even if the topic has no subscribers.
   */
  publish(topic: string, version: number, change: Change): void;
  /**
   * Returns the updates of a topic, for a handler to return or to `yield*`. They continue at the call's cursor if the
   * history allows that, and otherwise begin with a snapshot. Check first that the caller may see the topic.
   *
   * @param call - The second argument of the handler.
   */
  subscribe(
    topic: string,
    call: Pick<ClientCall, 'cursor' | 'signal'>,
  ): AsyncGenerator<Update<State, Change>, void>;
  /**
   * Forgets the history and versions of one topic, or of all, and sends their subscribers a snapshot. Call it when
   * changes may have been lost, as after a message bus has reconnected, and when you have deleted a topic. After a
   * restore, first raise every version above all earlier ones, and then call it in every process.
   */
  reload(topic?: string): void;
}

/**
 * Creates topics, which `call.follow` turns into live views. A view gets every change once and in order, or a new
 * snapshot. That rests on four rules, which code cannot check:
 *
 * 1. Each change raises the version of its topic by one, in the same transaction.
 * 2. `load` reads the state and its version from one snapshot of the database.
 * 3. Every change is published after its commit, in every process.
 * 4. A topic's version never goes back. So name topics by random ids, which are not used again after a deletion.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 *
 * @example
 * ```ts
 * import { type ClientCall, createTopics } from '@synod/transport-ws';
 *
 * const lines: string[] = [];
 * const chats = createTopics<string[], string>({ load: () => ({ version: lines.length, state: lines }) });
 * export const methods = {
 *   say: (line: string) => chats.publish('lobby', lines.push(line), line),
 *   view: (_: undefined, call: ClientCall) => chats.subscribe('lobby', call),
 * };
 * ```
 */
export function createTopics<State, Change = never>(
  this: SendableOnly<State> & SendableOnly<Change>,
  options: TopicsOptions<State>,
): Topics<State, Change> {
  const {
    load,
    historyBytesMax = 16 * 1024 * 1024,
    checkMs = 60_000,
  } = parseKnown(options, 'options', ['load', 'historyBytesMax', 'checkMs']);
  const settings = {
    load: parseFunction(load, 'load'),
    loads: new Map(),
    inOwnContext: AsyncLocalStorage.snapshot(),
    checkMs: parseInteger(checkMs, 'checkMs', 1, timerDelayMsMax),
  };
  const history = new TopicHistory(
    parseInteger(historyBytesMax, 'historyBytesMax', 1, Number.MAX_SAFE_INTEGER),
    (name) => new Topic(name, settings),
  );
  return {
    publish(name, version, change) {
      const topic = history.topics.get(parseString(name, 'topic'));
      parseVersion(version, 'version');
      // The change is committed. If it cannot be sent, the subscribers must still notice the gap.
      topic?.learn(version);
      try {
        if (topic?.changes.has(version) === false)
          history.keep(topic, topic.encode('change', version, change));
        // Whether a mistake is noticed must not depend on who is connected.
        else encodeValue({ change });
      } catch (cause) {
        throw new InvalidArgumentError(`the change is not valid: ${describeThrown(cause)}`);
      }
    },
    subscribe(name, call) {
      parseString(name, 'topic');
      if (call?.signal === undefined)
        throw new InvalidArgumentError('subscribe needs the call: pass the second argument of the handler');
      checkSignal(call.signal);
      return updatesOf(history, name, call) as AsyncGenerator<Update<State, Change>, void>;
    },
    reload(name) {
      const names = name === undefined ? [...history.topics.keys()] : [parseString(name, 'topic')];
      for (const each of names) history.drop(each);
    },
  };
}
