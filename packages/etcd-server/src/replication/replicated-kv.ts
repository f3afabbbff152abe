/**
 * Reads and writes the replicated store from any node. A follower forwards a command to the leader, and gets the result
 * when that command is applied locally.
 *
 * Every command carries the version that the store's metadata had when the command was created, and is applied only if
 * that version is still current. This has two uses:
 * - Users and roles are metadata, so a command is applied only under the permissions that it was checked against.
 * - Every new leader changes the metadata (see `lease-expiry.ts`). A command that was not applied before that change
 *   can never be applied, so it is safe to propose it again. Clients therefore get no error when the leader fails.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isSynodError } from '@synod/core';
import { CommandRefusedError, encodeTagged, type KvResult, type KvStateMachine } from '@synod/kv';
import {
  ClosedError,
  NotLeaderError,
  OutcomeUnknownError,
  OverloadedError,
  type Replica,
  TimedOutError,
} from '@synod/replica';
import { BatchedCalls, type PeerCalls } from './batched-calls.js';

/** Options of a write. */
export interface WriteOptions {
  /** Time limit in milliseconds. The server's request timeout is the default and the maximum. */
  readonly timeoutMs?: number | undefined;
  /** Whether the command may use the reserved space when the disk is full, as deletions do. Default `false`. */
  readonly freesSpace?: boolean;
  /**
   * Refuses the command with `NO_SPACE` if the store is larger than this limit when the command is applied. Default: no
   * limit.
   */
  readonly quotaBytes?: number | undefined;
}

/**
 * Receives the log index or the error of each attempt to write. The listener is called in the asynchronous context of
 * the request.
 */
export type ProposalListener = (proposal: Promise<{ readonly index: number } | number>) => void;

/** A command that was proposed or forwarded, and has not been applied here. */
interface Pending {
  readonly metadataVersion: number;
  readonly deadlineMs: number;
  readonly bytes: number;
  readonly resolve: (result: KvResult) => void;
  readonly reject: (error: unknown) => void;
}

/** Codes of transient errors, which stop occurring once a leader is elected and reachable. */
const transientCodes: ReadonlySet<string> = new Set([
  'NOT_LEADER',
  'NO_LEADER',
  'NOT_READY',
  'NOT_ADMITTED',
  'SUPERSEDED',
  'TIMED_OUT',
  'METADATA_CHANGED',
  'NOT_CONNECTED',
  'DRAINING',
  'NO_SUCH_METHOD',
  'LANE_FULL',
  'TOO_MANY_CALLS',
]);
const retryDelayMsMax = 40;
const pendingMax = 16_384;
const pendingBytesMax = 64 * 2 ** 20;
const anyAge = { maxStalenessMs: Number.POSITIVE_INFINITY };

