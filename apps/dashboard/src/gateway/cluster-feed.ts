/**
 * Reads the state of the cluster: polls the gateway twice per second, receives its event stream, and reports both as
 * actions. Polling does not depend on the stream, so the page still works without it.
 */

import type { DashboardAction } from '../cluster/dashboard-state.js';
import { describeEvent } from '../events/describe-event.js';
import { pageTimeMs } from '../formatting.js';
import { commitIndexOf, hasKeys, needsLogin } from './cluster-view.js';
import type {
  ClusterDocument,
  EventDocument,
  ExplainDocument,
  LogDocument,
  SampleDocument,
} from './documents.js';
import { credentials, fetchAsUser, send } from './gateway-requests.js';

const pollMs = 500;
const hiddenPollMs = 5000;
const pollTimeoutMs = 4000;
const logEntries = 30;
const logEveryMs = 1000;
/**
 * Timeout for reading the log. It is short, because the node that serves the log may be paused, and the next poll waits
 * for this request.
 */
const logTimeoutMs = 1000;
const skippedPollsMax = 10;
const batchMs = 250;
const streamRetryMs = 1000;

/** Polls the cluster and its log, and follows its events, from {@link ClusterFeed.start} to {@link ClusterFeed.stop}. */
export class ClusterFeed {
  readonly #dispatch: (action: DashboardAction) => void;
  readonly #stopping = new AbortController();
  /** Ends the current event stream, which was opened with `token`. */
  #stream = { closing: new AbortController(), token: credentials.token };
  #lastEventId = 0;
  readonly #batch = new EventBatch();
  #batchTimer: ReturnType<typeof setInterval> | undefined;
  #skippedPolls = 0;
  #lastSampleMs = 0;
  #logReadAtMs = 0;
  #lastLogIndex: number | undefined;

  /** @param dispatch - Called with each action, in order. */
  constructor(dispatch: (action: DashboardAction) => void) {
    this.#dispatch = dispatch;
  }

  /** Starts polling and opens the event stream. Must be called only once. */
  start(): void {
    void this.#pollRepeatedly();
    void this.#streamRepeatedly();
  }

