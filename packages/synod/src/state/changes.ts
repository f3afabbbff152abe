/**
 * The format of state changes in the log, and how a node applies them. Changes are a flat list of tokens: an operation,
 * the number of a container (an object, map, set or array), and the arguments. The root has the number 0.
 *
 * Two operations only read the state: `open` gives a container its number, and `build` prepares a new value. For each
 * run of a handler they come before the writes, so they see the state from before that run. The order of a container's
 * keys is not encoded: it results from the order of the writes.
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
 * The operation codes. `open` assigns the next unused number to a child of a container. `build` takes a {@link Recipe}
 * and no container. It builds the value and queues it; each `setBuilt` or `spliceBuilt` takes one value off the queue.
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

/** Instructions to build a new value, reusing data that is already in the state. */
export type Recipe =
  | readonly [type: 'value', value: unknown]
  /** Joins the first `head` and last `tail` units of the string or bytes at `key`, with `middle` between them. */
  | readonly [
      type: 'ends',
      container: number,
      key: Key,
      head: number,
      middle: string | Uint8Array,
      tail: number,
    ]
  | readonly [type: 'list' | 'object' | 'map' | 'set', pieces: readonly Piece[]];

/**
 * A part of a new container: either one member with its own recipe, or `count` consecutive members of an existing
 * container. With `isMoved`, these members are moved instead of copied. A member that already has a number from `open`
 * can then still be changed through that number.
 */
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
  // In the recipe of an object, map or set, all ranges come from the same source, so its keys are listed only once.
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
