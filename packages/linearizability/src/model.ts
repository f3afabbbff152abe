/**
 * Sequential specification (Herlihy and Wing 1990, section 2.2): the behaviour of a correct object that executes one
 * operation at a time. An object can consist of independent partitions, such as keys, each with its own state.
 */

/** Key of a state, from {@link Model.stateKey}: a value that `Map` compares by content. */
export type StateKey = string | number | bigint | boolean | null | undefined;

/**
 * The operation fits the state: a correct object could have given this answer.
 *
 * @typeParam State - State of one partition.
 */
export interface AcceptedStep<State> {
  /** Distinguishes {@link AcceptedStep} from {@link RejectedStep}. */
  readonly ok: true;
  /** State after the operation. */
  readonly state: State;
}

/** The operation does not fit the state: a correct object could not have given this answer. */
export interface RejectedStep {
  /** Distinguishes {@link RejectedStep} from {@link AcceptedStep}. */
  readonly ok: false;
}

/**
 * Result of {@link Model.step}.
 *
 * @typeParam State - State of one partition.
 */
export type Step<State> = AcceptedStep<State> | RejectedStep;

/**
 * How operations with the same input and output behave in every state.
 *
 * - `reads`: never changes the state. Example: a read, or a compare-and-set that was refused.
 * - `overwrites`: is legal in every state, and the resulting state does not depend on the previous one. Example: a
 *   write.
 * - `changes`: is legal in every state. Example: an append, or an increment without an answer.
 * - `depends`: anything else, or unknown. Example: a compare-and-set that succeeded.
 */
export type Behaviour = 'reads' | 'overwrites' | 'changes' | 'depends';

/**
 * Model of a sequential object. All functions must be pure: they never modify a state, and equal arguments give equal
 * results.
 *
 * @typeParam State - State of one partition.
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 * @example A lock with the operations acquire and release
 * ```ts
 * const lock: Model<boolean, 'acquire' | 'release', boolean> = {
 *   init: () => false,
 *   step: (held, input, output = true) =>
 *     output === (held === (input === 'release')) ? { ok: true, state: output ? !held : held } : { ok: false },
 * };
 * ```
 */
export interface Model<State, Input, Output> {
  /** Returns the initial state of a partition. */
  init(): State;

  /**
   * Returns whether a correct object in the given state could give this answer (the operation "fits" the state) and, if
   * so, the next state.
   *
   * @param state - State directly before the operation takes effect.
   * @param output - Answer of the operation; `undefined` when it is unknown: the operation then fits every state in
   * which it can be executed.
   */
  step(state: State, input: Input, output: Output | undefined): Step<State>;

  /**
   * Returns a key that identifies a state: two states must have the same key if and only if no operation can ever
   * distinguish them. Required unless all states are strings, numbers, bigints, booleans, `null` or `undefined`.
   *
   * @param state - A state that `init` or `step` returned.
   */
  stateKey?(state: State): StateKey;

  /**
   * Returns how an operation with this answer behaves in every state. This makes the search much faster. `'depends'` is
   * always correct.
   *
   * @param output - Answer of the operation; `undefined` when it is unknown.
   */
  behaviour?(input: Input, output: Output | undefined): Behaviour;

  /**
   * Returns whether an answer fits `state`, or could fit after some of the operations in `before`. A result of `false`
   * lets the search abandon a wrong order early. It is always safe to return `true`, or to omit this function.
   *
   * @param input - Arguments of the operation that gave the answer. This function is not called for operations whose
   * `behaviour` is `'overwrites'` or `'changes'`.
   * @param before - Arguments of all operations that may take effect before this operation. They may do so in any
   * order, repeatedly, or not at all.
   */
  mayFitLater?(state: State, input: Input, output: Output, before: readonly Input[]): boolean;

  /**
   * Returns the part of the object that an operation uses, such as its key. Operations on different parts must not
   * affect each other. Each part is then searched separately, which makes long histories feasible (Horn and Kroening,
   * "Faster linearizability checking via P-compositionality", 2015). Without this function there is a single partition.
   */
  partitionKey?(input: Input): string | number;

  /**
   * Describes an operation in rendered timelines. Default: its JSON.
   *
   * @param output - Answer of the operation; `undefined` when it is unknown.
   */
  describeOperation?(input: Input, output: Output | undefined): string;

  /**
   * Describes a state in rendered timelines. Default: its JSON.
   *
   * @param state - A state that `init` or `step` returned.
   */
  describeState?(state: State): string;
}

/** A model of any types. The search only compares states, inputs and outputs, and passes them to the model. */
export type AnyModel = Model<unknown, unknown, unknown>;
