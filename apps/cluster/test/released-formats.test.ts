/**
 * Checks the compatibility promise against fixtures of each release: data directories as a crash leaves them, and the
 * bytes that a leader has sent to a follower. `SYNOD_RECORD_RELEASE=NAME` adds the fixtures of the current build.
 * `0.1` has format version 1 (commit 5882c4f4), and `0.1-format-2` has version 2 (commit 7ba6ad86).
 * `0.1-without-at` is from commit 8878bcfb, whose machines have neither timers for a time of day nor sessions of clients.
 * `0.1-with-at` has both, and its nodes forward writes in batches.
 */
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import * as net from 'node:net';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync, gzipSync } from 'node:zlib';
import { readWal, useWalDirectory } from '@synod/storage-wal';
import {
  cleanUp,
  eventually,
  reservePorts,
  runCommand,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, describe, expect, test } from 'vitest';
import { fetchJson, Program, runSynod } from './cluster-process.js';

/** Bytes are in base64. */
interface Fixture {
  /** Contents by relative path. */
  readonly files: Readonly<Record<string, string>>;
  /** What n1 sent on its connection to n2 after these files were saved. */
  readonly sent?: readonly string[];
  /** What the release itself printed after it had opened these files. */
  readonly printed?: string;
}

const folder = fileURLToPath(new URL('golden/releases', import.meta.url));
const recorded = process.env.SYNOD_RECORD_RELEASE;
/** The nodes of these releases speak an earlier protocol, so only their files can be read. */
const firstProtocolRelease = '0.1';
const releasesWithoutBatches = ['0.1-format-2', '0.1-transport-2', '0.1-without-at'];
const engines = ['raft', 'paxos'] as const;
/** The log contains these addresses. No other test uses this host. */
const host = '127.77.0.1';
const leaderPort = 8751;
const tapPort = 8752;
const stored = 8;
const sent = 3;
/** The first user is in a snapshot, and the second in the log. */
const passwords = { root: 'secret', reader: 'pässwörd 🔑' };
const machine = [process.execPath, fileURLToPath(new URL('released-machine.mjs', import.meta.url))];
const records = fileURLToPath(new URL('released-records.mjs', import.meta.url));
const timers = [process.execPath, fileURLToPath(new URL('released-timers.mjs', import.meta.url))];
const clients = [process.execPath, fileURLToPath(new URL('released-clients.mjs', import.meta.url))];

afterEach(cleanUp);

