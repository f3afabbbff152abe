/** Checks whether the history of client operations is linearizable. */
import {
  checkHistory,
  type KeyValueInput,
  keyValue,
  type Model,
  type Operation,
  type Verdict,
} from '@synod/linearizability';
import {
  type ClientOperation,
  type RegisterAnswer,
  type RegisterRequest,
  valueCharactersMax,
} from '@synod/testing/simulation';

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

/**
 * Sequential specification of the register state machine (Herlihy and Wing, 1990, §2.2), with one partition per register.
 * A register that was never set contains the empty string.
 */
const registerModel: Model<string | null, RegisterRequest, RegisterAnswer> = {
  init: () => '',
  step: (value, request, answer) => {
    const step = store.step(value, inputOf(request), answer);
    return step.ok && request.type === 'append'
      ? { ok: true, state: step.state?.slice(-valueCharactersMax) ?? '' }
      : step;
  },
  behaviour: (request, answer) => store.behaviour?.(inputOf(request), answer) ?? 'depends',
  mayFitLater,
  partitionKey: ({ key }) => key,
};

const store = keyValue({ absent: '' });

function inputOf(request: RegisterRequest): KeyValueInput {
  return request.type === 'compareAndSet'
    ? { from: request.expected, to: request.value, ...request }
    : request;
}

/**
 * Lets the search abandon a wrong order early. `false` means that the register cannot get the value that `request` saw,
 * whichever operations of `before` run first. The value counts as possible if the register already has it, or if one of
 * these operations sets the value or appends a suffix of it.
 */
function mayFitLater(
  value: string | null,
  request: RegisterRequest,
  answer: RegisterAnswer,
  before: readonly RegisterRequest[],
): boolean {
  const wanted = foundBy(request, answer);
  if (wanted === undefined || wanted === value) return true;
  return before.some(
    (other) =>
      other.type !== 'get' &&
      (other.type === 'append' ? wanted.endsWith(other.value) : other.value === wanted),
  );
}

/**
 * Returns the value that the register must have had before the operation, according to the operation's answer;
 * `undefined` if the answer does not reveal that value.
 */
function foundBy(request: RegisterRequest, answer: RegisterAnswer): string | undefined {
  if (request.type === 'get') return typeof answer === 'string' ? answer : undefined;
  return request.type === 'compareAndSet' && answer === true ? request.expected : undefined;
}
