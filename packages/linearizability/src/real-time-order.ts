/**
 * Represents the real-time order of one partition with integers. All calls and answers are numbered in time order, and
 * each operation occupies a slot (a bit position) from its call to its answer. Slots are reused, so a set of concurrent
 * operations fits into a small bitset, regardless of the length of the history.
 */
import type { AnyOperation } from './history.js';
import type { Transitions } from './transitions.js';

/** Stands for no operation. */
export const none = -1;

const openEnd = Number.POSITIVE_INFINITY;

/**
 * Numbered operations; the arrays are indexed by that number, unless stated otherwise. Operations with equal input and
 * output normally have the same `kind`. An operation is closed if its answer is known, and open if not.
 */
interface Operations {
  readonly count: number;
  /** Index of the operation in the list that was passed to `realTimeOrder`. */
  readonly source: Int32Array;
  readonly kind: Int32Array;
  /** Moment of the call. A moment is a position in the time-ordered sequence of all calls and answers. */
  readonly calledAt: Int32Array;
  /** A closed operation of the same kind whose call and answer are no later than this one's, or {@link none}. */
  readonly predecessor: Int32Array;
}

/** Operations with a known answer, numbered 0, 1, 2... in the order of their calls. */
export interface ClosedOperations extends Operations {
  /** Moment of the answer. */
  readonly returnedAt: Int32Array;
  /** Numbers of the operations in the order of their answers. */
  readonly byReturn: Int32Array;
  /** Position of the operation's bit in bitsets of concurrent operations. */
  readonly slot: Int32Array;
  /** Number of slots: the maximum number of concurrent operations. */
  readonly slots: number;
}

/** Operations with an unknown outcome, numbered by kind and then in the order of their calls. */
export interface OpenOperations extends Operations {
  /** Group of the operation. Each group contains all operations of one kind. */
  readonly group: Int32Array;
  /** For each group, the number of its first operation. One additional element marks the end of the last group. */
  readonly groupStarts: Int32Array;
}

/** Operations of one partition in their real-time order. */
export interface RealTimeOrder {
  readonly closed: ClosedOperations;
  readonly open: OpenOperations;
}

/** Computes the real-time order of operations. At equal times, calls come before answers. */
export function realTimeOrder(operations: readonly AnyOperation[], transitions: Transitions): RealTimeOrder {
  const kinds = Int32Array.from(operations, (operation) => transitions.kindOf(operation));
  const called = Float64Array.from(operations, (operation) => operation.calledAt);
  const returned = Float64Array.from(operations, (operation) => operation.returnedAt);
  const sources = [...operations.keys()];
  // An unanswered read has no effect and no known answer, so it constrains nothing and is left out.
  const calls = sortedBy(sources, called).filter((source) => {
    return returned[source] !== openEnd || transitions.behaviourOf(kinds[source] ?? none) !== 'reads';
  });
  const closedCalls = calls.filter((source) => returned[source] !== openEnd);
  const openCalls = calls.filter((source) => returned[source] === openEnd);
  const returns = sortedBy(closedCalls, returned);
  const moments = momentsOf(calls, returns, called, returned);
  const predecessors = predecessorsOf(calls, kinds, returned);
  const numbers = new Int32Array(operations.length);
  for (const [number, source] of closedCalls.entries()) numbers[source] = number;
  const predecessorNumbers = predecessors.map((predecessor) => numbers[predecessor] ?? none);
  const numbered = (places: readonly number[]): Operations => ({
    count: places.length,
    source: Int32Array.from(places),
    kind: pick(kinds, places),
    calledAt: pick(moments.call, places),
    predecessor: pick(predecessorNumbers, places),
  });
  const closed = {
    returnedAt: pick(moments.return, closedCalls),
    byReturn: pick(numbers, returns),
    slot: pick(moments.slot, closedCalls),
    slots: moments.slots,
    ...numbered(closedCalls),
  };
  const { grouped, group, groupStarts } = groupByKind(openCalls, kinds);
  return { closed, open: { group, groupStarts, ...numbered(grouped) } };
}

interface Moments {
  /** Indexed by position in the given list of operations. */
  readonly call: Int32Array;
  readonly return: Int32Array;
  readonly slot: Int32Array;
  readonly slots: number;
}

function momentsOf(
  calls: readonly number[],
  returns: readonly number[],
  called: Float64Array,
  returned: Float64Array,
): Moments {
  const call = new Int32Array(called.length);
  const answer = new Int32Array(called.length);
  const slot = new Int32Array(called.length);
  const free: number[] = [];
  let slots = 0;
  let nextCall = 0;
  let nextReturn = 0;
  for (let moment = 0; moment < calls.length + returns.length; moment++) {
    const caller = calls[nextCall] ?? none;
    const answered = returns[nextReturn] ?? none;
    if (caller !== none && !((called[caller] ?? 0) > (returned[answered] ?? openEnd))) {
      nextCall += 1;
      call[caller] = moment;
      if (returned[caller] !== openEnd) slot[caller] = free.pop() ?? slots++;
    } else {
      nextReturn += 1;
      answer[answered] = moment;
      free.push(slot[answered] ?? 0);
    }
  }
  return { call, return: answer, slot, slots };
}

function groupByKind(calls: readonly number[], kinds: Int32Array) {
  const ofKind = new Map<number, number[]>();
  for (const source of calls) {
    const kind = kinds[source] ?? none;
    const others = ofKind.get(kind);
    if (others === undefined) ofKind.set(kind, [source]);
    else others.push(source);
  }
  const groups = [...ofKind.values()];
  const groupStarts = new Int32Array(groups.length + 1);
  for (const [number, group] of groups.entries()) {
    groupStarts[number + 1] = (groupStarts[number] ?? 0) + group.length;
  }
  const group = Int32Array.from(groups.flatMap((members, number) => members.map(() => number)));
  return { grouped: groups.flat(), group, groupStarts };
}

/**
 * Returns the `predecessor` of each operation, or {@link none}. Both the indexes and the values of the result are
 * positions in the list that was passed to `realTimeOrder`.
 */
function predecessorsOf(calls: readonly number[], kinds: Int32Array, returned: Float64Array): Int32Array {
  const predecessors = new Int32Array(kinds.length).fill(none);
  const latest = new Map<number, number>();
  for (const source of calls) {
    const kind = kinds[source] ?? none;
    const earlier = latest.get(kind) ?? none;
    const end = returned[source] ?? openEnd;
    if ((returned[earlier] ?? openEnd) <= end) predecessors[source] = earlier;
    if (end !== openEnd) latest.set(kind, source);
  }
  return predecessors;
}

function sortedBy(sources: readonly number[], times: Float64Array): number[] {
  return [...sources].sort((one, other) => (times[one] ?? 0) - (times[other] ?? 0));
}

function pick(values: Int32Array, places: readonly number[]): Int32Array {
  return Int32Array.from(places).map((place) => values[place] ?? none);
}
