/** Runs a machine in memory, without a cluster and without waiting, for unit tests. */

import type { SynodError } from '@synod/core';
import { parseInteger } from '@synod/core/toolkit';
import { copyPlain } from '../state/plain-data.js';
import { runChecked } from './determinism.js';
import { type Machine, parseMachine } from './machine.js';
import { MachineState } from './machine-state.js';
import { validateInputNow } from './validate-input.js';

/** Functions that execute the commands of a machine immediately. */
export type PlayedCommands<Commands> = {
  readonly [Name in keyof Commands]: Commands[Name] extends (
    state: never,
    input: infer Input,
    ...rest: never[]
  ) => infer Output
    ? (...input: unknown extends Input ? [] : [input: Input]) => Output
    : never;
};

/** A machine that runs in memory. */
export interface Played<State, Commands> {
  /** Executes commands, and returns their results or throws their errors. */
  readonly commands: PlayedCommands<Commands>;
  /** A copy of the state. */
  readonly state: State;
  /**
   * Advances the virtual time. Timers that become due fire in order, each at its due time.
   *
   * @param ms - Milliseconds, 0 or more.
   */
  advance(ms: number): void;
}

/**
 * Runs a machine in memory. The clock starts at 2000-01-01 and moves only when you call `advance`. Handlers are
 * checked: using the platform's clock, random numbers, time zone, locale or environment throws an error, and each handler runs twice to check that its
 * effects are the same.
 *
 * @example
 * ```ts
 * const game = play(locks);
 * game.commands.acquire({ name: 'db', owner: 'a' });
 * game.advance(5000);
 * game.state.held; // {}
 * ```
 */
export function play<State, Commands>(machine: Machine<State, Commands>): Played<State, Commands> {
  let failure: SynodError | undefined;
  const state = new MachineState(parseMachine(machine), (error) => {
    failure ??= error;
  });
  state.checks = { run: (data, run) => runChecked(data, run, { isQuiet: false, isStrict: false }) };
  const pass = (ms: number) => {
    const uptimeMs = state.uptimeMs + ms;
    state.advance({ nowMs: Date.UTC(2000, 0, 1) + uptimeMs, uptimeMs, version: machine.version });
    const error = failure;
    failure = undefined;
    if (error !== undefined) throw error;
  };
  const commands = Object.keys(machine.commands as object).map((name) => [
    name,
    (input: unknown) => {
      pass(0);
      const outcome = state.execute(name, validateInputNow(machine, name, input));
      if (outcome.type === 'failed') throw outcome.error;
      return copyPlain(outcome.result, 'the result');
    },
  ]);
  return {
    commands: Object.fromEntries(commands) as PlayedCommands<Commands>,
    get state() {
      return state.read((view) => view) as State;
    },
    advance(ms) {
      const endMs = state.uptimeMs + parseInteger(ms, 'ms', 0);
      for (let next = state.nextTimerMs; next !== undefined && next <= endMs; next = state.nextTimerMs)
        pass(Math.max(0, next - state.uptimeMs));
      pass(endMs - state.uptimeMs);
    },
  };
}
