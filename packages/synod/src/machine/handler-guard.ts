/**
 * Keeps a slow or crashing handler from stopping one leader after another. A run is a suspect if an earlier leader may
 * have begun it. Suspects get limits on time and memory, and so do all runs while a former leader is lost.
 *
 * Against crashes that no limit prevents, suspects and rare runs are announced (see `bans.ts`). Nobody can tell such a
 * crash from a leader that was killed meanwhile, so a run is named, and banned, only at the second loss.
 */
import { AsyncResource } from 'node:async_hooks';
import { SynodError } from '@synod/core';
import type { ClusterNode } from '@synod/node';
import { warn } from '@synod/node/internal';
import { encode } from '../state/codec.js';
import { digestOf } from '../state/digest.js';
import { type Ban, Bans } from './bans.js';
import { type Attempt, limitMsOf, runLimited } from './limited-run.js';
import type { Failure } from './outcome.js';
import { withoutExit } from './run-handler.js';

/** A call, or a firing of a timer. Its name, caller and number identify it. */
export interface Run {
  readonly name: string;
  readonly caller: string | number;
  readonly number: number;
  readonly input: unknown;
}

/** Time after which the leader lets other work run between two handlers, in milliseconds. */
export const sliceMs = 20;
/** A handler runs rarely if it has not run for this time, in milliseconds. */
const rareMs = 1000;
/** Longest wait for a restart after a first loss, in milliseconds. It is half of the default time limit of a call. */
const restartMsMax = 5000;

/** The guard of one node. */
export class HandlerGuard {
  /** `false` while an announcement is on its way. No handler may run then. */
  isReady = false;
  readonly #node: ClusterNode<unknown>;
  readonly #bans: Bans;
  /** The asynchronous context in which the node was opened. The current one belongs to an arbitrary caller. */
  readonly #scope = new AsyncResource('synod');
  readonly #lastRunMs = new Map<string, number>();
  #onReady: (() => void) | undefined;
  /** The time for the next attempt of each announced step that was interrupted. */
  readonly #nextMs = new Map<string | undefined, number>();
  /** Whether runs are announced one by one, because their batch has stopped a leader. */
  #isSearching = false;
  /** The announcement for this step, and the one that the next step needs. */
  #announced: Ban | undefined;
  #needed: Ban | undefined;
  #isSuspect = false;
  /** Whether this step writes each run to the file before it begins. */
  #writesRuns = false;
  #startMs = 0;
  /** The run that has begun last in this step. */
  #last: Run | undefined;

  constructor(node: ClusterNode<unknown>, timeOfDay: () => number) {
    this.#node = node;
    this.#bans = new Bans(node, timeOfDay);
    void this.#waitFor(this.#bans.loaded);
  }

  /** Must be awaited before a leader runs handlers. */
  lead(onReady: () => void): Promise<void> {
    this.#onReady = onReady;
    return this.#bans.inherit();
  }