  /** Stops polling and closes the stream. No action is reported afterwards. */
  stop(): void {
    this.#stopping.abort();
    this.#stream.closing.abort();
    clearInterval(this.#batchTimer);
  }

  async #pollRepeatedly(): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      const startedMs = performance.now();
      await this.#poll().catch(() =>
        this.#dispatch({ type: 'clusterLost', problem: 'A response of the gateway is not valid.' }),
      );
      if (this.#stream.token !== credentials.token) this.#stream.closing.abort();
      const pauseMs = document.hidden ? hiddenPollMs : pollMs;
      const restMs = Math.max(50, pauseMs - (performance.now() - startedMs));
      await new Promise((resolve) => setTimeout(resolve, restMs));
    }
  }

  async #poll(): Promise<void> {
    const response = await send<ClusterDocument>('v1/cluster', {}, pollTimeoutMs);
    if (this.#stopping.signal.aborted) return;
    if (response.type === 'problem')
      return this.#dispatch({ type: 'clusterLost', problem: response.message });
    const view = response.body;
    const isAllowed = credentials.token !== undefined || !needsLogin(view);
    const diagnosis = isAllowed ? await read<ExplainDocument>('v1/explain') : undefined;
    const { samples = [] } =
      (await read<{ samples: SampleDocument[] }>(`v1/cluster/samples?since=${this.#lastSampleMs}`)) ?? {};
    if (this.#stopping.signal.aborted) return;
    // An update can resize the banner or the cards. If that moves a pressed button away from the pointer, the browser
    // fires no click on it.
    if (document.querySelector(':is(button, summary):active') && this.#skippedPolls++ < skippedPollsMax)
      return;
    this.#skippedPolls = 0;
    this.#lastSampleMs = samples.at(-1)?.timeMs ?? this.#lastSampleMs;
    this.#dispatch({ type: 'clusterRead', view, diagnosis, samples });
    // Dispatch events only after the first poll has returned the engine, because their descriptions depend on it.
    this.#batchTimer ??= setInterval(() => this.#dispatchEvents(), batchMs);
    if (hasKeys(view) && isAllowed) await this.#readLogIfCommitted(view);
  }

  async #readLogIfCommitted(view: ClusterDocument): Promise<void> {
    const commitIndex = commitIndexOf(view);
    if (commitIndex === undefined || commitIndex === this.#lastLogIndex) return;
    if (pageTimeMs() - this.#logReadAtMs < logEveryMs) return;
    this.#logReadAtMs = pageTimeMs();
    const tail = await read<LogDocument>(`v1/cluster/log?last=${logEntries}`, logTimeoutMs);
    if (tail === undefined || this.#stopping.signal.aborted) return;
    this.#lastLogIndex = tail.entries.at(-1)?.index;
    this.#dispatch({ type: 'logRead', tail });
  }

  async #streamRepeatedly(): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      const closing = new AbortController();
      this.#stream = { closing, token: credentials.token };
      await this.#readStream(closing.signal).catch(() => {});
      if (closing.signal.aborted) continue;
      this.#dispatch({ type: 'streamLost' });
      await new Promise((resolve) => setTimeout(resolve, streamRetryMs));
    }
  }

  // Uses `fetch`, because `EventSource` cannot send the token of the user.
  async #readStream(signal: AbortSignal): Promise<void> {
    const { ok, body } = await fetchAsUser(`v1/cluster/events?since=${this.#lastEventId}`, { signal });
    if (!ok || body === null) return;
    this.#dispatch({ type: 'streamOpened' });
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const lines = (rest + chunk.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines.filter((each) => each.startsWith('data: '))) {
        const event: EventDocument = JSON.parse(line.slice('data: '.length));
        this.#lastEventId = event.id;
        this.#batch.add(event);
      }
    }
  }

  #dispatchEvents(): void {
    for (const counted of this.#batch.take()) this.#dispatch({ type: 'eventArrived', ...counted });
  }
}

async function read<Document>(url: string, timeoutMs = pollTimeoutMs): Promise<Document | undefined> {
  const sent = await send<Document>(url, {}, timeoutMs);
  return sent.type === 'response' ? sent.body : undefined;
}

/** The last of several equal events, and how many there were. */
export interface CountedEvent {
  readonly event: EventDocument;
  readonly count: number;
}

const typesMax = 100;
const eventsPerTypeMax = 20;

/**
 * Collects the events between two redraws, so that the work of a redraw does not depend on the event rate. Counts equal
 * events, and keeps the newest events of each type. The limit applies per type, so a frequent type never displaces a
 * rare one.
 */
export class EventBatch {
  readonly #types = new Map<string, Map<string, CountedEvent>>();

  /** Adds an event, unless it has no description. */
  add(event: EventDocument): void {
    const { type, repeats } = event.event;
    const sentence = describeEvent(event);
    if (sentence === undefined || (this.#types.size === typesMax && !this.#types.has(type))) return;
    const events = this.#types.get(type) ?? new Map<string, CountedEvent>();
    const key = `${sentence.about ?? event.node} ${sentence.text}`;
    // A node reports a frequent event once a minute, with the number of its repeats.
    const count = (events.get(key)?.count ?? 0) + Number(repeats ?? 1);
    events.delete(key);
    this.#types.set(type, events.set(key, { event, count }));
    const [oldest = key] = events.keys();
    if (events.size > eventsPerTypeMax) events.delete(oldest);
  }

  /** Removes and returns the events, in the order of the stream. */
  take(): readonly CountedEvent[] {
    const all = [...this.#types.values()].flatMap((events) => [...events.values()]);
    this.#types.clear();
    return all.sort((a, b) => a.event.id - b.event.id);
  }
}
