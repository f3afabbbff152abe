/** The committed state of a machine, as the queries of this node's code see it. */
import { describeAsyncValue } from '@synod/core/toolkit';
import { copyPlain, PlainDataError } from '../state/plain-data.js';
import { type ReadListener, Transaction } from '../state/transaction.js';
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

  /** @throws PlainDataError when the initial state is not plain data. */
  constructor(machine: Machine<unknown, unknown>, committed = new ReplicatedMachine()) {
    copyPlain(machine.initial, 'initial');
    this.versions = new Versions(machine);
    this.committed = committed;
  }

  /** Version of the machine whose handlers run. */
  get version(): number {
    return this.committed.root.version || this.versions.newest.number;
  }

  /** Identifies the last restore or recovery; 0 if there was none. */
  get epoch(): number {
    return this.committed.root.epoch ?? 0;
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
    onRead?.(this.committed.root, this.version === this.versions.newest.number ? 'state' : undefined);
    const transaction = new Transaction(undefined, onRead);
    try {
      const value = transaction.run(this.#newestState(), select);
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

  #newestState(): Record<string, unknown> {
    const { state, index } = this.committed.root;
    const { number } = this.versions.newest;
    if (this.version === number) this.#preview = undefined;
    else if (this.#preview?.of !== state || this.#preview.index !== index)
      this.#preview = { of: state, index, state: this.versions.migrate(state, this.version, number) };
    return this.#preview?.state ?? state;
  }
}
