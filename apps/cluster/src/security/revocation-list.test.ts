/** Revocation lists on real TLS connections. Node.js leaks each chain that is read, so the tests count those reads. */
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { connect, TLSSocket } from 'node:tls';
import { HttpServer, type TlsPolicy } from '@synod/etcd-server/internal/http';
import { createWebSocketTransport } from '@synod/transport-ws';
import { createAuthority, issueCertificate, type KeyPair } from '@synod/transport-ws/certificates';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { reissue, revocationList } from '../../test/revocation.js';
import { describePeer } from '../config/join-cluster.js';
import { transportTls } from './peer-tls.js';
import { followRevocationList } from './revocation-list.js';

const host = '127.0.0.1';
const names = { dnsNames: ['a', 'b'], ipAddresses: [host], days: 1 };
const root = createAuthority({ name: 'root', days: 1 });
const own = { ...issueCertificate(root, names), ca: root.cert };
const authority = createAuthority({ name: 'intermediate', days: 1 });
const intermediate = reissue(authority.cert, root);
const leaf = issueCertificate(authority, names);
const other = { key: leaf.key, cert: leaf.cert + intermediate };
const unrelated = issueCertificate(root, names).cert;

describe.each([
  { place: 'the client port', accepts: clientPortAccepts },
  { place: 'the peer port', accepts: peerAccepts.bind(undefined, 'b') },
  { place: 'a node that dials', accepts: peerAccepts.bind(undefined, 'a') },
])('$place', ({ accepts }) => {
  it.each([
    { what: 'nothing', revoked: [], isAccepted: true, reads: 0 },
    { what: 'another certificate', revoked: [unrelated], isAccepted: true, reads: 1 },
    { what: 'the certificate itself', revoked: [leaf.cert], isAccepted: false, reads: 0 },
    { what: 'the intermediate authority', revoked: [intermediate], isAccepted: false, reads: 1 },
  ])('reads $reads chains if $what is revoked', async ({ revoked, isAccepted, reads }) => {
    using readChain = vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate');
    expect(await accepts(policyThatRevokes(revoked), other)).toBe(isAccepted);
    expect(readChain).toHaveBeenCalledTimes(reads);
  });

  it('finds a revoked authority behind an expired look-alike', async () => {
    const lookAlike = reissue(
      intermediate,
      { ...root, key: leaf.key },
      { notAfter: new Date(Date.now() - 60_000) },
    );
    const disguised = { key: leaf.key, cert: leaf.cert + lookAlike + intermediate };
    expect(await accepts(policyThatRevokes([unrelated]), disguised)).toBe(true);
    expect(await accepts(policyThatRevokes([intermediate]), disguised)).toBe(false);
  });

  it.each(['returns nothing', 'throws'])('refuses if reading the chain %s', async (failure) => {
    using readChain = vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate');
    readChain.mockImplementation(() => {
      if (failure === 'throws') throw new Error('unreadable');
      return undefined;
    });
    expect(await accepts(policyThatRevokes([unrelated]), other)).toBe(false);
  });
});

it.each([
  ['-7FFF', [0x80, 0x01]],
  ['-05', [0xfb]],
  ['FB', [0x00, 0xfb]],
])('refuses a revoked certificate with the serial number %s', (text, serial) => {
  const cert = reissue(unrelated, root, { serial });
  const refusal = policyThatRevokes([cert]).refusalOf?.(new X509Certificate(cert));
  expect(refusal).toBe(`the serial number ${text} is revoked`);
});

it('refuses concatenated lists in DER, of which only the first would apply', () => {
  const lists = Buffer.concat([revocationList([unrelated]), revocationList([leaf.cert])]);
  expect(() => policyOf(lists)).toThrow('more data follows the list');
});

it('keeps a new member from asking a revoked one for the cluster', async () => {
  const server = new HttpServer([], {}, { tls: own });
  onTestFinished(() => server.close(0));
  const address = `wss://${host}:${await server.listen({ host, port: 0 })}`;
  const ask = (revoked: string) => describePeer(address, { tls: own, policy: policyThatRevokes([revoked]) });
  await expect(ask(own.cert)).rejects.toThrow('is revoked');
  await expect(ask(unrelated)).rejects.toThrow('not that of a member');
});

function policyThatRevokes(certs: readonly string[]): TlsPolicy {
  return policyOf(revocationList(certs));
}

function policyOf(list: Uint8Array): TlsPolicy {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-revocation-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  const file = path.join(folder, 'crl');
  fs.writeFileSync(file, list);
  return { protocol: {}, refusalOf: followRevocationList(file, '--crl-file') };
}

async function clientPortAccepts(policy: TlsPolicy, client: KeyPair): Promise<boolean> {
  const server = new HttpServer([], {}, { tls: own, policy });
  onTestFinished(() => server.close(0));
  const port = await server.listen({ host, port: 0 });
  return await new Promise((resolve) => {
    connect({ host, port, ca: root.cert, ...client })
      .on('data', () => resolve(true))
      .on('error', () => {})
      .on('close', () => resolve(false))
      .write(`GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  });
}

/** Lets `a` dial `b`, and returns whether they connect. The node `judge` has the policy, and the other presents `peer`. */
async function peerAccepts(judge: 'a' | 'b', policy: TlsPolicy, peer: KeyPair): Promise<boolean> {
  const nowhere = `wss://${host}:1`;
  const judging = transportTls(
    { policy },
    own,
    () => nowhere,
    () => {},
  );
  const presenting = { ca: root.cert, ...peer };
  let decide = (_isAccepted: boolean): void => {};
  const decision = new Promise<boolean>((resolve) => (decide = resolve));
  const start = async (id: string, peers: Record<string, string>) => {
    const transport = createWebSocketTransport({
      cluster: 'test',
      id,
      peers,
      listen: { host, port: 0 },
      tls: id === judge ? judging : presenting,
      onEvent: ({ type }) => {
        if (id === 'a' && type === 'up') decide(true);
        if (id === 'a' && type === 'retrying') decide(false);
      },
    });
    onTestFinished(async () => void (await transport.close({ drainMs: 0 })));
    await transport.start();
    return transport;
  };
  const b = await start('b', { a: nowhere });
  await start('a', { b: `wss://${host}:${b.address?.port}` });
  return await decision;
}
