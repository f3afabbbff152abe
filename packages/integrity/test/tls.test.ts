/** Streams under `node:tls`. They run in real time, because its sockets use timers that cannot be replaced. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { finished, pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { describe, expect, it, vi } from 'vitest';
import type { StreamOptions } from '../src/stream/index.js';
import { Link } from './stream-link.js';

const psk = randomBytes(32);
const file = 'data '.repeat(20_000);

describe.each([
  { maxVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' },
  { maxVersion: 'TLSv1.2', ciphers: 'PSK-AES128-GCM-SHA256' },
] as const)('under $maxVersion, both streams close', (version) => {
  async function open(options?: StreamOptions, onClient?: (client: TLSSocket, link: Link) => void) {
    const link = new Link();
    link.delayMs = 1;
    link.server = link.streamTo('client', options);
    const listener = createServer({ pskCallback: () => psk, ...version });
    listener.emit('connection', link.server);
    const client = connect({
      socket: link.client,
      pskCallback: () => ({ psk, identity: 'client' }),
      checkServerIdentity: () => undefined,
      ...version,
    });
    onClient?.(client, link);
    const [[server]] = await Promise.all([once(listener, 'secureConnection'), once(client, 'secureConnect')]);
    const errors: unknown[] = [];
    for (const side of [client, server]) side.on('error', ({ code }: { code: string }) => errors.push(code));
    const closes = [client, server, link.client, link.server].map(
      (each) => new Promise((resolve) => each.once('close', resolve)),
    );
    return {
      link,
      client,
      server: server as TLSSocket,
      errorsAtClose: Promise.all(closes).then(() => errors),
    };
  }

  it('after an upload', async () => {
    const { client, server, errorsAtClose } = await open();
    await Promise.all([pipeline([file], client), finished(server.resume())]);
    expect(await errorsAtClose).toEqual([]);
  });

  it('after a reader has destroyed its socket at the end, as `for await` does', async () => {
    const { client, server, errorsAtClose } = await open();
    client.end(file);
    expect(await text(server)).toBe(file);
    expect(await errorsAtClose).toEqual([]);
  });

  it('after a whole upload has arrived together with the end of the handshake', async () => {
    const { server, errorsAtClose } = await open({}, (client, link) => {
      client.end('short').resume();
      link.delayMs = 30;
    });
    expect(await text(server)).toBe('short');
    expect(await errorsAtClose).toEqual([]);
  });

  it('only after a late answer was read', async () => {
    const { link, client, server, errorsAtClose } = await open({ allowHalfOpen: true });
    client.end('question');
    await Promise.all([once(server.resume(), 'end'), once(client, 'finish')]);
    server.end('answer');
    await Promise.all([once(link.client, 'disconnect'), once(link.server, 'disconnect')]);
    await sleep(20);
    expect(link.client.destroyed).toBe(false);
    expect(await text(client)).toBe('answer');
    expect(await errorsAtClose).toEqual([]);
  });

  it('after a server has answered and closed, as with HTTP', async () => {
    const { link, client, server, errorsAtClose } = await open();
    server.end('answer', () => server.destroy());
    await once(link.client, 'disconnect');
    await finished(client.resume());
    expect(await errorsAtClose).toEqual([]);
  });

  it('with an error for a lost write, also after a write that is as short as an alert', async () => {
    const { link, client, server, errorsAtClose } = await open();
    client.write('hi');
    await once(server, 'data');
    server.end('answer', () => server.destroy());
    await once(link.client, 'disconnect');
    client.end('lost').resume();
    expect(await errorsAtClose).toContain('PEER_CLOSED');
  });

  it('with an error for a lost write that is as short as an alert', async () => {
    const { link, client, server, errorsAtClose } = await open();
    server.end('answer', () => server.destroy());
    await once(link.client, 'disconnect');
    client.write('hi', () => client.end().resume());
    expect(await errorsAtClose).toContain('PEER_CLOSED');
  });

  it.each(['written', 'received'])(
    'with an error for the reader if the writer gives up once two bytes are %s',
    async (moment) => {
      const { client, server, errorsAtClose } = await open();
      const read = finished(server.resume());
      client.write(file);
      await new Promise((resolve) => client.write('row', resolve));
      server.on('data', (chunk) => String(chunk).endsWith('\n') && client.destroy());
      client.write('\r\n', () => moment === 'written' && client.destroy());
      await expect(read).rejects.toThrow();
      // Node.js leaves a socket open after a TLS error. The stream would close it only after `deadAfterMs`.
      server.destroy();
      await errorsAtClose;
    },
  );

  it('without an end for the reader if an answer is cut after two bytes', async () => {
    const { link, client, server, errorsAtClose } = await open({ allowHalfOpen: true });
    const onEnd = vi.fn();
    client.on('end', onEnd).end('question');
    await Promise.all([once(server.resume(), 'end'), once(client, 'finish')]);
    server.write('\r\n', () => server.destroy());
    await Promise.all([once(client.resume(), 'error'), once(link.client, 'disconnect')]);
    client.destroy();
    await errorsAtClose;
    expect(onEnd).not.toHaveBeenCalled();
  });

  it('with an error for the reader if the writer gives up', async () => {
    const { client, server, errorsAtClose } = await open();
    client.write(file, () => client.destroy());
    await expect(text(server)).rejects.toMatchObject({ code: 'PEER_CLOSED' });
    expect(await errorsAtClose).toContain('PEER_CLOSED');
  });
});
