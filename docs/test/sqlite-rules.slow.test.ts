/** The machine of the guide "Replicate SQLite" without a node: its transactions, and the rules that it enforces. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';

afterEach(cleanUp);

const recipe = await import(new URL('../examples/sqlite-machine.js', import.meta.url).href);

type Statement = string | readonly unknown[];

const shows = `
  CREATE TABLE shows (id INTEGER PRIMARY KEY AUTOINCREMENT, title TEXT, at DEFAULT CURRENT_TIMESTAMP);
  CREATE TABLE tickets (seat TEXT, show INTEGER REFERENCES shows ON DELETE CASCADE);
  CREATE VIRTUAL TABLE reviews USING fts5(text);
  INSERT INTO shows VALUES (1, 'Matinee', 'noon');
  INSERT INTO tickets VALUES ('A1', 1)`;
const sell = "INSERT INTO tickets VALUES ('A2', 1)";

/** Opens a machine on an imported database. */
async function openMachine(imported = shows) {
  const file = join(await temporaryDirectory('sqlite'), 'state.db');
  {
    using db = new DatabaseSync(file, { enableForeignKeyConstraints: false });
    db.exec(`PRAGMA application_id = ${recipe.applicationId}; ${imported}`);
  }
  const machine = new recipe.SqliteMachine(file);
  onTestFinished(() => machine.close());
  const node = {
    retry: (call: () => unknown) => call(),
    submit: (command: Uint8Array) => machine.apply(1, command),
    read: (query: () => unknown) => query(),
  };
  const execute = (id: string, statements: readonly Statement[], options = {}) =>
    recipe.execute(
      node,
      machine,
      id,
      statements.map((each) => (typeof each === 'string' ? [each] : each)),
      options,
    );
  return {
    file,
    machine,
    execute,
    run: (...statements: Statement[]) => execute(crypto.randomUUID(), statements),
    rebuild: (...statements: Statement[]) => execute(crypto.randomUUID(), statements, { isRebuild: true }),
    seats: () => machine.query('SELECT seat FROM tickets').flatMap(Object.values),
  };
}

