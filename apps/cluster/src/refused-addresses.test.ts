/** Errors are logged, so no package repeats the password of an address that it refuses. */
import { Balancer } from '@synod/balancer';
import { balancedFetch } from '@synod/balancer/fetch';
import { hideCredentials } from '@synod/core/toolkit';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { createWebSocketTransport } from '@synod/transport-ws';
import { connect, embed } from 'synod';
import { afterAll, expect, it } from 'vitest';
import { parseHostPort, parseIds, parseNodeAddresses, parseUrl } from './addresses.js';
import { parseEtcd } from './commands/endpoint.js';
import { readFlags } from './config/flags.js';
import { readNodeOptions } from './config/read-node-options.js';

const node = { id: 'a', directory: await temporaryDirectory('addresses') };
const own = 'ws://127.0.0.1:1';
afterAll(cleanUp);

async function readEtcdFlags(...words: string[]) {
  return await readNodeOptions(await readFlags('etcd', ['--data-dir', node.directory, ...words]));
}

/** The address has the type `never`, so that it can also stand for a list, as it can without TypeScript. */
const uses: Record<string, (address: never) => unknown> = {
  'a server': (address) => balancedFetch([address]),
  'a server under a wrong name': (address) => balancedFetch([{ address } as never]),
  servers: (address) => balancedFetch(address),
  'an endpoint of a balancer': (address) => new Balancer({ endpoints: [address] }),
  'the endpoints of a balancer': (endpoints) => new Balancer({ endpoints }),
  'an endpoint of a client': (address) => connect(address),
  'a peer of a transport': (b) => createWebSocketTransport({ id: 'a', peers: { a: own, b } }),
  'the peers of a transport': (peers) => createWebSocketTransport({ id: 'a', peers }),
  'listen of a transport': (listen) => createWebSocketTransport({ id: 'a', peers: {}, listen }),
  'a peer': (b) => embed({ ...node, peers: { a: own, b } }),
  peers: (peers) => embed({ ...node, peers }),
  address: (address) => embed({ ...node, address }),
  listen: (listen) => embed({ ...node, listen }),
  join: (join) => embed({ ...node, address: own, join }),
  serve: (serve) => embed({ ...node, serve }),
  'serve.url': (url) => embed({ ...node, serve: { port: 0, url } }),
  '--listen': (address) => parseHostPort(address, '--listen'),
  '--endpoint': (address) => parseUrl(address, '--endpoint', 'https'),
  '--nodes': (address) => parseNodeAddresses(`a=${address}`, '--nodes', 'https'),
  '--nodes without an id': (address) => parseNodeAddresses(address, '--nodes', 'https'),
  'a file or the URL of etcd': (address) => parseEtcd(`x${address}`, {}),
  '--members': (address) => parseIds(address, '--members'),
  '--listen-client-urls': (address) => readEtcdFlags('--listen-client-urls', address),
  '--initial-cluster': (address) => readEtcdFlags('--initial-cluster', `default=${address}`),
  '--initial-cluster without a name': (address) => readEtcdFlags('--initial-cluster', address),
  'an argument without a flag': (address) => readEtcdFlags(address),
};

it.each(Object.entries(uses))('the error about %s has no password', async (_, use) => {
  for (const scheme of ['ws://', 'http://', ''])
    for (const password of ['hush', 'hush@hush', 'hush#/?hush', 'hush=hush', 'hush'.repeat(50)]) {
      const attempt = async () => await use(`${scheme}app:${password}@host:1` as never);
      await expect(attempt()).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: expect.not.stringContaining('hush'),
      });
    }
});

it('the error about a list of endpoints has no part of a password with a comma', () => {
  expect(() => connect('http://app:hush,hush@host:1')).toThrow('an endpoint contains credentials');
});

it('the error about an address in place of a new member or an instance has no password', async () => {
  await using store = await embed({ id: 'a', directory: await temporaryDirectory('addresses') });
  const address = 'ws://app:hush@host:1';
  await expect(store.members.add(address)).rejects.toThrow('ws://***@host:1');
  await expect(store.client.register('api', address as never)).rejects.toThrow('ws://***@host:1');
});

it.each([
  ['ws://app:hush@host:1/path', 'ws://***@host:1/path'],
  ['app:hush://@host', '***@host'],
  ['a=ws://app:hush@a,b=ws://app:hush@b', 'a=ws://***@b'],
  ['ws://host:1', 'ws://host:1'],
])('%s is shown as %s', (address, shown) => {
  expect(hideCredentials(address)).toBe(shown);
});
