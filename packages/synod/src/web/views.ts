/**
 * Serves the views of one node. It knows no sockets, and takes its time from the node's platform.
 *
 * A viewer that waits for an update gets a *step* whenever its `allow` or its shared result is outdated. The step checks
 * both against the same state, and sends what has changed. Users take turns for their steps, and the node's other work
 * runs after each *slice* of steps.
 */
import { AsyncResource } from 'node:async_hooks';
import { CallRefusedError, isSynodError } from '@synod/core';
import { onAbort } from '@synod/core/toolkit';
import type { Platform } from '@synod/node';
import { memoryShare } from '@synod/node/internal';
import type { MachineState } from '../machine/machine-state.js';
import type { Monitoring } from '../node/monitoring.js';
import type { Reads } from '../node/reads.js';
import { CopyBudget } from '../state/copy-budget.js';
import { copyPlain } from '../state/plain-data.js';
import { Turns } from './turns.js';
import { toText, type ViewUpdate } from './view-encoding.js';
import { inOrderOfEviction } from './view-memory.js';
import { type Encoded, ViewQueries } from './view-queries.js';
import { type DeclaredView, SharedView, Viewer } from './viewer.js';

/** What views need of their node. */
export interface ViewParts {
  readonly state: MachineState;
  readonly reads: Reads;
  readonly monitoring: Monitoring;
  readonly platform: Pick<Platform, 'clock' | 'defer'>;
}

const sliceMs = 10;
/** Updates are sent after their slice, so its clock misses that work. It counts their bytes, and some more for each. */
const sliceBytes = 1024 * 1024;
const updateBytes = 4096;
/** The longest pause of a slow `select` between two runs, in milliseconds. */
const pauseMsMax = 1000;
/** An eviction frees memory down to this share of the limit, so that the next run does not need another. */
const keptShare = 0.9;
const nothing = new Uint8Array();

/** The views of one node. */
export class Views {
  /** The memory for results, read sets and arguments: a tenth of the heap. */
  bytesMax = memoryShare(1 / 20, Number.POSITIVE_INFINITY);
  readonly #parts: ViewParts;
  readonly #queries: ViewQueries;
  readonly #shared = new Map<DeclaredView, Map<string, SharedView>>();
  readonly #viewers = new Set<Viewer>();
  /** The viewers that wait for the next read barrier. */
  readonly #unconfirmed = new Set<Viewer>();
  readonly #turns = new Turns<Viewer>();
  /** A run is shared, so it must not see the `AsyncLocalStorage` of the viewer who has caused it. */
  readonly #scope = new AsyncResource('synod');
  #argsBytes = 0;
  #isConfirming = false;
  #isWorking = false;

  constructor(parts: ViewParts) {
    this.#parts = parts;
    this.#queries = new ViewQueries(parts.state, parts.platform.clock, () => this.bytesMax);
    parts.reads.queries.listener = this.#queries;
  }

  /** The memory that views take now, in bytes. */
  get heldBytes(): number {
    return this.#queries.heldBytes + this.#argsBytes;
  }

  /**
   * Yields what a user may see of a view: now, and after each change, until the signal is aborted. The first update is
   * linearizable. An update must be used at once, because it loses its bytes in the next turn of the event loop.
   *
   * @throws A retryable CallRefusedError if the node or its memory cannot serve the view, and what its functions throw.
   */
  async *follow(
    view: DeclaredView,
    args: unknown,
    user: { readonly id: string },
    signal: AbortSignal,
  ): AsyncGenerator<ViewUpdate, undefined> {
    if (signal.aborted) return;
    const viewer = this.#join(view, this.#encodeArgs(view, args), user);
    const ignoreSignal = onAbort(signal, () => this.#end(viewer));
    try {
      for (let update = await this.#next(viewer); update !== undefined; update = await this.#next(viewer)) {
        yield update;
        if (viewer.last?.isValue) this.#parts.monitoring.succeeded(operationOf(view));
      }
      if (viewer.failure !== undefined) throw viewer.failure.error;
    } finally {
      ignoreSignal();
      // The transport leaves the loop if an update is too large for the client, or for the server's buffers.
      if (!viewer.hasEnded)
        this.#fail(viewer, new Error('an update could not be sent: make the value smaller'));
    }
  }

  /** Counts an attempt to follow a view that has failed before {@link follow}. */
  failed(view: DeclaredView, error: unknown): void {
    this.#parts.monitoring.failed(operationOf(view), error);
  }

  #encodeArgs(view: DeclaredView, args: unknown): string {
    const subject = `the arguments of ${operationOf(view)}`;
    try {
      return toText(copyPlain(args, subject, 0, new CopyBudget(subject)));
    } catch (error) {
      this.failed(view, error);
      throw refusalFor(view, error, { retryable: false, cause: error });
    }
  }