describe('a transaction', () => {
  it('is executed once for each id, until the machine is cleared', async () => {
    const { machine, execute } = await openMachine('');
    const create = 'CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, at)';
    const insert = ['INSERT INTO t (at) VALUES (?) RETURNING id', 'noon'];
    for (const _start of [1, 2]) {
      expect(machine.keptState.isEmpty()).toBe(true);
      expect(await execute('a', [create, insert])).toEqual({ rows: [{ id: 1 }] });
      expect(await execute('a', [insert])).toEqual({ rows: [{ id: 1 }] });
      expect(machine.keptState.isEmpty()).toBe(false);
      machine.keptState.clear();
    }
  });

  it('is the only way to write', async () => {
    const { file, machine } = await openMachine();
    expect(() => machine.query('DELETE FROM tickets')).toThrow(/readonly/);
    expect(() => new recipe.SqliteMachine(file)).toThrow(/locked/);
  });

  it.each<[Statement, RegExp]>([
    ["INSERT INTO shows VALUES (1, '', '')", /UNIQUE/],
    ["INSERT OR ROLLBACK INTO shows VALUES (1, '', '')", /UNIQUE/],
    ["INSERT INTO tickets VALUES ('A3', 2)", /FOREIGN KEY/],
    ['INSERT INTO', /incomplete/],
    [['SELECT ?, ?', 1, {}], /cannot be bound/],
    ['INSERT INTO shows DEFAULT VALUES', /current_timestamp\(\) can differ.*parameter/],
    ['CREATE INDEX days ON tickets (date(seat)) WHERE 0', /date\(\) can differ/],
    ["SELECT x'01'", /a result must.*hex\(\)/],
    ['SELECT 1e999', /a result must/],
    [['SELECT ?', undefined], /a parameter must/],
    [['SELECT ?', Number.POSITIVE_INFINITY], /a parameter must/],
    [['SELECT ?', new Date(0)], /a parameter must/],
    [['SELECT ?', 1n], /a parameter must/],
    [['SELECT :bytes', { bytes: new Uint8Array() }], /a parameter must/],
    ['DELETE FROM replicated_results', /only the machine may change/],
    ['ALTER TABLE Replicated_Results RENAME TO mine', /only the machine may change/],
    ['CREATE UNIQUE INDEX once ON replicated_results (result)', /only the machine may change/],
  ])('is rolled back after %s', async (wrong, error) => {
    const { run, seats } = await openMachine();
    expect(await run(sell, wrong)).toEqual({ error: expect.stringMatching(error) });
    expect(seats()).toEqual(['A1']);
  });

  it.each([
    "INSERT INTO titles (titles, rowid, title) VALUES ('delete', 1, 'Matinee')",
    "SELECT * FROM titles('Gala')",
    "INSERT INTO titles (titles, rank) VALUES ('integrity-check', 1)",
  ])('is rolled back if a full-text index does not match its table: %s', async (wrong) => {
    const { run, seats } = await openMachine();
    await run('CREATE VIRTUAL TABLE titles USING fts5(title, content = shows)');
    const steps = [sell, "INSERT INTO titles (rowid, title) VALUES (2, 'Gala')", wrong, wrong];
    expect(await run(...steps)).toEqual({ error: expect.stringMatching(/malformed|fts5/) });
    expect(seats()).toEqual(['A1']);
    await run("INSERT INTO titles (titles) VALUES ('rebuild')");
    expect(await run("SELECT * FROM titles('Matinee')", wrong)).toEqual({ rows: [] });
  });

  it('can change tables, use FTS5 and R-trees, and read with pragmas', async () => {
    const { run } = await openMachine();
    for (const statement of [
      `${sell};\n`,
      'ALTER TABLE tickets ADD COLUMN cents INTEGER DEFAULT 1 CHECK (cents > 0)',
      "SELECT ';' -- a semicolon; in a comment",
      'ALTER TABLE tickets RENAME COLUMN cents TO price',
      'ALTER TABLE tickets DROP COLUMN price',
      'CREATE TRIGGER sold AFTER INSERT ON tickets BEGIN INSERT INTO reviews VALUES (new.seat); END;',
      'CREATE VIRTUAL TABLE places USING rtree(id, low, high)',
      'INSERT INTO places VALUES (1, 2, 3)',
      'ALTER TABLE places RENAME TO halls',
      sell,
      'ANALYZE',
      'REINDEX',
      'PRAGMA user_version',
      'PRAGMA foreign_key_check',
      'SELECT columns.name FROM sqlite_schema AS tables, pragma_table_info(tables.name) AS columns',
    ])
      expect(await run(statement), statement).toEqual({ rows: expect.any(Array) });
    const search = 'SELECT text, hex(unhex(:bytes)) AS bytes FROM reviews WHERE reviews MATCH :word';
    expect(await run([search, { word: 'A2', bytes: 'FF' }])).toEqual({ rows: [{ text: 'A2', bytes: 'FF' }] });
  });
});