/** The replicated store, as seen from one node. */
export class ReplicatedKv {
  readonly replica: Replica<KvResult>;
  readonly machine: KvStateMachine;
  onProposal: ProposalListener | undefined;
  readonly #timeoutMs: number;
  /** Identifies the commands of this server. Random, because commands from before a restart may still be applied. */
  readonly #origin = randomInt(2 ** 48 - 1);
  readonly #pending = new Map<number, Pending>();
  readonly #writes = new BatchWindow();
  readonly #reads = new BatchWindow();
  readonly #forward: BatchedCalls;
  readonly #forwardFreeing: BatchedCalls;
  readonly #unsubscribe: () => void;
  #pendingBytes = 0;
  /** Number of requests that wait for their next attempt. */
  #delayed = 0;
  #lastRequest = 0;
  #isClosed = false;
  #hasCaughtUp = false;
  readonly #markCaughtUp = (): void => {
    this.#hasCaughtUp = true;
  };

  constructor(replica: Replica<KvResult>, machine: KvStateMachine, transport: PeerCalls, timeoutMs: number) {
    this.replica = replica;
    this.machine = machine;
    this.#timeoutMs = timeoutMs;
    const forward = (method: string, freesSpace: boolean) =>
      new BatchedCalls(
        transport,
        method,
        timeoutMs,
        async (command) => (await this.#writes.run(() => replica.propose(command, { freesSpace }))).index,
      );
    this.#forward = forward('etcd.propose', false);
    this.#forwardFreeing = forward('etcd.proposeFreeing', true);
    this.#unsubscribe = machine.subscribe({
      onResult: (origin, request, result) => {
        if (origin !== this.#origin) return;
        const pending = this.#take(request);
        if (result.type === 'refused') pending?.reject(new CommandRefusedError(result.code, result.reason));
        else pending?.resolve(result);
      },
      // Deferred, so that the command that changed the metadata gets its result first.
      onMetadata: () => queueMicrotask(() => this.#rejectOutdated()),
      onRestore: () =>
        this.#reject(
          () => true,
          () => new OutcomeUnknownError('a snapshot replaced the state'),
        ),
    });
  }

  /**
   * Applies a command at most once, and resolves when this node has applied it.
   *
   * @param create - Creates the command from the current metadata, or throws. Called again for each attempt.
   * @throws CommandRefusedError when the store refuses the command, or another SynodError whose `effect` says whether
   *   the command may have been applied.
   */
  write(create: () => Uint8Array, options: WriteOptions = {}): Promise<KvResult> {
    return this.retry((deadlineMs) => this.#propose(create(), deadlineMs, options), options.timeoutMs);
  }

  /** Resolves when the local state contains every write that was acknowledged before this call. */
  barrier(timeoutMs?: number): Promise<void> {
    return this.retry(
      (deadlineMs) =>
        this.#reads.run(() =>
          this.replica.read(this.#markCaughtUp, {
            timeoutMs: Math.max(1, Math.ceil(deadlineMs - performance.now())),
          }),
        ),
      timeoutMs,
    );
  }

  /**
   * Resolves when the local state can be read, even if it is stale. Rejects if the state has diverged. After startup,
   * first waits for one read barrier, because a node that is still replaying its log may not know that authentication
   * is enabled.
   */
  readable(timeoutMs?: number): Promise<unknown> {
    return this.#hasCaughtUp ? this.checkState() : this.barrier(timeoutMs);
  }

  /** Rejects if the local state must not be read, because it has diverged. */
  checkState(): Promise<unknown> {
    return this.replica.readBounded(ignore, anyAge);
  }

  /** Retries an attempt after transient errors, such as a leader change, provided that it had no effect. */
  async retry<Value>(
    attempt: (deadlineMs: number) => Promise<Value>,
    timeoutMs = this.#timeoutMs,
  ): Promise<Value> {
    const deadlineMs = performance.now() + Math.min(timeoutMs, this.#timeoutMs);
    for (let delayMs = 1; !this.#isClosed; delayMs = Math.min(2 * delayMs, retryDelayMsMax)) {
      try {
        return await attempt(deadlineMs);
      } catch (error) {
        if (!isSynodError(error) || error.effect !== 'none' || !transientCodes.has(error.code)) throw error;
        if (this.#delayed >= pendingMax)
          throw new OverloadedError(`${this.#delayed} requests wait for a leader`);
        this.#delayed++;
        await sleep(delayMs);
        this.#delayed--;
        if (performance.now() >= deadlineMs)
          throw new TimedOutError(`the request timed out (${error.message})`);
      }
    }
    throw new ClosedError('the etcd server');
  }

  /** Whether the alarm `CORRUPT` is active. During this alarm, the store refuses all changes to keys and leases. */
  get isCorrupt(): boolean {
    return this.machine.alarms.some(({ type }) => type === 'CORRUPT');
  }

  /** Returns the leader, or throws NotLeaderError if none is known. */
  leader(): string {
    const { leader } = this.replica;
    if (leader === undefined) throw new NotLeaderError('no leader is known', undefined);
    return leader;
  }

  /** Rejects the writes whose deadline has passed. */
  tick(nowMs: number): void {
    this.#reject(
      ({ deadlineMs }) => deadlineMs <= nowMs,
      () => new OutcomeUnknownError('the write timed out'),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#forward.close();
    this.#forwardFreeing.close();
    this.#reject(
      () => true,
      () => new OutcomeUnknownError('the server was closed'),
    );
  }

  #propose(
    command: Uint8Array,
    deadlineMs: number,
    { freesSpace = false, quotaBytes }: WriteOptions,
  ): Promise<KvResult> {
    const leader = this.leader();
    if (this.#pending.size >= pendingMax || this.#pendingBytes >= pendingBytesMax)
      throw new OverloadedError(`${this.#pending.size} writes of ${this.#pendingBytes} bytes are pending`);
    const request = ++this.#lastRequest;
    const { metadataVersion } = this.machine;
    const tagged = encodeTagged(command, {
      origin: this.#origin,
      request,
      ifMetadataVersion: metadataVersion,
      quotaBytes,
    });
    const sent = this.#writes.run<{ readonly index: number } | number>(() =>
      leader === this.replica.id
        ? this.replica.propose(tagged, { freesSpace })
        : (freesSpace ? this.#forwardFreeing : this.#forward).call(leader, tagged),
    );
    this.onProposal?.(sent);
    sent.catch((error: unknown) => {
      // If the outcome is unknown, the command stays pending until the applied log entries reveal its outcome.
      if (isSynodError(error) && error.effect === 'none') this.#take(request)?.reject(error);
    });
    const bytes = tagged.length;
    this.#pendingBytes += bytes;
    return new Promise((resolve, reject) => {
      this.#pending.set(request, { metadataVersion, deadlineMs, bytes, resolve, reject });
    });
  }

  #rejectOutdated(): void {
    this.#reject(
      ({ metadataVersion }) => metadataVersion < this.machine.metadataVersion,
      () => new CommandRefusedError('METADATA_CHANGED', 'the leader or the permissions changed'),
    );
  }

  #reject(matches: (pending: Pending) => boolean, createError: () => Error): void {
    let error: Error | undefined;
    for (const [request, pending] of this.#pending) {
      if (!matches(pending)) continue;
      error ??= createError();
      this.#take(request)?.reject(error);
    }
  }

  #take(request: number): Pending | undefined {
    const pending = this.#pending.get(request);
    this.#pending.delete(request);
    this.#pendingBytes -= pending?.bytes ?? 0;
    return pending;
  }
}

