/**
 * The format of changes in the log, and how a node applies them. Changes are a flat list of tokens: an operation, the
 * number of a container, and the arguments. The root has the number 0. Each command first opens containers and builds
 * values, which refers to the state before the command, and then writes. The order of keys follows from that of the writes.
 */
import { DecodeError } from '@synod/core';
import {
  type Container,
  childAt,
  containerTypes,
  type Key,
  type Keyed,
  keysOf,
  setKey,
} from './container.js';
import { copyPlain } from './plain-data.js';
import type { StateTree } from './state-tree.js';

/**
 * `open` gives the next number to a child of a container. `build` has only a {@link Recipe}, and queues its value for the
 * next `setBuilt` or `spliceBuilt`.
 */
export const operations = {
  open: 0,
  set: 1,
  delete: 2,
  splice: 3,
  clear: 4,
  build: 5,
  setBuilt: 6,
  spliceBuilt: 7,
} as const;

/** Describes a new value by what it shares with the state. */
export type Recipe =
  | readonly [type: 'value', value: unknown]
  /** A text or byte array that keeps the two ends of an old one. */
  | readonly [
      type: 'ends',
      container: number,
      key: Key,
      head: number,
      middle: string | Uint8Array,
      tail: number,
    ]
  | readonly [type: 'list' | 'object' | 'map' | 'set', pieces: readonly Piece[]];

/** One member of a new container, or consecutive members of an old one. Moved elements keep their numbers. */
export type Piece =
  | readonly [key: Key, recipe: Recipe]
  | [container: number, position: number, count: number, isMoved: boolean];

/**
 * Applies changes to the state from which they were computed.
 *
 * @throws DecodeError for an unknown operation.
 */
export function applyChanges(tree: StateTree, root: Keyed, tokens: readonly unknown[]): void {
  const opened: unknown[] = [root];
  const built: unknown[] = [];
  let at = 0;
  let taken = 0;
  const next = <Token>() => tokens[at++] as Token;
  while (at < tokens.length) {
    const operation = next();
    if (operation === operations.build) {
      built.push(build(next(), opened));
      continue;
    }
    const target = opened[next<number>()] as Keyed & unknown[];
    if (operation === operations.open) opened.push(childAt(target, next()));
    else if (operation === operations.set) tree.set(target, next(), next());
    else if (operation === operations.setBuilt) tree.set(target, next(), built[taken++]);
    else if (operation === operations.delete) tree.delete(target, next());
    else if (operation === operations.clear) for (const key of keysOf(target)) tree.delete(target, key);
    else if (operation === operations.splice) tree.splice(target, next(), next(), next());
    else if (operation === operations.spliceBuilt)
      tree.splice(target, next(), next(), built[taken++] as unknown[]);
    else throw new DecodeError(`a change has the unknown operation ${String(operation)}`);
  }
}

function build(recipe: Recipe, opened: readonly unknown[]): unknown {
  if (recipe[0] === 'value') return recipe[1];
  if (recipe[0] === 'ends') {
    const [, container, key, head, middle, tail] = recipe;
    const old = childAt(opened[container] as Container, key) as string | Uint8Array;
    const parts = [old.slice(0, head), middle, old.slice(old.length - tail)];
    return typeof old === 'string' ? parts.join('') : new Uint8Array(Buffer.concat(parts as Uint8Array[]));
  }
  const made = Reflect.construct(containerTypes[recipe[0]], []) as Container;
  const add = (key: Key, value: unknown) =>
    Array.isArray(made) ? made.push(value) : setKey(made, key, value);
  // A container with keys takes all its runs from one source.
  let keys: readonly Key[] | undefined;
  for (const piece of recipe[1]) {
    if (piece.length === 2) {
      add(piece[0], build(piece[1], opened));
      continue;
    }
    const [container, first, count, isMoved] = piece;
    const source = opened[container] as Container;
    if (!Array.isArray(source)) keys ??= [...keysOf(source)];
    for (let position = first; position < first + count; position++) {
      const key = keys === undefined ? position : keys[position];
      add(key, isMoved ? childAt(source, key) : copyPlain(childAt(source, key), 'the state'));
    }
  }
  return made;
}