it.each<readonly [string, RegExp]>([
  ['SELECT 1; DELETE FROM tickets', /after a semicolon.*string of its own/],
  ['SELECT 1; -- a comment', /after a semicolon/],
  ...['BEGIN', 'COMMIT', 'END', 'ROLLBACK', 'SAVEPOINT a'].map(
    (sql) => [sql, /transaction control.*one call/] as const,
  ),
  ["ATTACH ':memory:' AS other", /ATTACH is refused.*keep all tables/],
  ['CREATE TEMP TABLE t (a)', /temporary objects.*ordinary table/],
  ['CREATE TABLE Temp.t (a)', /temporary objects/],
  ['CREATE TEMP VIEW v AS SELECT 1', /temporary objects/],
  ['CREATE TRIGGER temp.t AFTER INSERT ON tickets BEGIN SELECT 1; END', /temporary objects/],
  ['CREATE VIRTUAL TABLE temp.t USING fts5(a)', /temporary objects/],
  ['PRAGMA ignore_check_constraints = ON', /PRAGMA ignore_check_constraints is refused.*remove it/],
  ['PRAGMA main.query_only(0)', /PRAGMA query_only is refused/],
  ['PRAGMA application_id = 1', /PRAGMA application_id is refused/],
  ['PRAGMA WAL_CHECKPOINT', /PRAGMA WAL_CHECKPOINT is refused/],
  ['PRAGMA optimize', /PRAGMA optimize is refused/],
  ['SELECT file FROM pragma_database_list', /PRAGMA database_list is refused/],
  ['DROP TABLE shows', /only a rebuild may use DROP TABLE.*rebuild: \[/],
  ['DROP TABLE reviews', /only a rebuild may use DROP TABLE/],
  ['SELECT RANDOM()', /random\(\) can differ.*parameter/],
  ["SELECT datetime('now')", /datetime\(\) can differ/],
])('%s is refused with its rule, in a transaction and in a query', async (sql, rule) => {
  const { machine, run, seats } = await openMachine();
  expect(await run(sell, sql)).toEqual({ error: expect.stringMatching(rule) });
  expect(() => machine.query(sql)).toThrow(rule);
  await run(sell);
  expect(seats()).toEqual(['A1', 'A2']);
});

describe('the largest key', () => {
  const largest = '9223372036854775807';
  const tables = `${shows};
    CREATE TABLE "the ""guests" (id INTEGER PRIMARY KEY);
    CREATE TABLE codes (id INTEGER PRIMARY KEY) WITHOUT ROWID;
    CREATE TABLE notes (id INTEGER PRIMARY KEY, _ROWID_);
    CREATE TABLE labels (id INTEGER PRIMARY KEY, RowId, oid AS (1));
    CREATE VIEW arrivals AS SELECT 1 AS id;
    CREATE TRIGGER arrive INSTEAD OF INSERT ON arrivals BEGIN INSERT INTO "the ""guests" VALUES (new.id); END;
    CREATE VIRTUAL TABLE titles USING fts5(title, content = shows);
    CREATE VIRTUAL TABLE places USING rtree(id, low, high)`;

  it.each([
    'INSERT INTO "THE ""GUESTS" VALUES (?)',
    'INSERT INTO "the ""guests" VALUES (? - 1), (NULL), (NULL)',
    'INSERT INTO arrivals VALUES (?)',
    'INSERT INTO notes VALUES (?, 1)',
    'INSERT INTO labels VALUES (?, 1)',
    'UPDATE tickets SET rowid = ? WHERE rowid = 1',
    "INSERT INTO shows VALUES (?, '', '')",
    "INSERT INTO shows VALUES (?, '', ''), (NULL, '', '')",
    "INSERT INTO reviews (rowid, text) VALUES (?, '')",
    "INSERT INTO titles (rowid, title) VALUES (CAST(? AS INTEGER), '')",
    'INSERT INTO places VALUES (?, 1, 2)',
  ])('is refused in %s', async (sql) => {
    const { run, seats } = await openMachine(tables);
    // SQLite names the inner tables of a virtual table to the authorizer only the first time.
    for (const _time of [1, 2])
      expect(await run(sell, [sql, largest])).toEqual({
        error: expect.stringContaining(`the key ${largest}`),
      });
    expect(seats()).toEqual(['A1']);
    expect(await run("INSERT INTO shows VALUES (NULL, '', '') RETURNING id")).toEqual({ rows: [{ id: 2 }] });
  });

  it('is allowed in a table that generates no keys', async () => {
    const { run } = await openMachine(tables);
    expect(await run(['INSERT INTO codes VALUES (?)', largest])).toEqual({ rows: [] });
  });

  it('is allowed in a column that is only named like the rowid', async () => {
    const { run } = await openMachine(tables);
    expect(await run(['INSERT INTO notes VALUES (1, CAST(? AS INTEGER))', largest])).toEqual({ rows: [] });
  });

  it('cannot be hidden by columns with all names of the rowid', async () => {
    const { run, rebuild } = await openMachine(tables);
    const insert = 'INSERT INTO t (id) VALUES (NULL)';
    await run('CREATE TABLE t (id INTEGER PRIMARY KEY, rowid, oid, _rowid_)');
    expect(await run(insert)).toEqual({ error: expect.stringContaining('rebuild it without one') });
    const steps = [
      'CREATE TABLE next (id INTEGER PRIMARY KEY, rowid, oid, other)',
      'INSERT INTO next SELECT * FROM t',
      'DROP TABLE t',
      'ALTER TABLE next RENAME TO t',
    ];
    expect(await rebuild(...steps, insert)).toEqual({ rows: [] });
  });

  it('is refused in a table that has just replaced one without rowids', async () => {
    const { rebuild } = await openMachine(tables);
    const steps = [
      'INSERT INTO codes VALUES (1)',
      'DROP TABLE codes',
      'CREATE TABLE codes (id INTEGER PRIMARY KEY)',
    ];
    expect(await rebuild(...steps, ['INSERT INTO codes VALUES (?)', largest])).toEqual({
      error: expect.stringContaining(`the key ${largest}`),
    });
  });

  it('of an imported table refuses its inserts until the key is corrected', async () => {
    const { run } = await openMachine(
      `${shows}; UPDATE tickets SET rowid = ${largest}; UPDATE sqlite_sequence SET seq = ${largest}`,
    );
    for (const [insert, correction] of [
      [sell, 'UPDATE tickets SET rowid = 1'],
      ["INSERT INTO shows VALUES (NULL, '', '')", 'UPDATE sqlite_sequence SET seq = 1'],
    ] as const) {
      expect(await run(insert)).toEqual({ error: expect.stringContaining(`the key ${largest}`) });
      expect(await run(correction, insert)).toEqual({ rows: [] });
    }
  });
});

it.each(['id', 'result'])('a foreign key to the %s of a result does not stop the node', async (column) => {
  const { execute, run } = await openMachine(`
    CREATE TABLE replicated_results (number INTEGER PRIMARY KEY, id TEXT UNIQUE, result TEXT);
    INSERT INTO replicated_results VALUES (2, 'old', 'old'), (100000, 'recent', '{}')`);
  const create = `CREATE TABLE audit (of REFERENCES replicated_results (${column}))`;
  expect(await execute('a', [create])).toEqual({ rows: [] });
  // The result of this transaction replaces the old one.
  await run("INSERT INTO audit VALUES ('old')");
  expect(await run('SELECT min(number) AS first FROM replicated_results')).toEqual({
    rows: [{ first: 100_000 }],
  });
});

describe('a fault of the disk stops the node', () => {
  it('if the disk is full, which only a commit can notice', async () => {
    const { file, run } = await openMachine();
    await run(sell);
    const { size } = statSync(`${file}-wal`);
    const { exec } = DatabaseSync.prototype;
    using _disk = vi.spyOn(DatabaseSync.prototype, 'exec').mockImplementation(function (
      this: DatabaseSync,
      sql,
    ) {
      if (sql === 'COMMIT') throw Object.assign(new Error('database or disk is full'), { errcode: 13 });
      exec.call(this, sql);
    });
    await expect(run('INSERT INTO tickets (seat) VALUES (zeroblob(10000000))')).rejects.toThrow(/full/);
    expect(statSync(`${file}-wal`).size).toBe(size);
  });

  it('if a page is damaged', async () => {
    const { file, machine, run } = await openMachine(
      `${shows}; CREATE VIRTUAL TABLE t USING fts5(title, content = shows)`,
    );
    const [{ rootpage }] = machine.query("SELECT rootpage FROM sqlite_schema WHERE name = 'tickets'");
    const restoring = machine.restore();
    restoring.write(readFileSync(file).fill(0xff, 4096 * (rootpage - 1), 4096 * rootpage));
    restoring.finish();
    await expect(run(sell)).rejects.toMatchObject({ errcode: 11 });
  });

  it('if an index is damaged that no statement can make wrong', async () => {
    const { file, machine, run } = await openMachine(
      `${shows}; CREATE VIRTUAL TABLE places USING rtree(id, low, high)`,
    );
    const [{ rootpage }] = machine.query("SELECT rootpage FROM sqlite_schema WHERE name = 'places_node'");
    const restoring = machine.restore();
    // The end of the page holds the root of the R-tree.
    const [{ bytes }] = machine.query('SELECT length(data) AS bytes FROM places_node');
    restoring.write(readFileSync(file).fill(0xff, 4096 * rootpage - bytes, 4096 * rootpage));
    restoring.finish();
    await expect(run('INSERT INTO places VALUES (1, 2, 3)')).rejects.toMatchObject({ errcode: 267 });
  });
});

describe('a rebuild', () => {
  const steps = [
    'CREATE TABLE next (id INTEGER PRIMARY KEY, title TEXT NOT NULL)',
    'INSERT INTO next SELECT id, title FROM shows',
    'DROP TABLE shows',
    'ALTER TABLE next RENAME TO shows',
  ];

  it('keeps the rows that refer to its table, and later deletions cascade again', async () => {
    const { run, rebuild, seats } = await openMachine();
    expect(await rebuild(...steps, 'DROP TABLE reviews')).toEqual({ rows: [] });
    expect(seats()).toEqual(['A1']);
    await run('DELETE FROM shows');
    expect(seats()).toEqual([]);
  });

  it.each([
    ['copied rows', ['INSERT INTO next SELECT id FROM shows']],
    ['no rows', []],
  ])('keeps the counter of AUTOINCREMENT in a table with %s and a view', async (_, copy) => {
    const { rebuild } = await openMachine(`${shows};
      INSERT INTO shows (id) VALUES (7);
      DELETE FROM shows WHERE id = 7;
      DELETE FROM tickets;
      CREATE VIEW ids AS SELECT id FROM shows`);
    const result = await rebuild(
      'DROP VIEW ids',
      'CREATE TABLE next (id INTEGER PRIMARY KEY AUTOINCREMENT)',
      ...copy,
      'DROP TABLE shows',
      'ALTER TABLE next RENAME TO shows',
      'CREATE VIEW ids AS SELECT id FROM shows',
      'INSERT INTO shows DEFAULT VALUES',
      'SELECT max(id) AS id FROM ids',
    );
    expect(result).toEqual({ rows: [{ id: 8 }] });
  });

  it.each([
    ['DROP TABLE shows', /rows of tickets would refer to missing rows of shows/],
    ['DELETE FROM shows', /rows of tickets would refer to missing rows of shows/],
    ['DROP TABLE replicated_results', /only the machine may change/],
    ['COMMIT', /transaction control/],
  ])('is rolled back after %s', async (sql, error) => {
    const { machine, rebuild } = await openMachine();
    expect(await rebuild(sql)).toEqual({ error: expect.stringMatching(error) });
    expect(machine.query('SELECT title FROM shows')).toEqual([{ title: 'Matinee' }]);
  });

  it('is the only transaction that an imported broken reference stops, and can correct it', async () => {
    const { run, rebuild } = await openMachine(`${shows}; INSERT INTO tickets VALUES ('B1', 7)`);
    expect(await run('ALTER TABLE tickets ADD COLUMN price')).toEqual({ rows: [] });
    expect(await rebuild(...steps)).toEqual({ error: expect.stringContaining('correct or delete them') });
    expect(await rebuild(...steps, 'DELETE FROM tickets WHERE show = 7')).toEqual({ rows: [] });
  });
});

describe('an imported database that calls date functions', () => {
  it('can be changed, and its table takes rows once the index is dropped', async () => {
    const { run } = await openMachine(`${shows}; CREATE INDEX days ON tickets (date(seat))`);
    expect(await run('ALTER TABLE shows RENAME COLUMN title TO name')).toEqual({ rows: [] });
    expect(await run(sell)).toEqual({ error: expect.stringContaining('date() can differ') });
    expect(await run('DROP INDEX days', sell)).toEqual({ rows: [] });
  });

  it('refuses only the transactions that reach the call in a trigger', async () => {
    const stamp = "UPDATE shows SET at = datetime('now') WHERE id = new.id";
    const { run } = await openMachine(
      `${shows}; CREATE TRIGGER t AFTER UPDATE ON shows WHEN new.at = old.at BEGIN ${stamp}; END`,
    );
    expect(await run("UPDATE shows SET title = 'Gala'")).toEqual({
      error: expect.stringContaining('datetime()'),
    });
    expect(await run("UPDATE shows SET title = 'Gala', at = 'night'")).toEqual({ rows: [] });
  });
});
