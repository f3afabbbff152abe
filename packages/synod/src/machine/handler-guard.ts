/**
 * Keeps a slow or crashing handler from stopping one leader after another. A first run is only timed. A run that an
 * earlier leader may have begun is a suspect: it is interrupted at a time limit, and a file names it while it runs, so
 * that the next process knows in which handler this one has ended. Either way the run is banned, and the nodes tell each
 * other their bans. The loss of a leader alone bans nothing.
 */
import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { type Context, createContext, runInContext } from 'node:vm';
import { SynodError } from '@synod/core';
import { ownerOnly } from '@synod/core/toolkit';
import type { ClusterNode } from '@synod/node';
import { warn } from '@synod/node/internal';
import { Transaction } from '../state/transaction.js';
import type { Failure } from './outcome.js';
import { withoutExit } from './run-handler.js';

/** A call, or a firing of a timer, that must not run again. */
interface Ban {
  readonly name: string;
  readonly run: string;
  readonly reason: string;
  /** Milliseconds since 1970. */
  readonly atMs: number;
}

/** Time after which the leader lets other work run between two handlers, in milliseconds. */
export const sliceMs = 20;
/** Lowest time limit, so that a pause of the process is not mistaken for a slow handler. In milliseconds. */
const limitMsMin = 500;
/** Times after a ban for which all runs of its handler are suspects, and all its timers wait. In milliseconds. */
const suspectMs = 10 * 60_000;
const justStoppedMs = 20_000;
const bansMax = 64;
const method = 'bannedRuns';

/** The guard of one node. */
export class HandlerGuard {
  readonly #node: ClusterNode<unknown>;
  readonly #timeOfDay: () => number;
  readonly #limitMs: number;
  /** The file whose first line has the bans, including the one that applies if the process ends now. */
  #file: number | undefined;
  #bans: readonly Ban[] = [];
  #isSuspect = false;
  #startMs = 0;
  /** The handler that has begun last. Its run is identified only if it is a suspect. */
  #name = '';
  #run = '';

