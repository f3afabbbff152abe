/**
 * Searches for a linearization of one partition: depth-first over configurations, as in Wing and Gong ("Testing and
 * verifying concurrent objects", 1993, section 4), with Lowe's cache of visited configurations (2017, section 4). The
 * search can be suspended and resumed, so that the searches of several partitions can be interleaved.
 *
 * Terms:
 * - Configuration: the set of operations that have taken effect, with the resulting state.
 * - Path: the steps that lead to a configuration. A step is "chosen" if it is one of several alternatives.
 * - Kind: operations with equal input and output normally have the same kind.
 * - A closed operation has a known answer, and an open one does not. Open operations of one kind form a group.
 * - Frontier: the position of the earliest answer that is not "explained", because its operation is not on the path.
 * - Moment: a position in the time-ordered sequence of all calls and answers.
 * - Overwriting operation: one that is legal in every state and replaces that state entirely, such as a write.
 *
 * Five rules exclude orders that cannot matter:
 * 1. A read-only operation takes effect as soon as its answer matches the state.
 * 2. Of two operations of the same kind, the one that was called and answered no later than the other goes first.
 * 3. If a change is overwritten without having been observed, it can be placed anywhere before the overwrite. So the
 *    search postpones such a change until its answer is the earliest one left to explain. Then the change is placed
 *    directly before the last overwriting operation, or before the next one.
 * 4. Rule 3 covers all unobserved changes. So a change that the search chooses in any other way must be observed before
 *    it is overwritten.
 * 5. An operation with unknown outcome takes effect only if doing so makes a difference to the next operations.
 *
 * These rules lose no linearization. Proof by contradiction: among the visited configurations that can be completed to
 * a linearization, take one with the fewest chosen steps left; break ties by the fewest other steps. Suppose that
 * a rule forbids its next step. Each rule is justified by a reordering, such as swapping two operations of one kind,
 * placing an unobserved change before an overwriting operation, or omitting an operation that makes no difference. That
 * reordering gives a shorter completion, from this configuration or from one on its path. This contradicts our choice.
 * If the cache prunes a configuration, the same argument applies to the visited configuration that replaces it.
 */
import {
  anyState,
  beforeLastOverwrite,
  beforeNextOverwrite,
  Configuration,
  chosen,
  immediate,
  type Placement,
} from './configuration.js';
import type { AnyOperation } from './history.js';
import { none } from './real-time-order.js';
import { refused, type Transitions } from './transitions.js';
import { VisitedConfigurations } from './visited-configurations.js';

/** Result of a search. */
export type SearchEnd = 'linearizable' | 'not linearizable';

/** Options of a search. */
export interface SearchOptions {
  /**
   * The search succeeds once it has linearized the first `goal` completed operations, in the order of their responses.
   * Default: all completed operations.
   */
  readonly goal?: number | undefined;
  /** Number of backtracks after which the search starts to look ahead for dead ends, which is expensive. */
  readonly backtracksBeforeLookAhead?: number | undefined;
}

const defaultBacktracksBeforeLookAhead = 256;

// The kinds of step that the search tries in each configuration, in the order in which it tries them.
const tryBeforeLastOverwrite = 0;
const tryClosed = 1;
const tryOpen = 2;
const tryBeforeNextOverwrite = 3;
const triedAll = 4;

/** Search of one partition. */
export class PartitionSearch {
  readonly transitions: Transitions;
  /** Number of operations tried so far. */
  steps = 0;
  /** Result of the search; `undefined` while it has not ended. */
  end: SearchEnd | undefined;
  /**
   * Whether paths were abandoned by look-ahead. If so, an abandoned path might have explained more answers than the
   * longest path that the search has found.
   */
  hasLookedAhead = false;
  readonly #configuration: Configuration;
  readonly #visited: VisitedConfigurations;
  readonly #longest: LongestPath;
  readonly #goal: number;
  readonly #backtracksBeforeLookAhead: number;

  #tryNext = tryBeforeLastOverwrite;
  /** The closed operation that was tried last; `closed.count` if none was tried yet. */
  #triedClosed = 0;
  /** The group of open operations to try next. */
  #nextGroup = 0;
  #placement: Placement = chosen;

  #backtracks = 0;

