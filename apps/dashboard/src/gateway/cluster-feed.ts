/**
 * Reads the state of the cluster: polls the gateway twice per second, receives its event stream, and reports both as
 * actions. Polling does not depend on the stream, so the page still works without it.
 */

import type { DashboardAction } from '../cluster/dashboard-state.js';
import { describeEvent } from '../events/describe-event.js';
import { pageTimeMs } from '../formatting.js';
import {
  type ClusterView,
  commitIndexOf,
  type FeedEvent,
  parseCluster,
  parseFeedEvent,
  parseLogTail,
} from './cluster-view.js';
import { parseDiagnosis } from './diagnosis.js';
import { parseSamples } from './samples.js';
import { count as readCount } from './untrusted.js';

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
const streamRetryMs = 5000;

/** Polls the cluster and its log, and follows its events, from {@link ClusterFeed.start} to {@link ClusterFeed.stop}. */
export class ClusterFeed {
  readonly #dispatch: (action: DashboardAction) => void;
  readonly #stopping = new AbortController();
  #stream: EventSource | undefined;
  #streamTimer: ReturnType<typeof setTimeout> | undefined;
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
    this.#openStream();
  }

  /** Stops polling and closes the stream. No action is reported afterwards. */
  stop(): void {
    this.#stopping.abort();
    this.#stream?.close();
    clearTimeout(this.#streamTimer);
    clearInterval(this.#batchTimer);
  }

  async #pollRepeatedly(): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      const startedMs = performance.now();
      await this.#poll();
      const pauseMs = document.hidden ? hiddenPollMs : pollMs;
      const restMs = Math.max(50, pauseMs - (performance.now() - startedMs));
      await new Promise((resolve) => setTimeout(resolve, restMs));
    }
  }

  async #poll(): Promise<void> {
    const response = await this.#read('v1/cluster');
    if (this.#stopping.signal.aborted) return;
    const view = response.problem === undefined ? parseCluster(response.json, pageTimeMs()) : undefined;
    if (view === undefined) {
      this.#dispatch({
        type: 'clusterLost',
        problem: response.problem ?? 'The response to GET /v1/cluster is not valid.',
      });
      return;
    }
    const diagnosis = parseDiagnosis((await this.#read('v1/explain')).json);
    const samples = parseSamples((await this.#read(`v1/cluster/samples?since=${this.#lastSampleMs}`)).json);
    if (this.#stopping.signal.aborted) return;
    // An update can resize the banner or the cards. If that moves a pressed button away from the pointer, the browser
    // fires no click on it.
    if (document.querySelector(':is(button, summary):active') && this.#skippedPolls++ < skippedPollsMax)
      return;
    this.#skippedPolls = 0;
    this.#lastSampleMs = samples.at(-1)?.timeMs ?? this.#lastSampleMs;
    this.#dispatch({ type: 'clusterRead', view, atMs: pageTimeMs() });
    this.#dispatch({ type: 'diagnosisRead', diagnosis });
    this.#dispatch({ type: 'samplesRead', samples });
    // Dispatch events only after the first poll has returned the engine, because their descriptions depend on it.
    this.#batchTimer ??= setInterval(() => this.#dispatchEvents(), batchMs);
    await this.#readLogIfCommitted(view);
  }

  async #readLogIfCommitted(view: ClusterView): Promise<void> {
    const commitIndex = commitIndexOf(view);
    if (commitIndex === undefined || commitIndex === this.#lastLogIndex) return;
    if (pageTimeMs() - this.#logReadAtMs < logEveryMs) return;
    this.#logReadAtMs = pageTimeMs();
    const response = await this.#read(`v1/cluster/log?last=${logEntries}`, logTimeoutMs);
    const tail = response.problem === undefined ? parseLogTail(response.json) : undefined;
    if (tail === undefined || this.#stopping.signal.aborted) return;
    this.#lastLogIndex = tail.entries[0]?.index;
    this.#dispatch({ type: 'logRead', tail });
  }

  async #read(
    url: string,
    timeoutMs = pollTimeoutMs,
  ): Promise<{ readonly json?: unknown; readonly problem?: string }> {
    const signal = AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(timeoutMs)]);
    try {
      const fetched = await fetch(url, {
        signal,
        cache: 'no-store',
        headers: { accept: 'application/json' },
      });
      if (!fetched.ok) return { problem: `The gateway responded with status ${fetched.status}.` };
      return { json: await fetched.json() };
    } catch {
      return { problem: 'The gateway does not respond.' };
    }
  }

  // The browser reconnects a stream that was interrupted, but not one that was refused. In that case this method opens
  // a new one.
  #openStream(): void {
    if (this.#stopping.signal.aborted) return;
    const stream = new EventSource('v1/cluster/events');
    this.#stream = stream;
    stream.onopen = () => this.#dispatch({ type: 'streamOpened' });
    stream.onmessage = (message) => this.#receive(String(message.data));
    stream.onerror = () => {
      this.#dispatch({ type: 'streamLost' });
      if (stream.readyState !== EventSource.CLOSED) return;
      this.#streamTimer = setTimeout(() => this.#openStream(), streamRetryMs);
    };
  }

  #receive(data: string): void {
    const event = parseFeedEvent(data);
    if (event !== undefined) this.#batch.add(event);
  }

  #dispatchEvents(): void {
    for (const counted of this.#batch.take())
      this.#dispatch({ type: 'eventArrived', atMs: pageTimeMs(), ...counted });
  }
}

/** The last of several equal events, and how many there were. */
export interface CountedEvent {
  readonly event: FeedEvent;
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
  add(event: FeedEvent): void {
    const sentence = describeEvent(event);
    if (sentence === undefined || (this.#types.size === typesMax && !this.#types.has(event.type))) return;
    const events = this.#types.get(event.type) ?? new Map<string, CountedEvent>();
    const key = `${sentence.about ?? event.node} ${sentence.text}`;
    // A node reports a frequent event once a minute, with the number of its repeats.
    const count = (events.get(key)?.count ?? 0) + (readCount(event.details, 'repeats') || 1);
    events.delete(key);
    this.#types.set(event.type, events.set(key, { event, count }));
    const [oldest = key] = events.keys();
    if (events.size > eventsPerTypeMax) events.delete(oldest);
  }

  /** Removes and returns the events, in the order of the stream. */
  take(): readonly CountedEvent[] {
    const all = [...this.#types.values()].flatMap((events) => [...events.values()]);
    this.#types.clear();
    return all.sort((a, b) => (a.event.id ?? 0) - (b.event.id ?? 0));
  }
}
