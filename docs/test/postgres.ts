/** A PostgreSQL server of its own for a test. */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Subprocess } from '@synod/testing/internal/processes';
import { onTestFinished } from 'vitest';

/** PostgreSQL refuses to run as root, so root uses the account `nobody`. */
const account = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
/** Debian keeps the server's programs off the PATH. */
const programs = spawnSync('pg_config', ['--bindir'], { encoding: 'utf8' }).stdout?.trim() ?? '';

/** Whether the server is installed. `pg_config` also comes with the client library alone. */
export const hasPostgres = programs !== '' && existsSync(join(programs, 'initdb'));

/** Starts a server that listens only on a socket in a temporary directory, and stops it when the test ends. */
export async function startPostgres() {
  const directory = await fs.mkdtemp(join(tmpdir(), 'synod-postgres-'));
  onTestFinished(() => fs.rm(directory, { recursive: true, force: true, maxRetries: 20 }));
  if (account.uid !== undefined) await fs.chown(directory, account.uid, account.gid);
  const options = { ...account, cwd: directory };
  const run = async (program: string, ...args: string[]) =>
    (await new Subprocess([join(programs, program), ...args], options).result()).trim();
  await run('initdb', '-D', 'data', '-U', 'postgres', '--auth=trust', '--no-sync', '--encoding=UTF8');
  const settings = `-c listen_addresses= -k ${directory}`;
  await run('pg_ctl', 'start', '-w', '-D', 'data', '-l', 'postgres.log', '-o', settings);
  onTestFinished(async () => void (await run('pg_ctl', 'stop', '-D', 'data', '-m', 'immediate')));
  const client = ['-h', directory, '-U', 'postgres', '-XqAt'];
  return {
    url: `postgresql://postgres@/postgres?host=${encodeURIComponent(directory)}`,
    query: (sql: string) => run('psql', ...client, '-c', sql),
    connect: () => spawn(join(programs, 'psql'), client, options),
  };
}
