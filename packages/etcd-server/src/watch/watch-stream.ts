/**
 * The watches of one stream. A synced watch gets its events from the change feed. An unsynced watch reads them from the
 * store's history. A watch is unsynced if it starts at a past revision, if its client reads slowly, or if the feed
 * reported a gap. With this design, a slow client needs only a small buffer, and every watch either gets each event
 * once and in order, or is canceled because the history was compacted.
 */

import type { Sink, Wire } from '@synod/etcd-client/wire';
import type { Change, KeyInterval, KvStateMachine } from '@synod/kv';
import { etcdError } from '../errors.js';
import { type BufferBudget, type Holder, tooManyResponses } from '../wire/buffer-budget.js';
import {
  type ChangeFeed,
  eventOverheadBytes,
  IntervalIndex,
  matchChanges,
  type Subscriber,
} from './change-feed.js';

/** What the streams of one node share. */
export interface WatchContext {
  readonly machine: KvStateMachine;
  readonly feed: ChangeFeed;
  /** Limits the queued responses of all streams. */
  readonly queues: BufferBudget;
  /** Size threshold for splitting a response into fragments, if its watch allows fragmentation. */
  readonly fragmentBytes: number;
  header(revision?: number): Wire<'ResponseHeader'>;
  /** Arranges a later call of the stream's `catchUp`. */
  schedule(stream: WatchStream): void;
  /** Reports that a watch was added (1) or removed (-1). */
  count(sign: 1 | -1, interval: KeyInterval): void;
}

interface Watch
  extends Subscriber,
    Pick<Wire<'WatchCreateRequest'>, 'prevKv' | 'fragment' | 'progressNotify'> {
  readonly id: bigint;
  readonly wants: Readonly<Record<Change['type'], boolean>>;
  /** The next revision to send. Events of earlier revisions were already sent or were not requested. */
  nextRevision: number;
  /** Whether the watch has had no event since the last progress interval. */
  isIdle: boolean;
}

/** The result of reading one batch of revisions from the history. */
interface Step {
  /** The last revision that was read. */
  readonly through: number;
  readonly events: ReadonlyMap<Watch, Wire<'Event'>[]>;
  /** Watches whose events of revision `through` did not fit into this batch. */
  readonly postponed: ReadonlySet<Watch>;
}

/** The watch id used in responses that do not belong to a particular watch. */
const noWatch = -1n;
const filterTypes = { noPut: 0, noDelete: 1 };
const deleteEvent = 1;
/**
 * Maximum size of the response queue, and of one batch read from the history. The events of one watch in a single
 * revision can exceed this limit.
 */
const queueBytesMax = 512 * 1024;
const changesPerStepMax = 5000;

/** One call of `Watch`. */
export class WatchStream implements Holder {
  readonly #context: WatchContext;
  readonly #sink: Sink<Wire<'WatchResponse'>>;
  readonly #watches = new Map<bigint, Watch>();
  readonly #unsynced = new Set<Watch>();
  /** Watches whose start revision may still be in the future. */
  readonly #early = new Set<Watch>();
  /** Responses that wait for the sink, and the bytes that were added since the queue was last empty. */
  #queue: Wire<'WatchResponse'>[] = [];
  #queuedBytes = 0;
  #isFull = false;
  #isProgressRequested = false;
  #nextId = 0n;

  constructor(context: WatchContext, sink: Sink<Wire<'WatchResponse'>>) {
    this.#context = context;
    this.#sink = sink;
  }

