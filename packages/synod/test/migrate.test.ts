/** What a migration changes, and which queries an upgraded node answers before the migration has run. */
import { describe, expect, it } from 'vitest';
import { type Machine, type MachineDefinition, machine } from '../src/index.js';
import { MachineState, OldFormError } from '../src/machine/machine-state.js';
import { Versions } from '../src/machine/versions.js';
import { replicas } from './support/replicas.js';

const initial = {
  name: 'shop',
  price: 3,
  users: new Map(Array.from({ length: 1000 }, (_, id) => [id, { role: 'member', isOwner: id === 700 }])),
};
type State = Partial<typeof initial> & { total?: number };
type Query = (state: State) => unknown;
type Change = Partial<
  Pick<MachineDefinition<State, never, never, State>, 'initial' | 'migrate' | 'migrateAll'>
>;

const first = machine({ initial: initial as State, commands: {} });
const after = (previous: Machine<State, unknown>, change: Change) =>
  machine({ previous, initial: initial as State, commands: {}, ...change });
const { committed } = replicas(first).state;
const migrated = (next: Machine<State, unknown>) =>
  new Versions(next).migrate(committed.root.state, 1, next.version);

const { price: _, ...withoutPrice } = initial;
const promote = ({ users = initial.users }: State) => {
  for (const user of users.values()) if (user.isOwner) user.role = 'owner';
  return users;
};

describe('a query before the activation', () => {
  const queries = {
    nothing: () => true,
    name: ({ name }) => name,
    price: ({ price }) => price,
    hasPrice: (state) => 'price' in state,
    total: ({ total }) => total ?? 0,
    owners: ({ users }) => [...(users?.values() ?? [])].filter(({ role }) => role === 'owner').length,
    keys: (state) => Object.keys(state),
    all: (state) => state,
  } satisfies Record<string, Query>;
  const allReads = 'name price hasPrice total owners keys all';

  /** Returns the names of the queries that wait. Checks that the others get the answer of the migrated state. */
  function waitingOn(next: Machine<State, unknown>): string {
    const state = new MachineState(next, committed);
    const waiting = Object.entries<Query>(queries).filter(([, query]) => {
      try {
        expect(state.read(query)).toEqual(query(next.previous ? migrated(next) : {}));
        return false;
      } catch (error) {
        if (error instanceof OldFormError) return true;
        throw error;
      }
    });
    return waiting.map(([name]) => name).join(' ');
  }

  it.each<[string, Change, string]>([
    ['nothing', {}, ''],
    ['a new key', { initial: { ...initial, total: 7 } }, 'total keys all'],
    ['one record of a thousand', { migrate: { users: promote } }, 'owners keys all'],
    [
      'a key, depending on another',
      { migrate: { name: (old) => `${promote(old).get(700)?.role}` } },
      'name keys all',
    ],
    [
      'a removal',
      { initial: withoutPrice, migrate: { price: () => undefined as never } },
      'price hasPrice keys all',
    ],
    ['the whole state', { migrateAll: (old) => old }, allReads],
  ])('waits only if it reads what is declared: %s', (_, change, waiting) => {
    const second = after(first, change);
    expect(waitingOn(second)).toBe(waiting);
    expect(waitingOn(after(second, { initial: second.initial }))).toBe(waiting);
  });

  it('waits on a node that replays a version which it no longer has', () => {
    expect(waitingOn(machine({ version: 2, initial: initial as State, commands: {} }))).toBe(allReads);
  });

  it('does not get the state of a version that is newer than its node', () => {
    const newer = replicas(after(first, {})).state.committed;
    expect(() => new MachineState(first, newer).read(queries.name)).toThrow(OldFormError);
  });

  it('waits instead of failing on the old form, also if it checks the version', () => {
    const state = new MachineState(after(first, { initial: { ...initial, total: 0 } }), committed);
    expect(() => state.read(({ total }: State) => total ?? expect.unreachable())).toThrow(OldFormError);
    expect(() => state.read(({ total }: State) => [total, state.version])).toThrow(OldFormError);
  });
});