describe.each(recorded ? [] : readdirSync(folder))('release %s', (release) => {
  const connectable = [firstProtocolRelease, ...releasesWithoutBatches].includes(release) ? [] : engines;
  test.for(connectable)('a store with %s reads its snapshot, its log and its messages', async (engine) => {
    const { directory, fixture } = await unpack(path.join(folder, release, `store-${engine}.json.gz`));
    const { snapshot } = (await useWalDirectory(directory, readWal)).state;
    expect(snapshot?.membership.assignments?.map(({ id }) => id)).toEqual(['n1', 'n2']);
    const { node, url, peerPort } = await startNode('n2', engine, directory);
    await node.printed('"started"');
    const socket = await replay(fixture.sent ?? [], peerPort);
    const keys = Array.from({ length: stored + sent }, (_, at) => ({ ...entry(at), modRevision: at + 2 }));
    await expect.poll(() => fetchJson(`${url}/v1/status`)).toMatchObject({ keyValue: { keys: keys.length } });
    expect(await fetchJson(`${url}/v1/kv?consistency=stale`)).toMatchObject({ keys });
    socket.destroy();
  });

  test('a machine reads its snapshot and its log', async () => {
    const { directory } = await unpack(path.join(folder, release, 'machine.json.gz'));
    expect(await runCommand(...machine, directory)).toMatch(
      /count: 3n, day: 1970-01-01.*Uint8Array\(2\) \[ 1, 2 \]/s,
    );
  });

  test.for(engines)('locks, schedules and idempotency keys with %s are as they were', async (engine) => {
    const { directory, fixture } = await unpack(path.join(folder, release, `records-${engine}.json.gz`));
    expect(await runRecords(directory, engine, 'print')).toBe(fixture.printed);
  });

  const timersFile = (engine: string) => path.join(folder, release, `timers-${engine}.json.gz`);
  test.for(engines.filter((engine) => existsSync(timersFile(engine))))(
    'a machine with %s fires its timers, keeps its keys and its time, and completes its migration',
    async (engine) => {
      const { directory, fixture } = await unpack(timersFile(engine));
      expect(fixture.printed).toContain("rung: [ 'in a snapshot', 'in the log' ]");
      expect(await runCommand(...timers, directory, engine)).toBe(fixture.printed);
    },
  );

  const clientsFile = (engine: string) => path.join(folder, release, `clients-${engine}.json.gz`);
  test.for(engines.filter((engine) => existsSync(clientsFile(engine))))(
    'a machine with %s repeats its answers and refusals to clients, and fires its timers for a time of day',
    async (engine) => {
      const { directory, fixture } = await unpack(clientsFile(engine));
      expect(fixture.printed).toContain("{ rung: [ 'in a snapshot', 'in the log' ], count: 2 }");
      expect(await runCommand(...clients, directory, engine)).toBe(fixture.printed);
    },
  );

  const etcdFile = path.join(folder, release, 'etcd.json.gz');
  test.runIf(existsSync(etcdFile))('synod etcd has its keys, users and passwords', async () => {
    const { call } = await startEtcd((await unpack(etcdFile)).directory);
    for (const [name, password] of Object.entries(passwords)) {
      const { token } = await call('auth/authenticate', { name, password });
      const { kvs } = await call('kv/range', { key: btoa('root') }, token);
      expect(kvs).toMatchObject([{ key: btoa('root'), value: btoa('was added') }]);
      const wrong = call('auth/authenticate', { name, password: `${password}!` });
      await expect(wrong).rejects.toThrow('invalid user ID or password');
    }
    await expect(call('kv/range', { key: btoa('root') })).rejects.toThrow('user name is empty');
  });
});

test.for(recorded ? [] : engines)(
  'a store of the first protocol with %s opens, and refuses its leader',
  async (engine) => {
    const { directory, fixture } = await unpack(
      path.join(folder, firstProtocolRelease, `store-${engine}.json.gz`),
    );
    const { snapshot } = (await useWalDirectory(directory, readWal)).state;
    expect(snapshot?.membership.assignments?.map(({ id }) => id)).toEqual(['n1', 'n2']);
    const { node, peerPort } = await startNode('n2', engine, directory);
    await node.printed('"started"');
    const [upgrade = '', hello = ''] = fixture.sent ?? [];
    const socket = await replay([upgrade], peerPort);
    socket.write(Buffer.from(hello, 'base64'));
    expect(String(await once(socket, 'data'))).toContain('n1 supports 1 to 1: upgrade the older one');
    socket.destroy();
    await node.stop();
    await expectStoredKeys(engine, directory);
  },
);

describe.each(recorded ? [] : releasesWithoutBatches)('release %s', (release) => {
  test.for(engines)('a store with %s opens, and refuses its leader', async (engine) => {
    const { directory, fixture } = await unpack(path.join(folder, release, `store-${engine}.json.gz`));
    const { snapshot } = (await useWalDirectory(directory, readWal)).state;
    expect(snapshot?.membership.assignments?.map(({ id }) => id)).toEqual(['n1', 'n2']);
    const { node, peerPort } = await startNode('n2', engine, directory);
    await node.printed('"started"');
    const socket = await replay(fixture.sent ?? [], peerPort);
    await node.printed('n1 uses version 1 of the protocol between nodes, this node version 2');
    socket.destroy();
    await node.stop();
    await expectStoredKeys(engine, directory);
  });
});

