/** A body is delivered if all of it has arrived, and fails otherwise, however late it is read and however its connection ends. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { Agent, getGlobalDispatcher, request, setGlobalDispatcher } from 'undici';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { proxyWithoutOrigin } from './fronts.js';

const authority = createAuthority({ name: 'test', days: 1 });
const pair = issueCertificate(authority, { dnsNames: ['api.test'], ipAddresses: ['127.0.0.1'], days: 1 });
const previous = getGlobalDispatcher();
const agent = new Agent({ connect: { ca: authority.cert } });
setGlobalDispatcher(agent);
afterAll(() => setGlobalDispatcher(previous));

/** Each sends a GET, and returns a function that reads its body. */
const clients = {
  balancedFetch: (url: string) => readerOf(balancedFetch([url])('/')),
  idleTimeoutMs: (url: string) => readerOf(balancedFetch([url], { idleTimeoutMs: 60_000 })('/')),
  proxy: (url: string) => readerOf(proxyWithoutOrigin(balancedFetch([url]), new Request('http://front/'))),
  interceptor: async (url: string) => {
    const { body } = await request('http://service/', { dispatcher: agent.compose(balance([url])) });
    body.on('error', () => {});
    return () => body.arrayBuffer();
  },
};

async function readerOf(sent: Promise<Response>): Promise<() => Promise<ArrayBuffer>> {
  const response = await sent;
  return () => response.arrayBuffer();
}

function chunksOf(body: string, size: number): string {
  const parts = body.match(new RegExp(`[^]{1,${size}}`, 'g')) ?? [];
  return parts.map((part) => `${part.length.toString(16)}\r\n${part}\r\n`).join('');
}

const chunked = 'transfer-encoding: chunked\r\n\r\n';
const framings = {
  length: (body: string) => `content-length: ${body.length}\r\n\r\n${body}`,
  chunks: (body: string) => `${chunked}${chunksOf(body, 9000)}0\r\n\r\n`,
  trailers: (body: string) => `connection: close\r\n${chunked}${chunksOf(body, 9000)}0\r\nx-sum: 1\r\n\r\n`,
};

interface Ending {
  readonly how: 'close' | 'reset';
  readonly usesTls?: boolean;
  readonly client?: keyof typeof clients;
}

/** Sends a response, and ends the connection once the client has stopped receiving. Returns the length that is read then. */
async function readLate(rest: string, { how, usesTls, client = 'balancedFetch' }: Ending): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = Object(server.address());
  let near: Socket | undefined;
  const onSent = (message: unknown) => {
    if (Object(message).socket.remotePort === port) near = Object(message).socket;
  };
  subscribe('undici:client:sendHeaders', onSent);
  onTestFinished(() => void unsubscribe('undici:client:sendHeaders', onSent));
  const sent = clients[client](`${usesTls ? 'https' : 'http'}://127.0.0.1:${port}`);
  const [raw] = (await once(server, 'connection')) as [Socket];
  const far = (usesTls ? new TLSSocket(raw, { isServer: true, ...pair }) : raw).on('error', () => {});
  await once(far, 'data');
  const bytes = Buffer.from(`HTTP/1.1 200 OK\r\n${rest}`, 'latin1');
  far.write(bytes);
  const read = await sent;
  // A reset discards what the server has not sent. So if the client cannot take all of it, nothing is ended.
  const hasAll = () => near?.bytesRead === bytes.length || near?.destroyed === true;
  while (!hasAll() && Number(near?.readableLength) < Number(near?.readableHighWaterMark)) await nextTurn();
  if (hasAll() && how === 'reset') raw.resetAndDestroy();
  else far.end();
  await sleep(10);
  return (await read()).byteLength;
}

/** Each client pauses at another size. */
const sizes = [70_000, 100_000, 140_000, 200_000, 270_000, 300_000, 340_000, 400_000];

describe.each(['close', 'reset'] as const)('after a %s', (how) => {
  const endings: Ending[] = [
    { how },
    { how, usesTls: true },
    { how, client: 'idleTimeoutMs' },
    { how, client: 'proxy' },
    { how, client: 'interceptor' },
  ];

  describe.each(Object.entries(framings))('a body with %s', (_, frame) => {
    it.each(endings)('is delivered whole: %j', async (ending) => {
      const lengths = sizes.map((size) => readLate(frame('a'.repeat(size)), ending).catch(String));
      expect(await Promise.all(lengths)).toEqual(sizes);
    });

    it.each(endings)('fails without its last bytes: %j', async (ending) => {
      const cut = frame('a'.repeat(100_000)).slice(0, -2);
      await expect(readLate(cut, ending)).rejects.toThrow();
    });
  });

  it('a compressed body is delivered whole', async () => {
    const frame = (size: number) =>
      framings.length(gzipSync('a'.repeat(size), { level: 0 }).toString('latin1'));
    const lengths = sizes.map((size) => readLate(`content-encoding: gzip\r\n${frame(size)}`, { how }));
    expect(await Promise.all(lengths)).toEqual(sizes);
  });

  it('data that looks like the last chunk does not end a body', async () => {
    const rest = `${chunked}${chunksOf(`${'a'.repeat(100_000)}\r\n0\r\n`, 9000)}`;
    await expect(readLate(rest, { how })).rejects.toThrow();
  });
});

it.each([1000, 100_000])(
  'a body of %i bytes without length or chunks is complete only after a close',
  async (size) => {
    const rest = `\r\n${'a'.repeat(size)}`;
    expect(await readLate(rest, { how: 'close' })).toBe(size);
    await expect(readLate(rest, { how: 'reset' })).rejects.toThrow();
  },
);
