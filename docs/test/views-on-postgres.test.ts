/** Runs the recipe of the guide "Live views" for two processes on PostgreSQL, with the guide's SQL. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { cleanUp, reservePorts, Subprocess, waitFor } from '@synod/testing/internal/processes';
import { createWebSocketClient, typedCalls, type Update } from '@synod/transport-ws/client';
import { afterEach, expect, it, onTestFinished, type TestContext } from 'vitest';
import { hasPostgres, startPostgres } from './postgres.js';

afterEach(cleanUp);

interface Methods {
  create(): string;
  say(input: { room: string; line: string }): void;
  view(room: string): AsyncGenerator<Update<string[], string>>;
}

const program = fileURLToPath(new URL('../examples/rooms-server.js', import.meta.url));
const guide = readFileSync(new URL('../guide/live-views.md', import.meta.url), 'utf8');
const [createTables = '', raiseVersions = ''] = guide.match(/(?<=```sql\n).*?(?=```)/gs) ?? [];

async function startProcess(databaseUrl: string) {
  const command = [process.execPath, program, String(await reservePorts())];
  const server = new Subprocess(command, { env: { DATABASE_URL: databaseUrl } });
  const [, url = ''] = await server.printed(/listening at (.*)\n/);
  const client = createWebSocketClient({ url, onEvent() {} });
  onTestFinished(() => client.close({ drainMs: 0 }));
  await client.start();
  return { server, call: typedCalls<Methods>(client) };
}

async function setUp(context: TestContext) {
  context.skip(!hasPostgres, 'needs PostgreSQL (Debian: postgresql)');
  const { url, query } = await startPostgres();
  await query(createTables);
  const processes = await Promise.all([startProcess(url), startProcess(url)]);
  const room = await processes[0].call('create');
  const views: { lines: string[]; isLive: boolean }[] = [];
  /** Every state that a view has shown as live. */
  const shown: string[][] = [];
  const openViews = () => {
    for (const { call } of processes) {
      const view = { lines: [] as string[], isLive: false };
      views.push(view);
      const follow = async () => {
        for await (const update of call.follow('view', room)) {
          if (update.type === 'snapshot') view.lines = update.state;
          if (update.type === 'change') view.lines = [...view.lines, update.change];
          view.isLive = update.type !== 'offline';
          if (view.isLive) shown.push(view.lines);
        }
      };
      follow().catch(() => (view.isLive = false));
    }
  };
  /** Waits until all views equal the database, and returns its lines. It waits less than the check of a topic would take. */
  const settle = async (): Promise<string[]> => {
    const read = () => query('SELECT to_json(array(SELECT line FROM lines ORDER BY version))');
    const lines: string[] = JSON.parse(await read());
    await expect.poll(() => views, { timeout: 45_000 }).toEqual(views.map(() => ({ lines, isLive: true })));
    return lines;
  };
  const listeners = "FROM pg_stat_activity WHERE query = 'LISTEN rooms'";
  const untilListening = () =>
    waitFor('both listeners', async () => (await query(`SELECT count(*) ${listeners}`)) === '2');
  const cutListeners = () => query(`SELECT pg_terminate_backend(pid, 30000) ${listeners}`);
  await untilListening();
  return { query, processes, room, shown, openViews, settle, untilListening, cutListeners };
}

it('views show only states that have existed, through concurrent writes, a kill and lost notifications', async (context) => {
  const { processes, room, shown, openViews, settle, untilListening, cutListeners } = await setUp(context);
  const acknowledged: string[] = [];
  let count = 0;
  /** Four writers, and views that begin between their writes. */
  const write = () =>
    Promise.all(
      [...processes, ...processes].map(async ({ call }) => {
        for (let step = 0; step < 10; step++) {
          const line = `line ${count++}`;
          if (step % 4 === 0) openViews();
          await call('say', { room, line }).then(
            () => acknowledged.push(line),
            () => {},
          );
        }
      }),
    );
  await write();
  expect(await settle()).toHaveLength(40);

  const { server } = processes[1];
  await Promise.all([write(), server.stop('SIGKILL').then(() => server.start())]);
  await settle();

  await untilListening();
  await cutListeners();
  // No later change reveals the loss of this one. It is the longest line, with the longest escapes.
  await processes[0].call('say', { room, line: '\u0001'.repeat(1000) });
  const lines = await settle();
  expect(lines).toEqual(expect.arrayContaining(acknowledged));
  expect(shown.find((state) => state.some((line, at) => line !== lines[at]))).toBeUndefined();
});

it('after a restore, views drop the lost lines, even if a notification of them arrives late', async (context) => {
  const { query, processes, room, openViews, settle, untilListening, cutListeners } = await setUp(context);
  const say = (line: string) => processes[0].call('say', { room, line });
  await say('kept');
  await query('CREATE TABLE saved_rooms AS TABLE rooms; CREATE TABLE saved_lines AS TABLE lines');
  openViews();
  // The same backup twice, because the versions must exceed those of the first restore too.
  for (const round of [1, 2]) {
    await say('lost');
    await settle();
    const late = await query("SELECT to_json(lines) FROM lines WHERE line = 'lost'");
    await query(`DELETE FROM lines; DELETE FROM rooms;
      INSERT INTO rooms TABLE saved_rooms; INSERT INTO lines TABLE saved_lines; ${raiseVersions}`);
    await cutListeners();
    expect(await settle()).toEqual(['kept']);
    await untilListening();
    await query(`NOTIFY rooms, '${late}'`);
    await say(`new ${round}`);
    expect(await settle()).toEqual(['kept', `new ${round}`]);
  }
});