describe.runIf(recorded)('records (needs SYNOD_RECORD_RELEASE with the name of a new release)', () => {
  test.for(engines)('a store with %s', async (engine) => {
    const first = await temporaryDirectory('n1');
    const second = await temporaryDirectory('n2');
    const leader = await startNode('n1', engine, first);
    let follower = await startNode('n2', engine, second);
    let chunks: string[] = [];
    const tap = net.createServer((from) => {
      const own: string[] = [];
      const to = net.connect(follower.peerPort, '127.0.0.1');
      from.on('data', (chunk) => own.push(chunk.toString('base64')));
      from.on('error', () => to.destroy()).pipe(to);
      to.on('error', () => from.destroy()).pipe(from);
      // Probes and failed attempts are shorter.
      from.on('data', () => {
        if (own.length > 3) chunks = own;
      });
    });
    tap.listen(tapPort, host);
    const put = async (from: number, to: number) => {
      for (let at = from; at < to; at++)
        await fetchJson(`${leader.url}/v1/kv/${entry(at).key}`, { method: 'PUT', body: entry(at).value });
      await eventually(() => fetchJson(`${follower.url}/v1/kv/${entry(to - 1).key}?consistency=stale`));
    };
    await put(0, 1);
    // The first change of members assigns the ids. The learner never starts.
    const learner = `n3=ws://${host}:${tapPort + 1}`;
    const added = await runSynod(['member', 'add', learner, '--learner', '--endpoint', leader.url]);
    expect(added.code).toBe(0);
    await put(1, stored);
    await untilSnapshot(second);
    await follower.node.stop();
    const files = await filesOf(second);
    follower = await startNode('n2', engine, second);
    await put(stored, stored + sent);
    await save(`store-${engine}`, { files, sent: chunks });
    tap.close();
  });

  test('synod etcd with users', async () => {
    const directory = await temporaryDirectory('etcd');
    for (const [name, password] of Object.entries(passwords)) {
      const isFirst = name === 'root';
      const { member, call } = await startEtcd(directory, isFirst ? ['--snapshot-count', '1'] : []);
      await call('auth/user/add', { name, password });
      await call('auth/user/grant', { user: name, role: 'root' });
      await call('kv/put', { key: btoa(name), value: btoa('was added') });
      await (isFirst ? untilSnapshot(directory) : call('auth/enable', {}));
      await member.stop();
    }
    await save('etcd', { files: await filesOf(directory) });
  });

  test('a machine', async () => {
    const directory = await temporaryDirectory('machine');
    await runCommand(...machine, directory, 'close');
    await runCommand(...machine, directory);
    await save('machine', { files: await filesOf(directory) });
  });

  test.for(engines)('locks, schedules and idempotency keys with %s', async (engine) => {
    const directory = await temporaryDirectory('records');
    await runRecords(directory, engine, 'write');
    const files = await filesOf(directory);
    await save(`records-${engine}`, { files, printed: await runRecords(directory, engine, 'print') });
  });

  test.for(engines)('timers and an unfinished migration with %s', async (engine) => {
    const directory = await temporaryDirectory('timers');
    for (const mode of ['write', 'crash']) await runCommand(...timers, directory, engine, mode);
    const files = await filesOf(directory);
    await save(`timers-${engine}`, { files, printed: await runCommand(...timers, directory, engine) });
  });

  test.for(engines)('sessions of clients and timers for a time of day with %s', async (engine) => {
    const directory = await temporaryDirectory('clients');
    await runCommand(...clients, directory, engine, 'write');
    const files = await filesOf(directory);
    await save(`clients-${engine}`, { files, printed: await runCommand(...clients, directory, engine) });
  });
});

/** Without its leader, a node applies the end of its log only as the sole member. */
async function expectStoredKeys(engine: string, directory: string): Promise<void> {
  expect((await runSynod(['recover-quorum', '--data', directory, '--yes'])).code).toBe(0);
  const { url } = await startNode('n2', engine, directory, 400);
  const keys = Array.from({ length: stored }, (_, at) => ({ ...entry(at), modRevision: at + 2 }));
  await expect.poll(() => fetchJson(`${url}/v1/kv`)).toMatchObject({ keys });
}

