/**
 * What the leader does besides consensus: it adds a timestamp to each request, fires timers, and upgrades the machine.
 */
import { type Clock, SynodError } from '@synod/core';
import type { Replica } from '@synod/replica';
import { encodeRequest, type LogRequest, stampRequest } from '../machine/log-format.js';
import type { MachineState, Stamp } from '../machine/machine-state.js';
import type { ReplicatedMachine } from '../machine/replicated-machine.js';
import { warn } from './node-warnings.js';

/** Dependencies that the node provides to the leader's tasks. */
export interface LeaderParts {
  readonly clock: Clock;
  /** Returns milliseconds since 1970. */
  readonly timeOfDay: () => number;
  /** Whether handlers are checked for determinism. */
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
  #token: Promise<number> | undefined;
  #isStopped = false;

  constructor(parts: LeaderParts, replica: Replica<unknown>, machine: ReplicatedMachine) {
    this.#parts = parts;
    this.#replica = replica;
    this.#machine = machine;
    this.#time = new LeaderTime(parts.clock, machine.state, parts.timeOfDay);
    this.#time.begin();
    this.changed();
  }

  /** Returns a request as it is proposed. Throws a SynodError if it is refused. */
  prepare(request: Uint8Array): Uint8Array {
    if (this.#isMigrating) throw migrating;
    return stampRequest(this.#time.stamp(), request);
  }

  /** Must be called when a command was applied or a snapshot restored. */
  changed(): void {
    if (this.#time.catchUp() || this.#machine.state.nextTimerMs !== this.#timer?.atMs) this.#planTick();
    this.#planUpgrade(upgradeCheckMs);
  }

  /** Returns the fencing token of this leadership, once it is committed. After a failure, the next call tries again. */
  token(): Promise<number> {
    this.#token ??= this.#submit({ type: 'lead' }).then(
      ({ result }) => (result as { readonly result: number }).result,
      (error: unknown) => {
        this.#token = undefined;
        throw error;
      },
    );
    return this.#token;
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

  async #submit(request: LogRequest): Promise<{ readonly result: unknown }> {
    return await this.#replica.propose(this.prepare(encodeRequest(request)));
  }
}

/** Time for which timers wait after an election, in milliseconds. */
const graceMs = 1000;

/**
 * Replicated time. The leader attaches two timestamps to each command: the time of day and the uptime. The uptime is
 * the total time during which the cluster has had a leader. Both follow the leader's monotonic clock, so a change of
 * the system time has no effect. Timers run on the uptime, so they pause while there is no leader. They stay paused
 * briefly after an election, so that clients can renew their locks (as etcd extends leases when a leader is elected).
 */
class LeaderTime {
  readonly #clock: Clock;
  readonly #state: MachineState;
  readonly #timeOfDay: () => number;
  #startMs = 0;
  #startNowMs = 0;
  #startUptimeMs = 0;
  #graceMs = 0;
  /** Highest uptime that this leader has used: its starting value, or the uptime in its latest timestamp. */
  #lastUptimeMs = 0;

  /**
   * @param clock - Monotonic clock.
   * @param state - Replicated state, from which the time continues.
   * @param timeOfDay - Returns milliseconds since 1970.
   */
  constructor(clock: Clock, state: MachineState, timeOfDay: () => number) {
    this.#clock = clock;
    this.#state = state;
    this.#timeOfDay = timeOfDay;
  }

  /** Starts the clock from the replicated time. Called when this node becomes leader. */
  begin(): void {
    this.#startMs = this.#clock.now();
    this.#startNowMs = Math.max(this.#state.nowMs, this.#timeOfDay());
    this.#startUptimeMs = this.#state.uptimeMs;
    this.#lastUptimeMs = this.#state.uptimeMs;
    // A new cluster has no timers to extend.
    this.#graceMs = this.#state.uptimeMs === 0 ? 0 : graceMs;
  }

  /**
   * Resynchronizes with the log if a command of an earlier leader has advanced the time. A node can be elected before
   * it has applied its log. This happens after every restart of the whole cluster.
   *
   * @returns Whether the clock was resynchronized.
   */
  catchUp(): boolean {
    if (this.#state.uptimeMs <= this.#lastUptimeMs) return false;
    this.begin();
    return true;
  }

  /** Returns the time for a command. */
  stamp(): Stamp {
    const elapsedMs = this.#clock.now() - this.#startMs;
    this.#lastUptimeMs = Math.floor(this.#startUptimeMs + Math.max(0, elapsedMs - this.#graceMs));
    return {
      nowMs: Math.floor(this.#startNowMs + elapsedMs),
      uptimeMs: this.#lastUptimeMs,
      version: this.#state.newestVersion,
    };
  }

  /** Returns the number of milliseconds until {@link LeaderTime.stamp} reaches the given uptime. */
  until(uptimeMs: number): number {
    const elapsedMs = this.#clock.now() - this.#startMs;
    // Timers of the platform can fire up to a millisecond early.
    return Math.max(0, Math.ceil(uptimeMs - this.#startUptimeMs + this.#graceMs - elapsedMs) + 1);
  }
}
