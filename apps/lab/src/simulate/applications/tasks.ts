/** Helpers for the tasks of one simulated process: random pauses and time limits, and calls with checked outcomes. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@synod/core';
import type { Outcome, Process, Stage } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type { Client } from 'synod';

/** Starts something that a process does with the store. */
export type Task = (tasks: Tasks, client: Client) => void;

/** The limits of one call. */
export interface Limits {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/** Default time limit of a call to the store or to a replicated state machine, in milliseconds. */
const defaultLimitMs = 10_000;

/** The tasks of one process. */
export class Tasks {
  readonly stage: Stage;
  readonly process: Process;
  readonly id: string;
  readonly random: Random;
  /** Aborted when the process is told to shut down. */
  readonly signal: AbortSignal;
  readonly #running: Promise<void>[] = [];

  constructor(stage: Stage, process: Process) {
    this.stage = stage;
    this.process = process;
    this.id = process.host.id;
    this.random = process.random;
    this.signal = process.shutdown.signal;
  }

  get nowMs(): number {
    return this.stage.deployment.world.nowMs;
  }

  /** Reports a violated rule. */
  fail(rule: Parameters<Stage['deployment']['world']['fail']>[0], message: string): void {
    this.stage.deployment.world.fail(rule, `${this.id}: ${message}`);
  }

  /**
   * Reports that an error has ended work which must continue, such as a watch. That is allowed only if the node has lost
   * its data and the error says so: the calls of a failed node fail, and its process exits a moment later.
   */
  gaveUp(what: string, error: unknown): void {
    const isExplained = this.process.host.diskFault === 'empty' && /replaced or wiped/.test(String(error));
    if (!isExplained) this.fail('documented behaviour', `${what}: ${String(error)}`);
  }

  /**
   * Registers a liveness condition: `what` must keep happening while the process can reach a working majority. Call
   * the returned function each time it happens. With `isShared`, it is enough that it happens in any process.
   */
  duty(what: string, isShared = false): () => void {
    return this.stage.progress.duty(this.process, what, isShared);
  }

  /** Repeats `step` until the shutdown, with random pauses that average `meanMs`. */
  repeat(meanMs: number, step: () => unknown): void {
    const run = async () => {
      for (await this.pause(meanMs); !this.signal.aborted; await this.pause(meanMs)) await step();
    };
    this.#running.push(run());
  }

  /** Waits for a random time that averages `meanMs`. */
  pause(meanMs: number): Promise<void> {
    return sleep(this.random.integer(1, 2 * meanMs + 2));
  }

  /** Makes a call, mostly with the default limit, and sometimes with a short limit or a signal. */
  call<Value>(what: string, run: (limits: Limits) => Promise<Value>): Promise<Outcome<Value>> {
    const limitMs = this.random.chance(0.8) ? undefined : pick(this.random, [1, 3, 10, 300, 2000]);
    const limits =
      limitMs === undefined
        ? {}
        : this.random.chance(0.5)
          ? { timeoutMs: limitMs }
          : { signal: AbortSignal.timeout(limitMs) };
    const terms = { limitMs: limitMs ?? defaultLimitMs, mayFail: limitMs !== undefined };
    return this.stage.progress.call(this.process, what, terms, () => run(limits));
  }

  /** Calls `close` when the process is told to shut down, and waits for all tasks to end. */
  async closeAtShutdown(close: () => Promise<void>): Promise<void> {
    await Promise.all([...this.#running, this.process.stopping.then(close)]);
  }
}
