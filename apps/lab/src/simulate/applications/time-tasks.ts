/**
 * Sets the system clocks of a simulated machine's nodes wrong for a while, and checks its `now` and its timers of `at`.
 * The handlers write what they find into the state, so that only the runs that took effect count.
 */
import type { Random } from '@synod/core';
import { type Stage, startOfRunMs } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type * as synod from 'synod';
import type { Tasks } from './tasks.js';

/** The part of the machine's state that these tasks use. */
export interface TimeState {
  readonly time: {
    /** The `now` of the last handler. */
    lastMs: number;
    /** The times of the pending timers of `at`, by their input. */
    readonly alarms: Map<number, number>;
    problem?: string;
  };
}

type TimeContext = synod.CommandContext<{ alarm: number; measure: number }>;

/** The delay of `after` over which the speed of `now` is measured, in milliseconds. */
const measuredMs = 400;
/** The greatest error of a clock, in milliseconds. `now` must recover from it well within the time limit for progress. */
const errorMsMax = 3000;

/** The state of a new cluster. */
export const initialTime: TimeState = { time: { lastMs: 0, alarms: new Map() } };

/** The handlers of the timers. */
export const timeTimers = {
  alarm({ time }: TimeState, id: number, { now }: synod.HandlerContext): void {
    const atMs = time.alarms.get(id);
    observe(time, now);
    if (atMs === undefined) time.problem ??= 'a timer of at has fired twice';
    else if (now < atMs) time.problem ??= `a timer of at has fired ${atMs - now} ms early`;
    time.alarms.delete(id);
  },
  measure({ time }: TimeState, startMs: number, { now }: synod.HandlerContext): void {
    observe(time, now);
    // Rounding can cost a millisecond.
    if (now - startMs < measuredMs / 2 - 1)
      time.problem ??= `now has advanced by only ${now - startMs} ms during a delay of ${measuredMs} ms`;
  },
};

/** The handlers of the commands. */
export const timeCommands = {
  /** Starts a timer of each kind, and returns `now`. */
  setAlarm({ time }: TimeState, inMs: number, { now, index, after, at }: TimeContext): number {
    observe(time, now);
    time.alarms.set(index, now + inMs);
    at(now + inMs, 'alarm', index);
    after(measuredMs, 'measure', now);
    return now;
  },
};

function observe(time: TimeState['time'], now: number): void {
  if (now < time.lastMs) time.problem ??= `now has gone back by ${time.lastMs - now} ms`;
  time.lastMs = now;
}

/** Plans the wrong clocks of one run. Returns the function that starts the tasks of a process. */
export function keepTime(stage: Stage) {
  const clocks = new WrongClocks(stage);
  return (
    tasks: Tasks,
    node: Pick<synod.Node<TimeState, typeof timeCommands>, 'commands' | 'read'>,
  ): void => {
    const isRight = tasks.duty('now equals the time of day');
    const haveFired = tasks.duty('its timers of at fire');
    tasks.repeat(1000, async () => {
      const inMs = pick(tasks.random, [-100, 0, 1, 50, 500, 3000]);
      const wereRight = clocks.areRight;
      const startMs = clocks.timeOfDay;
      const { value: now } = await tasks.call('setAlarm', (limits) => node.commands.setAlarm(inMs, limits));
      if (now === undefined) return;
      if (now < startMs + clocks.leastErrorMs) tasks.fail('time', 'now is behind every clock');
      if (now > clocks.timeOfDay + clocks.greatestErrorMs) tasks.fail('time', 'now is ahead of every clock');
      if (wereRight && now >= startMs && now <= clocks.timeOfDay) isRight();
    });
    tasks.repeat(1000, async () => {
      const { value: time } = await tasks.call('read', (limits) => node.read((state) => state.time, limits));
      if (time?.problem !== undefined) tasks.fail('time', time.problem);
      if (time && Math.min(...time.alarms.values()) > time.lastMs - 1000) haveFired();
    });
  };
}

/** In half of the runs, sets clocks ahead and back during the first seconds, and then corrects them all. */
class WrongClocks {
  /** Whether all clocks are right, and stay so. */
  areRight = true;
  /** The extreme errors that any clock has had so far, in milliseconds. A clock that is behind has a negative error. */
  leastErrorMs = 0;
  greatestErrorMs = 0;
  readonly #deployment: Stage['deployment'];

  constructor({ deployment, random }: Stage) {
    this.#deployment = deployment;
    const own = random.fork('clocks');
    if (deployment.script.isRoutine || own.chance(0.5)) return;
    this.areRight = false;
    const endMs = own.integer(4000, 10_000);
    for (let atMs = own.integer(0, 3000); atMs < endMs; atMs += own.integer(100, 3000))
      deployment.world.after(1000 * atMs, () => this.#setOne(own));
    deployment.world.after(1000 * endMs, () => this.#correctAll());
  }

  /** The right time of day. */
  get timeOfDay(): number {
    return Math.floor(startOfRunMs + this.#deployment.world.nowMs);
  }

  #setOne(random: Random): void {
    const { leader, nodes, world } = this.#deployment;
    const host = leader !== undefined && random.chance(0.5) ? leader : pick(random, nodes);
    const errorMs = random.integer(-errorMsMax, errorMsMax + 1);
    host.clockOffsetMs = errorMs;
    this.leastErrorMs = Math.min(this.leastErrorMs, errorMs);
    this.greatestErrorMs = Math.max(this.greatestErrorMs, errorMs);
    world.log(host.id, () => `FAULT its clock is wrong by ${errorMs} ms`);
    world.reach('a clock was wrong');
  }

  #correctAll(): void {
    const { nodes, world } = this.#deployment;
    for (const host of nodes) host.clockOffsetMs = 0;
    this.areRight = true;
    world.log('', () => 'END of wrong clocks');
  }
}