  /**
   * Runs one step, which must ask {@link HandlerGuard.begin} before each handler.
   *
   * @throws SynodError when the step has reached a limit. The work may then have stopped anywhere.
   */
  run(isSuspect: boolean, work: () => boolean): boolean {
    const { clock, directory } = this.#node.platform;
    const step = this.#announced?.run;
    const limitMs = limitMsOf(this.#node);
    this.#isSuspect = isSuspect;
    this.#startMs = clock.now();
    this.#writesRuns = isSuspect && this.#bans.needsCurrentRun;
    try {
      const isLimited = isSuspect ? step !== undefined : this.#bans.isLeaderLost;
      const nameOf = () => this.#last?.name ?? 'a handler';
      const { value, nextMs, excess }: Attempt<boolean> = this.#scope.runInAsyncScope(() =>
        isLimited
          ? runLimited(this.#node, work, this.#nextMs.get(step), nameOf)
          : { value: withoutExit(nameOf, work) },
      );
      this.#nextMs.delete(step);
      if (value === true) this.#isSearching = false;
      const last = this.#last;
      if (value !== undefined && (clock.now() - this.#startMs < limitMs || !last)) return value;
      const reason = `has blocked the leader: it needs ${excess ?? `more than ${limitMs} ms`}. Split its work, or raise electionTimeoutMs or the memory limit`;
      if (value !== undefined && (!isSuspect || directory !== undefined)) {
        warn(`${last?.name} ${reason}`);
        return value;
      }
      if (nextMs !== undefined && step !== undefined) this.#nextMs.set(step, nextMs);
      if (nextMs === undefined && last) this.#bans.add([{ ...this.#banOf(last, false), reason }]);
      throw new SynodError({ code: 'NOT_READY', message: 'a handler was interrupted', retryable: true });
    } finally {
      if (this.#writesRuns && step !== undefined) this.#bans.writeCurrentRun(undefined);
      this.#last = undefined;
      this.#announce();
    }
  }

  /** Returns the failure of a run that is banned. */
  refusalOf(run: Run): Failure | undefined {
    if (!this.#isSuspect) return undefined;
    const isSame = (ban: Ban) =>
      ban.run === idOf(run) || (this.#bans.isAcute(ban) && ban.input === inputOf(run));
    const ban = this.#bans.all.find((ban) => ban.name === run.name && isSame(ban));
    return ban && { code: 'HANDLER_STOPPED', message: `${run.name} ${ban.reason}` };
  }

  /** Returns whether a run may begin. Otherwise the step must end, and the run must be the first of the next. */
  begin(run: Run): boolean {
    if (this.#isSuspect || this.#announced || run.name !== this.#last?.name) {
      if (!this.#isCovered(run)) return false;
      this.#lastRunMs.set(run.name, this.#startMs);
    }
    // Many calls may share this input, so a crash bans the input only if the handler was banned before.
    if (this.#writesRuns && !this.#announced?.name)
      this.#bans.writeCurrentRun(this.#banOf(run, this.suspects(run.name)));
    this.#last = run;
    return true;
  }

  /** Returns whether this step has time for another handler. */
  hasTime(): boolean {
    return this.#node.platform.clock.now() - this.#startMs < sliceMs;
  }

  /** Returns whether all runs of a handler are suspects, because one was banned. */
  suspects(name: string): boolean {
    return this.#bans.all.some((ban) => ban.name === name && this.#bans.isRecent(ban));
  }

  /** Returns whether a handler has stopped a leader, which may not be back yet. */
  hasJustStopped(name: string): boolean {
    return this.#bans.all.some((ban) => ban.name === name && this.#bans.isAcute(ban));
  }

  /** Returns whether the present announcement, or the lack of one, fits a run. If not, plans the right one. */
  #isCovered(run: Run): boolean {
    if (this.#announced?.name !== undefined) return this.#announced.run === idOf(run);
    const isRare = this.#startMs - (this.#lastRunMs.get(run.name) ?? Number.NEGATIVE_INFINITY) >= rareMs;
    if (!isRare && !this.#isSuspect) return true;
    const group = `from ${idOf(run)}`;
    this.#isSearching ||= this.#bans.all.some((ban) => ban.run === group);
    // Another handler may have the fault that has recently crashed two leaders.
    const isSingle =
      this.#isSearching || (isRare && this.#bans.all.some((ban) => ban.input && this.#bans.isRecent(ban)));
    if (!isSingle && this.#announced) return true;
    const ban = this.#banOf(run, isSingle);
    const restartMs = Math.min(restartMsMax, 2.5 * this.#node.settings.electionTimeoutMs);
    const awaited = { id: this.#node.id, ms: this.#writesRuns && !isSingle ? 2 * restartMs : restartMs };
    this.#needed = isSingle ? { awaited, ...ban } : { awaited, run: group, reason: '', atMs: ban.atMs };
    return false;
  }

  #banOf(run: Run, bansInput: boolean): Ban {
    const reason = `has blocked the leader ${this.#node.id} or ended its process: check it for long loops, crashes and its use of memory`;
    const input = bansInput ? inputOf(run) : undefined;
    return { name: run.name, run: idOf(run), input, reason, atMs: this.#bans.timeOfDay() };
  }

  #announce(): void {
    if (!this.isReady || this.#announced === this.#needed) return;
    this.#announced = this.#needed;
    this.#needed = undefined;
    void this.#waitFor(this.#bans.announce(this.#announced));
  }

  async #waitFor(work: Promise<void>): Promise<void> {
    this.isReady = false;
    await work;
    this.isReady = true;
    this.#onReady?.();
    // Withdraws an announcement that was not used.
    this.#announce();
  }
}

function inputOf({ input }: Run): number {
  return digestOf(encode(input));
}

function idOf({ name, caller, number }: Run): string {
  return `${name} ${caller} ${number}`;
}
