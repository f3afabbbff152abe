import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate, type KeyPair } from '@synod/transport-ws/certificates';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { renewalMs } from '../certificates/certificates-in-use.js';
import { closePlatform, describeCluster, type InternalNodeOptions, openInternalNode } from '../internal.js';
import { openSystemPlatform, type SystemPlatformOptions } from '../system.js';

const root = await temporaryDirectory('node');
afterAll(cleanUp);
const token = 'a secret of the cluster';
const machine = {
  keptState: null,
  apply: () => {},
  snapshot: () => [],
  restore: () => ({ write: () => {}, finish: () => {} }),
};
let directories = 0;

function platformOf(id: string, options: Partial<SystemPlatformOptions>) {
  const directory = join(root, String(++directories));
  return openSystemPlatform({ id, cluster: 'test', directory, listen: { port: 0 }, ...options });
}

async function start(
  id: string,
  security: Partial<SystemPlatformOptions>,
  options?: Partial<InternalNodeOptions<void>>,
) {
  const node = await openInternalNode({ id, machine, platform: await platformOf(id, security), ...options });
  onTestFinished(() => node.stop());
  await node.ready();
  return { node, address: node.urlsOf(id).peer ?? '' };
}

it.each<Partial<SystemPlatformOptions>>([
  { listen: { host: '0.0.0.0', port: 0 } },
  { listen: { port: 0, additional: [{ host: '::', port: 0 }] } },
  { address: 'wss://proxy.example/synod' },
])('needs credentials or an opt-out with %j', async (exposed) => {
  await expect(platformOf('n1', exposed)).rejects.toMatchObject({ code: 'UNPROTECTED' });
  for (const option of [{ token }, { insecureAllowAnyPeer: true }])
    await (await platformOf('n1', { ...exposed, ...option })).storage.close();
});

it('dials an absent peer often enough to meet one that lives for 200 ms', async () => {
  const platform = await platformOf('n1', {});
  onTestFinished(() => closePlatform(platform));
  const delaysMs: number[] = [];
  platform.onEvent?.((event) => {
    if (event.type === 'retrying') delaysMs.push(event.delayMs);
  });
  platform.transport.updatePeers({ n2: `ws://127.0.0.1:${await reservePorts()}` });
  await platform.transport.start();
  await expect.poll(() => delaysMs.length, { timeout: 20_000 }).toBeGreaterThan(9);
  expect(Math.max(...delaysMs)).toBeLessThanOrEqual(200);
});

it('fails a request that is answered with status 101', async () => {
  const server = createServer((_, response) => {
    response.writeHead(101, { connection: 'upgrade', upgrade: 'websocket' }).end();
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await expect(describeCluster(`ws://127.0.0.1:${port}`)).rejects.toThrow('closed without a response');
});

it('neither describes the cluster to a node without the token nor adds it', async () => {
  const { node, address } = await start('n1', { token });
  for (const credentials of [{}, { token: 'another secret, long enough' }]) {
    await expect(describeCluster(address, credentials)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    await expect(start('n2', credentials, { join: address })).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
    });
  }
  expect(await describeCluster(address, { token })).toMatchObject({
    cluster: 'test',
    members: [{ id: 'n1' }],
  });
  expect(await node.members.list()).toHaveLength(1);
});

// Our own client refuses an answer that is not signed, which would hide a member that checks nothing.
it('checks the proof, the challenge and the size of a request to join by itself', async () => {
  const { address } = await start('n1', { token });
  const post = async (request: object, key: string) => {
    const body = JSON.stringify({ type: 'describe', ...request });
    const authorization = createHmac('sha256', key).update(`synod join 1\0${body}`).digest('hex');
    const init = { method: 'POST', headers: { authorization }, body };
    const response = await fetch(`${address.replace('ws', 'http')}/join`, init);
    const answer = (await response.json()) as object;
    return { answer, isSigned: response.headers.has('authentication-info') };
  };
  const { answer: challenge } = await post({}, '');
  expect(await post(challenge, token)).toMatchObject({ answer: { cluster: 'test' }, isSigned: true });

  // A signed refusal would allow guessing the token offline.
  const guess = await post(challenge, 'a guess');
  expect(guess).toMatchObject({ answer: { code: 'UNAUTHENTICATED' }, isSigned: false });
  const replay = await post({ nonce: 'that of a recorded request' }, token);
  expect(replay.answer).toEqual({ nonce: expect.any(String) });
  const tooLarge = await post({ padding: 'x'.repeat(16 * 1024) }, '').catch(() => ({ answer: {} }));
  expect(tooLarge.answer).not.toHaveProperty('nonce');

  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + 20_000);
  const expired = await post(challenge, token);
  expect(expired.answer).toEqual({ nonce: expect.any(String) });
});

