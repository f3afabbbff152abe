/** The guide "Replicate SQLite": its servers and their files. `sqlite-rules.slow.test.ts` has the rules for statements. */
import { copyFile, mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import {
  cleanUp,
  eventually,
  reservePorts,
  runCommand,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

afterEach(cleanUp);

const example = (name: string) => fileURLToPath(new URL(`../examples/sqlite-${name}.js`, import.meta.url));
const guide = await readFile(new URL('../guide/replicate-sqlite.md', import.meta.url), 'utf8');
const ids = ['n1', 'n2', 'n3'];

interface Booking {
  readonly number: number;
  readonly seat: string;
}

async function createSite() {
  const cwd = await temporaryDirectory('sqlite');
  const first = await reservePorts(10);
  const peerOf = (id: string) => `ws://127.0.0.1:${first + Number(id.slice(1)) - 1}`;
  const httpOf = (id: string) => first + Number(id.slice(1)) + 4;
  await symlink(fileURLToPath(new URL('../node_modules', import.meta.url)), join(cwd, 'node_modules'));
  await writeFile(join(cwd, 'package.json'), '{ "type": "module" }');
  for (const name of ['machine', 'server', 'import', 'restore', 'recover'])
    await copyFile(example(name), join(cwd, `sqlite-${name}.js`));
  const run = (name: string, ...args: string[]) =>
    new Subprocess([process.execPath, `sqlite-${name}.js`, ...args], {
      cwd,
      env: { SYNOD_TOKEN: 'x'.repeat(16) },
    });
  /** Runs the block of shell commands in the guide that contains a text. */
  const followGuide = (text: string) => {
    const commands = guide.match(/(?<=```sh\n)[^`]*/g)?.find((block) => block.includes(text));
    return runCommand('sh', '-ec', `cd "$0"\n${commands ?? expect.unreachable()}`, cwd);
  };
  /** Appends migrations to those of the guide's server. */
  const addMigrations = async (...migrations: unknown[]) => {
    const source = await readFile(example('server'), 'utf8');
    const edited = source.replace(/^\];/m, () => `...${JSON.stringify(migrations)}];`);
    await writeFile(join(cwd, 'sqlite-server.js'), edited);
  };
  const peers = (members = ids) => ['--peers', members.map((id) => `${id}=${peerOf(id)}`).join()];
  const start = (id: string, args = peers()) => run('server', id, '--http', String(httpOf(id)), ...args);
  const url = (id: string) => `http://127.0.0.1:${httpOf(id)}/bookings`;
  const post = (id: string, seat: string, key: string) =>
    fetch(`${url(id)}?seat=${seat}&guest=Ann`, { method: 'POST', headers: { 'idempotency-key': key } });
  /** Books a seat. As a client should, it repeats the request with the same key at the next server. */
  const book = (seat: string, servers: readonly string[], turn = 0, key = seat) =>
    eventually(async () => {
      const response = await post(servers[turn++ % servers.length] ?? '', seat, key);
      const booking = (await response.json()) as Booking;
      expect(response.status).toBe(201);
      return booking;
    });
  const list = (id: string) =>
    eventually(async () => {
      const response = await fetch(url(id));
      expect(response.status).toBe(200);
      return (await response.json()) as Booking[];
    });
  const data = (...names: string[]) => join(cwd, 'data', 'sqlite', ...names);
  /** Returns the rows of a table in the file of a stopped server. */
  const rowsOf = (id: string, table: string) => {
    using db = new DatabaseSync(data(id, 'state.db'));
    return db.prepare(`SELECT * FROM ${table}`).all().map(Object.values);
  };
  return { cwd, data, peerOf, peers, run, followGuide, addMigrations, start, post, book, list, rowsOf };
}

it('the servers keep each booking once through kills, a snapshot and a replacement', async () => {
  const { data, peerOf, followGuide, start, post, book, list, rowsOf } = await createSite();
  const servers = new Map(ids.map((id) => [id, start(id)]));
  const server = (id: string) => servers.get(id) ?? expect.unreachable();
  const booked: Booking[] = [];
  let seats = 0;
  /** Runs a fault while four clients book seats, and then compares all servers with the answers. */
  const underLoad = async (members: readonly string[], fault: () => Promise<unknown>, padding = '') => {
    let isOver = false;
    const goal = booked.length + 10;
    const clients = [0, 1, 2, 3].map(async () => {
      while (!isOver) booked.push(await book(String(++seats), members, seats, seats + padding));
    });
    await waitFor('bookings', () => booked.length >= goal);
    await fault().finally(() => (isOver = true));
    await Promise.all(clients);
    for (const id of members) expect(await list(id)).toEqual(booked.toSorted((a, b) => a.number - b.number));
  };
  const killAndStart = async (killed: readonly string[]) => {
    await Promise.all(killed.map((id) => server(id).stop()));
    for (const id of killed) server(id).start();
    for (const id of killed) await server(id).printed('serves');
  };
  const hasSnapshot = async (id: string) =>
    (await readdir(data(id), { recursive: true })).some((name) => name.endsWith('.snapshot'));

  await underLoad(ids, async () => {
    for (const id of ids) await killAndStart([id]);
    await killAndStart(ids);
  });
  expect(await hasSnapshot('n1')).toBe(false);
  expect((await post('n2', '1', 'another key')).status).toBe(409);
  // The node has not released SQLite's lock on the file in its directory.
  expect(() => rowsOf('n1', 'bookings')).toThrow(/locked/);

  // Long keys reach the default size between two snapshots sooner.
  const snapshotted = () => waitFor('snapshots', async () => (await hasSnapshot('n1')) && hasSnapshot('n2'));
  await underLoad(ids, snapshotted, '-'.repeat(15_000));
  await underLoad(ids, () => killAndStart(ids));

  // The log of n3 is lost. Its file is the only thing left, and must stay whole.
  await server('n3').stop();
  for (const name of await readdir(data('n3')))
    if (!name.startsWith('state.db')) await rm(data('n3', name), { recursive: true });
  expect(await start('n3').ended).toMatchObject({ code: 1, stderr: expect.stringContaining('is not empty') });
  expect(rowsOf('n3', 'bookings')).toHaveLength(booked.length);
  const members = ['n1', 'n2', 'n4'];
  await underLoad(members, async () => {
    servers.set('n4', start('n4', ['--address', peerOf('n4'), '--join', peerOf('n1'), '--replaces', 'n3']));
    await server('n4').printed('serves');
  });

  // n4 has a vote now, and a server gets its database back from its own directory.
  expect(await server('n2').stop('SIGTERM')).toMatchObject({ code: 0 });
  await underLoad(['n1', 'n4'], () => killAndStart(['n4']));
  await followGuide('mkdir saved');
  server('n2').start();
  await underLoad(members, () => server('n2').printed('serves'));
}, 300_000);

/** Writes a database as another program would, and returns its bytes. */
function createDatabase(file: string, journalMode = 'DELETE') {
  {
    using db = new DatabaseSync(file);
    db.exec(`
      PRAGMA journal_mode = ${journalMode};
      CREATE TABLE bookings (number INTEGER PRIMARY KEY AUTOINCREMENT, seat TEXT UNIQUE, guest TEXT, at TEXT);
      INSERT INTO bookings (seat) VALUES ('A1')`);
  }
  return readFile(file);
}

it.each(['SIGTERM', 'SIGKILL'] as const)(
  'a database that is copied in after a trial start stays unchanged: %s',
  async (signal) => {
    const { cwd, data, start } = await createSite();
    const original = await createDatabase(join(cwd, 'old.db'));
    const trial = start('n1', []);
    await trial.printed('serves');
    await trial.stop(signal);
    await copyFile(join(cwd, 'old.db'), data('n1', 'state.db'));
    expect((await start('n1', []).ended).stderr).toContain('was not written by this machine');
    expect(await readFile(data('n1', 'state.db'))).toEqual(original);
  },
);

it.each(['clear', 'restore'])('%s keeps a database that was moved in while the machine ran', async (step) => {
  const { SqliteMachine } = await import(example('machine'));
  const directory = await temporaryDirectory('sqlite');
  const file = join(directory, 'n1.db');
  const machine = new SqliteMachine(file);
  const incoming = machine.restore();
  incoming.write(machine.snapshot()[0]);
  const original = await createDatabase(join(directory, 'old.db'));
  await rename(join(directory, 'old.db'), file);
  expect(step === 'clear' ? machine.keptState.clear : incoming.finish).toThrow(/was not written/);
  machine.close();
  expect(await readFile(file)).toEqual(original);
});

it('an existing database is imported, and is refused without the import', async () => {
  const { cwd, data, run, start, book, list } = await createSite();
  const original = await createDatabase(join(cwd, 'old.db'), 'WAL');
  expect((await run('import', 'mistyped.db').ended).stderr).toContain('ENOENT');
  await run('import', 'old.db').result();
  expect(await readFile(join(cwd, 'old.db'))).toEqual(original);
  // n1 has a snapshot, and n4 has none.
  await mkdir(data('n4'));
  for (const id of ['n1', 'n4']) {
    await copyFile(join(cwd, 'old.db'), data(id, 'state.db'));
    expect((await start(id, []).ended).stderr).toMatch(/was not written by this machine.*import it/);
    expect(await readFile(data(id, 'state.db'))).toEqual(original);
    await rm(data(id, 'state.db'));
  }
  for (const id of ids) start(id);
  await book('A2', ids);
  for (const id of ids) expect((await list(id)).map(({ seat }) => seat)).toEqual(['A1', 'A2']);
});

it('a backup is restored, and one server recovers from the loss of the other two', async () => {
  const { cwd, data, peers, run, followGuide, start, book, list } = await createSite();
  const seatsAt = async (id: string) => (await list(id)).map(({ seat }) => seat);
  const kill = (servers: readonly Subprocess[]) => Promise.all(servers.map((server) => server.stop()));

  const original = [start('n1'), start('n2')];
  const withoutBackups = start('n3');
  await book('A1', ids);
  await withoutBackups.stop();
  original.push(start('n3', [...peers(), '--backups', 'backups']));
  const backup = await eventually(async () => {
    const names = await readdir(join(cwd, 'backups'));
    return names.find((name) => name.endsWith('.backup')) ?? expect.unreachable();
  });
  await book('after the backup', ids);
  await kill(original);

  await run('restore', join('backups', backup), ...ids).result();
  await followGuide('n1-before-restore');
  for (const id of ['n2', 'n3']) {
    await rename(data(id), join(cwd, `${id}-before-restore`));
    await rename(join(cwd, 'restored', id), data(id));
  }
  const restored = ids.map((id) => start(id));
  await book('A2', ids);
  for (const id of ids) expect(await seatsAt(id)).toEqual(['A1', 'A2']);
  await kill(restored);

  await followGuide('n1-before-recovery');
  expect(await readdir(join(cwd, 'n1-before-recovery', 'n1'))).toContain('state.db');
  const members = ['n1', 'n4', 'n5'];
  for (const id of members) start(id, peers(members));
  await book('A3', members);
  for (const id of members) expect(await seatsAt(id)).toEqual(['A1', 'A2', 'A3']);
}, 120_000);

it('a migration drops a table only in a rebuild, which keeps the rows that refer to it', async () => {
  const { addMigrations, start, rowsOf } = await createSite();
  const tables = [
    'CREATE TABLE shows (id INTEGER PRIMARY KEY, title TEXT)',
    'CREATE TABLE tickets (seat TEXT, show INTEGER REFERENCES shows ON DELETE CASCADE)',
    "INSERT INTO shows VALUES (1, 'Matinee')",
    "INSERT INTO tickets VALUES ('A1', 1)",
  ];
  const [shown = ''] = /rebuild: \[\n[^\]]*/.exec(guide) ?? [];
  const rebuild = shown.match(/(?<=^ +').*(?=',$)/gm);
  await addMigrations(tables, rebuild);
  expect((await start('n1', []).ended).stderr).toMatch(/only a rebuild may use DROP TABLE.*rebuild: \[/);

  await addMigrations(
    tables,
    { rebuild },
    [],
    "INSERT INTO tickets SELECT 'A2', id FROM shows WHERE title = 'MATINEE'",
  );
  for (const _start of [1, 2]) {
    const server = start('n1', []);
    await server.printed('serves');
    await server.stop();
    expect(rowsOf('n1', 'tickets')).toEqual([
      ['A1', 1],
      ['A2', 1],
    ]);
  }
});

it("the directory of a trial run does not replace another directory's database", async () => {
  const { data, start, book, list, rowsOf } = await createSite();
  for (const seat of ['trial', 'A1']) {
    const server = start('n1', []);
    await book(seat, ['n1']);
    await server.stop();
    await rename(data('n1'), data(seat));
  }
  await rename(data('trial'), data('n1'));
  start('n1', []);
  expect(await list('n1')).toMatchObject([{ seat: 'trial' }]);
  expect(rowsOf('A1', 'bookings')).toEqual([[1, 'A1', 'Ann', expect.any(String)]]);
});

/**
 * The migrations with which the server of commit 8878bcfb wrote the fixture. Its machine had no setting `rules`, and its
 * file was beside the directory. The server booked A1 and A2, wrote a backup, booked A3, and was killed.
 */
const migrationsWithoutRules = [
  'CREATE TABLE shows (id INTEGER PRIMARY KEY, title TEXT)',
  "INSERT INTO shows VALUES (1, 'Matinee'), (2, 'Gala')",
  'CREATE TABLE next_shows (id INTEGER PRIMARY KEY, title TEXT COLLATE NOCASE)',
  'INSERT INTO next_shows SELECT * FROM shows',
  'DROP TABLE shows',
  'ALTER TABLE next_shows RENAME TO shows',
  "INSERT INTO shows VALUES (3, 'Late'); -- a comment",
];
const showsWithoutRules = [
  [1, 'Matinee'],
  [2, 'Gala'],
  [3, 'Late'],
];

async function createSiteWithoutRules() {
  const site = await createSite();
  const packed = await readFile(new URL('golden/sqlite-without-rules.json.gz', import.meta.url));
  const files: Record<string, string> = JSON.parse(gunzipSync(packed).toString()).files;
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(site.cwd, name)), { recursive: true });
    await writeFile(join(site.cwd, name), content, 'base64');
  }
  await site.addMigrations(...migrationsWithoutRules);
  return { ...site, files };
}

