/**
 * A model as a transition table. Operations with equal input and output are normally of the same kind. States and kinds
 * are numbered, and the model's `step` is called at most once for each combination of state and kind. Numbers are
 * assigned by exact comparison of keys, so equal numbers mean equal states.
 */
import { InvalidArgumentError } from '@synod/core';
import { describeContent, invariant } from '@synod/core/toolkit';
import type { AnyOperation } from './history.js';
import type { AnyModel, Behaviour, StateKey } from './model.js';

/** Stands for the next state when the operation does not fit the current state. */
export const refused = -1;

/** Number of the initial state. */
export const initialState = 0;

const firstCapacity = 64;
const entryWords = 3;
/** Approximate memory of a state in bytes, without its key. */
const stateBytes = 150;

/** Transition table of one partition. It is filled on demand. */
export class Transitions {
  readonly #model: AnyModel;
  readonly #examples: AnyOperation[] = [];
  readonly #behaviours: Behaviour[] = [];
  /** For each kind that overwrites the whole state, the state that it produces. Kept to check that it never varies. */
  readonly #left = new Map<number, number>();
  readonly #kinds = new Map<string, number>();
  readonly #states: unknown[] = [];
  readonly #stateNumbers = new Map<StateKey, number>();
  // Hash table with open addressing. An entry is (state + 1, kind, next state or {@link refused}); an entry that starts
  // with 0 is free.
  #entries = new Int32Array(firstCapacity * entryWords);
  #capacity = firstCapacity;
  #used = 0;
  #stateBytes = 0;

  constructor(model: AnyModel) {
    this.#model = model;
    this.#stateNumber(model.init());
  }

  /** Approximate memory of the table, in bytes. */
  get bytes(): number {
    return this.#entries.byteLength + this.#stateBytes;
  }

  /** Returns the number of an operation's kind. */
  kindOf(operation: AnyOperation): number {
    const { input, output } = operation;
    const key = structuralKey([input, output]);
    const known = key === undefined ? undefined : this.#kinds.get(key);
    if (known !== undefined) return known;
    const kind = this.#examples.push(operation) - 1;
    this.#behaviours.push(this.#model.behaviour?.(input, output) ?? 'depends');
    if (key !== undefined) this.#kinds.set(key, kind);
    return kind;
  }

  /** Returns how operations of the given kind behave. */
  behaviourOf(kind: number): Behaviour {
    return this.#behaviours[kind] ?? 'depends';
  }

  /** Returns whether operations of the given kind are legal in every state. */
  fitsEveryState(kind: number): boolean {
    const behaviour = this.#behaviours[kind];
    return behaviour === 'overwrites' || behaviour === 'changes';
  }

  /** Returns the input of operations of the given kind. */
  inputOf(kind: number): unknown {
    return this.#example(kind).input;
  }

  /** Whether the model can tell in advance that an answer has become impossible. */
  get canLookAhead(): boolean {
    return this.#model.mayFitLater !== undefined;
  }

  /** Returns whether an operation may be legal in `state`, or after some of the inputs in `before` are applied. */
  mayFitLater(state: number, kind: number, before: readonly unknown[]): boolean {
    const { input, output } = this.#example(kind);
    if (output === undefined) return true;
    return this.#model.mayFitLater?.(this.#states[state], input, output, before) ?? true;
  }

  /** Returns the state after an operation of the given kind, or {@link refused}. */
  next(state: number, kind: number): number {
    const mask = this.#capacity - 1;
    const entries = this.#entries;
    let place = hash(state, kind) & mask;
    for (;;) {
      const at = place * entryWords;
      const found = entries[at];
      if (found === 0) break;
      if (found === state + 1 && entries[at + 1] === kind) return entries[at + 2] ?? refused;
      place = (place + 1) & mask;
    }
    const next = this.#callStep(state, kind);
    this.#remember(state, kind, next);
    return next;
  }

