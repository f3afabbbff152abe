/** The versions of a machine that a node has, and the migration of the state from one to the next. */
import { SynodError } from '@synod/core';
import { describeAsyncValue } from '@synod/core/toolkit';
import { guardBuiltIns, noticeData } from '../state/built-ins.js';
import { copyPlain } from '../state/plain-data.js';
import type { Machine } from './machine.js';
import { type Handler, withoutExit } from './run-handler.js';

/** One version of a machine. */
export interface MachineVersion {
  readonly number: number;
  readonly commands: ReadonlyMap<string, Handler>;
  readonly timers: ReadonlyMap<string, Handler>;
  readonly machine: Machine<unknown, unknown>;
}

/** All versions that a node has, oldest first. */
export class Versions {
  readonly newest: MachineVersion;
  readonly #versions: readonly MachineVersion[];

  constructor(machine: Machine<unknown, unknown>) {
    this.newest = versionOf(machine);
    const versions = [this.newest];
    for (let older = machine.previous; older !== undefined; older = older.previous)
      versions.unshift(versionOf(older));
    this.#versions = versions;
  }

  /**
   * Returns a version. For 0, the version of a state that has not begun, it is the newest.
   *
   * @throws SynodError `VERSION_MISSING` when this node does not have it. That stops the node.
   */
  get(number: number): MachineVersion {
    const version = number === 0 ? this.newest : this.#versions.find((each) => each.number === number);
    if (version !== undefined) return version;
    const numbers = this.#versions.map((each) => each.number).join(', ');
    const remedy =
      number > this.newest.number ? 'the newer code' : `the machine of version ${number} as "previous"`;
    const message = `the state was written by version ${number} of the machine, but this node has only ${numbers}: start the node with ${remedy}`;
    throw new SynodError({ code: 'VERSION_MISSING', message });
  }

  /**
   * Migrates a state from one version to another, applying the migration of each intermediate version in turn.
   *
   * @returns The new state, which shares no objects with the old one.
   * @throws whatever the user's function throws.
   */
  migrate(state: unknown, from: number, to: number): Record<string, unknown> {
    this.get(from);
    let migrated = copyPlain(state, 'the state') as Record<string, unknown>;
    for (const { number, machine } of this.#versions) {
      if (number <= from || number > to) continue;
      const { initial, migrate = (old: object) => ({ ...(initial as object), ...old }) } = machine;
      const run = () => guardBuiltIns(() => migrate(noticeData(migrated) as never));
      const next: unknown = withoutExit(() => 'migrate', run);
      if (
        typeof next !== 'object' ||
        next === null ||
        Symbol.iterator in next ||
        describeAsyncValue(next) !== undefined
      )
        throw new SynodError({
          code: 'MIGRATION_FAILED',
          message: `migrate of version ${number} did not return a plain object: it must return the new state`,
        });
      migrated = copyPlain(next, `the state of version ${number}`) as Record<string, unknown>;
    }
    return migrated;
  }
}

function versionOf(machine: Machine<unknown, unknown>): MachineVersion {
  const { version: number, commands, timers } = machine;
  return { number, commands: handlersOf(commands), timers: handlersOf(timers), machine };
}

function handlersOf(functions: unknown): ReadonlyMap<string, Handler> {
  const entries = Object.entries(functions as Readonly<Record<string, Handler>>);
  return new Map(entries.map(([name, handler]) => [name, handler.bind(functions)]));
}
