/**
 * Breadth-first search through all states of a model. Counterexamples therefore have the minimum number of actions.
 * States are stored as hashes; the actions that lead to a state are found again by repeating the transitions.
 */

import { invariant } from '@synod/core/toolkit';
import { StateHash } from './state-hash.js';

/** A property of states. */
export interface Property<State> {
  /** Name for reports. */
  readonly name: string;
  holds(state: State): boolean;
}

/**
 * A state machine to explore: its states and the actions between them.
 *
 * @typeParam State - An immutable state.
 * @typeParam Action - A value that identifies a transition from a given state.
 */
export interface Model<State, Action> {
  /** Returns the initial states. */
  initial(): readonly State[];
  /** Returns the actions that are possible in a state. */
  actions(state: State): Iterable<Action>;
  /**
   * Returns the state after an action.
   *
   * @param state - The state. Must not be changed.
   * @param action - An action that is possible in this state.
   * @returns The next state, or `undefined` when the action has no effect.
   */
  next(state: State, action: Action): State | undefined;
  /** Adds a state to an empty hash. Equal states must have equal hashes. */
  fold(state: State, hash: StateHash): void;
  /** Invariants: properties that must hold in every state. */
  readonly always?: readonly Property<State>[];
  /** Properties that must hold in at least one state. Otherwise the model does not cover what it should. */
  readonly sometimes?: readonly Property<State>[];
}

/** Limits of an exploration. */
export interface ExploreOptions {
  /** Maximum number of unique states. An exploration that reaches this limit is incomplete. Default 50 000 000. */
  readonly statesMax?: number | undefined;
  /** Called from time to time with the progress. */
  readonly onProgress?: (progress: ExploreProgress) => void;
}

/** Progress of an exploration. */
export interface ExploreProgress {
  /** Number of unique states. */
  readonly uniqueStates: number;
  /** Number of transitions, including those to known states. */
  readonly transitions: number;
  /** Maximum distance of a state from the initial states, in actions. */
  readonly depth: number;
}

/** A violated property with the shortest sequence of actions that violates it. */
export interface Counterexample<Action> {
  /** Name of the property. */
  readonly property: string;
  /** The actions in order. */
  readonly actions: readonly Action[];
}

/** Result of an exploration. */
export interface Exploration<Action> extends ExploreProgress {
  /** Whether all states were explored. */
  readonly complete: boolean;
  /** The first violation, if any. It ends the exploration. */
  readonly counterexample: Counterexample<Action> | undefined;
  /** Names of the `sometimes` properties that were not reached. Only meaningful if the exploration is complete. */
  readonly unreached: readonly string[];
}

/** Explores all states of a model, and returns the counts and the shortest counterexample if there is one. */
export function explore<State, Action>(
  model: Model<State, Action>,
  options: ExploreOptions = {},
): Exploration<Action> {
  const search = new Search(model, options);
  search.run();
  return search.result();
}

class Search<State, Action> {
  counterexample: Counterexample<Action> | undefined;
  readonly #model: Model<State, Action>;
  readonly #options: ExploreOptions;
  readonly #statesMax: number;
  readonly #visited = new VisitedStates();
  readonly #hash = new StateHash();
  #unreached: readonly Property<State>[];
  #transitions = 0;
  #depth = 0;
  #complete = true;

  constructor(model: Model<State, Action>, options: ExploreOptions) {
    this.#model = model;
    this.#options = options;
    this.#statesMax = options.statesMax ?? 50_000_000;
    this.#unreached = model.sometimes ?? [];
  }

  result(): Exploration<Action> {
    return {
      ...this.#progress(),
      complete: this.#complete && this.counterexample === undefined,
      counterexample: this.counterexample,
      unreached: this.#unreached.map(({ name }) => name),
    };
  }

