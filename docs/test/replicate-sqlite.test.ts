/** The guide "Replicate SQLite": its machine alone, and its servers on real processes. */
import { copyFile, mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  eventually,
  reservePorts,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

afterEach(cleanUp);

const example = (name: string) => fileURLToPath(new URL(`../examples/sqlite-${name}.js`, import.meta.url));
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
  const run = (name: string, ...args: string[]) =>
    new Subprocess([process.execPath, example(name), ...args], { cwd, env: { SYNOD_TOKEN: 'x'.repeat(16) } });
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
  const moveAway = async (id: string) => {
    await mkdir(data('saved'), { recursive: true });
    for (const name of await readdir(data()))
      if (name.startsWith(`${id}.db`)) await rename(data(name), data('saved', name));
  };
  return { cwd, data, peerOf, peers, run, start, post, book, list, moveAway };
}

it('the servers keep each booking once through kills, a snapshot and a replacement', async () => {
  const { data, peerOf, start, post, book, list, moveAway } = await createSite();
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

  // Long keys reach the default size between two snapshots sooner.
  const snapshotted = () => waitFor('snapshots', async () => (await hasSnapshot('n1')) && hasSnapshot('n2'));
  await underLoad(ids, snapshotted, '-'.repeat(15_000));
  await underLoad(ids, () => killAndStart(ids));

  // The directory of n3 is lost. Its file is the only thing left, and must stay whole.
  await server('n3').stop();
  await rm(data('n3'), { recursive: true });
  expect(await start('n3').ended).toMatchObject({ code: 1, stderr: expect.stringContaining('is not empty') });
  await moveAway('n3');
  {
    using db = new DatabaseSync(data('saved', 'n3.db'));
    expect(db.prepare('SELECT count(*) AS count FROM bookings').get()).toEqual({ count: booked.length });
  }
  const members = ['n1', 'n2', 'n4'];
  await underLoad(members, async () => {
    servers.set('n4', start('n4', ['--address', peerOf('n4'), '--join', peerOf('n1'), '--replaces', 'n3']));
    await server('n4').printed('serves');
  });

  // n4 has a vote now, and a server gets its database back from its own directory.
  expect(await server('n2').stop('SIGTERM')).toMatchObject({ code: 0 });
  await underLoad(['n1', 'n4'], () => killAndStart(['n4']));
  await moveAway('n2');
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
    await copyFile(join(cwd, 'old.db'), data('n1.db'));
    expect((await start('n1', []).ended).stderr).toContain('was not written by this machine');
    expect(await readFile(data('n1.db'))).toEqual(original);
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
  // n1 has a snapshot, and n4 has no directory.
  for (const id of ['n1', 'n4']) {
    await copyFile(join(cwd, 'old.db'), data(`${id}.db`));
    expect((await start(id, []).ended).stderr).toMatch(/was not written by this machine.*import it/);
    expect(await readFile(data(`${id}.db`))).toEqual(original);
    await rm(data(`${id}.db`));
  }
  for (const id of ids) start(id);
  await book('A2', ids);
  for (const id of ids) expect((await list(id)).map(({ seat }) => seat)).toEqual(['A1', 'A2']);
});

it('a backup is restored, and one server recovers from the loss of the other two', async () => {
  const { cwd, data, peers, run, start, book, list, moveAway } = await createSite();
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
  for (const id of ids) {
    await moveAway(id);
    await rename(data(id), data('saved', id));
    await rename(join(cwd, 'restored', id), data(id));
  }
  const restored = ids.map((id) => start(id));
  await book('A2', ids);
  for (const id of ids) expect(await seatsAt(id)).toEqual(['A1', 'A2']);
  await kill(restored);

  await moveAway('n1');
  await run('recover', 'n1').result();
  const members = ['n1', 'n4', 'n5'];
  for (const id of members) start(id, peers(members));
  await book('A3', members);
  for (const id of members) expect(await seatsAt(id)).toEqual(['A1', 'A2', 'A3']);
}, 120_000);

it('the machine rolls back a wrong transaction, and refuses what could make the nodes differ', async () => {
  const { SqliteMachine } = await import(example('machine'));
  const file = join(await temporaryDirectory('sqlite'), 'n1.db');
  const machine = new SqliteMachine(file);
  const apply = (id: string, ...statements: unknown[][]) => {
    machine.apply(1, Buffer.from(JSON.stringify({ id, statements })));
    return machine.resultOf(id);
  };
  const create = ['CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, at DEFAULT CURRENT_TIMESTAMP)'];
  const insert = ['INSERT INTO t (at) VALUES (?) RETURNING id', 'noon'];
  for (const _start of [1, 2]) {
    expect(machine.keptState.isEmpty()).toBe(true);
    expect(apply('a', create, insert)).toEqual({ rows: [{ id: 1 }] });
    expect(apply('a', insert)).toEqual({ rows: [{ id: 1 }] });
    expect(machine.keptState.isEmpty()).toBe(false);
    machine.keptState.clear();
  }
  apply('a', create, insert);
  for (const [wrong, error] of [
    [['INSERT INTO t DEFAULT VALUES'], /current_timestamp\(\) can differ/],
    [['INSERT INTO t (at) VALUES (random())'], /random\(\) can differ/],
    [["SELECT datetime('now')"], /datetime\(\) can differ/],
    [['INSERT INTO t VALUES (1, 1)'], /UNIQUE/],
    [['INSERT INTO'], /incomplete/],
    [['SELECT ?, ?', 1, {}], /cannot be bound/],
  ] as const)
    expect(apply(String(wrong), insert, [...wrong]).error).toMatch(error);
  expect(machine.query('SELECT id FROM t')).toEqual([{ id: 1 }]);
  expect(() => machine.query('DELETE FROM t')).toThrow(/readonly/);
  expect(() => new SqliteMachine(file)).toThrow(/locked/);
  // The limit has the effect of a full disk.
  machine.query('PRAGMA max_page_count = 10');
  expect(() => apply('full', ['INSERT INTO t (at) VALUES (zeroblob(1000000))'])).toThrow(/full/);
  machine.close();
});
