/**
 * Keeps frequent events out of the bounded history, where they would displace the rare ones. Events that occur for
 * every batch or heartbeat are left out, and repeats of other events are coalesced.
 */
import type { EventDocument } from '../documents/status-documents.js';

const routine: ReadonlySet<string> = new Set([
  // Engine events. They can be seen by replaying a recording of the engine.
  'entriesAppended',
  'commitAdvanced',
  'readConfirmed',
  // Transport events. The node has its own events about connections, such as `peerUp`.
  'connecting',
  'retrying',
  'up',
  'down',
  'refused',
  'handshakeFailed',
]);

/** Returns whether an event is rare enough to be shown individually. */
export function isNoteworthy(type: string): boolean {
  return !routine.has(type);
}

type Event = EventDocument['event'];

/** Types that can repeat many times without any change of state. */
const repeating: ReadonlySet<string> = new Set([
  'appendRefused',
  'campaignStarted',
  'connectionFailed',
  'connectionRejected',
  'dropped',
  'messageIgnored',
  'migrationFailed',
  'payloadDropped',
  'peerCertificateRefused',
  'peerRefused',
  'progressChanged',
  'refusedByPeer',
  'snapshotWanted',
  'voteAnswered',
  'voteReceived',
]);
const identifyingFields = [
  'type',
  'peer',
  'from',
  'candidate',
  'voter',
  'term',
  'preVote',
  'granted',
  'state',
  'tlsError',
];
const periodMs = 60_000;
const runsMax = 256;

/**
 * Coalesces events that repeat while a fault lasts, so that they do not hide the event that shows the cause. Publishes
 * a repeating event immediately the first time, and then at most once a minute, with a count in `repeats`.
 */
export class RepeatedEvents {
  readonly #publish: (event: Event) => void;
  readonly #runs = new Map<string, { publishedAtMs: number; repeats: number }>();

  constructor(publish: (event: Event) => void) {
    this.#publish = publish;
  }

  /**
   * Publishes an event, or only counts it if it is a recent repeat. The count is published with a later repeat. No
   * timer publishes it, because by then the fault may have ended.
   */
  add(event: Event, nowMs = performance.now()): void {
    if (repeating.has(event.type)) this.#count(event, nowMs);
    else this.#publish(event);
  }

  #count(event: Event, nowMs: number): void {
    // Ignore numbers in the text, such as ports and indexes, because they vary between events with the same reason.
    const text = JSON.stringify(event.reason ?? event.refusal ?? event.message ?? '').replaceAll(
      /\b\d+/g,
      '',
    );
    const key = [...identifyingFields.map((name) => event[name]), text].join();
    const run = this.#runs.get(key);
    if (run !== undefined && nowMs - run.publishedAtMs < periodMs) {
      run.repeats += 1;
      return;
    }
    if (this.#runs.size >= runsMax) this.#runs.clear();
    this.#runs.set(key, { publishedAtMs: nowMs, repeats: 0 });
    this.#publish(run === undefined || run.repeats === 0 ? event : { ...event, repeats: run.repeats + 1 });
  }
}
