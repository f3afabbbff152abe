import { mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { openSystemNode } from '@synod/node/system';
import { execute, SqliteMachine } from './sqlite-machine.js';

/**
 * The changes of the schema. Each is a statement, a list of statements, or `{ rebuild: [...] }` if it drops a table.
 * Add new ones at the end, and never edit one that has run.
 */
const migrations = [
  'CREATE TABLE IF NOT EXISTS bookings (number INTEGER PRIMARY KEY AUTOINCREMENT, seat TEXT UNIQUE, guest TEXT, at TEXT)',
];

const text = { type: /** @type {const} */ ('string') };
const options = { http: text, peers: text, address: text, join: text, replaces: text, backups: text };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [id = 'n1'] = positionals;

const directory = `data/sqlite/${id}`;
mkdirSync(directory, { recursive: true, mode: 0o700 });
const machine = new SqliteMachine(`${directory}/state.db`);
const node = await openSystemNode({
  id,
  machine,
  cluster: 'bookings',
  directory,
  peers: values.peers
    ? Object.fromEntries(values.peers.split(',').map((peer) => peer.split('=')))
    : undefined,
  address: values.address,
  join: values.join,
  backupDirectory: values.backups,
  token: process.env.SYNOD_TOKEN,
});

const server = createServer((request, response) => void respond(request, response));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void shutDown());

if (values.replaces) await keepTrying(() => node.members.replace(values.replaces ?? '', id));
for (const [version, migration] of migrations.entries()) await migrate(version, migration);
server.listen(Number(values.http), '127.0.0.1', () => console.log(`${id} serves`));

async function shutDown() {
  if (server.listening) await server[Symbol.asyncDispose](); // waits for the requests, which need the node
  await node.close();
  machine.close();
  process.exit();
}

async function respond(request, response) {
  const { status, body } = await answer(request).catch((error) => {
    console.error(error);
    return { status: 503, body: { error: 'try again, and repeat a booking with the same Idempotency-Key' } };
  });
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

async function answer(request) {
  const url = URL.parse(request.url, 'http://localhost');
  if (url?.pathname !== '/bookings') return { status: 404, body: { error: 'the only path is /bookings' } };
  if (request.method !== 'POST') {
    const query = () => machine.query('SELECT * FROM bookings ORDER BY number');
    return { status: 200, body: await node.retry((timeoutMs) => node.read(query, { timeoutMs })) };
  }
  const key = request.headers['idempotency-key'];
  const { seat, guest } = Object.fromEntries(url.searchParams);
  if (!key || !seat || !guest)
    return { status: 400, body: { error: 'a booking needs a seat, a guest and an Idempotency-Key' } };
  const insert = 'INSERT INTO bookings (seat, guest, at) VALUES (?, ?, ?) RETURNING *';
  const { rows, error } = await execute(node, machine, key, [
    [insert, seat, guest, new Date().toISOString()],
  ]);
  return error === undefined ? { status: 201, body: rows[0] } : { status: 409, body: { error } };
}

/** Changes the schema, unless a server has done so before. In that case, the version's row already exists. */
async function migrate(version, migration) {
  const isRebuild = migration.rebuild !== undefined;
  const steps = [migration.rebuild ?? migration].flat();
  const statements = [
    ['CREATE TABLE IF NOT EXISTS migrations (version INTEGER PRIMARY KEY)'],
    ['INSERT INTO migrations VALUES (?)', version],
    ...steps.map((sql) => [sql]),
  ];
  const transact = () => execute(node, machine, crypto.randomUUID(), statements, { isRebuild });
  const { error } = await keepTrying(transact);
  if (error !== undefined && !error.includes('migrations.version'))
    throw new Error(`${steps.join('; ')}: ${error}`);
}

/** Repeats a step of the start until it succeeds. The process stays, because the cluster may need its vote. */
async function keepTrying(step) {
  for (; ; await setTimeout(1000)) {
    try {
      await node.ready();
      return await step();
    } catch (error) {
      console.error(error);
    }
  }
}
