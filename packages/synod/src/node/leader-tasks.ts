/**
 * What the leader does besides consensus: it adds a timestamp to each request, fires timers, and upgrades the machine.
 */
import { type Clock, SynodError } from '@synod/core';
import type { Replica } from '@synod/replica';
import { encodeRequest, type LogRequest, stampRequest } from '../machine/log-format.js';
import type { ReplicatedMachine } from '../machine/replicated-machine.js';
import { LeaderTime } from './leader-time.js';
import { warn } from './node-warnings.js';

/** Dependencies that the node provides to the leader's tasks. */
export interface LeaderParts {
  readonly clock: Clock;
  /** Returns milliseconds since 1970. */
  readonly timeOfDay: () => number;
  /** Whether handlers are checked for determinism while this node leads. */
  readonly isChecked: boolean;
}

/**
 * Maximum interval between two `tick` requests while a timer is pending, in milliseconds. These requests record the
 * current time in the log. A new leader continues from the last recorded time, so without them an election in an idle
 * cluster would restart all timers.
 */
const tickEveryMs = 1000;
/** Interval at which the leader checks whether all members have a newer version, in milliseconds. */
const upgradeCheckMs = 200;
/** Time after which a migration that failed is tried again, in milliseconds. */
const upgradeAgainMs = 30_000;

const migrating = new SynodError({
  code: 'NOT_READY',
  message: 'the state is being migrated',
  retryable: true,
});

/** The tasks of a node, from its election until it no longer leads. */
export class LeaderTasks {
  readonly #parts: LeaderParts;
  readonly #replica: Replica<unknown>;
  readonly #machine: ReplicatedMachine;
  readonly #time: LeaderTime;
  /** The next scheduled `tick` request, with the due time of the machine timer that it is meant to fire. */
  #timer: { readonly atMs: number; readonly stop: () => void } | undefined;
  /** Cancels the next upgrade check. */
  #stopUpgrade: (() => void) | undefined;
  #isMigrating = false;
  /** Why the last migration was not possible. */
  #problem: string | undefined;
  #isStopped = false;

  constructor(parts: LeaderParts, replica: Replica<unknown>, machine: ReplicatedMachine) {
    this.#parts = parts;
    this.#replica = replica;
    this.#machine = machine;
    this.#time = new LeaderTime(parts.clock, machine.state, parts.timeOfDay, parts.isChecked);
    this.#time.begin();
    this.changed();
  }

  /** Proposes a request. Rejects with a SynodError if it is refused. */
  propose(request: Uint8Array): Promise<unknown> {
    if (this.#isMigrating) return Promise.reject(migrating);
    return this.#replica.propose(stampRequest(this.#time.stamp(), request));
  }

  /** Must be called when a command was applied or a snapshot restored. */
  changed(): void {
    if (this.#time.catchUp() || this.#machine.state.nextTimerMs !== this.#timer?.atMs) this.#planTick();
    this.#planUpgrade(upgradeCheckMs);
  }

  /** Ends all tasks. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
    this.#stopUpgrade?.();
  }

  #planTick(isRepeated = false): void {
    this.#timer?.stop();
    this.#timer = undefined;
    const atMs = this.#machine.state.nextTimerMs;
    if (atMs === undefined) return;
    const delayMs = isRepeated ? tickEveryMs : Math.min(this.#time.until(atMs), tickEveryMs);
    const stop = this.#parts.clock.after(delayMs, () => {
      // If the machine's timer is due, this tick fires it, and the next tick is only a retry in case this one is lost.
      this.#planTick(this.#time.stamp().uptimeMs >= atMs);
      this.#submit({ type: 'tick' }).catch(() => undefined);
    });
    this.#timer = { atMs, stop };
  }

  #planUpgrade(delayMs: number): void {
    const { state } = this.#machine;
    if (this.#isStopped || this.#stopUpgrade !== undefined || state.version === state.newestVersion) return;
    this.#stopUpgrade = this.#parts.clock.after(delayMs, () => {
      const planNext = () => {
        this.#isMigrating = false;
        this.#stopUpgrade = undefined;
        this.#planUpgrade(this.#problem === undefined ? upgradeCheckMs : upgradeAgainMs);
      };
      this.#upgrade().then(planNext, planNext);
    });
  }

  /**
   * Upgrades the machine if all members have a newer version. A migration that throws would stop all nodes, so the
   * leader first does a trial run. The state must not change between the trial and the upgrade, so other requests are
   * refused meanwhile and retried by their senders.
   */
  async #upgrade(): Promise<void> {
    const { state } = this.#machine;
    if (this.#commonVersion() <= state.version) return;
    const applied = this.#submit({ type: 'tick' });
    this.#isMigrating = true;
    await applied;
    this.#isMigrating = false;
    const version = this.#commonVersion();
    if (this.#isStopped || version <= state.version) return;
    const problem = state.migrationProblem(version, this.#parts.isChecked);
    if (problem !== undefined && problem !== this.#problem)
      warn(
        `the state cannot be migrated to version ${version}, so version ${state.version} stays active: ${problem}`,
      );
    this.#problem = problem;
    if (problem === undefined) await this.#submit({ type: 'upgrade', version, index: state.index });
  }

  #commonVersion(): number {
    const { members } = this.#replica.status().engine.membership;
    return Math.min(this.#machine.versionOf(members.map(({ id }) => id)), this.#machine.state.newestVersion);
  }

  #submit(request: LogRequest): Promise<unknown> {
    return this.propose(encodeRequest(request));
  }
}
