/**
 * Keeps the `whileLeading` tasks of successive leaders from overlapping. A leader's tasks run under a lease:
 *
 * - The lease begins with a log entry, which issues the fencing token and records the duration of the lease.
 * - Each read barrier after which that token is still the newest renews the lease, counted from the barrier's start.
 *   A successor's token is committed later than that.
 * - So the successor may start its tasks when the recorded duration has passed since its own token was committed. It
 *   starts earlier if the log says that all earlier tasks have ended.
 *
 * Only durations are measured, so the clocks need not be synchronized.
 */
import { onAbort } from '@synod/core/toolkit';
import type { InternalNode } from '@synod/node/internal';
import { sleep } from '@synod/node/internal/tasks';
import type { ReplicatedMachine } from '../machine/replicated-machine.js';
import { encodeRequest, type IssuedToken } from '../machine/requests.js';
import type { Proposer } from './proposer.js';

/** Time that a task has to end after its signal, in milliseconds. It also covers the drift of clocks. */
const endingMs = 1000;
/** Shortest lease in milliseconds, so that a short election timeout does not make every pause abort the tasks. */
const leaseMsMin = 1000;
/** Interval at which a waiting leader checks its state, in milliseconds. */
const checkMs = 20;

/** The lease of one leadership. */
export class TaskLease {
  /** Duration of the lease in milliseconds: two election timeouts. */
  readonly durationMs: number;
  readonly #node: InternalNode<unknown>;
  readonly #proposer: Proposer;
  readonly #committed: ReplicatedMachine;
  #token: Promise<number> | undefined;
  #renewal: Promise<unknown> | undefined;

  constructor(node: InternalNode<unknown>, proposer: Proposer, committed: ReplicatedMachine) {
    this.durationMs = Math.max(leaseMsMin, 2 * node.timing.tickMs * node.timing.electionTicks);
    this.#node = node;
    this.#proposer = proposer;
    this.#committed = committed;
  }

  /**
   * Returns the fencing token as soon as tasks may start, or `undefined` if `signal` is aborted first. Rejects if no
   * token could be committed. The next call then tries again.
   */
  async acquire(signal: AbortSignal): Promise<number | undefined> {
    this.#token ??= this.#begin().catch((error: unknown) => {
      this.#token = undefined;
      throw error;
    });
    const token = await new Promise<number | undefined>((resolve, reject) => {
      const ignore = onAbort(signal, () => resolve(undefined));
      this.#token?.then(resolve, reject).finally(ignore);
    });
    while (token !== undefined && !signal.aborted) {
      if (this.#leftMs(token) > this.durationMs / 4) return token;
      this.#renew();
      await sleep(this.#node.platform.clock, checkMs, signal);
    }
    return undefined;
  }

  /** Renews the lease until `signal` is aborted. Resolves then, or when the lease has expired. */
  async keep(token: number, signal: AbortSignal): Promise<void> {
    for (let leftMs = this.#leftMs(token); leftMs > 0 && !signal.aborted; leftMs = this.#leftMs(token)) {
      if (this.#ageMs > this.durationMs / 8) this.#renew();
      await sleep(this.#node.platform.clock, Math.ceil(Math.min(leftMs, this.durationMs / 4)), signal);
    }
  }

  /** Records in the log that the tasks have ended. Never rejects: without the record, the successor only waits longer. */
  async release(): Promise<void> {
    // The record covers the tasks of earlier leaders too, so a leader that was still waiting for them finishes its wait.
    const token = await this.#token?.catch(() => undefined);
    if (token === undefined) return;
    const request = encodeRequest({ type: 'resign', token });
    await this.#node
      .repeat((timeoutMs) => this.#node.submit(request, { timeoutMs, freesSpace: true }))
      .catch(() => undefined);
  }

  /** Commits a token, and waits for the tasks of earlier leaders. */
  async #begin(): Promise<number> {
    const { outcome } = await this.#proposer.submit({ type: 'lead', leaseMs: this.durationMs });
    const { token, previous, waitMs, followsRestore } = (outcome as { readonly result: IssuedToken }).result;
    if (this.#isAlone && !followsRestore) return token;
    const { clock } = this.#node.platform;
    const endMs = clock.now() + waitMs + endingMs;
    while ((this.#committed.root.endedToken ?? 0) < previous && clock.now() < endMs) {
      await sleep(clock, checkMs, this.#node.ended);
      this.#node.ended.throwIfAborted();
    }
    return token;
  }

  #leftMs(token: number): number {
    if (this.#committed.root.leaderToken !== token) return 0;
    return this.durationMs - (this.#isAlone ? 0 : this.#ageMs);
  }

  /** Time since the start of the last confirmed barrier. */
  get #ageMs(): number {
    return this.#node.platform.clock.now() - this.#node.freshMs;
  }

  /** Whether no other node exists that could lead. */
  get #isAlone(): boolean {
    return this.#node.status().engine.membership.members.length === 1;
  }

  #renew(): void {
    const done = () => (this.#renewal = undefined);
    this.#renewal ??= this.#node.read(() => undefined, { timeoutMs: this.durationMs }).then(done, done);
  }
}