it('a directory that was written under other rules is refused, and its file is imported whole', async () => {
  const { cwd, data, files, run, start, book, list, rowsOf } = await createSiteWithoutRules();
  expect(await start('n1', []).ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('IDENTITY_MISMATCH'),
  });
  for (const name of ['n1.db', 'n1.db-wal'])
    expect(await readFile(data(name), 'base64')).toBe(files[`data/sqlite/${name}`]);

  await rename(data(), join(cwd, 'before-import'));
  await run('import', 'before-import/n1.db').result();
  const servers = ids.map((id) => start(id));
  expect(await book('A3', ids)).toEqual({
    number: 3,
    seat: 'A3',
    guest: 'Ann',
    at: '2027-01-09T19:47:13.437Z',
  });
  await book('A4', ids);
  for (const id of ids) expect((await list(id)).map(({ seat }) => seat)).toEqual(['A1', 'A2', 'A3', 'A4']);
  await Promise.all(servers.map((server) => server.stop()));
  for (const id of ids) expect(rowsOf(id, 'shows')).toEqual(showsWithoutRules);
});

it('a backup that was written under other rules is restored', async () => {
  const { files, run, followGuide, start, list, rowsOf } = await createSiteWithoutRules();
  await run('restore', Object.keys(files).find((name) => name.endsWith('.backup')) ?? '', 'n1').result();
  await followGuide('n1-before-restore');
  const server = start('n1', []);
  expect((await list('n1')).map(({ seat }) => seat)).toEqual(['A1', 'A2']);
  await server.stop();
  expect(rowsOf('n1', 'shows')).toEqual(showsWithoutRules);
});

it('resultsMax is changed by an import, also after a kill of a server that had fallen behind', async () => {
  const { cwd, data, run, start, book, list } = await createSite();
  const behind = start('n1');
  const servers = [behind, start('n2'), start('n3')];
  await behind.printed('serves');
  await behind.stop();
  const booking = await book('A1', ['n2', 'n3']);
  behind.start();
  await list('n1');
  await Promise.all(servers.map((server) => server.stop()));

  await rename(data(), join(cwd, 'before-import'));
  const source = await readFile(example('machine'), 'utf8');
  await writeFile(join(cwd, 'sqlite-machine.js'), source.replace('100_000', '200_000'));
  await run('import', 'before-import/n1/state.db', 'n1').result();
  start('n1', []);
  expect(await list('n1')).toEqual([booking]);
});