/** Sends recorded bytes to a peer port. */
async function replay(chunks: readonly string[], port: number): Promise<net.Socket> {
  const socket = net.connect(port, '127.0.0.1').on('error', () => {});
  // The upgrade request and the hello each need an answer before the connection goes on.
  for (const [at, chunk] of chunks.entries()) {
    socket.write(Buffer.from(chunk, 'base64'));
    if (at < 2) await once(socket, 'data');
  }
  return socket;
}

async function runRecords(directory: string, engine: string, mode: 'write' | 'print'): Promise<string> {
  return await runCommand(process.execPath, records, directory, engine, `${await reservePorts(1)}`, mode);
}

function entry(number: number) {
  return { key: `key-${String(number).padStart(2, '0')}`, value: `value ${number}` };
}

/** Starts one of two nodes. By default only n1 can time out, so it leads. */
async function startNode(id: 'n1' | 'n2', engine: string, directory: string, electionTimeoutMs = 500_000) {
  const port = await reservePorts(2);
  const node = new Program([
    ...['node', '--id', id, '--cluster', 'fixture', '--engine', engine, '--data', directory],
    ...['--peers', `n1=ws://${host}:${leaderPort},n2=ws://${host}:${tapPort}`, '--snapshot-entries', '6'],
    // A recorded handshake cannot prove a secret.
    ...['--client-listen', `127.0.0.1:${port}`, '--insecure-allow-any-peer'],
    ...(id === 'n2'
      ? ['--listen', `127.0.0.1:${port + 1}`, '--election-timeout-ms', `${electionTimeoutMs}`]
      : []),
  ]);
  return { node, url: `http://127.0.0.1:${port}`, peerPort: port + 1 };
}

/** Starts a cluster of one member. `call` sends a request to etcd's JSON API. */
async function startEtcd(directory: string, flags: readonly string[] = []) {
  const port = await reservePorts(2);
  const url = `http://127.0.0.1:${port}`;
  const member = new Program([
    ...['etcd', '--data-dir', directory, '--bcrypt-cost', '4', '--listen-client-urls', url],
    ...['--listen-peer-urls', `http://127.0.0.1:${port + 1}`],
    ...['--initial-advertise-peer-urls', `http://${host}:${leaderPort}`, ...flags],
  ]);
  await member.printed('ready to serve client requests');
  const call = (method: string, request: object, token?: string) =>
    fetchJson<{ readonly token?: string; readonly kvs?: unknown }>(`${url}/v3/${method}`, {
      method: 'POST',
      body: JSON.stringify(request),
      headers: token === undefined ? {} : { authorization: token },
    });
  return { member, call };
}

async function untilSnapshot(directory: string): Promise<void> {
  await waitFor('a snapshot', async () =>
    (await fs.readdir(directory, { recursive: true })).some((file) => file.endsWith('.snapshot')),
  );
}

/** Returns the files of a data directory, except for those that hold no data. */
async function filesOf(directory: string): Promise<Fixture['files']> {
  const files: Record<string, string> = {};
  for (const name of await fs.readdir(directory, { recursive: true })) {
    const file = path.join(directory, name);
    if (!/^(lock|reserve)/.test(path.basename(name)) && (await fs.stat(file)).isFile())
      files[name] = await fs.readFile(file, 'base64');
  }
  return files;
}

async function save(name: string, fixture: Fixture): Promise<void> {
  const file = path.join(folder, String(recorded), `${name}.json.gz`);
  await fs.mkdir(path.dirname(file), { recursive: true });
  await fs.writeFile(file, gzipSync(JSON.stringify(fixture)), { flag: 'wx' });
}

async function unpack(file: string): Promise<{ readonly directory: string; readonly fixture: Fixture }> {
  const fixture: Fixture = JSON.parse(gunzipSync(await fs.readFile(file)).toString());
  const directory = await temporaryDirectory('release');
  for (const [name, content] of Object.entries(fixture.files)) {
    await fs.mkdir(path.dirname(path.join(directory, name)), { recursive: true });
    await fs.writeFile(path.join(directory, name), content, 'base64');
  }
  return { directory, fixture };
}
