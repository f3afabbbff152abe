/**
 * The interface between a transaction and its drafts. A draft is a proxy for one container of the state. It records a
 * handler's changes without applying them.
 */

import { SynodError } from '@synod/core';
import type { Container, Key } from './container.js';
import type { StateTree } from './state-tree.js';

/** Functions that drafts need from their transaction. */
export interface DraftOwner {
  /**
   * Returns the value that a handler sees in place of a value of the state. `depth` is the nesting depth of the value.
   */
  view(value: unknown, depth: number): unknown;
  /** Returns the value that a handler sees in place of a value that it has stored itself. */
  viewNew(value: unknown): unknown;
  /** Prepares a value that a handler stores, and returns what to store. */
  receive(value: unknown): unknown;
  /** If the handler has modified its copy of a date or byte array in place, returns that copy. */
  changedCopy(value: unknown): object | undefined;
  /**
   * Must be called at each read of a container. Throws if the state cannot be read any more.
   *
   * @param key - The key that is read. Default: the read depends on the whole container.
   */
  checkReadable(container: Container, key?: Key): void;
  /** Throws if the state cannot be changed. */
  checkWritable(): void;
}

/** Is told what a query reads. The key is `undefined` if the query depends on the whole container. */
export type ReadListener = (container: Container, key: Key) => void;

/** The changes of one container. */
export interface Edit {
  /**
   * Copies the values that were written, so that nothing outside of the state refers to them.
   *
   * @returns Whether there are changes.
   */
  settle(): boolean;
  /** Returns whether another run on the same state made the same changes to the same container. */
  equals(other: Edit | undefined): boolean;
  /** Applies the changes. */
  applyTo(tree: StateTree): void;
}

/** The state was changed by a query, or used after its handler had returned. Code `STATE_ACCESS`. */
export class StateAccessError extends SynodError {
  /** @param message - What was attempted, and what to do instead. */
  constructor(message: string) {
    super({ code: 'STATE_ACCESS', message });
  }
}
