/** Runs the SQL of the guide "Locks" on PostgreSQL, with the tokens of a real store. */
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { skipWithout } from '@synod/testing/internal/processes';
import { embed, restore } from 'synod';
import { expect, it, onTestFinished } from 'vitest';
import { hasPostgres, startPostgres } from './postgres.js';

const example = await fs.readFile(new URL('../examples/fencing-token.sql', import.meta.url), 'utf8');
const [create = '', read = '', write = ''] = example.split('\n\n');
const reading = (token: number) => `PREPARE step AS\n${read}\nEXECUTE step(${token}, 'pears');`;
const writing = (token: number, count: number) =>
  `PREPARE step AS\n${write}\nEXECUTE step(${token}, 'pears', ${count});`;

it('PostgreSQL refuses an old holder, also during a transaction and after a restore', async (context) => {
  if (!hasPostgres) skipWithout(context, 'PostgreSQL (Debian: postgresql)');
  const directory = await fs.mkdtemp(join(tmpdir(), 'synod-fencing-'));
  onTestFinished(() => fs.rm(directory, { recursive: true, force: true }));
  const { query, connect } = await startPostgres();
  await query(`${create} INSERT INTO stock (item, count) VALUES ('pears', 10)`);
  const store = await embed({ id: 'n1', directory: join(directory, 'old') });
  onTestFinished(() => store.close());
  const nextToken = ({ client } = store) => client.withLock('restock', ({ token }) => token);
  await store.backup(join(directory, 'backup'));

  // The first holder is paused after its read, and continues between the read and the write of the second.
  const first = await nextToken();
  expect(await query(reading(first))).toBe('10');
  const second = await nextToken();
  expect(await query(reading(second))).toBe('10');
  expect(await query(writing(first, 9))).toBe('');
  expect(await query(writing(second, 8))).toBe('8');
  expect(await query(reading(first))).toBe('');

  // A late write waits for the uncommitted read of the next holder, and is then checked again.
  const third = await nextToken();
  const session = connect();
  const sessionsThat = (condition: string) =>
    expect.poll(() => query(`SELECT count(*) FROM pg_stat_activity WHERE ${condition}`), { timeout: 30_000 });
  session.stdin.write(`BEGIN; ${reading(third)}\n`);
  await sessionsThat("state = 'idle in transaction' AND backend_xid IS NOT NULL").toBe('1');
  const late = query(writing(second, 7));
  await sessionsThat("wait_event_type = 'Lock'").toBe('1');
  session.stdin.end('COMMIT;\n');
  expect(await late).toBe('');

  // The backup knows none of these holders, and the tokens of the restored store need 64 bits.
  await store.close();
  const target = join(directory, 'new');
  const { cluster } = await restore({ file: join(directory, 'backup'), directory: target, ids: ['n1'] });
  await using restored = await embed({ id: 'n1', directory: join(target, 'n1'), cluster });
  const fourth = await nextToken(restored);
  expect(await query(reading(fourth))).toBe('8');
  expect(await query(writing(third, 6))).toBe('');
  expect(await query(writing(fourth, 5))).toBe('5');
}, 180_000);
