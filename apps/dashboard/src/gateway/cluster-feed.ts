/**
 * Reads the state of the cluster: polls the gateway up to twice per second, and receives its event stream. Both are
 * dispatched as actions to the page's reducer. The page still works without the stream, because polling is independent.
 */

import type { DashboardAction } from '../cluster/dashboard-state.js';
import { describeEvent } from '../events/describe-event.js';
import { mayRead } from './cluster-view.js';
import type { ClusterDocument, EventDocument, ExplainDocument, SampleDocument } from './documents.js';
import { credentials, fetchAsUser } from './gateway-requests.js';
import { read, repeat } from './polling.js';

type Dispatch = (action: DashboardAction) => void;

const pollMs = 500;
const pollTimeoutMs = 4000;
const skippedPollsMax = 10;
const batchMs = 250;
const streamRetryMs = 1000;

/** Polls the cluster's state, diagnosis and chart samples. Returns a function that stops the polling. */
export function pollCluster(dispatch: Dispatch): () => void {
  const stopping = new AbortController();
  let skippedPolls = 0;
  let sinceMs = 0;
  async function poll(): Promise<void> {
    const { body: view, problem } = await read<ClusterDocument>('v1/cluster', pollTimeoutMs);
    if (view === undefined) return dispatch({ type: 'clusterLost', problem: problem?.message ?? '' });
    const diagnosis = mayRead(view) ? await read<ExplainDocument>('v1/explain', pollTimeoutMs) : {};
    const recent = await read<{ samples: SampleDocument[] }>(
      `v1/cluster/samples?since=${sinceMs}`,
      pollTimeoutMs,
    );
    // Skip up to `skippedPollsMax` updates while the user holds a button down. An update can change the layout and move
    // the button away from the pointer, and the browser would then fire no click on it.
    if (document.querySelector(':is(button, summary):active') && skippedPolls++ < skippedPollsMax) return;
    skippedPolls = 0;
    const samples = recent.body?.samples ?? [];
    sinceMs = samples.at(-1)?.timeMs ?? sinceMs;
    dispatch({ type: 'clusterRead', view, diagnosis: diagnosis.body, samples });
  }
  void repeat(pollMs, stopping.signal, () =>
    poll().catch(() => dispatch({ type: 'clusterLost', problem: 'A response of the gateway is not valid.' })),
  );
  return () => stopping.abort();
}

/** Subscribes to the cluster's events, and reconnects after a failure or a login. Returns an unsubscribe function. */
export function followEvents(dispatch: Dispatch): () => void {
  const stopping = new AbortController();
  const batch = new EventBatch();
  let stream = { closing: new AbortController(), token: credentials.token };
  let lastId = 0;
  // Uses `fetch`, because `EventSource` cannot send the token of the user.
  async function readStream(signal: AbortSignal): Promise<void> {
    const { ok, body } = await fetchAsUser(`v1/cluster/events?since=${lastId}`, { signal });
    if (!ok || body === null) return;
    dispatch({ type: 'streamOpened' });
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const lines = (rest + chunk.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines.filter((each) => each.startsWith('data: '))) {
        const event: EventDocument = JSON.parse(line.slice('data: '.length));
        lastId = event.id;
        batch.add(event);
      }
    }
  }
  void repeat(streamRetryMs, stopping.signal, async () => {
    stream = { closing: new AbortController(), token: credentials.token };
    await readStream(stream.closing.signal).catch(() => {});
    if (!stream.closing.signal.aborted) dispatch({ type: 'streamLost' });
  });
  void repeat(batchMs, stopping.signal, () => {
    if (stream.token !== credentials.token) stream.closing.abort();
    for (const counted of batch.take()) dispatch({ type: 'eventArrived', ...counted });
  });
  return () => {
    stopping.abort();
    stream.closing.abort();
  };
}

/** The last of several equal events, and how many there were. */
export interface CountedEvent {
  readonly event: EventDocument;
  readonly count: number;
  /** The first of these events. */
  readonly first: EventDocument;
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
    // One report can stand for many events: a node combines some repeating events, and gives their count in `repeats`.
    const count = (events.get(key)?.count ?? 0) + Number(repeats ?? 1);
    const first = events.get(key)?.first ?? event;
    events.delete(key);
    this.#types.set(type, events.set(key, { event, count, first }));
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
