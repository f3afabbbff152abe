import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cleanUp, needs, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { openSystemNode, type SystemNodeOptions } from '../system.js';
import { describeCluster } from './join-route.js';
import { localPeerSecret, peerSecretVariable } from './peer-secret.js';

const machine = {
  keptState: null,
  apply: () => {},
  snapshot: () => [],
  restore: () => ({ write: () => {}, finish: () => {} }),
};
const known = 'a secret that others know';
const refused = { code: 'UNAUTHENTICATED' };
let home = '';
let file = '';

function useHome(directory: string): void {
  for (const name of ['HOME', 'USERPROFILE']) vi.stubEnv(name, directory);
  home = directory;
  file = join(home, '.synod-peer-secret');
}

beforeEach(async () => {
  vi.stubEnv(peerSecretVariable, undefined);
  useHome(await temporaryDirectory('home'));
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(cleanUp);

async function open(id: string, options: Partial<SystemNodeOptions<void>> = {}) {
  const directory = options.directory ?? (await temporaryDirectory('node'));
  const node = await openSystemNode({ id, machine, ...options, directory });
  onTestFinished(() => node.stop());
  return node;
}

async function newPeers() {
  const port = await reservePorts(2);
  return { n1: `ws://127.0.0.1:${port}`, n2: `ws://127.0.0.1:${port + 1}` };
}

function collectWarnings(): () => string {
  const emit = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  return () => emit.mock.calls.map(([message]) => String(message)).join('\n');
}

it('gives nodes that start together one secret, in a file for its owner', async () => {
  const secrets = await Promise.all(Array.from({ length: 8 }, () => localPeerSecret()));
  expect([...new Set(secrets.map(({ token }) => token))]).toEqual([readFileSync(file, 'utf8').trim()]);
  expect(readdirSync(home)).toEqual(['.synod-peer-secret']);
  if (process.platform !== 'win32') expect(statSync(file).mode & 0o777).toBe(0o600);
});

it('admits the nodes of the same user, and tells those of another user what to set', async () => {
  const { n1, n2 } = await newPeers();
  const first = await open('n1', { address: n1 });
  await first.ready();
  expect(await describeCluster(n1)).toMatchObject({ members: [{ id: 'n1' }] });
  await expect(describeCluster(n1, { insecureAllowAnyPeer: true })).rejects.toMatchObject(refused);
  useHome(await temporaryDirectory('home'));
  const advice = `${file}. If another node does not use that file, set the same token`;
  await expect(describeCluster(n1)).rejects.toThrow(advice);
  await expect(open('n2', { address: n2, join: n1 })).rejects.toThrow(advice);
  expect(await first.members.list()).toHaveLength(1);
});

it('refuses the connection of a listed node with another secret, and names the file', async () => {
  const warnings = collectWarnings();
  const peers = await newPeers();
  const directory = await temporaryDirectory('node');
  const [first, second] = await Promise.all([open('n1', { peers }), open('n2', { peers, directory })]);
  await Promise.all([first.ready(), second.ready()]);
  await second.stop();
  const ownFile = file;
  useHome(await temporaryDirectory('home'));
  await open('n2', { peers, directory });
  for (const each of [ownFile, file]) await expect.poll(warnings).toContain(each);
  expect(warnings()).not.toContain(readFileSync(file, 'utf8').trim());
});

it('lets nobody into a lone node, and writes no file for it, also after a restart', async () => {
  const directory = await temporaryDirectory('node');
  const ownHome = home;
  for (const _ of ['first start', 'restart']) {
    useHome(ownHome);
    const node = await open('n1', { directory });
    await node.ready();
    const [{ address = '' } = {}] = await node.members.list();
    expect(readdirSync(ownHome)).toEqual([]);
    useHome(await temporaryDirectory('home'));
    for (const insecureAllowAnyPeer of [false, true])
      await expect(describeCluster(address, { insecureAllowAnyPeer })).rejects.toMatchObject(refused);
    await node.close();
  }
});

it('has no secret with insecureAllowAnyPeer', async () => {
  const { n1 } = await newPeers();
  await (await open('n1', { address: n1, insecureAllowAnyPeer: true })).ready();
  expect(await describeCluster(n1, { insecureAllowAnyPeer: true })).toMatchObject({ cluster: 'synod' });
  expect(readdirSync(home)).toEqual([]);
});

it('starts without a home directory, stays closed, and warns once if it lists other nodes', async () => {
  const warnings = collectWarnings();
  useHome(join(home, 'missing'));
  const { n1 } = await newPeers();
  await (await open('n1', { peers: { n1 } })).ready();
  await expect(describeCluster(n1, { insecureAllowAnyPeer: true })).rejects.toMatchObject(refused);
  expect(warnings()).not.toContain(file);
  const peers = await newPeers();
  const nodes = await Promise.all([open('n1', { peers }), open('n2', { peers })]);
  await Promise.all(nodes.map((node) => node.ready()));
  expect(warnings().match(/n1 may be unable to connect.*/g)).toEqual([expect.stringContaining(file)]);
});

it.each<[string, () => void]>([
  ['other users have access', () => chmodSync(file, 0o604)],
  ['other users have access', () => chmodSync(file, 0o640)],
  ['16 to 1024', () => writeFileSync(file, 'short')],
])('does not use a file for this reason: %s', async (reason, spoil) => {
  if (process.platform === 'win32') return;
  writeFileSync(file, known, { mode: 0o600 });
  expect((await localPeerSecret()).token).toBe(known);
  spoil();
  const secret = await localPeerSecret();
  expect(secret).toMatchObject({ isShared: false, advice: expect.stringContaining(reason) });
  expect(secret.token).toHaveLength(43);
});

it('does not use the file of another user', { skip: process.geteuid?.() !== 0 }, async () => {
  writeFileSync(file, known, { mode: 0o600 });
  chownSync(file, 65_534, 65_534);
  expect((await localPeerSecret()).advice).toContain('belongs to another user');
});

it(...needs('POSIX', 'uses the file that the variable names, which a group may share'), async () => {
  const chosen = join(home, 'chosen');
  vi.stubEnv(peerSecretVariable, chosen);
  const { token } = await localPeerSecret();
  expect(readdirSync(home)).toEqual(['chosen']);
  chmodSync(chosen, 0o640);
  expect((await localPeerSecret()).token).toBe(token);
  mkdirSync(`${chosen}.d`, { mode: 0o700 });
  vi.stubEnv(peerSecretVariable, `${chosen}.d`);
  expect((await localPeerSecret()).advice).toContain('not a regular file');
});
