/**
 * Runs an engine. Inputs are passed to the engine as they arrive. Once per turn of the event loop the effects are taken
 * and executed. This batches the work: everything that arrived during one turn shares one save and one payload per
 * peer.
 *
 * Several saves can be in flight, up to a limit. The storage makes them durable in order, and one sync can cover
 * several of them. At the limit, the driver no longer calls `takeEffects`. A stalled disk therefore also stops this
 * node from sending messages, so a leader whose disk hangs loses its followers instead of continuing to lead without
 * being able to write.
 */
import {
  type Clock,
  type ConsensusEngine,
  type Defer,
  type DurableWrite,
  EffectExecutor,
  type EffectHandlers,
  type Effects,
  type EngineInput,
  type EngineMessage,
  type LogIdentity,
  type NodeId,
  type NodeStorage,
  type PendingSave,
  type StorageSpace,
} from '@synod/core';
import { entryBytes } from '@synod/core/toolkit';
import type { EventStream } from '../events.js';
import type { ReplicaSettings } from '../limits.js';
import type { PeerOutbox } from './payload.js';

/**
 * Limit for the total size of the entries in saves that are waiting for disk space, in bytes. While the limit is
 * exceeded, the driver takes no more effects from the engine.
 */
const heldBytesMax = 32 * 1024 * 1024;

/** Callbacks from the driver into the replica. */
export interface TurnHooks<Message extends EngineMessage>
  extends Pick<EffectHandlers<Message>, 'sendSnapshot' | 'install' | 'apply' | 'answer'> {
  /** Passes the queued calls to the engine. Called once per turn, before the effects are taken. */
  readonly submit: () => void;
  /** Processes the refusals and events, after the other effects have been executed. */
  readonly report: (effects: Effects<Message>) => void;
  /** Advances the state machine. Called once at the end of each turn. `true` requests another turn. */
  readonly advance: () => boolean;
  /** Called when the storage, the engine or the state machine has failed. The replica must stop. */
  readonly failed: (what: 'storage' | 'replica', cause: unknown) => void;
}

/** Components that a driver needs. */
export interface DriverParts<Message extends EngineMessage> {
  readonly engine: ConsensusEngine<Message>;
  readonly storage: Pick<NodeStorage, 'save'>;
  /** State of the disk space; `undefined` if the storage does not report it. */
  readonly space: StorageSpace | undefined;
  /**
   * Identity of the group, which is written as part of the first save. The identity is thus durable before the node
   * sends a message that relies on it, and no extra sync is needed.
   */
  readonly identityToRecord?: LogIdentity | undefined;
  readonly outbox: PeerOutbox<Message>;
  readonly settings: ReplicaSettings;
  readonly clock: Clock;
  readonly defer: Defer;
  /** Length of a tick in milliseconds. */
  readonly tickMs: number;
  readonly events: EventStream;
  readonly hooks: TurnHooks<Message>;
}

/** Drives one engine. */
export class EngineDriver<Message extends EngineMessage> {
  readonly #parts: DriverParts<Message>;
  readonly #executor: EffectExecutor<Message>;
  readonly #unreachable = new Set<NodeId>();
  #whenIdle: (() => void)[] = [];
  #identity: LogIdentity | undefined;
  #state: 'waiting' | 'running' | 'stopped' = 'waiting';
  #isScheduled = false;
  #stalledBytes = 0;
  /** Time of the first tick, and the number of ticks since then that were reported to the engine. */
  #firstTickMs: number | undefined;
  #ticksReported = -1;
  #savesInFlight = 0;
  /** Number of durable writes. */
  #saveCount = 0;
  /** Number of entries in these writes. */
  #entriesSaved = 0;