function ignore(): void {}

/** Requests start immediately while fewer than this many are in flight. */
const busyFrom = 4;
/**
 * Maximum delay of a request. It limits the added latency when consensus rounds are slow, for example across regions.
 */
const delayMsMax = 4;

/**
 * Delays requests while earlier ones are in flight, and then starts them together, in order. Makes concurrent requests
 * share rounds of the consensus protocol, in the manner of Nagle's algorithm (RFC 896). A round costs several system
 * calls on every node, whether it carries one request or a hundred.
 */
export class BatchWindow {
  #inFlight = 0;
  readonly #waiting: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;
  /** Whether a batch was started in this event-loop iteration, so that further requests can still join it. */
  #isOpen = false;

  /** Starts a request now or with the next batch. `start` must report errors by rejecting. */
  run<Value>(start: () => Promise<Value>): Promise<Value> {
    if (this.#isOpen || this.#inFlight < busyFrom) return this.#start(start);
    this.#timer ??= setTimeout(() => this.#startWaiting(), delayMsMax);
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => void this.#start(start).then(resolve, reject));
    });
  }

  #start<Value>(start: () => Promise<Value>): Promise<Value> {
    if (++this.#inFlight >= busyFrom && !this.#isOpen) {
      this.#isOpen = true;
      setImmediate(() => {
        this.#isOpen = false;
      });
    }
    const request = start();
    request.then(this.#onSettled, this.#onSettled);
    return request;
  }

  readonly #onSettled = (): void => {
    if (--this.#inFlight < busyFrom && this.#waiting.length > 0) this.#startWaiting();
  };

  #startWaiting(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const start of this.#waiting.splice(0)) start();
  }
}
