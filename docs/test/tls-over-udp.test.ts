/** The section "Encrypt with TLS" of the guide "Reliable delivery", with peers that must be refused. */
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type ConnectionOptions, connect, createServer, type TlsOptions } from 'node:tls';
import { udpServer, udpStream } from '@synod/integrity/stream';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate, type KeyPair } from '@synod/transport-ws/certificates';
import { afterEach, expect, it, onTestFinished } from 'vitest';

const secret = 'a secret message';
const authority = createAuthority({ name: 'authority', days: 1 });
const foreign = createAuthority({ name: 'authority', days: 1 });
const keysOf = (name: string, signer = authority) => issueCertificate(signer, { dnsNames: [name], days: 1 });
const asServer = (keys: KeyPair) => ({ ...keys, ca: authority.cert, requestCert: true });

afterEach(cleanUp);

/** Starts the server of the example, with these keys. Returns a function that stops it. */
async function serve(port: number, keys: TlsOptions): Promise<() => Promise<void>> {
  const tlsServer = createServer(keys, (secure) => {
    secure.on('error', () => {});
    secure.end(secret).resume();
  });
  tlsServer.on('tlsClientError', (_error, secure) => secure.destroy());
  const socket = createSocket('udp4').bind(port, '127.0.0.1');
  const server = udpServer(socket, (stream) => tlsServer.emit('connection', stream));
  await once(socket, 'listening');
  const stop = async () => {
    for (const stream of server.streams) stream.destroy();
    await server.close();
  };
  onTestFinished(stop);
  return stop;
}

/** Returns what a client reads, or nothing if it fails. */
async function ask(port: number, keys: ConnectionOptions): Promise<string> {
  const socket = udpStream(createSocket('udp4'), { host: '127.0.0.1', port });
  return await text(connect({ socket, ca: authority.cert, servername: 'server', ...keys })).catch(() => '');
}

it('with certificates, a server answers only the clients of its authority, also after a restart', async () => {
  const port = await reservePorts();
  const clients = [{}, keysOf('client'), keysOf('client', foreign), keysOf('another client')];
  for (let start = 0; start < 2; start++) {
    const stop = await serve(port, asServer(keysOf('server')));
    expect(await Promise.all(clients.map((keys) => ask(port, keys)))).toEqual(['', secret, '', secret]);
    await stop();
  }
});

it.each([
  ['another name', keysOf('client')],
  ['another authority', keysOf('server', foreign)],
])('with certificates, a client refuses a server with %s that takes over the port', async (_, keys) => {
  const port = await reservePorts();
  const stop = await serve(port, asServer(keysOf('server')));
  expect(await ask(port, keysOf('client'))).toBe(secret);
  await stop();
  await serve(port, asServer(keys));
  expect(await ask(port, keysOf('client'))).toBe('');
});

it.each([
  ['a client with another key', '({ psk, identity', '({ psk: randomBytes(32), identity'],
  ['a client without a key', /pskCallback: \(\) => \(.*/, 'rejectUnauthorized: false,'],
  [
    'a server with a trusted certificate in place of the key',
    'pskCallback: () => psk',
    `...${JSON.stringify(keysOf('localhost'))}`,
  ],
])('with a pre-shared key, the example refuses %s', async (_, original, replacement) => {
  const cwd = new URL('../examples/', import.meta.url);
  const example = await readFile(new URL('delivery-tls.js', cwd), 'utf8');
  const trusted = join(await temporaryDirectory('tls'), 'ca.pem');
  await writeFile(trusted, authority.cert);
  const command = [process.execPath, '--input-type=module', '-e', example.replace(original, replacement)];
  const { stdout, stderr } = await new Subprocess(command, { cwd, env: { NODE_EXTRA_CA_CERTS: trusted } })
    .ended;
  expect(stdout).not.toContain(secret);
  expect(stderr).toMatch(/code: '(ERR_SSL_|UNABLE_TO_VERIFY|SELF_SIGNED|ECONNRESET|PEER_CLOSED)/);
});

it('with a pre-shared key, only holders of the key get an answer, also after restarts with another key', async () => {
  const port = await reservePorts();
  const ciphers = 'TLS_AES_128_GCM_SHA256';
  const keys = [randomBytes(32), randomBytes(32)];
  const askWith = (psk: Buffer) =>
    ask(port, { ciphers, pskCallback: () => ({ psk, identity: 'client' }), ca: [] });
  for (const psk of [...keys, ...keys]) {
    const stop = await serve(port, { ciphers, pskCallback: () => psk });
    expect(await Promise.all(keys.map(askWith))).toEqual(keys.map((key) => (key === psk ? secret : '')));
    await stop();
  }
});
