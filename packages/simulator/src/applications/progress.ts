/**
 * Liveness checks for simulated applications. A process that has reached a working majority for long enough must be
 * served: its calls must succeed, and it must keep doing its duties (recurring events, such as a successful write).
 * Also checks that calls keep their time limits, and that a node's readiness and diagnosis (`explain`) are truthful.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isSynodError, type SynodError } from '@synod/core';
import { describeError } from '../world.js';
import type { Deployment } from './deployment.js';
import type { Duty, OpenedNode, Process } from './host.js';
import { progressMsOf } from './script.js';

/** How a call has ended. */
export type Outcome<Value> =
  | { readonly value: Value; readonly error?: undefined }
  | { readonly value?: undefined; readonly error: SynodError };

/** What the rules expect of a call. */
export interface CallTerms {
  /** Its time limit in milliseconds. */
  readonly limitMs: number;
  /** Whether the call may fail even in a working cluster, because it has a short time limit or is cancelled. */
  readonly mayFail?: boolean;
}

/** Time within which a duty must be done again while its process is served, in milliseconds. */
const dutyMs = 10_000;
/** Time by which a call may exceed its limit, in milliseconds. It lets `lock()` clean up after a timeout. */
const limitSlackMs = 1500;
/** Time for which Synod suppresses repeats of a warning, in milliseconds. */
const warningMs = 60_000;
/**
 * Time for which a node may report ready although its read probes have failed for `freshMs`, in milliseconds. This is
 * tolerated because the node may have worked briefly between two probes.
 */
const readyMs = 6000;
/**
 * Time within which a node must report that it cannot serve, in milliseconds. A mirror (a client's local copy of keys)
 * that has become stale gets the same time to report that it is disconnected.
 */
export const freshMs = 15_000;

/** Checks the progress of all processes of a run. */
export class Progress {
  /** Number of calls that have succeeded. */
  answered = 0;
  readonly #deployment: Deployment;
  readonly #shared = new Map<string, Duty>();
  readonly #calls = new Set<{ readonly process: Process; readonly what: string; readonly endMs: number }>();
  /** The nodes at which every write has failed for a long time. */
  readonly #failing = new Set<Process>();

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /**
   * Gives a process a duty, and returns the function that records that it was done.
   *
   * @param isShared - Whether it is enough that any one process does the duty, such as being the leader.
   */
  duty(process: Process, what: string, isShared = false): () => void {
    const duty = (isShared ? this.#shared.get(what) : undefined) ?? {
      what,
      doneMs: Number.NEGATIVE_INFINITY,
    };
    if (isShared) this.#shared.set(what, duty);
    process.duties.add(duty);
    return () => {
      duty.doneMs = this.#deployment.world.nowMs;
    };
  }

  /**
   * Returns whether a process must be served now: it is not shutting down, it has reached a working majority for the
   * time given by `progressMsOf`, and no fault has begun or ended in that time.
   */
  isDue(process: Process): boolean {
    return this.#hasLasted(process.unreachedMs) && !process.shutdown.signal.aborted;
  }

  /**
   * Makes a call, and checks that it keeps its time limit and throws no error other than a SynodError. Unless `mayFail`
   * is set, the call must also succeed if `isDue` is true at its start and at its end.
   */
  async call<Value>(
    process: Process,
    what: string,
    { limitMs, mayFail = false }: CallTerms,
    run: () => Promise<Value>,
  ): Promise<Outcome<Value>> {
    const { world } = this.#deployment;
    const { id } = process.host;
    // A call that is not due may fail. That cannot last: after the faults, every process must do all its duties.
    const wasDue = this.isDue(process);
    const call = { process, what, endMs: world.nowMs + 1.02 * limitMs };
    this.#calls.add(call);
    try {
      const value = await run();
      this.answered++;
      return { value };
    } catch (error) {
      world.log(id, () => `${what} fails: ${String(error)}`);
      process.toldMs = world.nowMs;
      if (!isSynodError(error))
        world.fail('documented behaviour', `${what} at ${id}: ${describeError(error)}`);
      else if (wasDue && this.isDue(process) && !mayFail)
        world.fail('progress', `${id} reaches a working majority, but ${what} fails: ${error.message}`);
      return { error: error as SynodError };
    } finally {
      this.#calls.delete(call);
    }
  }

