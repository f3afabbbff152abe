/** The committed state of a machine, as the queries of this node's code see it. */
import { describeAsyncValue } from '@synod/core/toolkit';
import type { ClusterNode } from '@synod/node';
import { warn } from '@synod/node/internal';
import { copyPlain, PlainDataError } from '../state/plain-data.js';
import { type ReadListener, Transaction } from '../state/transaction.js';
import { type Attempt, runLimited } from './limited-run.js';
import type { Machine } from './machine.js';
import { ReplicatedMachine } from './replicated-machine.js';
import { Versions } from './versions.js';

/** State of one machine on one node. */
export class MachineState {
  readonly versions: Versions;
  readonly committed: ReplicatedMachine;
  /** A copy of the state, migrated to the newest version. Used for reads while an older version is active. */
  #preview:
    | { readonly of: object; readonly index: number; readonly state: Record<string, unknown> }
    | undefined;
  /** The last attempt to make that copy. */
  #attempt: Attempt<never> = {};

  /** @throws PlainDataError when the initial state is not plain data. */
  constructor(machine: Machine<unknown, unknown>, committed = new ReplicatedMachine()) {
    copyPlain(machine.initial, 'initial');
    this.versions = new Versions(machine);
    this.committed = committed;
  }

  /** Version of the machine whose handlers run. */
  get version(): number {
    return this.committed.root.version || this.versions.newest.version;
  }

  /**
   * Reads from the state.
   *
   * @param select - A synchronous function that returns plain data.
   * @param onRead - Is told on which parts of the tree the result depends.
   * @returns A copy of its result.
   * @throws StateAccessError when `select` changes the state; PlainDataError when its result is not plain data; and any
   * error that `select` throws.
   */
  read<Value>(select: (state: never) => Value, onRead?: ReadListener): Value {
    // The migrated copy that a newer version reads is no part of the tree, and any handler can change it.
    onRead?.(this.committed.root, this.version === this.versions.newest.version ? 'state' : undefined);
    const transaction = new Transaction(undefined, onRead);
    try {
      const value = transaction.run(this.#preview?.state ?? this.committed.root.state, select);
      const late = describeAsyncValue(value);
      if (late !== undefined)
        throw new PlainDataError(
          `a query returned ${late}: it must be synchronous and return plain data, such as [...map.keys()]`,
        );
      return copyPlain(value, 'the result') as Value;
    } finally {
      transaction.close();
    }
  }

  /**
   * Must be called before a read on a node whose version may not be active. Its queries expect the new form of the
   * data, so they get a migrated copy, unless that could stop the node.
   *
   * @returns Why the read must wait; `undefined` if it need not.
   * @throws whatever `migrate` throws.
   */
  prepareRead(node: ClusterNode<unknown>): string | undefined {
    const { state, index, version, migration } = this.committed.root;
    const newest = this.versions.newest.version;
    if (version === 0) return 'the initial state is not written yet';
    if (version === newest) this.#preview = undefined;
    if (version === newest || (this.#preview?.of === state && this.#preview.index === index))
      return undefined;
    const waits = `reads on ${node.id} wait until version ${newest} is active`;
    // The same code may just have stopped the leader.
    if (migration && !this.#preview) return `migrate has not returned on ${migration.node}, so ${waits}`;
    if (this.#attempt.excess !== undefined) return `migrate needs ${this.#attempt.excess}, so ${waits}`;
    const migrate = () => this.versions.migrate(state, version, newest);
    const { value, ...attempt } = runLimited(node, migrate, this.#attempt.nextMs);
    this.#preview = value && { of: state, index, state: value };
    if (value !== undefined) return undefined;
    this.#attempt = attempt;
    if (attempt.excess !== undefined) warn(`migrate needs ${attempt.excess}, so ${waits}`);
    return 'migrate was interrupted';
  }
}
