/**
 * Simulated tasks that write, read, watch and mirror keys. They compare what they see with `history`, the simulator's
 * record of every change that the store has applied.
 */
import { freshMs, type Stage, type Version } from '@synod/simulator/internal/applications';
import { pick } from '@synod/testing/simulation';
import type { Changes, Client, Mirror } from 'synod';
import type { Tasks } from './tasks.js';
import type { Writes } from './writes.js';

/** A value that a task writes. */
export interface Written {
  /** A number that identifies the write within the run. */
  readonly write: number;
  /** Set by an update: the `count` of the previous value plus one. */
  readonly count?: number;
  /** Set by a write that requires a lock: the fencing token of that lock. */
  readonly token?: number;
}

const prefix = 'data/';
const names = ['a', 'b', 'c'];
/** A watch or mirror counts as up to date if it lags behind by less than this many milliseconds. */
const deliveryMs = 1000;

/** Checks every write of the tasks when the first replica applies it. */
export function checkWrites({ deployment: { history, world } }: Stage, writes: Writes): void {
  history.listeners.push(({ key, value, revision }, previous) => {
    if (!value?.startsWith('{"write"')) return;
    const { write, count, token }: Written = JSON.parse(value);
    writes.applied(write, revision);
    if (count !== undefined && count !== (JSON.parse(previous?.value ?? '{}').count ?? 0) + 1)
      world.fail('writes', `an update of ${key} replaces ${previous?.value} by ${value}`);
    if (token !== undefined && !history.holds(token))
      world.fail('fencing', `${key} is written under the token ${token}, whose lock is gone`);
  });
}

/** Writes, updates, deletes and reads a few keys. */
export function useKeys(tasks: Tasks, client: Client, writes: Writes): void {
  const { history } = tasks.stage.deployment;
  const keys = client.keys<Written>(prefix);
  const isServed = tasks.duty('a write succeeds');
  const read = async (name: string) => {
    const earliest = history.versionAt(prefix + name, history.revision);
    const { value: entry, error } = await tasks.call('get', (limits) => keys.get(name, limits));
    const isCurrent = entry
      ? entry.modRevision >= (earliest?.revision ?? 0)
      : earliest?.value === undefined || history.versionAt(prefix + name, history.revision) !== earliest;
    if (error === undefined && !isCurrent)
      tasks.fail(
        'freshness',
        `get of ${name} misses revision ${earliest?.revision}, which was applied before`,
      );
  };
  tasks.repeat(500, async () => {
    const name = pick(tasks.random, names);
    const write = writes.next();
    const kind = pick(tasks.random, ['get', 'put', 'put', 'txn', 'update', 'update', 'delete'] as const);
    if (kind === 'get') return await read(name);
    if (kind === 'delete') return await tasks.call(kind, (limits) => keys.delete(name, limits));
    const outcome = await tasks.call(kind, async (limits) => {
      if (kind === 'put') return await keys.put(name, { write }, limits);
      if (kind === 'update')
        return (await keys.update('count', (old) => ({ write, count: (old?.count ?? 0) + 1 }), limits))
          .modRevision;
      return (await client.txn({ write: names.map((each) => keys.putting(each, { write })) }, limits))
        .revision;
    });
    writes.answered(write, outcome);
    if (outcome.error === undefined) isServed();
    return undefined;
  });
}

/** Watches the keys. Every revision must arrive once and in order, unless the store has discarded it. */
export function watchKeys(tasks: Tasks, client: Client): void {
  const { history } = tasks.stage.deployment;
  const isCurrent = tasks.duty('its watch is up to date');
  let position: number | undefined;
  const check = ({ revision, changes }: Changes<Written>) => {
    const expected = history.nextChanges(prefix, position ?? 0);
    const seen = changes.map((change) => [
      revision,
      prefix + change.key,
      change.type === 'put' && JSON.stringify(change.value),
    ]);
    if (String(seen) !== String(expected.map((each) => [each.revision, each.key, each.value ?? false])))
      tasks.fail(
        'freshness',
        `after revision ${position}, a watch reports ${revision} instead of ${expected[0]?.revision}`,
      );
    position = revision;
  };
  tasks.repeat(200, async () => {
    position = Math.max(1, history.revision - tasks.random.integer(0, 5));
    try {
      for await (const changes of client.keys<Written>(prefix).watch({ from: position + 1 })) check(changes);
      if (!tasks.signal.aborted) tasks.fail('documented behaviour', 'a watch ends without an error');
    } catch (error) {
      tasks.stage.deployment.world.reach('watch compacted');
      if (Object(error).code !== 'COMPACTED' || history.compactedRevision <= position)
        tasks.gaveUp(`a watch at revision ${position} gives up`, error);
    }
  });
  tasks.repeat(
    500,
    () =>
      position !== undefined &&
      ageOf(tasks, history.nextChanges(prefix, position)) < deliveryMs &&
      isCurrent(),
  );
}

/**
 * Keeps a mirror (a local copy) of the keys. It must match the store at `mirror.revision`. If it lags behind by more
 * than `freshMs`, `isConnected` must be false. That time starts again after a pause of the process.
 */
export function mirrorKeys(tasks: Tasks, client: Client): void {
  const { history } = tasks.stage.deployment;
  const isCurrent = tasks.duty('its mirror is up to date');
  let mirror: Mirror<Written> | undefined;
  let revision = 0;
  let openedMs = 0;
  tasks.repeat(300, async () => {
    if (mirror === undefined) {
      mirror = (await tasks.call('mirror', (limits) => client.keys<Written>(prefix).mirror(limits))).value;
      openedMs = tasks.nowMs;
      return;
    }
    if (mirror.revision < revision) tasks.fail('freshness', `a mirror goes back from revision ${revision}`);
    revision = mirror.revision;
    for (const name of [...names, 'count'])
      if (JSON.stringify(mirror.current.get(name)) !== history.versionAt(prefix + name, revision)?.value)
        tasks.fail('freshness', `the key ${name} of a mirror differs from that of its revision ${revision}`);
    const ageMs = ageOf(tasks, history.nextChanges(prefix, revision));
    const runningMs = tasks.nowMs - Math.max(openedMs, tasks.process.host.pausedUntilMs);
    if (!mirror.isConnected) tasks.process.toldMs = tasks.nowMs;
    else if (ageMs < deliveryMs) isCurrent();
    else if (Math.min(ageMs, runningMs) > freshMs)
      tasks.fail(
        'freshness',
        `a mirror is ${Math.round(ageMs)} ms out of date, and says that it is connected`,
      );
  });
}

/** Returns the age of the oldest of the given changes in milliseconds, or 0 if there are none. */
function ageOf({ nowMs }: Tasks, [first]: readonly Version[]): number {
  return nowMs - (first?.atMs ?? nowMs);
}
