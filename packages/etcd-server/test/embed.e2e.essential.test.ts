/** An application with an embedded store, in three processes. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  requireProgram,
  reservePorts,
  runCommand,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, expect, it } from 'vitest';
import { connect, embed } from '../src/index.js';

const program = fileURLToPath(new URL('support/embedded-node.mjs', import.meta.url));
const ids = ['n1', 'n2', 'n3'];

afterEach(cleanUp);

const writesOf = ({ stdout }: Subprocess) =>
  [...stdout.matchAll(/wrote (\d+) with token (\d+)\n/g)].map(([, count, token]) => ({
    count: Number(count),
    token: Number(token),
  }));
const registryOf = ({ stdout }: Subprocess) => [...stdout.matchAll(/registry (.*)\./g)].at(-1)?.[1];

it('the job and the registry survive a kill, and no acknowledged write is lost', async () => {
  const root = await temporaryDirectory('embed');
  const port = await reservePorts(3);
  const peers = Object.fromEntries(ids.map((id, at) => [id, `ws://127.0.0.1:${port + at}`]));
  const shared = { peers, engine: process.env.SYNOD_ENGINE ?? 'raft', electionTimeoutMs: 1000 };
  const start = (id: string) =>
    new Subprocess([process.execPath, program, JSON.stringify({ id, directory: join(root, id), ...shared })]);
  const listed = (nodes: readonly Subprocess[], names: readonly string[]) =>
    waitFor(`the registry ${names}`, () =>
      nodes.every((node) => registryOf(node) === names.map((id) => `${id}:80`).join()),
    );
  const nodes = ids.map(start);
  await listed(nodes, ids);
  const victim = await waitFor('a leader', () => nodes.find((node) => writesOf(node).length > 3));
  const victimId = ids[nodes.indexOf(victim)] ?? '';
  await victim.stop('SIGKILL');

  const others = nodes.filter((node) => node !== victim);
  const last = writesOf(victim).at(-1)?.count ?? 0;
  await waitFor('a successor', () => others.some((node) => writesOf(node).some(({ count }) => count > last)));
  await listed(
    others,
    ids.filter((id) => id !== victimId),
  );
  const running = [...others, start(victimId)];
  await listed(running, ids);

  // A graceful stop leaves nothing that keeps the process alive.
  expect(await running[2]?.stop('SIGTERM')).toMatchObject({ code: 0 });
  const writes = [victim, ...running].flatMap(writesOf).sort((left, right) => left.count - right.count);
  expect(new Set(writes.map(({ count }) => count)).size).toBe(writes.length);
  const tokens = writes.map(({ token }) => token);
  expect(tokens).toEqual([...tokens].sort((left, right) => left - right));
  expect(new Set(tokens).size).toBeGreaterThan(1);
});

it('etcdctl reaches the port with a certificate of the authority, and nobody without one', async (context) => {
  requireProgram(context, 'etcdctl', 'etcd-client');
  const directory = await temporaryDirectory('embed');
  const authority = createAuthority({ name: 'ours', days: 1 });
  const other = createAuthority({ name: 'theirs', days: 1 });
  const names = { dnsNames: ['n1'], ipAddresses: ['127.0.0.1'], days: 1 };
  const tls = { ...issueCertificate(authority, names), ca: authority.cert };
  await using store = await embed({
    id: 'n1',
    directory: join(directory, 'n1'),
    serve: { host: '0.0.0.0', port: 0, tls },
  });
  const endpoint = store.endpoint ?? '';
  const flags = [`--endpoints=${endpoint}`, '--dial-timeout=30s', '--command-timeout=30s'];
  for (const [flag, pem] of Object.entries({ cacert: tls.ca, cert: tls.cert, key: tls.key })) {
    await writeFile(join(directory, flag), pem);
    flags.push(`--${flag}=${join(directory, flag)}`);
  }
  await runCommand('etcdctl', ...flags, 'put', 'colour', 'green');
  for (const own of [{}, issueCertificate(other, names)]) {
    await using stranger = connect(endpoint, { tls: { ...own, ca: tls.ca }, timeoutMs: 300 });
    await expect(stranger.keys('', 'text').put('colour', 'red')).rejects.toThrow();
  }
  expect((await store.client.keys('', 'text').get('colour'))?.value).toBe('green');
});

it('a lock that close() has left is revoked only when the process of its work has ended', async () => {
  const options = { id: 'n1', directory: await temporaryDirectory('embed') };
  const leave = async (name: string) => {
    const source = `
      const { embed } = await import('${new URL('../dist/index.js', import.meta.url)}');
      const store = await embed(${JSON.stringify(options)});
      await store.client.lock('${name}', { ttlMs: 600_000 });
      await store.close({ timeoutMs: 0 }).catch(() => store.close());
      console.log('closed');
      setInterval(() => {}, 1000);`;
    const child = new Subprocess([process.execPath, '--input-type=module', '--eval', source]);
    await waitFor('the close', () => child.stdout.includes('closed'));
    return child;
  };
  const isFree = async (name: string) => {
    await using store = await embed(options);
    await using lock = await store.client.tryLock(name);
    return lock !== undefined;
  };
  const first = await leave('first');
  expect(await isFree('first')).toBe(false);
  await first.stop('SIGKILL');
  expect(await isFree('first')).toBe(true);

  await leave('running');
  await (await leave('later')).stop('SIGKILL');
  expect(await isFree('running')).toBe(false);
});

it('a shared node revokes the locks of killed processes, but neither those of a paused one nor keys with a TTL', async () => {
  const port = await reservePorts();
  const options = { id: 'n1', directory: await temporaryDirectory('embed'), serve: { port } };
  const hold = async (name: string) => {
    const source = `
      const { openSharedStore } = await import('${new URL('../dist/embedded/embedded-store.js', import.meta.url)}');
      const { client } = await openSharedStore(${JSON.stringify({ ...options, client: { timeoutMs: 60_000 } })});
      await client.lock('${name}', { ttlMs: 600_000 });
      await client.keys('cache/').put('${name}', 1, { ttlMs: 600_000 });
      console.log('holds');`;
    const child = new Subprocess([process.execPath, '--input-type=module', '--eval', source]);
    await waitFor(`the lock ${name}`, () => child.stdout.includes('holds'));
    return child;
  };
  const host = await hold('host');
  const worker = await hold('worker');
  worker.child.kill('SIGSTOP');
  await host.stop('SIGKILL');
  await hold('host');
  await using client = connect(`127.0.0.1:${port}`, { timeoutMs: 60_000 });
  expect(await client.tryLock('worker')).toBeUndefined();
  await worker.stop('SIGKILL');
  expect(await client.withLock('worker', () => client.keys('cache/').get('worker'))).toMatchObject({
    value: 1,
  });
});
