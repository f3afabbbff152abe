/** Random changes of plain data, the same for the same seed. They work on native data and on the proxies of a transaction. */
import type { Random } from '@synod/core';

type Data = Record<string, unknown> | Map<unknown, unknown> | Set<unknown> | unknown[];

const isData = (value: unknown): value is Data =>
  typeof value === 'object' && value !== null && !(value instanceof Date) && !(value instanceof Uint8Array);

/** Creates a state with containers of each type. */
export function newState(): Record<string, Data> {
  return {
    object: { b: 1, a: { x: 1 }, 7: 'seven' },
    map: new Map<unknown, unknown>([
      ['one', { n: 1 }],
      [2, [1, 2]],
      ['three', new Map([['deep', true]])],
    ]),
    set: new Set([3, 1, 'two']),
    list: [{ id: 5 }, 4, { id: 3, tags: ['x'] }, 'last'],
  };
}

/** Changes a state, and returns what was read on the way. */
export function changeRandomly(state: Record<string, Data>, random: Random, steps: number): unknown[] {
  const seen: unknown[] = [];
  /** The containers that were stored. The handler's own references to them keep working. */
  const stored: Data[] = [];
  for (let step = 0; step < steps; step++) {
    if (stored.length > 0 && random.chance(0.25)) {
      seen.push(change(pick(random, stored), newValue(random), random));
      continue;
    }
    if (random.chance(0.15)) {
      const [name, old] = pick(random, Object.entries(state));
      state[name] = filtered(old, random);
    }
    const top = pick(random, Object.values(state));
    const target = random.chance(0.5) ? top : someData(random, top);
    // Only records are moved, and only to the top, so that nothing comes to contain itself.
    const moved = random.chance(0.2) ? someData(random, pick(random, Object.values(state))) : undefined;
    const isMovable = moved !== undefined && !Object.values(state).includes(moved) && target === top;
    const value = isMovable ? moved : newValue(random);
    if (isData(value)) stored.push(value);
    seen.push(change(target, value, random));
  }
  return seen;
}

/** Returns a copy with most of the members. Some of them are such copies too. */
function filtered(data: Data, random: Random): Data {
  if (data instanceof Set) return new Set([...data].filter(() => random.chance(0.9)));
  const entries = (data instanceof Map ? [...data] : Object.entries(data))
    .filter(() => random.chance(0.9))
    .map(([key, part]) => [key, isData(part) && random.chance(0.3) ? filtered(part, random) : part] as const);
  if (Array.isArray(data)) return entries.map(([, part]) => part);
  return data instanceof Map ? new Map(entries) : Object.fromEntries(entries);
}

function change(target: Data, value: unknown, random: Random): unknown {
  const key = pick(random, ['a', 'b', 'one', 'three', '7', '2']);
  if (Array.isArray(target)) return changeList(target, value, random);
  if (target instanceof Set) return changeSet(target, key, random);
  if (target instanceof Map) return changeMap(target, key, value, random);
  const action = random.integer(0, 5);
  if (action === 0) delete target[key];
  else if (action === 1) return Object.keys(target).join();
  else if (action === 2) return `${key in target} ${typeof target[key]}`;
  else target[key] = value;
  return undefined;
}

function changeMap(target: Map<unknown, unknown>, key: string, value: unknown, random: Random): unknown {
  const action = random.integer(0, 7);
  if (action === 0) return target.delete(key);
  if (action === 1) return [...target.keys(), target.size].join();
  if (action === 2) {
    target.delete(key);
    target.set(key, value);
    return target.has(key);
  }
  if (action === 3) {
    for (const name of target.keys()) if (random.chance(0.3)) target.delete(name);
    return target.size;
  }
  if (action === 4 && random.chance(0.2)) target.clear();
  else target.set(key, value);
  return undefined;
}

function changeSet(target: Set<unknown>, key: string, random: Random): unknown {
  const action = random.integer(0, 4);
  if (action === 0) return target.delete(key);
  if (action === 1) return [...target].join();
  target.add(random.chance(0.5) ? key : random.integer(0, 5));
  return target.size;
}

function changeList(target: unknown[], value: unknown, random: Random): unknown {
  const position = random.integer(0, 6);
  const name = (element: unknown) => (isData(element) ? 'data' : String(element));
  const actions: readonly (() => unknown)[] = [
    () => target.push(value),
    () => name(target.pop()),
    () => name(target.shift()),
    () => target.unshift(value, 0),
    () => target.splice(position, 2, value).map(name).join(),
    () => target.splice(0, position).map(name).join(),
    () =>
      target
        .splice(-position, position >> 1)
        .map(name)
        .join(),
    () => {
      target.length = Math.max(0, target.length - position);
    },
    () => target.reverse().length,
    () =>
      target
        .sort((left, right) => (name(left) < name(right) ? -1 : 1))
        .map(name)
        .join(),
    () => {
      if (position < target.length) target[position] = value;
      return target.indexOf(value);
    },
    () => target.filter((element) => !isData(element)).join(),
  ];
  return pick(random, actions)();
}

function newValue(random: Random): unknown {
  const values = [
    1.5,
    'text',
    null,
    undefined,
    10n ** 30n,
    { fresh: true },
    {},
    [],
    new Set(['a']),
    [1, { two: 2 }],
    new Map([['k', { v: 1 }]]),
  ];
  return pick(random, values);
}

/** Walks down from a container. */
function someData(random: Random, from: Data): Data {
  const values = Array.isArray(from) || from instanceof Map ? [...from.values()] : Object.values(from);
  const inside = values.filter(isData);
  if (inside.length === 0) return from;
  const next = pick(random, inside);
  return random.chance(0.5) ? next : someData(random, next);
}

function pick<Value>(random: Random, values: readonly Value[]): Value {
  const value = values[random.integer(0, values.length)];
  return value as Value;
}

/** Describes data as text, with the order of all keys. */
export function describeData(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(describeData).join()}]`;
  if (value instanceof Map)
    return `Map(${[...value].map(([key, part]) => `${typeof key} ${String(key)}:${describeData(part)}`).join()})`;
  if (value instanceof Set) return `Set(${[...value].map(describeData).join()})`;
  if (value instanceof Date) return `Date(${value.getTime()})`;
  if (value instanceof Uint8Array) return `${value.constructor.name}(${value.join()})`;
  if (typeof value === 'object' && value !== null)
    return `{${Object.entries(value)
      .map(([key, part]) => `${key}:${describeData(part)}`)
      .join()}}`;
  return `${typeof value} ${Object.is(value, -0) ? '-0' : String(value)}`;
}
