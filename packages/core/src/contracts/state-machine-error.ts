/** The error of a state machine that broke its contract. */

import { SynodError } from '../errors.js';
import type { LogPosition } from '../ids.js';

/** The methods of a state machine. `keptState` stands for both of its methods. */
export type StateMachineMethod = 'apply' | 'snapshot' | 'restore' | 'keptState';

/** Options of a {@link StateMachineError}. */
export interface StateMachineErrorInit {
  /** The method that broke the contract. */
  readonly method: StateMachineMethod;
  /** The entry that was applied, or the last entry that the snapshot covers. */
  readonly at: LogPosition;
  /** What was wrong. */
  readonly problem: string;
  /** How to fix it. */
  readonly advice: string;
  /** The exception, if the method threw. */
  readonly cause?: unknown;
}

/**
 * A state machine threw, or returned a value that the contract of {@link StateMachine} does not allow. Code
 * `STATE_MACHINE_FAILED`. The log and the stored snapshot are unchanged.
 */
export class StateMachineError extends SynodError {
  /** The method that broke the contract. */
  readonly method: StateMachineMethod;
  /** The entry that was applied, or the last entry that the snapshot covers. */
  readonly at: LogPosition;

  /** @param init - Method, position, problem and advice. */
  constructor({ method, at, problem, advice, cause }: StateMachineErrorInit) {
    super({
      code: 'STATE_MACHINE_FAILED',
      message: `${problem}. ${advice}`,
      effect: method === 'apply' ? 'unknown' : 'none',
      cause,
    });
    this.method = method;
    this.at = at;
  }
}