  constructor(node: ClusterNode<unknown>, timeOfDay: () => number) {
    const { directory, defer } = node.platform;
    this.#node = node;
    this.#timeOfDay = timeOfDay;
    this.#limitMs = Math.max(limitMsMin, Math.floor(0.75 * node.settings.electionTimeoutMs));
    if (directory !== undefined) {
      this.#file = openSync(
        join(directory, 'handlers.json'),
        constants.O_RDWR | constants.O_CREAT,
        ownerOnly.file,
      );
      this.#add(parseBans(readFileSync(this.#file)));
    }
    node.peers.handle(method, (bytes) => {
      this.#add(parseBans(bytes));
      return new Uint8Array();
    });
    node.onEvent(({ event: { type } }) => {
      if (this.#bans.length > 0 && (type === 'peerUp' || type === 'leaderChanged'))
        defer(() => this.#tellPeers());
    });
  }

  /**
   * Runs some handlers, each of which must be announced with {@link HandlerGuard.begin}.
   *
   * @throws SynodError when a suspect has reached the time limit. The work may then have stopped anywhere.
   */
  run(isSuspect: boolean, work: () => boolean): boolean {
    const { clock } = this.#node.platform;
    [this.#isSuspect, this.#name, this.#startMs] = [isSuspect, '', clock.now()];
    let result: boolean | undefined;
    try {
      // Nodes without files share their process, or run in virtual time.
      const limited = isSuspect && this.#file !== undefined ? () => runWithin(this.#limitMs, work) : work;
      result = withoutExit(() => this.#name, limited);
    } finally {
      if (isSuspect) this.#save(this.#bans);
    }
    if (result !== undefined && (clock.now() - this.#startMs < this.#limitMs || this.#name === ''))
      return result;
    const reason = `has blocked the leader for more than ${this.#limitMs} ms: split its work, or raise electionTimeoutMs`;
    if (result !== undefined && !isSuspect) {
      warn(`${this.#name} ${reason}`);
      return result;
    }
    if (this.#name !== '') this.#add([this.#banOf(reason)]);
    throw new SynodError({ code: 'NOT_READY', message: `a handler ${reason}`, retryable: true });
  }

  /** Announces a run, which a caller and a number identify. Returns its failure if it is banned. */
  begin(name: string, caller: string | number, number: number): Failure | undefined {
    this.#name = name;
    if (!this.#isSuspect) return undefined;
    this.#run = `${name} ${caller} ${number}`;
    const ban = this.#bans.find(({ run }) => run === this.#run);
    if (ban !== undefined) return { code: 'HANDLER_STOPPED', message: `${name} ${ban.reason}` };
    this.#save([
      ...this.#bans,
      this.#banOf(
        `was running when the process of ${this.#node.id} ended: check it for crashes and its use of memory`,
      ),
    ]);
    return undefined;
  }

  /** Returns whether another handler may begin in this run. */
  hasTime(): boolean {
    return this.#node.platform.clock.now() - this.#startMs < sliceMs;
  }

  /** Returns whether all runs of a handler are suspects, because one was banned. */
  suspects(name: string, withinMs = suspectMs): boolean {
    return this.#bans.some((ban) => ban.name === name && Math.abs(this.#timeOfDay() - ban.atMs) < withinMs);
  }

  /** Returns whether a run of a handler was banned some seconds ago. */
  hasJustStopped(name: string): boolean {
    return this.suspects(name, justStoppedMs);
  }

  close(): void {
    if (this.#file !== undefined) closeQuietly(this.#file);
    this.#file = undefined;
  }

  #banOf(reason: string): Ban {
    return { name: this.#name, run: this.#run, reason, atMs: this.#timeOfDay() };
  }

  #add(bans: readonly Ban[]): void {
    const known = this.#bans;
    const unknown = bans.filter(({ run }) => known.every((ban) => ban.run !== run));
    this.#bans = [...unknown, ...known].sort((one, other) => one.atMs - other.atMs).slice(-bansMax);
    const added = unknown.filter((ban) => this.#bans.includes(ban));
    if (added.length === 0) return;
    for (const { name, reason } of added)
      if (this.suspects(name)) warn(`${name} ${reason}. Its call fails, or its timer is postponed`);
    this.#save(this.#bans);
    this.#tellPeers();
  }

  /** The write is not synced, because it only has to outlast the process. */
  #save(bans: readonly Ban[]): void {
    try {
      if (this.#file !== undefined) writeSync(this.#file, `${JSON.stringify(bans)}\n`, 0);
    } catch {
      // The log reports a full or failing disk.
    }
  }

  #tellPeers(): void {
    const bytes = Buffer.from(JSON.stringify(this.#bans));
    for (const { id } of this.#node.knownPeers())
      this.#node.peers.call(id, method, bytes, this.#limitMs).catch(() => undefined);
  }
}

/** Returns no bans if the file is new, or if a power failure has damaged it. */
function parseBans(bytes: Uint8Array): readonly Ban[] {
  try {
    const bans: readonly Ban[] = JSON.parse(Buffer.from(bytes).toString().split('\n', 1).join());
    return bans.filter(({ atMs }) => typeof atMs === 'number');
  } catch {
    return [];
  }
}

let context: Context | undefined;

/** Returns `undefined` if the work was interrupted. Node.js starts a thread for each such run, so it is for suspects only. */
function runWithin(timeout: number, work: () => boolean): boolean | undefined {
  if (!hasFreeDescriptors()) return work();
  context ??= createContext();
  const sandbox = Object.assign(context, { work });
  try {
    // An interruption skips all `finally` blocks. The outer transaction restores the globals that the inner ones replace.
    return new Transaction().run({}, () =>
      runInContext('work()', sandbox, { timeout, displayErrors: false }),
    );
  } catch (error) {
    if (Reflect.get(Object(error), 'code') !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    return undefined;
  } finally {
    context.work = undefined;
  }
}

/** Node.js aborts the process if that thread gets no file descriptors. It needs five; the rest is for other threads. */
function hasFreeDescriptors(): boolean {
  const opened: number[] = [];
  try {
    while (opened.length < 16) opened.push(openSync(devNull, 'r'));
    return true;
  } catch {
    return false;
  } finally {
    for (const descriptor of opened) closeQuietly(descriptor);
  }
}

function closeQuietly(descriptor: number): void {
  try {
    closeSync(descriptor);
  } catch {
    // No data depends on it, and the error would reach the application.
  }
}
