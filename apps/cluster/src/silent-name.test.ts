/** Every part that connects to a host name shares its pending lookup. The program is the one package that has all of them. */
import dns from 'node:dns';
import { Socket } from 'node:net';
import { sharedLookup } from '@synod/core/toolkit';
import { connect } from '@synod/etcd-client';
import { describeCluster } from '@synod/node/internal';
import { createWebSocketTransport } from '@synod/transport-ws';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { expect, it, onTestFinished, vi } from 'vitest';
import { NodeClient } from './api/node-client.js';

const host = 'silent.test';
const authority = createAuthority({ name: 'test', days: 1 });
const tls = { ...issueCertificate(authority, { dnsNames: ['a'], days: 1 }), ca: authority.cert };

const attempts: Record<string, (isSecure: boolean) => Promise<void>> = {
  async 'the transport'(isSecure) {
    const reasons: string[] = [];
    const transport = createWebSocketTransport({
      id: 'a',
      listen: { host: '127.0.0.1', port: 0 },
      peers: { b: `${isSecure ? 'wss' : 'ws'}://${host}:1` },
      ...(isSecure && { tls }),
      limits: { handshakeTimeoutMs: 10 },
      onEvent: (event) => event.type === 'retrying' && reasons.push(event.reason),
    });
    onTestFinished(async () => void (await transport.close()));
    await transport.start();
    await expect.poll(() => reasons[1]).toContain(`the lookup of the name ${host}`);
  },
  async 'a joining node'(isSecure) {
    const soon = AbortSignal.timeout(10);
    vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(soon);
    const answer = isSecure ? describeCluster(`wss://${host}:1`, { tls }) : describeCluster(`ws://${host}:1`);
    await expect(answer).rejects.toThrow(`the lookup of the name ${host}`);
  },
  async 'the etcd client'(isSecure) {
    const connects = vi.spyOn(Socket.prototype, 'connect');
    await using client = connect(`${isSecure ? 'https' : 'http'}://${host}:1`);
    client
      .keys('app/')
      .get('key')
      .catch(() => {});
    await expect.poll(() => connects).toHaveBeenCalled();
  },
  async 'the client of the REST interface'(isSecure) {
    const client = new NodeClient(`${isSecure ? 'https' : 'http'}://${host}:1`);
    onTestFinished(() => client.close());
    await expect(client.send({ method: 'GET', target: '/', timeoutMs: 10 })).rejects.toMatchObject({
      effect: 'none',
      message: expect.stringContaining(`the lookup of the name ${host}`),
      cause: { syscall: 'getaddrinfo' },
    });
  },
};

it.for(Object.entries(attempts))('%s starts no second lookup, with or without TLS', async ([, attempt]) => {
  const pending: ((error: Error) => void)[] = [];
  const { lookup } = dns;
  vi.spyOn(dns, 'lookup').mockImplementation((name, ...rest) =>
    name === host ? pending.push(rest.at(-1) as () => void) : lookup(name, ...rest),
  );
  onTestFinished(() => {
    for (const done of pending) done(new Error('the test has ended'));
    vi.restoreAllMocks();
  });
  sharedLookup(host, {}, () => {});
  await Promise.all([attempt(false), attempt(true)]);
  expect(pending).toHaveLength(1);
});
