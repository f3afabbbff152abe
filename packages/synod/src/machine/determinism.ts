/**
 * Checks that handlers are deterministic. A check may find a mistake on one node and not on another, so on a running
 * node it never decides the outcome of a command in the log: it refuses a call before the call is sent, or it warns.
 * The run whose effects count is not watched, because a handler could notice the wrappers.
 */
import { describeThrown } from '@synod/core/toolkit';
import { NotDeterministicError } from '../errors.js';
import type { Container } from '../state/container.js';
import { copyPlain, isSameData } from '../state/plain-data.js';
import { Transaction } from '../state/transaction.js';
import type { OuterCaches } from './outer-variables.js';
import { holdWrappers, type Watch, watchPlatform, withOriginalDate } from './platform-watch.js';
import { type HandlerChecks, type HandlerEffects, type HandlerRun, runHandler } from './run-handler.js';

/** One run of a handler under a watch. */
interface Trial {
  readonly effects?: HandlerEffects;
  readonly thrown?: unknown;
  /** Number of times that the handler accessed the state. */
  readonly accesses: number;
}

/** Number of runs of each handler that a node checks without exception. */
const checkedRunsMin = 100;
/** Time between two checks of a handler after that, in milliseconds. A check takes about half a millisecond. */
const checkEveryMs = 100;

/**
 * Checks a handler, and runs it once more for its effects. For `play` and `simulate`.
 *
 * @param watch - How that last run is watched. The others are always quiet.
 * @param caches - If they have grown, the handler is also tried without their entries.
 * @throws {@link NotDeterministicError}, and whatever the handler throws.
 */
export function runChecked(
  state: Container,
  run: HandlerRun,
  watch: Omit<Watch, 'mistake'>,
  caches?: OuterCaches,
): HandlerEffects {
  const release = holdWrappers();
  // The following handlers use the same wrappers.
  void Promise.resolve().then(release);
  compareTrials(state, run, watch.isStrict, caches);
  const { effects, thrown } = withOriginalDate(() => runTrial(state, run, { ...watch }));
  if (effects === undefined) throw thrown;
  return effects;
}

/** Runs a handler twice under a watch, and throws a {@link NotDeterministicError} unless the effects are equal. */
function compareTrials(state: Container, run: HandlerRun, isStrict: boolean, caches?: OuterCaches): void {
  const trial = () => runTrial(state, run, { isQuiet: true, isStrict });
  const first = trial();
  const difference =
    differenceOf(first, trial(), isStrict) ??
    differenceOf(first, caches?.asAfterRestart(trial) ?? first, false);
  if (difference !== undefined)
    throw new NotDeterministicError(
      `${run.name} ${difference} when it was run again on the same state: do not use variables or caches ` +
        'outside of the state. The context has random(), now and index',
    );
}

function runTrial(state: Container, given: HandlerRun, watch: Watch): Trial {
  // The handler may change its input, which must not affect the next run.
  const run = { ...given, input: copyPlain(given.input, 'the input') };
  const transaction = new Transaction();
  let outcome: Omit<Trial, 'accesses'>;
  try {
    outcome = { effects: watchPlatform(watch, () => runHandler(state, run, transaction)) };
  } catch (thrown) {
    outcome = { thrown };
  }
  if (watch.mistake === undefined) return { accesses: transaction.accesses, ...outcome };
  // If asynchronous work of the handler failed on the state, its error would end the process before this one is shown.
  transaction.reopen();
  throw outcome.thrown instanceof NotDeterministicError ? outcome.thrown : watch.mistake;
}

function differenceOf(first: Trial, second: Trial, isStrict: boolean): string | undefined {
  const [one, other] = [first.effects, second.effects];
  if ((one === undefined) !== (other === undefined))
    return `had different effects (only one run threw: ${describeThrown(first.thrown ?? second.thrown)})`;
  if (one !== undefined && other !== undefined && !isSameEffects(one, other)) return 'had different effects';
  // A cache of values from the state hides itself from the comparison above, but is empty after a restart.
  return isStrict && first.accesses !== second.accesses ? 'read other parts of the state' : undefined;
}

function isSameEffects(one: HandlerEffects, other: HandlerEffects): boolean {
  return (
    isSameData([one.result, one.timers], [other.result, other.timers]) &&
    one.edits.length === other.edits.length &&
    one.edits.every((edit, position) => edit.equals(other.edits[position]))
  );
}

/** The checks of a running node in development. */
export class NodeChecks implements HandlerChecks {
  readonly #warn: (message: string) => void;
  readonly #calls = new Samples();
  readonly #runs = new Samples();
  readonly #warned = new Set<string>();

  /** @param warn - Called once for each handler that made a mistake while the log was applied. */
  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  /**
   * Tries a call on this node's state before it is sent, and drops the effects.
   *
   * @throws {@link NotDeterministicError}
   */
  rehearse(state: Container, run: HandlerRun): void {
    if (!this.#calls.isDue(run.name)) return;
    const release = holdWrappers();
    try {
      compareTrials(state, run, false);
    } finally {
      release();
    }
  }

  /** Runs a handler of the log exactly as in production. Then tries it under a watch, and warns if it uses the platform. */
  run(state: Container, run: HandlerRun): HandlerEffects {
    if (this.#warned.has(run.name) || !this.#runs.isDue(run.name)) return runHandler(state, run);
    const trial = { ...run, input: structuredClone(run.input) };
    try {
      return runHandler(state, run);
    } finally {
      this.#try(state, trial);
    }
  }

  #try(state: Container, run: HandlerRun): void {
    try {
      runTrial(state, run, { isQuiet: true, isStrict: false });
    } catch (error) {
      this.#warned.add(run.name);
      this.#warn(
        `${run.name} is not deterministic: ${describeThrown(error)}. To log, use log() from the context`,
      );
    }
  }
}

/** Chooses the runs that are checked, so that the checks take little time under load. */
class Samples {
  readonly #handlers = new Map<string, { runs: number; checkedMs: number }>();

  isDue(name: string): boolean {
    const handler = this.#handlers.get(name) ?? { runs: 0, checkedMs: 0 };
    if (handler.runs++ === 0) this.#handlers.set(name, handler);
    const nowMs = performance.now();
    if (handler.runs > checkedRunsMin && nowMs - handler.checkedMs < checkEveryMs) return false;
    handler.checkedMs = nowMs;
    return true;
  }
}
