import { randomUUID } from 'node:crypto';
import { on } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  CallRefusedError,
  createTopics,
  createWebSocketServer,
  typedCalls,
  withSchema,
} from '@synod/transport-ws';
import pg from 'pg';
import { z } from 'zod';

const settings = {
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 5000,
  query_timeout: 10_000,
  // Without these, the listener would never notice a connection that has died in silence.
  keepAlive: true,
  keepAliveInitialDelayMillis: 10_000,
};
const report = (error) => console.error(`PostgreSQL: ${error.message}`);
const pool = new pg.Pool(settings).on('error', report);

/** Runs one statement, and returns its row. */
async function queryRoom(statement, ...values) {
  const { rows } = await pool.query(statement, values);
  if (rows.length === 0) throw new CallRefusedError({ code: 'NO_ROOM', message: 'there is no such room' });
  return rows[0];
}

const rooms = createTopics({
  async load(room) {
    const { version, lines } = await queryRoom(
      `SELECT version, array(SELECT line FROM lines WHERE room = $1 ORDER BY lines.version) AS lines
       FROM rooms WHERE id = $1`,
      room,
    );
    return { version: Number(version), state: lines };
  },
});

const methods = {
  async create() {
    const { id } = await queryRoom('INSERT INTO rooms VALUES ($1, 0) RETURNING id', randomUUID());
    return id;
  },
  say: withSchema(z.object({ room: z.uuid(), line: z.string().max(1000) }), async ({ room, line }) => {
    // PostgreSQL delivers the notification if the statement commits, and only then.
    await queryRoom(
      `WITH raised AS (UPDATE rooms SET version = version + 1 WHERE id = $1 RETURNING id, version),
            added AS (INSERT INTO lines SELECT id, version, $2 FROM raised RETURNING *)
       SELECT pg_notify('rooms', to_json(added)::text) FROM added`,
      room,
      line,
    );
  }),
  view: withSchema(z.uuid(), (room, call) => rooms.subscribe(room, call)),
};

/** Publishes the changes of all processes, until its connection to the database ends. */
async function listen() {
  const listener = new pg.Client(settings).on('error', () => {});
  try {
    await listener.connect();
    await listener.query('LISTEN rooms');
    // Changes may have been missed while nobody listened.
    rooms.reload();
    for await (const [{ payload }] of on(listener, 'notification')) {
      const { room, version, line } = JSON.parse(payload);
      rooms.publish(room, version, line);
    }
  } finally {
    await listener.end();
  }
}

const server = createWebSocketServer({
  listen: Number(process.argv[2] ?? 7400),
  authenticate: ({ guestId }) => ({ id: guestId }),
});
typedCalls(server, methods);
await server.start();
console.log(`listening at ${server.address.url}`);
process.once('SIGTERM', () => void server.close().then(() => process.exit()));

while (true) {
  await listen().catch(report);
  await sleep(1000);
}