  create(interval: KeyInterval, request: Wire<'WatchCreateRequest'>): void {
    const { machine, feed, header, count } = this.#context;
    const problem =
      request.startRevision < 0 ? etcdError('compacted').message : this.#problemOf(interval, request.watchId);
    if (problem !== undefined) {
      this.refuse(problem);
      return;
    }
    const { prevKv, fragment, progressNotify, filters } = request;
    const watch: Watch = {
      id: request.watchId === 0n ? this.#freeId() : request.watchId,
      interval,
      prevKv,
      fragment,
      progressNotify,
      wants: { put: !filters.includes(filterTypes.noPut), delete: !filters.includes(filterTypes.noDelete) },
      nextRevision: request.startRevision === 0 ? machine.revision + 1 : request.startRevision,
      isIdle: true,
      onChanges: (revision, changes) => {
        if (revision < watch.nextRevision) return;
        if (this.#queuedBytes >= queueBytesMax) this.#unsync(watch, revision);
        else this.#sendEvents(watch, revision, eventsOf(watch, revision, changes));
      },
      onGap: (revision) => this.#unsync(watch, revision),
    };
    this.#watches.set(watch.id, watch);
    count(1, interval);
    if (!this.#isCurrent(watch)) this.#early.add(watch);
    if (watch.nextRevision > machine.revision) feed.add(watch);
    else this.#unsync(watch, watch.nextRevision);
    this.#send({ header: header(), watchId: watch.id, created: true });
  }

  /** Answers a create request without creating a watch. */
  refuse(cancelReason: string): void {
    this.#send({
      header: this.#context.header(),
      watchId: noWatch,
      created: true,
      canceled: true,
      cancelReason,
    });
  }

  cancel(watchId: bigint, compactRevision = 0): void {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return;
    this.#remove(watch);
    this.#send({ header: this.#context.header(), watchId, canceled: true, compactRevision });
  }