  #join(view: DeclaredView, args: string, user: { readonly id: string }): Viewer {
    const all = this.#shared.getOrInsertComputed(view, () => new Map());
    const shared = all.getOrInsertComputed(SharedView.keyOf(args), (key) => {
      const created: SharedView = new SharedView(view, key, args, () => this.#wake(created.viewers));
      this.#argsBytes += created.argsBytes;
      return created;
    });
    const viewer: Viewer = new Viewer(shared, user, () => this.#wake([viewer]));
    shared.viewers.add(viewer);
    this.#viewers.add(viewer);
    this.#unconfirmed.add(viewer);
    this.#limitMemory();
    if (!this.#isConfirming) void this.#scope.runInAsyncScope(() => this.#confirm());
    return viewer;
  }

  /** New viewers share a read barrier, which begins after they have come. So a view never goes back on another server. */
  async #confirm(): Promise<void> {
    this.#isConfirming = true;
    while (this.#unconfirmed.size > 0) {
      const viewers = [...this.#unconfirmed];
      this.#unconfirmed.clear();
      await this.#parts.reads
        .runWhenFresh(0, () => undefined)
        .catch((error) => this.#failAll(viewers, error));
      for (const viewer of viewers) viewer.isConfirmed = true;
      this.#wake(viewers);
    }
    this.#isConfirming = false;
  }

  #next(viewer: Viewer): Promise<ViewUpdate | undefined> {
    return new Promise((resolve) => {
      if (viewer.hasEnded) return resolve(undefined);
      viewer.deliver = resolve;
      this.#wake([viewer]);
    });
  }

  /** Queues a step for each viewer that waits. A client that does not read causes no runs. */
  #wake(viewers: Iterable<Viewer>): void {
    for (const viewer of viewers) if (viewer.isConfirmed && viewer.deliver) this.#turns.add(viewer);
    if (this.#hasWork && !this.#isWorking) void this.#scope.runInAsyncScope(() => this.#work());
  }

  get #hasWork(): boolean {
    return this.#queries.needsSweep || !this.#turns.isEmpty;
  }

  async #work(): Promise<void> {
    const { reads, platform } = this.#parts;
    this.#isWorking = true;
    while (this.#hasWork) {
      await new Promise<void>((resolve) => platform.defer(resolve));
      try {
        await reads.runWhenFresh(Number.POSITIVE_INFINITY, () => this.#runSlice());
      } catch (error) {
        this.#failAll(this.#viewers, error);
        while (this.#queries.needsSweep) this.#queries.sweep();
      }
    }
    this.#isWorking = false;
  }

  #runSlice(): void {
    const { clock } = this.#parts.platform;
    const endMs = clock.now() + sliceMs;
    let bytes = 0;
    while (this.#hasWork && bytes < sliceBytes && clock.now() < endMs) {
      const viewer = this.#queries.needsSweep ? undefined : this.#turns.take();
      if (viewer === undefined) this.#queries.sweep();
      else bytes += this.#step(viewer);
    }
  }

  /** Returns the cost of the update that it has sent, in bytes. */
  #step(viewer: Viewer): number {
    const { gate, shared } = viewer;
    const verdict = this.#queries.run(gate);
    if (verdict === 'allowed' && this.#pauses(shared)) {
      this.#limitMemory();
      return 0;
    }
    const result = verdict === 'allowed' ? this.#queries.run(shared.query) : verdict;
    this.#limitMemory();
    if (viewer.hasEnded || result === 'allowed') return 0;
    if ('thrown' in result) {
      this.#failWithBug(viewer, result.thrown);
      return updateBytes;
    }
    if (result.digest === viewer.last?.digest) return 0;
    this.#send(viewer, result);
    return updateBytes + result.bytes.length;
  }