  /** Checks all processes. Call it a few times a second. */
  check(): void {
    const { world, processes, nodes } = this.#deployment;
    // A process with an unmet duty must normally get an error or a warning. Shared duties are exempt while all disks
    // are full: only the active process gets errors, because a standby's lease renewals and reads still succeed.
    const hidden = nodes.every(({ diskFault }) => diskFault === 'full') ? [...this.#shared.values()] : [];
    for (const process of processes) {
      if (this.#deployment.reachesMajority(process)) process.reachedMs = world.nowMs;
      else process.disturbedMs = process.unreachedMs = world.nowMs;
      const { id, pausedUntilMs } = process.host;
      const unmet = unmetDuty(process, world.nowMs - dutyMs, hidden);
      if (unmet === undefined || process.hasClosedNode) continue;
      if (this.isDue(process))
        world.fail('progress', `${id} reaches a working majority, but it does not happen that ${unmet.what}`);
      else if (
        this.#hasLasted(process.reachedMs, pausedUntilMs) &&
        process.toldMs < process.reachedMs - warningMs
      )
        world.fail(
          'progress',
          `${id} gets no error and no warning, but it does not happen that ${unmet.what}`,
        );
    }
    for (const call of this.#calls) {
      const { host, isAlive } = call.process;
      if (!isAlive) this.#calls.delete(call);
      else if (world.nowMs > Math.max(call.endMs, host.pausedUntilMs) + limitSlackMs)
        world.fail('documented behaviour', `${call.what} at ${host.id} has not ended within its time limit`);
    }
  }

  /** Returns whether every process is running and has done each of its duties since `sinceMs`. */
  areAllServed(sinceMs: number): boolean {
    return this.#deployment.hosts.every(({ current }) => current && !unmetDuty(current, sinceMs));
  }

  /**
   * Compares a node's `isReady` and diagnosis with the results of real calls, until its process shuts down.
   *
   * @param probes - A linearizable read and a write, each with a time limit of a second or two.
   */
  async watchNode(
    process: Process,
    node: OpenedNode,
    probes: { read(): Promise<unknown>; write(): Promise<unknown> },
  ): Promise<void> {
    const { world } = this.#deployment;
    const { host, shutdown } = process;
    const isReady = this.duty(process, 'its node is ready');
    const workedMs = { read: world.nowMs, write: world.nowMs };
    let unreadyMs = world.nowMs;
    const fails = (probe: keyof typeof probes) =>
      world.nowMs - Math.max(workedMs[probe], host.pausedUntilMs) > freshMs;
    for (let round = 1; !shutdown.signal.aborted; round++) {
      const probe = async (name: keyof typeof probes) => {
        await probes[name]();
        workedMs[name] = world.nowMs;
      };
      await Promise.allSettled([probe('read'), probe('write'), sleep(1500)]);
      if (node.isReady) isReady();
      else unreadyMs = world.nowMs;
      if (fails('read') && world.nowMs - unreadyMs > readyMs)
        world.fail('readiness', `${host.id} is ready, although its reads have failed for ${freshMs} ms`);
      if (fails('write')) this.#failing.add(process);
      else this.#failing.delete(process);
      if (!shutdown.signal.aborted) await this.#checkNoAlarm(process, node);
      if (round % 4 === 0 && !shutdown.signal.aborted) await this.#checkDiagnosis(process, node);
    }
  }

  /** Checks that the diagnosis reports no problem if the script has only routine operator actions (`isRoutine`). */
  async #checkNoAlarm({ host, shutdown }: Process, node: OpenedNode): Promise<void> {
    const { world, script } = this.#deployment;
    // After a real fault, a finding may be correct. `#checkDiagnosis` checks the opposite mistake in those runs.
    if (script.isRoutine !== true) return;
    const { findings } = await node.explain();
    if (findings.length > 0 && !shutdown.signal.aborted)
      world.fail(
        'readiness',
        `nothing is wrong, but the diagnosis at ${host.id} finds ${JSON.stringify(findings)}`,
      );
  }

  async #checkDiagnosis({ host }: Process, node: OpenedNode): Promise<void> {
    const { world } = this.#deployment;
    const startMs = world.nowMs;
    const failing = [...this.#failing].find(({ isAlive }) => isAlive);
    if (failing === undefined || startMs - this.#deployment.changedMs < freshMs) return;
    const { verdict, findings } = await node.explain();
    for (const { code } of findings) world.reach(`finding ${code}`);
    if (verdict === 'healthy' && this.#deployment.changedMs < startMs)
      world.fail(
        'readiness',
        `the diagnosis at ${host.id} is healthy, although writes at ${failing.host.id} fail`,
      );
  }

  #hasLasted(...sinceMs: readonly number[]): boolean {
    const { world, script, changedMs } = this.#deployment;
    return world.nowMs - Math.max(changedMs, ...sinceMs) >= progressMsOf(script);
  }
}

function unmetDuty({ duties }: Process, sinceMs: number, hidden: readonly Duty[] = []): Duty | undefined {
  return [...duties].find((duty) => duty.doneMs < sinceMs && !hidden.includes(duty));
}