  #callStep(state: number, kind: number): number {
    const { input, output } = this.#example(kind);
    const step = this.#model.step(this.#states[state], input, output);
    const next = step.ok ? this.#stateNumber(step.state) : refused;
    this.#checkBehaviour(state, kind, next);
    return next;
  }

  #checkBehaviour(state: number, kind: number, next: number): void {
    const behaviour = this.behaviourOf(kind);
    if (behaviour === 'overwrites' && !this.#left.has(kind)) this.#left.set(kind, next);
    const kept = {
      reads: next === refused || next === state,
      overwrites: next !== refused && next === this.#left.get(kind),
      changes: next !== refused,
      depends: true,
    };
    if (kept[behaviour]) return;
    const { input, output } = this.#example(kind);
    throw new InvalidArgumentError(
      `the model declares the behaviour "${behaviour}" for input ${describeContent(input)} with output ${describeContent(output)}, ` +
        `but step() ${next === refused ? 'does not accept it in every state' : 'returns a different state'}`,
    );
  }

  #example(kind: number): AnyOperation {
    const example = this.#examples[kind];
    invariant(example !== undefined, `operation kind ${kind} must exist`);
    return example;
  }

  #stateNumber(state: unknown): number {
    const key = this.#model.stateKey === undefined ? primitive(state) : this.#model.stateKey(state);
    const known = this.#stateNumbers.get(key);
    if (known !== undefined) return known;
    const number = this.#states.push(state) - 1;
    this.#stateNumbers.set(key, number);
    this.#stateBytes += stateBytes + (typeof key === 'string' ? key.length : 0);
    return number;
  }

  #remember(state: number, kind: number, next: number): void {
    if (this.#used * 2 >= this.#capacity) this.#grow();
    this.#used += 1;
    place(this.#entries, this.#capacity - 1, state, kind, next);
  }

  #grow(): void {
    const old = this.#entries;
    this.#capacity *= 2;
    this.#entries = new Int32Array(this.#capacity * entryWords);
    for (let at = 0; at < old.length; at += entryWords) {
      const state = (old[at] ?? 0) - 1;
      if (state >= 0) place(this.#entries, this.#capacity - 1, state, old[at + 1] ?? 0, old[at + 2] ?? 0);
    }
  }
}

function place(entries: Int32Array, mask: number, state: number, kind: number, next: number): void {
  let at = hash(state, kind) & mask;
  while (entries[at * entryWords] !== 0) at = (at + 1) & mask;
  entries[at * entryWords] = state + 1;
  entries[at * entryWords + 1] = kind;
  entries[at * entryWords + 2] = next;
}

function hash(state: number, kind: number): number {
  const mixed = Math.imul(Math.imul(state, 0x9e3779b1) ^ kind, 0x85ebca6b);
  return mixed ^ (mixed >>> 15);
}

function primitive(state: unknown): StateKey {
  if (Object(state) !== state && typeof state !== 'symbol') return state as StateKey;
  throw new InvalidArgumentError(
    `a state has type ${typeof state}: define stateKey in the model, or use strings or numbers as states`,
  );
}

const depthMax = 16;

/**
 * Returns a string that is the same for two values only if they are structurally equal. `kindOf` uses it to recognize
 * operations with equal input and output.
 *
 * @returns `undefined` when equality cannot be determined: for functions, class instances and very deep values.
 */
export function structuralKey(value: unknown, depth = 0): string | undefined {
  if (depth > depthMax) return undefined;
  switch (typeof value) {
    case 'undefined':
      return 'u';
    case 'boolean':
      return value ? 't' : 'f';
    case 'number':
      return Object.is(value, -0) ? '-0;' : `${value};`;
    case 'bigint':
      return `i${value};`;
    case 'string':
      return `s${value.length}:${value}`;
    case 'object':
      return value === null ? 'n' : objectKey(value, depth);
    default:
      return undefined;
  }
}

function objectKey(value: object, depth: number): string | undefined {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (value instanceof Uint8Array)
    return prototype === Uint8Array.prototype ? `x${value.join()};` : undefined;
  if (Object.getOwnPropertySymbols(value).length > 0) return undefined;
  const names = Object.keys(value);
  if (Array.isArray(value)) {
    const dense = prototype === Array.prototype && names.length === value.length;
    return dense ? listKey(value, depth) : undefined;
  }
  if (prototype !== Object.prototype || Object.getOwnPropertyNames(value).length !== names.length)
    return undefined;
  const members: unknown[] = [];
  for (const name of names.sort()) members.push(name, Reflect.get(value, name));
  const inside = listKey(members, depth);
  return inside === undefined ? undefined : `o${inside}`;
}

function listKey(values: readonly unknown[], depth: number): string | undefined {
  let key = `[${values.length}:`;
  for (const value of values) {
    const part = structuralKey(value, depth + 1);
    if (part === undefined) return undefined;
    key += part;
  }
  return key;
}