  /** Returns whether a slow `select` must not run yet. If so, its viewers get another step later. */
  #pauses(shared: SharedView): boolean {
    const { clock } = this.#parts.platform;
    const { query } = shared;
    const delayMs = Math.min(query.readyMs - clock.now(), pauseMsMax);
    if (query.result !== undefined || delayMs < 1) return false;
    shared.stopTimer ??= clock.after(Math.floor(delayMs), () => {
      shared.stopTimer = undefined;
      query.readyMs = Math.min(query.readyMs, clock.now());
      this.#wake(shared.viewers);
    });
    return true;
  }

  #send(viewer: Viewer, { bytes, digest, problem }: Encoded): void {
    const update: ViewUpdate = { type: 'snapshot', state: bytes };
    viewer.last = { digest, isValue: problem === undefined };
    if (problem !== undefined) this.failed(viewer.shared.view, problem);
    viewer.deliver?.(update);
    viewer.deliver = undefined;
    // The stream of a client that grants no credit keeps its last item, whose bytes would not be counted.
    this.#parts.platform.defer(() => {
      update.state = nothing;
    });
  }

  #limitMemory(): void {
    if (this.heldBytes <= this.bytesMax) return;
    const error = new CallRefusedError({
      code: 'OVERLOADED',
      message:
        "the server's memory for views is full, and this user's views take the most: follow fewer or smaller ones",
      retryable: true,
    });
    this.#parts.monitoring.faulted('a view', error);
    for (const group of inOrderOfEviction(this.#viewers)) {
      if (this.heldBytes <= keptShare * this.bytesMax) return;
      for (const viewer of group) this.#fail(viewer, error);
    }
  }

  /** The transport tells the client nothing about an error that is no refusal, and reports it on the server. */
  #failWithBug(viewer: Viewer, thrown: unknown): void {
    const { view } = viewer.shared;
    this.#parts.monitoring.faulted(operationOf(view), thrown);
    const told = isSynodError(thrown) ? refusalFor(view, thrown, { retryable: true, cause: thrown }) : thrown;
    this.#fail(viewer, thrown, told);
  }

  /** Ends viewers because the node is closed, has failed or is overloaded. */
  #failAll(viewers: Iterable<Viewer>, error: unknown): void {
    for (const viewer of viewers)
      this.#fail(viewer, error, refusalFor(viewer.shared.view, error, { retryable: true }));
  }

  /** @param told - What its stream throws. */
  #fail(viewer: Viewer, error: unknown, told = error): void {
    if (viewer.hasEnded) return;
    this.failed(viewer.shared.view, error);
    viewer.failure = { error: told };
    this.#end(viewer);
  }

  #end(viewer: Viewer): void {
    if (viewer.hasEnded) return;
    const { shared } = viewer;
    viewer.hasEnded = true;
    viewer.deliver?.(undefined);
    viewer.deliver = undefined;
    for (const set of [this.#viewers, this.#unconfirmed, this.#turns, shared.viewers]) set.delete(viewer);
    this.#queries.release(viewer.gate);
    if (shared.viewers.size > 0) return;
    shared.stopTimer?.();
    this.#shared.get(shared.view)?.delete(shared.key);
    this.#argsBytes -= shared.argsBytes;
    this.#queries.release(shared.query);
  }
}

/** Returns the name under which a view is counted. */
function operationOf({ name }: DeclaredView): string {
  return `the view ${name}`;
}

/** Returns an error with only the code of another, whose message may quote the state or name the nodes. */
function refusalFor(
  view: DeclaredView,
  error: unknown,
  options: { readonly retryable: boolean; readonly cause?: unknown },
): CallRefusedError {
  const code = isSynodError(error) ? error.code : 'HANDLER_FAILED';
  return new CallRefusedError({ code, message: `${operationOf(view)} failed on the server`, ...options });
}
