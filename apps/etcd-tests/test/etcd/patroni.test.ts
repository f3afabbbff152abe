/** Patroni manages a PostgreSQL primary and its standby through `synod etcd`. Part of `npm test -- --all --long`. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireProgram, reserveAddress, runCommand, Subprocess } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { EtcdCluster } from '../../src/etcd-cluster.js';

interface Database {
  readonly patroni: Subprocess;
  query(sql: string): Promise<string>;
  /** Ends Patroni and PostgreSQL without releasing the leader key. */
  crash(): Promise<void>;
}

/** The shortest TTL that Patroni supports. */
const ttlSeconds = 20;
/** PostgreSQL refuses to run as root, so root uses the account `nobody`. */
const account = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};

it.runIf(process.env.SYNOD_LONG).for(['raft', 'paxos'] as const)(
  'Patroni fails over with %s (needs --long)',
  { timeout: 400_000 },
  async (engine, context) => {
    requireProgram(context, 'patroni', 'patroni');
    requireProgram(context, 'pg_config', 'postgresql');
    const cluster = await EtcdCluster.start(engine);
    onTestFinished(() => cluster.stop());
    const first = await startDatabase('first', cluster);
    await untilResult(first, 'select pg_is_in_recovery()', 'f');
    await first.patroni.printed('the leader with the lock');
    const second = await startDatabase('second', cluster);
    await first.query('create table items as select 1 as id');
    await untilResult(second, 'select count(*) from items', '1');

    // The primary keeps its role for longer than the TTL although Synod loses its leader.
    const startedAt = await first.query('select pg_postmaster_start_time()');
    await (await cluster.leader()).process.stop();
    await sleep(1000 * (ttlSeconds + 5));
    expect(await first.query('select pg_postmaster_start_time()')).toBe(startedAt);
    expect(await second.query('select pg_is_in_recovery()')).toBe('t');
    await first.query('insert into items values (2)');
    await untilResult(second, 'select count(*) from items', '2');

    // The standby takes over when the primary's lease expires, and the former primary returns as its standby.
    await first.crash();
    await untilResult(second, 'select pg_is_in_recovery()', 'f');
    await second.query('insert into items values (3)');
    first.patroni.start();
    await untilResult(first, 'select count(*), pg_is_in_recovery() from items', '3|t');
  },
);

async function untilResult({ query, patroni }: Database, sql: string, expected: string): Promise<void> {
  await expect
    .poll(() => query(sql).catch(() => patroni.output), { timeout: 90_000, interval: 1000 })
    .toBe(expected);
}

async function startDatabase(name: string, cluster: EtcdCluster): Promise<Database> {
  const directory = path.join(cluster.directory, name);
  await fs.chmod(cluster.directory, 0o711);
  await fs.mkdir(directory);
  if (account.uid !== undefined) await fs.chown(directory, account.uid, account.gid);
  const programs = (await runCommand('pg_config', '--bindir')).trim();
  const api = await reserveAddress();
  const address = await reserveAddress();
  const data = path.join(directory, 'data');
  const configuration = {
    scope: 'pair',
    name,
    etcd3: { hosts: cluster.urls.map((url) => new URL(url).host) },
    restapi: { listen: api, connect_address: api },
    watchdog: { mode: 'off' },
    bootstrap: {
      dcs: { ttl: ttlSeconds, loop_wait: 2, retry_timeout: 6, postgresql: { use_pg_rewind: true } },
      initdb: [{ auth: 'trust' }, 'no-sync'],
    },
    postgresql: {
      listen: address,
      connect_address: address,
      data_dir: data,
      bin_dir: programs,
      pgpass: path.join(directory, 'pgpass'),
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
      parameters: { unix_socket_directories: directory },
      basebackup: { checkpoint: 'fast' },
    },
  };
  const options = {
    ...account,
    cwd: directory,
    env: { HOME: directory, PATRONI_CONFIGURATION: JSON.stringify(configuration) },
  };
  const run = async (program: string, ...args: string[]) =>
    (await new Subprocess([path.join(programs, program), ...args], options).result()).trim();
  const patroni = new Subprocess(['patroni'], options);
  const crash = async (): Promise<void> => {
    patroni.signal('SIGKILL');
    // Fails if PostgreSQL is not running.
    await run('pg_ctl', 'stop', '-D', data, '-m', 'immediate').catch(() => {});
    await patroni.stop();
  };
  onTestFinished(crash);
  return { patroni, crash, query: (sql) => run('psql', `postgres://postgres@${address}`, '-Atc', sql) };
}