  /** @param transitions - The model as a table. Searches of the same partition can share it. */
  constructor(operations: readonly AnyOperation[], transitions: Transitions, options: SearchOptions = {}) {
    const configuration = new Configuration(operations, transitions);
    const { closed, closedBits, openBits, path } = configuration;
    this.transitions = transitions;
    this.#configuration = configuration;
    this.#goal = options.goal ?? closed.count;
    this.#backtracksBeforeLookAhead = options.backtracksBeforeLookAhead ?? defaultBacktracksBeforeLookAhead;
    this.#visited = new VisitedConfigurations(closedBits.length, openBits.length);
    this.#longest = new LongestPath(path.length);
    this.#arrive();
  }

  /** Memory of the cache of visited configurations and of the transition table, in bytes. */
  get bytes(): number {
    return this.#visited.bytes + this.transitions.bytes;
  }

  /** Number of answers that the longest path explains, counted from the earliest. */
  get explained(): number {
    return this.#longest.frontier;
  }

  /**
   * Continues the search.
   *
   * @param stepsMax - Approximate number of operations to try.
   */
  run(stepsMax: number): void {
    const stop = this.steps + stepsMax;
    while (this.end === undefined && this.steps < stop) {
      const operation = this.#choose();
      if (operation !== none) {
        this.#take(operation, this.#placement);
        this.#arrive();
      } else if (!this.#backtrack()) this.end = 'not linearizable';
    }
  }

  /**
   * Returns the longest path so far as a linearization, in the form of indexes into the list of operations passed to
   * the constructor.
   */
  order(): readonly number[] {
    const { closed, open, transitions, path, placements } = this.#configuration;
    this.#longest.beforeBacktrack(path, placements);
    const longestPlacements = this.#longest.placements;
    // Operations placed as `beforeLastOverwrite` go directly before the last overwriting operation, which is the first
    // element of `rest`.
    const before: number[] = [];
    let rest: number[] = [];
    for (const [step, operation] of this.#longest.path.entries()) {
      const isClosed = operation < closed.count;
      const place = (isClosed ? closed.source[operation] : open.source[operation - closed.count]) ?? none;
      const overwrites = transitions.behaviourOf(this.#configuration.kindOf(operation)) === 'overwrites';
      if (longestPlacements[step] === beforeLastOverwrite) before.push(place);
      else if (longestPlacements[step] === chosen && overwrites) {
        for (const each of rest) before.push(each);
        rest = [place];
      } else rest.push(place);
    }
    return [...before, ...rest];
  }

  /**
   * Returns the index of the earliest answered operation that the longest path does not explain. The index refers to
   * the list passed to the constructor.
   */
  firstUnexplained(): number {
    const { closed } = this.#configuration;
    return closed.source[closed.byReturn[this.#longest.frontier] ?? none] ?? none;
  }

  #arrive(): void {
    const configuration = this.#configuration;
    this.#readAtOnce();
    this.#tryNext = tryBeforeLastOverwrite;
    const { frontier, depth, openDepth } = configuration;
    this.#longest.reach(frontier, depth - openDepth, depth);
    if (frontier >= this.#goal) this.end = 'linearizable';
    else if (!this.#visited.add(configuration) || this.#isDeadEnd()) this.#backtrack();
  }

  #isDeadEnd(): boolean {
    if (!this.transitions.canLookAhead || this.#backtracks < this.#backtracksBeforeLookAhead) return false;
    const deadEnd = isDeadEnd(this.#configuration, this.#goal);
    if (deadEnd) this.hasLookedAhead = true;
    return deadEnd;
  }

  // Applies all read-only operations whose answers match the current state. One pass in call order is enough: reads do
  // not change the state, and any operation that becomes eligible as the frontier advances comes later in that order.
  #readAtOnce(): void {
    const configuration = this.#configuration;
    const { closed, transitions } = configuration;
    let end = configuration.frontierMoment();
    let number = configuration.nextCall(closed.count);
    while (number !== closed.count && (closed.calledAt[number] ?? none) < end) {
      const next = configuration.nextCall(number);
      const kind = closed.kind[number] ?? none;
      if (transitions.behaviourOf(kind) === 'reads' && configuration.next(kind) !== refused) {
        this.#take(number, immediate);
        end = configuration.frontierMoment();
      }
      number = next;
    }
  }

  #take(operation: number, placement: Placement): void {
    this.#configuration.take(operation, placement);
    this.steps += 1;
  }

  /** Returns the next operation to try and sets `#placement`; {@link none} when all were tried. */
  #choose(): number {
    const configuration = this.#configuration;
    const first = configuration.first();
    if (this.#tryNext === tryBeforeLastOverwrite) {
      this.#tryNext = tryClosed;
      this.#triedClosed = configuration.closed.count;
      this.#placement = beforeLastOverwrite;
      if (configuration.canPrecedeLastOverwrite(first)) return first;
    }
    this.#placement = chosen;
    if (this.#tryNext === tryClosed) {
      const number = this.#chooseClosed();
      if (number !== none) return number;
      this.#tryNext = tryOpen;
      this.#nextGroup = 0;
    }
    if (this.#tryNext === tryOpen) {
      const operation = this.#chooseOpen();
      if (operation !== none) return operation;
      this.#tryNext = tryBeforeNextOverwrite;
    }
    if (this.#tryNext === tryBeforeNextOverwrite) {
      this.#tryNext = triedAll;
      this.#placement = beforeNextOverwrite;
      if (this.#canPrecedeNextOverwrite(first)) return first;
    }
    return none;
  }

  #chooseClosed(): number {
    const configuration = this.#configuration;
    const { count, calledAt, kind, predecessor } = configuration.closed;
    const end = configuration.frontierMoment();
    for (;;) {
      const number = configuration.nextCall(this.#triedClosed);
      if (number === count || (calledAt[number] ?? none) > end) return none;
      this.#triedClosed = number;
      const earlier = predecessor[number] ?? none;
      const isSecond =
        earlier !== none &&
        !configuration.isEffective(earlier) &&
        !configuration.canPrecedeLastOverwrite(earlier);
      if (!isSecond && this.#canBeChosen(kind[number] ?? none)) return number;
    }
  }

  #chooseOpen(): number {
    const configuration = this.#configuration;
    const { calledAt, kind, predecessor, groupStarts } = configuration.open;
    const end = configuration.frontierMoment();
    while (this.#nextGroup + 1 < groupStarts.length) {
      const number = configuration.openHead(this.#nextGroup++);
      if (number === none || (calledAt[number] ?? none) > end) continue;
      const earlier = predecessor[number] ?? none;
      if (earlier !== none && !configuration.isEffective(earlier)) continue;
      const own = kind[number] ?? none;
      if (this.#canBeChosen(own) && this.#makesDifference(own)) return configuration.closed.count + number;
    }
    return none;
  }

  #canBeChosen(kind: number): boolean {
    const configuration = this.#configuration;
    if (configuration.unobserved === 1 && configuration.transitions.behaviourOf(kind) === 'overwrites')
      return false;
    return configuration.next(kind) !== refused && !configuration.hasNoEffect(kind);
  }

  /**
   * Returns whether an open operation makes a difference (rule 5). Either it changes the state, or it is an overwrite
   * that comes later than the last one, so that more unobserved changes can be placed before it (rule 3).
   */
  #makesDifference(kind: number): boolean {
    const configuration = this.#configuration;
    if (configuration.next(kind) !== configuration.state) return true;
    const overwrites = configuration.transitions.behaviourOf(kind) === 'overwrites';
    return overwrites && configuration.frontierMoment() > configuration.overwrittenAt;
  }

  #canPrecedeNextOverwrite(number: number): boolean {
    const configuration = this.#configuration;
    const fits = configuration.transitions.fitsEveryState(configuration.closed.kind[number] ?? none);
    return fits && configuration.unobserved === 0 && !configuration.canPrecedeLastOverwrite(number);
  }

  /**
   * Undoes all steps up to and including the last step that had alternatives. Returns `false` if there was no such
   * step.
   */
  #backtrack(): boolean {
    const configuration = this.#configuration;
    this.#backtracks += 1;
    this.#longest.beforeBacktrack(configuration.path, configuration.placements);
    let choice: number = none;
    let placement: number = immediate;
    while (configuration.depth > 0 && placement === immediate) {
      placement = configuration.placements[configuration.depth - 1] ?? immediate;
      choice = configuration.path[configuration.depth - 1] ?? none;
      configuration.takeBack();
    }
    this.#longest.afterBacktrack(configuration.depth);
    if (placement === immediate) return false;
    this.#continueAfter(choice, placement);
    return true;
  }

  #continueAfter(choice: number, placement: number): void {
    const { closed, open } = this.#configuration;
    if (placement === beforeLastOverwrite) {
      this.#tryNext = tryClosed;
      this.#triedClosed = closed.count;
    } else if (placement === beforeNextOverwrite) this.#tryNext = triedAll;
    else if (choice < closed.count) {
      this.#tryNext = tryClosed;
      this.#triedClosed = choice;
    } else {
      this.#tryNext = tryOpen;
      this.#nextGroup = (open.group[choice - closed.count] ?? none) + 1;
    }
  }
}

/**
 * Base number of answers to look ahead. The search adds twice the maximum number of concurrent operations to this base.
 */
const leastAnswers = 16;

/**
 * Returns whether a configuration can be abandoned, because no continuation linearizes the first `goal` completed
 * operations. Asks the model whether any of the next few answers has become impossible. Without this look-ahead, the
 * search often runs for a long time after a wrong step, before it reaches an answer that contradicts the state.
 *
 * @param goal - Number of operations to linearize, in the order of their responses.
 */
function isDeadEnd(configuration: Configuration, goal: number): boolean {
  const { closed, frontier, state, unobserved } = configuration;
  if (state === anyState) return false;
  const end = Math.min(goal, frontier + 2 * closed.slots + leastAnswers);
  return missesAnswer(configuration, end) || (unobserved === 1 && staysUnseen(configuration, end));
}

/** Returns whether one of the next answers can no longer be explained, regardless of what takes effect before it. */
function missesAnswer(configuration: Configuration, end: number): boolean {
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
function staysUnseen(configuration: Configuration, end: number): boolean {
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
function canBeSeen(configuration: Configuration, moment: number): boolean {
  const { closed, open, transitions, state } = configuration;
  const changes: unknown[] = [];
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
function openInputs(configuration: Configuration, moment: number): unknown[] {
  const { open, transitions } = configuration;
  const inputs: unknown[] = [];
  for (let group = 0; group + 1 < open.groupStarts.length; group++) {
    const head = configuration.openHead(group);
    if (head !== none && (open.calledAt[head] ?? none) < moment) {
      inputs.push(transitions.inputOf(open.kind[head] ?? none));
    }
  }
  return inputs;
}

/**
 * Longest path that a search has found. Paths are compared by their frontier, then by their number of closed
 * operations; in a tie, the earlier path is kept.
 *
 * This class copies a new longest path just before the search backtracks from it. It copies only the part that differs
 * from the previous copy, so the total cost is proportional to the number of steps.
 */
class LongestPath {
  readonly #path: Int32Array;
  readonly #placements: Uint8Array;
  frontier = -1;
  #answered = 0;
  #length = 0;
  #isCopied = true;
  /** Length of the prefix that the copy shares with the current path of the search. */
  #shared = 0;

  /** @param longest - Maximum length of a path. */
  constructor(longest: number) {
    this.#path = new Int32Array(longest);
    this.#placements = new Uint8Array(longest);
  }

  /** Operations of the longest path. Valid after {@link LongestPath.beforeBacktrack}. */
  get path(): Int32Array {
    return this.#path.subarray(0, this.#length);
  }

  /** How the operations took effect. Valid after {@link LongestPath.beforeBacktrack}. */
  get placements(): Uint8Array {
    return this.#placements.subarray(0, this.#length);
  }

  /**
   * Records that the search has reached a frontier after `depth` steps. `answered` is the number of closed operations
   * among these steps.
   */
  reach(frontier: number, answered: number, depth: number): void {
    if (frontier < this.frontier || (frontier === this.frontier && answered <= this.#answered)) return;
    this.frontier = frontier;
    this.#answered = answered;
    this.#length = depth;
    this.#isCopied = false;
  }

  /** Copies the current path if it is the longest. Must be called before the search backtracks. */
  beforeBacktrack(path: Int32Array, placements: Uint8Array): void {
    if (this.#isCopied) return;
    this.#path.set(path.subarray(this.#shared, this.#length), this.#shared);
    this.#placements.set(placements.subarray(this.#shared, this.#length), this.#shared);
    this.#shared = this.#length;
    this.#isCopied = true;
  }

  /** Records that the search has backtracked to `depth` steps. */
  afterBacktrack(depth: number): void {
    if (depth < this.#shared) this.#shared = depth;
  }
}