  constructor(parts: DriverParts<Message>) {
    this.#parts = parts;
    this.#identity = parts.identityToRecord;
    const { outbox, hooks } = parts;
    this.#executor = new EffectExecutor({
      step: (input) => this.step(input),
      send: (messages) => outbox.send(messages),
      save: (save) => this.#save(save),
      sendSnapshot: hooks.sendSnapshot,
      install: hooks.install,
      apply: hooks.apply,
      answer: hooks.answer,
    });
  }

  get metrics() {
    return { saves: this.#saveCount, entriesSaved: this.#entriesSaved };
  }

  /** Number of saves in flight. */
  get savesInFlight(): number {
    return this.#savesInFlight;
  }

  /** Whether inputs are passed to the engine. */
  get isRunning(): boolean {
    return this.#state === 'running';
  }

  /** Starts the engine. */
  start(): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'running';
    this.schedule();
  }

  /** Stops the engine permanently: nothing is stepped, saved or sent afterwards. */
  stop(): void {
    this.#state = 'stopped';
    this.#executor.stop();
  }

  /** Resolves when no save is in flight. */
  idle(): Promise<void> {
    if (this.#savesInFlight === 0) return Promise.resolve();
    return new Promise((resolve) => this.#whenIdle.push(resolve));
  }

  /** Passes one input to the engine. Its effects are executed in the next turn. */
  step(input: EngineInput<Message>): void {
    if (this.#state !== 'running') return;
    try {
      this.#parts.engine.step(input);
    } catch (cause) {
      this.#parts.hooks.failed('replica', cause);
    }
    this.schedule();
  }

  /** Advances the engine's time by one tick, plus the ticks that were missed. */
  tick(): void {
    // clear() allocates a new table, even for an empty set.
    if (this.#unreachable.size > 0) this.#unreachable.clear();
    const missed = Math.max(0, this.#ticksPassed() - this.#ticksReported - 1);
    this.#ticksReported += 1 + missed;
    this.step(missed === 0 ? { type: 'tick' } : { type: 'tick', missed });
  }

  /**
   * Brings the engine's tick count up to date with the clock. After a process pause, the engine could otherwise serve a
   * read from an expired lease before the tick timer fires. A pause after this call is harmless: the read had already
   * been requested when the lease was found to be valid.
   */
  reportTime(): void {
    if (this.#ticksPassed() > this.#ticksReported) this.tick();
  }

  #ticksPassed(): number {
    const { clock, tickMs } = this.#parts;
    this.#firstTickMs ??= clock.now();
    return Math.floor((clock.now() - this.#firstTickMs) / tickMs);
  }

  /** Schedules a turn, unless one is already scheduled. */
  schedule(): void {
    if (this.#isScheduled || this.#state !== 'running') return;
    this.#isScheduled = true;
    this.#parts.defer(this.#runTurn);
  }

  readonly #runTurn = (): void => {
    this.#isScheduled = false;
    this.#guard(() => this.#turn());
  };

  /**
   * Returns whether a peer's payload can be accepted.
   *
   * @param bytes - Size of the payload.
   * @returns `false` when a slow disk is blocking the engine's effects and too many bytes have arrived during the
   * stall.
   */
  canAccept(bytes: number): boolean {
    if (this.#mayTakeEffects()) return true;
    this.#stalledBytes += bytes;
    return this.#stalledBytes <= this.#parts.settings.stalledBytesMax;
  }

  /**
   * Reports to the engine that the transport did not accept a payload for a peer. Reports at most once per tick for
   * each peer.
   */
  unreachable(peer: NodeId): void {
    if (this.#unreachable.has(peer)) return;
    this.#unreachable.add(peer);
    this.step({ type: 'peerUnreachable', peer });
  }

  #turn(): void {
    if (this.#state !== 'running') return;
    const { engine, hooks } = this.#parts;
    if (this.#mayTakeEffects()) {
      this.#stalledBytes = 0;
      hooks.submit();
      const effects = engine.takeEffects();
      if (effects !== undefined) this.#execute(effects);
    }
    // A failure during this turn may have stopped the driver.
    if (this.isRunning && hooks.advance()) this.schedule();
  }

  /** Saves that wait for disk space keep their entries in memory, so their size is limited. */
  #mayTakeEffects(): boolean {
    const { settings, space } = this.#parts;
    if (this.#savesInFlight >= settings.savesInFlightMax) return false;
    if (space?.isFull !== true) return true;
    let bytes = 0;
    for (const { write } of this.#executor.pending)
      for (const { data } of write?.entries ?? []) bytes += entryBytes(data.length);
    return bytes < heldBytesMax;
  }

  #execute(effects: Effects<Message>): void {
    if (effects.hasMore === true) this.schedule();
    this.#executor.execute(effects);
    if (this.isRunning) this.#parts.hooks.report(effects);
  }

  #save(save: PendingSave<Message>): void {
    const { write } = save;
    if (write === undefined) return this.#executor.saved(save);
    const { storage, clock, hooks } = this.#parts;
    const startedMs = clock.now();
    const identity = this.#identity;
    this.#identity = undefined;
    storage.save(identity === undefined ? write : { identity, ...write }).then(
      () => this.#guard(() => this.#saved(save, write, startedMs)),
      (cause: unknown) => {
        this.#savesInFlight = 0;
        hooks.failed('storage', cause);
        this.#resolveIdle();
      },
    );
    this.#savesInFlight++;
  }

  #saved(save: PendingSave<Message>, write: DurableWrite, startedMs: number): void {
    // The storage failed while this save was in flight.
    if (this.#savesInFlight === 0) return;
    this.#savesInFlight--;
    this.#saveCount++;
    this.#entriesSaved += write.entries.length;
    if (this.#parts.events.hasListeners) this.#reportSaved(write, startedMs);
    this.#executor.saved(save);
    this.#resolveIdle();
  }

  #reportSaved(write: DurableWrite, startedMs: number): void {
    const { events, clock } = this.#parts;
    const durationMs = clock.now() - startedMs;
    const { sequence } = write.receipt;
    events.emit(0, { type: 'saved', sequence, entries: write.entries.length, durationMs });
  }

  #resolveIdle(): void {
    if (this.#savesInFlight > 0) return;
    const waiting = this.#whenIdle;
    this.#whenIdle = [];
    for (const resolve of waiting) resolve();
  }

  /** Treats every exception as a failure of the replica, because continuing would be unsafe. */
  #guard(run: () => void): void {
    try {
      run();
    } catch (cause) {
      this.#parts.hooks.failed('replica', cause);
    }
  }
}