describe('with certificates', () => {
  const authority = createAuthority({ name: 'ours', days: 1 });
  const tlsOf = (id: string, issuer = authority) => ({
    ...issueCertificate(issuer, { dnsNames: [id], days: 1 }),
    ca: authority.cert,
  });

  async function impostorWith(keys: KeyPair) {
    const respond = vi.fn((_: IncomingMessage, response: ServerResponse) => response.end());
    const server = createSecureServer(keys, respond).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const address = `wss://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return { address, respond };
  }

  it('a member answers a node only under the name in its certificate', async () => {
    const { address } = await start('n1', { tls: tlsOf('n1') });
    const tls = tlsOf('n2');
    const refusal = { code: 'WRONG_CERTIFICATE' };
    await expect(describeCluster(address, { tls })).rejects.toMatchObject(refusal);
    await expect(describeCluster(address, { tls, id: 'n1' })).rejects.toMatchObject(refusal);
    expect(await describeCluster(address, { tls, id: 'n2' })).toMatchObject({ cluster: 'test' });
  });

  it('a node sends no request without TLS', async () => {
    await expect(describeCluster('ws://127.0.0.1:1', { tls: tlsOf('n2') })).rejects.toThrow('use wss://');
  });

  it('requests use the renewed certificate and authority', async () => {
    const { address } = await start('n1', { tls: tlsOf('n1') });
    const files = { key: join(root, 'key'), cert: join(root, 'cert'), ca: join(root, 'ca') };
    const install = async (tls: typeof files) => {
      for (const name of ['key', 'cert', 'ca'] as const) await writeFile(files[name], tls[name]);
    };
    const old = createAuthority({ name: 'the old authority', days: 1 });
    await install({ ...tlsOf('n2', old), ca: old.cert });
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const platform = await platformOf('n2', { tls: files });
    onTestFinished(() => closePlatform(platform));
    await install(tlsOf('n2'));
    await new Promise<void>((resolve) => {
      platform.onEvent?.(({ type }) => type === 'certificateRenewed' && resolve());
      vi.advanceTimersByTime(renewalMs);
    });
    const answer = await platform.network?.askToJoin(address, { type: 'describe', id: 'n2' });
    expect(answer).toMatchObject({ cluster: 'test' });
  });

  it.each([
    ['names a client', 'client', undefined],
    ['is refused by acceptsCertificate', 'n1', () => false],
  ])('a node sends no probe to a member whose certificate %s', async (_, name, acceptsCertificate) => {
    const { address, respond } = await impostorWith(tlsOf(name));
    const { node } = await start('n2', { tls: { ...tlsOf('n2'), acceptsCertificate } });
    const ask = vi.spyOn(node.platform.network ?? expect.unreachable(), 'askToJoin');
    await node.members.execute({ type: 'set', id: 'n1', urls: { peer: address } }, 20_000);
    await expect.poll(() => ask, { timeout: 20_000 }).toHaveBeenCalled();
    await expect(ask.mock.results[0]?.value).rejects.toThrow('does not name n1');
    expect(respond).not.toHaveBeenCalled();
  });

  it('a node that looks for its cluster asks no peer whose certificate names a client', async () => {
    const { address, respond } = await impostorWith(tlsOf('client'));
    const platform = await platformOf('n2', { tls: tlsOf('n2') });
    const ask = vi.spyOn(platform.network ?? expect.unreachable(), 'askToJoin');
    const peers = { wantedVoters: ['n1', 'n2'], addresses: { n1: { peer: address } } };
    const node = await openInternalNode({ id: 'n2', machine, platform, ...peers });
    onTestFinished(() => node.stop());
    await expect
      .poll(() => ask.mock.calls.map(([, { type }]) => type), { timeout: 20_000 })
      .toContain('describe');
    await Promise.allSettled(ask.mock.results.map(({ value }) => value));
    expect(respond).not.toHaveBeenCalled();
  });

  it('a node sends no request to a server of another authority', async () => {
    const foreign = tlsOf('n1', createAuthority({ name: 'theirs', days: 1 }));
    const { address, respond } = await impostorWith(foreign);
    await expect(describeCluster(address, { tls: tlsOf('n2') })).rejects.toThrow(/certificate/);
    expect(respond).not.toHaveBeenCalled();
  });
});

it('believes no answer to a join that is not signed with the token for this request', async () => {
  const { node, address } = await start('n1', { token });
  // The server relays the first two requests to the member, and then repeats the last answer or forges one.
  let answer = { body: '', proof: '' };
  let relays = 2;
  const respond = async (request: IncomingMessage, response: ServerResponse) => {
    const body = Buffer.concat(await request.toArray());
    if (relays-- > 0) {
      const headers = { authorization: request.headers.authorization ?? '' };
      const real = await fetch(`${address.replace('ws', 'http')}/join`, { method: 'POST', headers, body });
      answer = { body: await real.text(), proof: real.headers.get('authentication-info') ?? '' };
    }
    response.writeHead(200, { 'content-type': 'application/json', 'authentication-info': answer.proof });
    response.end(answer.body);
  };
  const server = createServer((request, response) => void respond(request, response)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const forger = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await describeCluster(forger, { token })).toMatchObject({ epoch: node.epoch });
  await expect(describeCluster(forger, { token })).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  answer.body = JSON.stringify({ code: 'INCARNATION_LOST', message: 'made up' });
  await expect(start('n2', { token }, { join: forger })).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
});

it('keeps a copy of a running node from moving it', async () => {
  const { node, address } = await start('n1', {});
  const port = await reservePorts();
  const addresses = { n2: { peer: `ws://127.0.0.1:${port}` } };
  const learner = await start('n2', { listen: { port } }, { join: address, addresses });
  const { network, storage } = learner.node.platform;
  const sender = {
    id: 'n2',
    cluster: 'test',
    engine: 'raft',
    incarnation: storage.incarnations.own,
  } as const;
  const urls = { peer: 'ws://127.0.0.1:1' };
  const joined = await network?.askToJoin(address, { type: 'join', ...sender, urls });
  expect(joined?.members).toContainEqual({ id: 'n2', role: 'learner', address: learner.address });
  const probe = {
    type: 'probe',
    ...sender,
    urls,
    address: urls.peer,
    joins: true,
    hasLeader: false,
  } as const;
  await expect(network?.askToJoin(address, probe)).rejects.toMatchObject({ code: 'WRONG_ADDRESS' });
  expect(node.urlsOf('n2').peer).toBe(learner.address);
});

it('reports a member that asks to start with another disk, because that member ends at the refusal', async () => {
  const { node, address } = await start('n1', {});
  const port = await reservePorts();
  const addresses = { n2: { peer: `ws://127.0.0.1:${port}` } };
  const learner = await start('n2', { listen: { port } }, { join: address, addresses });
  await learner.node.admitted;
  const refused: string[] = [];
  node.onEvent(({ event }) => {
    if (event.type === 'peerRefused') refused.push(`${event.peer} ${event.refusal.code}`);
  });
  const sender = { id: 'n2', cluster: 'test', engine: 'raft', incarnation: 'e'.repeat(32) } as const;
  await expect(
    learner.node.platform.network?.askToJoin(address, { type: 'start', ...sender, urls: addresses.n2 }),
  ).rejects.toMatchObject({ code: 'INCARNATION_LOST' });
  expect(refused).toEqual(['n2 INCARNATION_LOST']);
});

it.each(['start', 'join', 'probe'] as const)(
  'refuses and reports a request to %s from another epoch',
  async (type) => {
    const { node, address } = await start('n1', {});
    const refused: string[] = [];
    node.onEvent(({ event }) => {
      if (event.type === 'peerRefused') refused.push(`${event.peer} ${event.refusal.code}`);
    });
    const epoch = `1-${'a'.repeat(16)}`;
    const sender = { id: 'n2', cluster: 'test', engine: 'raft', incarnation: 'e'.repeat(32), epoch } as const;
    const request = { type, ...sender, urls: { peer: 'ws://127.0.0.1:1' }, joins: true, hasLeader: false };
    await expect(node.platform.network?.askToJoin(address, request)).rejects.toMatchObject({
      code: 'WRONG_EPOCH',
      message: expect.stringContaining(`n2 belongs to epoch ${epoch}, but n1 to epoch ${node.epoch}`),
    });
    expect(refused).toEqual(['n2 WRONG_EPOCH']);
    expect(await node.members.list()).toHaveLength(1);
  },
);

it('adds no node by its own request if joining needs a prior addition', async () => {
  const { node, address } = await start('n1', {}, { joinNeedsAdd: true });
  await expect(start('n2', {}, { join: address })).rejects.toThrow('member add');
  expect(await node.members.list()).toHaveLength(1);
});

it('lets the holder of a certificate join only with a token or after its addition', async () => {
  const authority = createAuthority({ name: 'test', days: 1 });
  const tlsOf = (id: string) => ({
    ...issueCertificate(authority, { dnsNames: [id], days: 1 }),
    ca: authority.cert,
  });
  const { node, address } = await start('n1', { tls: tlsOf('n1') });
  await expect(start('gateway', { tls: tlsOf('gateway') }, { join: address })).rejects.toThrow('member add');
  expect(await node.members.list()).toHaveLength(1);
  const port = await reservePorts();
  await node.members.add('n2', `wss://127.0.0.1:${port}`);
  await start('n2', { tls: tlsOf('n2'), listen: { port } }, { join: address });

  const withToken = await start('n1', { tls: tlsOf('n1'), token });
  await start('n2', { tls: tlsOf('n2'), token }, { join: withToken.address });
});