describe('migrate', () => {
  it('converts, adds and removes keys, and keeps the others', () => {
    const previous = machine({ initial: { price: 3, name: 'shop', unlisted: 1, note: 'a' }, commands: {} });
    const next = machine({
      previous,
      initial: { cents: 0, name: '', isOpen: true, note: undefined as string | undefined },
      migrate: { price: () => undefined, cents: ({ price }) => 100 * price, note: () => undefined },
      commands: {},
    });
    const expected = { name: 'shop', unlisted: 1, note: undefined, cents: 300, isOpen: true };
    expect(new Versions(next).migrate(previous.initial, 1, 2)).toStrictEqual(expected);
  });

  describe('of a state that lacks a key of the previous initial', () => {
    const migrate = (change: Change, state: State = withoutPrice) =>
      new Versions(after(first, change)).migrate(state, 1, 2);

    it('fails unless the key is listed', () => {
      expect(() => migrate({})).toThrow(/lacks the key "price" .* add migrate.price/);
    });

    it('keeps it deleted, or keeps its value, if its function returns the old value', () => {
      const change: Change = { migrate: { price: (old) => old.price as number } };
      expect(migrate(change)).toStrictEqual(withoutPrice);
      expect(migrate(change, { ...initial, price: 5 }).price).toBe(5);
    });

    it('gives it the value that its function returns', () => {
      expect(migrate({ migrate: { price: (old) => old.price ?? 7 } }).price).toBe(7);
    });

    it('leaves it out if the new initial has no value for it', () => {
      expect(migrate({ initial: withoutPrice })).toStrictEqual(withoutPrice);
      expect(migrate({ initial: { ...initial, price: undefined as never } })).toStrictEqual(withoutPrice);
    });
  });

  it('gives each function the old state, whatever another has done to its copy', () => {
    const price = ({ users }: State) => Number(users?.get(700)?.role.length);
    const state: State = migrated(after(first, { migrate: { users: promote, price } }));
    expect([state.users?.get(700)?.role, state.price]).toEqual(['owner', 'member'.length]);
    expect(committed.root.state).toEqual(initial);
  });

  it.each<[string, object]>([
    ['migrate.totl names a key that neither', { migrate: { totl: () => 1 } }],
    ['migrate.users returned nothing', { migrate: { users: (old: State) => void promote(old) } }],
    ['migrate.price returned a promise', { migrate: { price: () => Promise.reject(new Error('late')) } }],
    ['migrateAll did not return a plain object', { migrateAll: () => undefined }],
  ])('fails: %s', (message, change) => {
    expect(() => migrated(after(first, change))).toThrow(message);
  });

  it.each<[RegExp, object]>([
    [/migrate is a function: .* for each top-level key .* migrateAll/, { migrate: (old: State) => old }],
    [/migrate is .* a plain object/, { migrate: new Map([['price', () => 1]]) }],
    [/migrate.price is 1/, { migrate: { price: 1 } }],
    [/migrateAll is .* a function/, { migrateAll: { price: () => 1 } }],
    [/both migrate and migrateAll/, { migrate: { price: () => 1 }, migrateAll: (old: State) => old }],
  ])('is refused: %s', (message, change) => {
    expect(() => after(first, change)).toThrow(message);
  });

  it('does not compile with a wrong type, an unknown key, or without a key whose type changes', () => {
    const previous = machine({ initial: { price: 3, name: '' }, commands: {} });
    const next = { previous, initial: { price: '', name: '' }, commands: {} };
    machine({ ...next, migrate: { price: ({ price }) => price.toFixed() } });
    // @ts-expect-error: the new price is a string.
    machine({ ...next, migrate: { price: ({ price }) => price } });
    // @ts-expect-error: no state has this key.
    machine({ ...next, migrate: { price: () => '', nam: () => '' } });
    // @ts-expect-error: the price would stay a number.
    machine({ ...next, migrate: { name: () => '' } });
  });
});
