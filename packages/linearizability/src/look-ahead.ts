/**
 * Look-ahead prunes the search. After a wrong step, the search often runs for a long time before it reaches an answer
 * that contradicts the state. If the model can tell in advance that an answer has become impossible, the search
 * backtracks immediately.
 */
import { anyState, type Configuration } from './configuration.js';
import { none } from './real-time-order.js';

/**
 * Base number of answers to look ahead. The search adds twice the maximum number of concurrent operations to this base.
 */
const leastAnswers = 16;

/**
 * Returns whether a configuration can be abandoned, because no continuation linearizes the first `goal` completed
 * operations. Only the next few operations are examined.
 *
 * @param goal - Number of operations to linearize, in the order of their responses.
 */
export function isDeadEnd<State, Input, Output>(
  configuration: Configuration<State, Input, Output>,
  goal: number,
): boolean {
  const { closed, frontier, state, unobserved } = configuration;
  if (state === anyState) return false;
  const end = Math.min(goal, frontier + 2 * closed.slots + leastAnswers);
  return missesAnswer(configuration, end) || (unobserved === 1 && staysUnseen(configuration, end));
}

/** Returns whether one of the next answers can no longer be explained, regardless of what takes effect before it. */
function missesAnswer<State, Input, Output>(
  configuration: Configuration<State, Input, Output>,
  end: number,
): boolean {
  const { closed, transitions, state } = configuration;
  const before = openInputs(configuration, closed.returnedAt[closed.byReturn[end - 1] ?? none] ?? none);
  let caller = configuration.nextCall(closed.count);
  for (let rank = configuration.frontier; rank < end; rank++) {
    const number = closed.byReturn[rank] ?? none;
    const kind = closed.kind[number] ?? none;
    if (configuration.isEffective(number) || transitions.fitsEveryState(kind)) continue;
    const moment = closed.returnedAt[number] ?? none;
    while (caller !== closed.count && (closed.calledAt[caller] ?? none) < moment) {
      const other = closed.kind[caller] ?? none;
      if (transitions.behaviourOf(other) !== 'reads') before.push(transitions.inputOf(other));
      caller = configuration.nextCall(caller);
    }
    if (!transitions.mayFitLater(state, kind, before)) return true;
  }
  return false;
}

/**
 * Returns whether the last state change is bound to be overwritten before any operation observes it. Such a
 * configuration can be abandoned, because the search covers unobserved changes separately: it places them directly
 * before an overwriting operation.
 */
function staysUnseen<State, Input, Output>(
  configuration: Configuration<State, Input, Output>,
  end: number,
): boolean {
  const { closed, transitions } = configuration;
  for (let rank = configuration.frontier; rank < end; rank++) {
    const number = closed.byReturn[rank] ?? none;
    if (configuration.isEffective(number)) continue;
    const behaviour = transitions.behaviourOf(closed.kind[number] ?? none);
    if (behaviour === 'depends') return false;
    if (
      behaviour === 'reads' ||
      (behaviour === 'overwrites' && !configuration.canPrecedeLastOverwrite(number))
    ) {
      return !canBeSeen(configuration, closed.returnedAt[number] ?? none);
    }
  }
  return false;
}

/** Returns whether an operation called before a moment can observe the last change, possibly after further changes. */
function canBeSeen<State, Input, Output>(
  configuration: Configuration<State, Input, Output>,
  moment: number,
): boolean {
  const { closed, open, transitions, state } = configuration;
  const changes: Input[] = [];
  const readers: number[] = [];
  for (let group = 0; group + 1 < open.groupStarts.length; group++) {
    const head = configuration.openHead(group);
    if (head === none || (open.calledAt[head] ?? none) > moment) continue;
    const kind = open.kind[head] ?? none;
    if (transitions.behaviourOf(kind) === 'depends') return true;
    if (transitions.behaviourOf(kind) === 'changes') changes.push(transitions.inputOf(kind));
  }
  let caller = configuration.nextCall(closed.count);
  while (caller !== closed.count && (closed.calledAt[caller] ?? none) < moment) {
    const kind = closed.kind[caller] ?? none;
    const behaviour = transitions.behaviourOf(kind);
    if (behaviour === 'depends') return true;
    if (behaviour === 'changes') changes.push(transitions.inputOf(kind));
    if (behaviour === 'reads') readers.push(kind);
    caller = configuration.nextCall(caller);
  }
  return readers.some((kind) => transitions.mayFitLater(state, kind, changes));
}

/**
 * Returns the inputs of open operations that were called before a moment and have not taken effect, one for each kind.
 */
function openInputs<State, Input, Output>(
  configuration: Configuration<State, Input, Output>,
  moment: number,
): Input[] {
  const { open, transitions } = configuration;
  const inputs: Input[] = [];
  for (let group = 0; group + 1 < open.groupStarts.length; group++) {
    const head = configuration.openHead(group);
    if (head !== none && (open.calledAt[head] ?? none) < moment) {
      inputs.push(transitions.inputOf(open.kind[head] ?? none));
    }
  }
  return inputs;
}