  /** Sends the current revision, as soon as all events up to that revision have been sent. */
  requestProgress(): void {
    this.#isProgressRequested = this.#unsynced.size > 0;
    if (this.#isProgressRequested) return;
    // A client that reconnects resumes its watches after the reported revision. So report no progress while a watch
    // starts in the future, or that watch would resume too early.
    for (const watch of this.#early) {
      if (!this.#isCurrent(watch)) return;
      this.#early.delete(watch);
    }
    this.#send({ header: this.#context.header(), watchId: noWatch });
  }

  /** Sends the current revision to the idle watches that asked for progress notifications. */
  notifyProgress(): void {
    if (this.#isFull) return;
    for (const watch of this.#watches.values()) {
      if (watch.progressNotify && watch.isIdle && this.#isCurrent(watch))
        this.#send({ header: this.#context.header(), watchId: watch.id });
      watch.isIdle = true;
    }
  }

  /** Sends the next part of the history to the unsynced watches. */
  catchUp(): void {
    const { machine, feed, schedule } = this.#context;
    for (const { id, nextRevision } of this.#unsynced)
      if (nextRevision < machine.compactRevision) this.cancel(id, machine.compactRevision);
    if (this.#isFull) return;
    const step = this.#readHistory();
    for (const watch of this.#unsynced) {
      const through = step.postponed.has(watch) ? step.through - 1 : step.through;
      watch.nextRevision = Math.max(watch.nextRevision, through + 1);
      if (through === machine.revision) {
        this.#unsynced.delete(watch);
        feed.add(watch);
      }
      // Some clients resume after the header's revision, so the header contains the last revision read from the
      // history, not the store's current revision.
      this.#sendEvents(watch, through, step.events.get(watch) ?? []);
    }
    if (this.#unsynced.size > 0) schedule(this);
    else if (this.#isProgressRequested) this.requestProgress();
  }

  /** Resumes sending when the sink has room again. */
  drain(): void {
    const queue = this.#queue;
    this.#queue = [];
    this.#isFull = false;
    for (const response of queue) this.#send(response);
    if (this.#queue.length > 0) return;
    this.#clearQueue();
    if (this.#unsynced.size > 0 || this.#isProgressRequested) this.#context.schedule(this);
  }

  close(): void {
    for (const watch of this.#watches.values()) this.#remove(watch);
    this.#clearQueue();
  }

  /** Ends the stream to free its queue. The client resumes its watches on a new stream. */
  reset(): void {
    this.#sink.end(tooManyResponses);
  }

  #clearQueue(): void {
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#context.queues.release(this);
  }

  #problemOf({ first, end }: KeyInterval, id: bigint): string | undefined {
    if (end !== undefined && first >= end) return 'mvcc: watcher range is empty';
    if (id !== 0n && this.#watches.has(id)) return 'mvcc: duplicate watch ID provided on the WatchStream';
    return undefined;
  }

  #freeId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #isCurrent(watch: Watch): boolean {
    return !this.#unsynced.has(watch) && watch.nextRevision <= this.#context.machine.revision + 1;
  }

  #unsync(watch: Watch, revision: number): void {
    if (!this.#watches.has(watch.id)) return;
    watch.nextRevision = Math.max(watch.nextRevision, revision);
    this.#context.feed.delete(watch);
    this.#unsynced.add(watch);
    this.#context.schedule(this);
  }

  #remove(watch: Watch): void {
    this.#context.feed.delete(watch);
    this.#context.count(-1, watch.interval);
    this.#unsynced.delete(watch);
    this.#early.delete(watch);
    this.#watches.delete(watch.id);
  }

  /** Reads the next batch of revisions from the history, in a single pass for all unsynced watches. */
  #readHistory(): Step {
    const { machine } = this.#context;
    const index = new IntervalIndex<Watch>();
    const events = new Map<Watch, Wire<'Event'>[]>();
    const postponed = new Set<Watch>();
    let first = machine.revision;
    for (const watch of this.#unsynced) {
      index.add(watch);
      events.set(watch, []);
      first = Math.min(first, watch.nextRevision);
    }
    let bytes = 0;
    let read = 0;
    for (const { revision, changes } of machine.changesSince(first)) {
      // The limit grows with the size of the revision, because postponing a watch means reading the revision again.
      const bytesMax = bytes + queueBytesMax + 2 * eventOverheadBytes * changes.length;
      for (const [watch, select] of matchChanges(index, changes)) {
        if (revision < watch.nextRevision) continue;
        if (bytes >= bytesMax) postponed.add(watch);
        else bytes += addEvents(events.get(watch) ?? [], watch, revision, select());
      }
      read += changes.length;
      if (bytes >= queueBytesMax || read >= changesPerStepMax)
        return { through: revision, events, postponed };
    }
    return { through: machine.revision, events, postponed };
  }

  #sendEvents(watch: Watch, revision: number, all: readonly Wire<'Event'>[]): void {
    if (all.length === 0) return;
    watch.isIdle = false;
    const header = this.#context.header(revision);
    let events: Wire<'Event'>[] = [];
    let bytes = 0;
    for (const event of all) {
      if (watch.fragment && events.length > 0 && bytes + bytesOf(event) > this.#context.fragmentBytes) {
        this.#send({ header, watchId: watch.id, events, fragment: true }, bytes);
        events = [];
        bytes = 0;
      }
      events.push(event);
      bytes += bytesOf(event);
    }
    this.#send({ header, watchId: watch.id, events }, bytes);
  }

  #send(response: Wire<'WatchResponse'>, bytes = 0): void {
    if (this.#isFull) {
      this.#queue.push(response);
      this.#queuedBytes += bytes;
      if (!this.#context.queues.hold(this, this.#queuedBytes)) this.reset();
    } else this.#isFull = !this.#sink.write(response);
  }
}

/**
 * Appends the events of a revision, and returns their size. Filtered changes count too, because filtering them takes
 * time.
 */
function addEvents(
  events: Wire<'Event'>[],
  watch: Watch,
  revision: number,
  changes: readonly Change[],
): number {
  let bytes = changes.length;
  for (const event of eventsOf(watch, revision, changes)) {
    events.push(event);
    bytes += bytesOf(event);
  }
  return bytes;
}

function eventsOf(
  { wants, prevKv: wantsPrevious }: Watch,
  revision: number,
  changes: readonly Change[],
): Wire<'Event'>[] {
  return changes
    .filter(({ type }) => wants[type])
    .map((change) => {
      const prevKv = wantsPrevious ? change.prevKv : undefined;
      if (change.type === 'put') return { kv: change.kv, prevKv };
      return { type: deleteEvent, kv: { key: change.key, modRevision: revision }, prevKv };
    });
}

function bytesOf({ kv, prevKv }: Wire<'Event'>): number {
  return (
    eventOverheadBytes +
    (kv?.key?.length ?? 0) +
    (kv?.value?.length ?? 0) +
    (prevKv?.key?.length ?? 0) +
    (prevKv?.value?.length ?? 0)
  );
}
