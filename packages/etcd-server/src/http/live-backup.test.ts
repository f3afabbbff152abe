import * as net from 'node:net';
import { createMembership } from '@synod/core';
import { backupBytes, readBackup, takeBackup } from '@synod/node/backup';
import type { InternalNode } from '@synod/node/internal';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { encodePut } from '../../test/kv/support/encoders.js';
import { KvStateMachine } from '../kv/index.js';
import { backupRoute, type DownloadLimits, HttpServer, readErrorDocument } from './internal.js';

const servers: HttpServer[] = [];

afterEach(async () => {
  for (const server of servers.splice(0)) await server.close(0);
});

/** Returns a store of some megabytes with a node that answers every read at once. */
function bigStore(): { readonly machine: KvStateMachine; readonly store: InternalNode<unknown> } {
  const machine = new KvStateMachine();
  const value = new Uint8Array(500_000).fill(7);
  for (let at = 1; at <= 40; at++) machine.apply(at, encodePut({ key: `key-${at}`, value }));
  const applied = { index: 40, term: 3, membership: createMembership(['n1']) };
  const node: Partial<InternalNode<unknown>> = {
    id: 'n1',
    cluster: 'test',
    engine: 'raft',
    machine,
    read: (query) => Promise.resolve(query()),
    status: () => ({ applied }) as ReturnType<InternalNode<unknown>['status']>,
  };
  return { machine, store: node as InternalNode<unknown> };
}

async function serve(
  store: InternalNode<unknown>,
  limits?: DownloadLimits,
): Promise<{ readonly port: number; readonly url: string }> {
  const backup = async () => ({ body: backupBytes(await takeBackup(store)) });
  const server = new HttpServer([backupRoute({ backup }, limits)]);
  servers.push(server);
  const port = await server.listen({ host: '127.0.0.1', port: 0 });
  return { port, url: `http://127.0.0.1:${port}` };
}

/** Returns the chunks of a backup, or throws the error document. */
async function* download(url: string): AsyncGenerator<Uint8Array> {
  const response = await fetch(`${url}/v1/backup`);
  if (!response.ok) throw readErrorDocument(response.status, await response.text());
  yield* response.body ?? [];
}

/** Connects a client that requests a backup and then reads nothing. */
function stall(port: number): net.Socket {
  const socket = net.connect(port, '127.0.0.1');
  socket.on('error', () => {});
  socket.write('GET /v1/backup HTTP/1.1\r\nhost: x\r\n\r\n');
  socket.pause();
  return socket;
}

describe('a live backup', () => {
  it('is a consistent snapshot, even if keys are written while it is sent', async () => {
    const { machine, store } = bigStore();
    const { url } = await serve(store);
    const hash = machine.hash();
    const copy = new KvStateMachine();
    let index = 40;
    async function* whileWriting(): AsyncGenerator<Uint8Array> {
      for await (const chunk of download(url)) {
        yield chunk;
        machine.apply(++index, encodePut({ key: `key-${index % 50}`, value: 'other' }));
      }
    }
    const { header } = await readBackup(whileWriting(), copy);
    expect(index).toBeGreaterThan(45);
    expect(header).toMatchObject({ node: 'n1', index: 40, term: 3, revision: 41, keys: 40 });
    expect(copy.hash()).toBe(hash);
    expect(machine.hash()).not.toBe(hash);
  });

  it('disconnects a client that reads nothing, and is refused above concurrentMax', async () => {
    const { store } = bigStore();
    const stallMs = 3_600_000;
    const { port, url } = await serve(store, { concurrentMax: 1, stallMs });
    const timers = vi.spyOn(globalThis, 'setTimeout');
    const stalled = stall(port);
    await new Promise((resolve) => stalled.once('readable', resolve));
    const read = async (): Promise<number> => {
      let bytes = 0;
      for await (const chunk of download(url)) bytes += chunk.length;
      return bytes;
    };
    await expect(read()).rejects.toMatchObject({ code: 'TOO_MANY_STREAMS', retryable: true });
    // The test ends the wait itself, so that neither client depends on the speed of the machine.
    const [expire] = await vi.waitUntil(() => timers.mock.calls.find(([, ms]) => ms === stallMs), 30_000);
    expire();
    await expect.poll(async () => await read().catch(() => 0)).toBeGreaterThan(20_000_000);
    stalled.destroy();
  });
});
