/** The state machine of a node, and the checked calls of its `keptState`. */
import {
  InvalidArgumentError,
  type KeptState,
  logStart,
  type StateMachine,
  StateMachineError,
} from '@synod/core';
import { describeAsyncValue, describeThrown, describeValue, parseFunctions } from '@synod/core/toolkit';
import type { BackupHooks } from './backup-hooks.js';

/** The state machine of a node. Unlike a plain `StateMachine`, it must say whether its state outlives the process. */
export interface NodeMachine<Result> extends StateMachine<Result>, BackupHooks {
  /** `null` if the state is only in memory, and `{ isEmpty, clear }` if it is in a file or database. */
  readonly keptState: KeptState | null;
}

/** The part of a state machine that a restore needs. */
export type RestorableMachine = Pick<
  NodeMachine<unknown>,
  'keptState' | 'snapshot' | 'restore' | 'settings'
> &
  BackupHooks;

/** Checks that a machine has the given methods, and that it declares its `keptState`. */
export function checkMachine(
  machine: Pick<NodeMachine<unknown>, 'keptState'>,
  methods = ['apply', 'snapshot', 'restore'],
): void {
  const { keptState } = parseFunctions(machine, 'machine', methods);
  if (keptState === undefined)
    throw new InvalidArgumentError(
      'the state machine has no keptState. If its state is only in memory, add "keptState: null". If it keeps its ' +
        'state in a file or database, add "keptState: { isEmpty, clear }", so that a restart does not apply every command to it again',
    );
  if (keptState !== null) parseFunctions(keptState, 'machine.keptState', ['isEmpty', 'clear']);
}

/** Refuses a machine with kept state, which is about to be replaced with the state in `source`. */
export function checkEmpty({ keptState }: Pick<NodeMachine<unknown>, 'keptState'>, source: string): void {
  if (keptState === null || isEmpty(keptState)) return;
  throw new InvalidArgumentError(
    `the state machine is not empty, and the state in ${source} would replace its data. Nothing was changed. ` +
      "Pass a machine with a new file, or move the machine's files away while no node uses it",
  );
}

/** Calls `isEmpty`, and checks the result. */
export function isEmpty(keptState: KeptState): boolean {
  const answer = call(keptState, 'isEmpty');
  if (typeof answer === 'boolean') return answer;
  throw failure(`isEmpty() returned ${describeValue(answer)}`, 'It must return true or false');
}

/** Calls `clear`, and checks that the machine is empty afterwards. */
export function clear(keptState: KeptState): void {
  call(keptState, 'clear');
  if (!isEmpty(keptState))
    throw failure('isEmpty() is false after clear()', 'clear() must return the machine to its initial state');
}

function call(keptState: KeptState, method: keyof KeptState): unknown {
  let result: unknown;
  try {
    result = keptState[method]();
  } catch (cause) {
    const problem = `${method}() threw ${describeThrown(cause)}`;
    throw failure(problem, 'The log is unchanged. Fix the state machine and try again', cause);
  }
  const late = describeAsyncValue(result);
  if (late === undefined) return result;
  throw failure(
    `${method}() returned ${late}`,
    'It must finish its work before it returns: make it a synchronous function',
  );
}

function failure(problem: string, advice: string, cause?: unknown): StateMachineError {
  const init = { at: logStart, problem: `keptState.${problem}`, advice, cause };
  return new StateMachineError({ method: 'keptState', ...init });
}