  /** Explores level by level. The states of a level have consecutive numbers, so the numbers need not be stored. */
  run(): void {
    let level: State[] = [];
    for (const state of this.#model.initial()) this.#visit(state, noState, level);
    let first = 0;
    while (level.length > 0 && this.counterexample === undefined && this.#complete) {
      const following: State[] = [];
      const firstFollowing = this.#visited.size;
      for (const [offset, state] of level.entries()) {
        this.#expand(state, first + offset, following);
        if (this.counterexample !== undefined || !this.#complete) return;
      }
      if (following.length > 0) this.#depth++;
      level = following;
      first = firstFollowing;
    }
  }

  #expand(state: State, number: number, following: State[]): void {
    for (const action of this.#model.actions(state)) {
      const reached = this.#model.next(state, action);
      if (reached === undefined) continue;
      this.#visit(reached, number, following);
      if (this.counterexample !== undefined || !this.#complete) return;
    }
  }

  #visit(state: State, parent: number, level: State[]): void {
    const model = this.#model;
    if (parent !== noState) this.#transitions++;
    const { low, high } = this.#hashOf(state);
    if (!this.#visited.add(low, high, parent)) return;
    level.push(state);
    const violated = model.always?.find((property) => !property.holds(state));
    if (violated !== undefined) {
      this.counterexample = { property: violated.name, actions: this.#pathTo(this.#visited.size - 1) };
      return;
    }
    if (this.#unreached.length > 0) this.#unreached = this.#unreached.filter(({ holds }) => !holds(state));
    if (this.#visited.size % 65_536 === 0) this.#options.onProgress?.(this.#progress());
    if (this.#visited.size >= this.#statesMax) this.#complete = false;
  }

  /**
   * Reconstructs the actions that lead to a state. Only the hashes along its path are stored, so each transition is
   * found by trying the possible actions.
   */
  #pathTo(number: number): Action[] {
    const path = this.#visited.pathTo(number);
    const [begin = 0, ...rest] = path;
    let state = this.#model.initial().find((initial) => this.#is(begin, initial));
    const taken: Action[] = [];
    for (const goal of rest) {
      invariant(state !== undefined, 'a path must begin in an initial state');
      const step = this.#stepTo(goal, state);
      taken.push(step.action);
      state = step.state;
    }
    return taken;
  }

  #stepTo(goal: number, from: State): { readonly action: Action; readonly state: State } {
    for (const action of this.#model.actions(from)) {
      const state = this.#model.next(from, action);
      if (state !== undefined && this.#is(goal, state)) return { action, state };
    }
    invariant(false, 'the model must be deterministic, so that a path can be repeated');
  }

  #is(number: number, state: State): boolean {
    const { low, high } = this.#hashOf(state);
    return this.#visited.is(number, low, high);
  }

  #hashOf(state: State): StateHash {
    const hash = this.#hash.clear();
    this.#model.fold(state, hash);
    return hash.finish();
  }

  #progress(): ExploreProgress {
    return { uniqueStates: this.#visited.size, transitions: this.#transitions, depth: this.#depth };
  }
}

/** Marks an initial state, which was not reached from another state. */
const noState = 0xffffffff;

/** Visited states by hash, numbered from 0 in the order of their discovery. */
class VisitedStates {
  #lows = new Int32Array(1024);
  #highs = new Int32Array(1024);
  #parents = new Uint32Array(1024);
  /** State number plus one, or 0 for an empty slot. Open addressing, at most half full. */
  #slots = new Uint32Array(4096);
  #size = 0;

  /** Number of states. */
  get size(): number {
    return this.#size;
  }

  /**
   * Adds a state unless it is already present.
   *
   * @returns Whether it is new. Its number is then `size - 1`.
   */
  add(low: number, high: number, parent: number): boolean {
    let slot = this.#slotOf(low, high);
    if (this.#slots[slot] !== 0) return false;
    if (this.#size === this.#lows.length) this.#growStates();
    if (2 * (this.#size + 1) > this.#slots.length) {
      this.#growSlots();
      slot = this.#slotOf(low, high);
    }
    this.#lows[this.#size] = low;
    this.#highs[this.#size] = high;
    this.#parents[this.#size] = parent;
    this.#slots[slot] = ++this.#size;
    return true;
  }

  /** Whether a state has this hash. */
  is(state: number, low: number, high: number): boolean {
    return this.#lows[state] === low && this.#highs[state] === high;
  }

  /** Returns the states on the shortest path from an initial state to a state. */
  pathTo(state: number): readonly number[] {
    const path: number[] = [];
    for (let at = state; at !== noState; ) {
      path.push(at);
      const parent = this.#parents[at];
      invariant(
        parent !== undefined && path.length <= this.#size,
        'every state must have a path from an initial state',
      );
      at = parent;
    }
    return path.reverse();
  }

  /** Returns the slot that contains a hash, or the empty slot where the hash would be inserted. */
  #slotOf(low: number, high: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let slot = (low ^ Math.imul(high, 0x9e3779b9)) & mask; ; slot = (slot + 1) & mask) {
      const held = slots[slot] ?? 0;
      if (held === 0 || (this.#lows[held - 1] === low && this.#highs[held - 1] === high)) return slot;
    }
  }

  #growStates(): void {
    this.#lows = grown(this.#lows, new Int32Array(2 * this.#lows.length));
    this.#highs = grown(this.#highs, new Int32Array(2 * this.#highs.length));
    this.#parents = grown(this.#parents, new Uint32Array(2 * this.#parents.length));
  }

  #growSlots(): void {
    this.#slots = new Uint32Array(2 * this.#slots.length);
    for (let state = 0; state < this.#size; state++) {
      this.#slots[this.#slotOf(this.#lows[state] ?? 0, this.#highs[state] ?? 0)] = state + 1;
    }
  }
}

function grown<Words extends Int32Array | Uint32Array>(from: Words, to: Words): Words {
  to.set(from);
  return to;
}
