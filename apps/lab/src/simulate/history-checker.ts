/** Checks whether the history of client operations is linearizable. */
import { checkHistory, type Operation, type Verdict } from '@synod/linearizability';
import type { ClientOperation, RegisterAnswer, RegisterRequest } from '@synod/simulator';
import { registerModel } from './register-model.js';

/** Result of checking one history. */
export interface HistoryResult {
  /** The verdict. `unknown` does not count as success: it is counted and reported. */
  readonly verdict: Verdict;
  /** Number of operations in the history. */
  readonly operations: number;
}

/** Maximum number of search steps per history. A typical history needs about 1 % of this limit or less. */
const stepsMax = 500_000;

type RegisterOperation = ClientOperation<RegisterRequest, RegisterAnswer>;

/** Checks register histories and keeps the latest result. */
export class HistoryChecker {
  #latest: HistoryResult | undefined;

  /** Returns and clears the result of the last run; `undefined` when the run ended before its history was checked. */
  take(): HistoryResult | undefined {
    const latest = this.#latest;
    this.#latest = undefined;
    return latest;
  }

  /**
   * Checks a history.
   *
   * @param history - All operations of a run.
   * @returns Description of the violation, or `undefined`.
   */
  check(history: readonly RegisterOperation[]): string | undefined {
    // Reads without a response are left out, because they constrain nothing.
    const completed = history.filter(
      ({ input, returnedAt }) => input.type !== 'get' || returnedAt < Number.POSITIVE_INFINITY,
    );
    const { verdict, failure } = checkHistory(registerModel, completed, { stepsMax });
    this.#latest = { verdict, operations: history.length };
    return failure === undefined ? undefined : describe(failure.operation);
  }
}

function describe({
  process,
  input,
  output,
  calledAt,
  returnedAt,
}: Operation<RegisterRequest, RegisterAnswer>): string {
  const answer = output === undefined ? 'done' : JSON.stringify(output);
  const asked = input.type === 'get' ? '' : ` ${JSON.stringify(input.value)}`;
  return (
    `no order of the operations explains ${input.type} ${input.key}${asked} of client ${process}, ` +
    `called at ${(calledAt / 1_000_000).toFixed(6)} s and answered ${answer} at ${(returnedAt / 1_000_000).toFixed(6)} s`
  );
}

/** Numbers of histories by verdict. */
export class HistoryTally {
  linearizable = 0;
  notLinearizable = 0;
  /** Histories for which the step limit was reached before there was a result. */
  unknown = 0;
  /** Operations in all checked histories. */
  operations = 0;

  /** Adds the result of a run; `undefined` when the run violated another invariant before its history was checked. */
  add(historyResult: HistoryResult | undefined): void {
    if (historyResult === undefined) return;
    this.operations += historyResult.operations;
    if (historyResult.verdict === 'linearizable') this.linearizable++;
    else if (historyResult.verdict === 'unknown') this.unknown++;
    else this.notLinearizable++;
  }
}
