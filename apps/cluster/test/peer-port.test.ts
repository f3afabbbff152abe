import * as net from 'node:net';
import { Random, type TransportHandler } from '@synod/core';
import { cleanUp, residentBytes, waitFor } from '@synod/testing/internal/processes';
import { createWebSocketTransport } from '@synod/transport-ws';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess } from './cluster-process.js';
import { pseudorandomBytes, sendRaw } from './raw-bytes.js';

let cluster: ClusterProcess;
/** The follower whose peer port is attacked. */
let victim: { readonly id: string; readonly peerUrl: string; readonly pid: number };

beforeAll(async () => {
  cluster = await ClusterProcess.start({ allowFaults: false });
  const id = await cluster.follower();
  const { addresses } = await cluster.status(id);
  victim = { id, peerUrl: addresses.peer, pid: (await cluster.node(id)).process?.pid ?? 0 };
});

afterAll(cleanUp);

/** Checks that the node still applies writes and that its memory has grown by less than a limit. */
async function expectHealthy(before: number, growthMax: number): Promise<void> {
  const revision = await cluster.put('after the attack', 'value');
  await waitFor('the victim to apply the write', async () => {
    const status = await cluster.status(victim.id);
    return (status.keyValue?.revision ?? 0) >= revision;
  });
  expect((await cluster.node(victim.id)).process?.pid).toBe(victim.pid);
  expect(residentBytes(victim.pid) - before).toBeLessThan(growthMax);
}

const mebibyte = 1024 * 1024;

describe('the peer port of a running node', () => {
  it('tolerates random bytes before and after the WebSocket handshake', async () => {
    const before = residentBytes(victim.pid);
    const upgrade =
      'GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
      'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n';
    const inputs = Array.from({ length: 40 }, (_, seed) => [
      pseudorandomBytes(seed, 1 + seed * 700),
      Buffer.concat([Buffer.from(upgrade), pseudorandomBytes(1000 + seed, 20 + seed * 700)]),
    ]).flat();
    // Few at a time, because the node drops pending handshakes if there are too many.
    while (inputs.length > 0)
      await Promise.all(inputs.splice(0, 8).map((bytes) => sendRaw(victim.peerUrl, bytes)));
    await expectHealthy(before, 64 * mebibyte);
  });

  it('refuses frames above the size limit without buffering them', async () => {
    const before = residentBytes(victim.pid);
    const header = Buffer.from([0x82, 0xff, 0, 0, 0, 0, 0x10, 0, 0, 0, 1, 2, 3, 4]); // length of 256 MiB
    await sendRaw(victim.peerUrl, Buffer.concat([header, Buffer.alloc(32 * mebibyte)]));
    await expectHealthy(before, 64 * mebibyte);
  });

  it('stays connected to its peers while hundreds of idle connections are open', async () => {
    const before = residentBytes(victim.pid);
    const { port } = new URL(victim.peerUrl);
    const idle = Array.from({ length: 300 }, () =>
      net.connect(Number(port), '127.0.0.1').on('error', () => {}),
    );
    try {
      await expectHealthy(before, 64 * mebibyte);
    } finally {
      for (const socket of idle) socket.destroy();
    }
  });

  it('refuses a node of another cluster with WRONG_CLUSTER', async () => {
    const refusals: string[] = [];
    const handler: TransportHandler = {
      admit: async () => undefined,
      onPeerUp: () => {},
      onPeerDown: () => {},
      onRefused: (_peer, { code }) => refusals.push(code),
      onPayload: () => {},
    };
    const foreignNode = createWebSocketTransport({
      cluster: 'another cluster',
      id: 'a0', // smaller than the victim's id, so that it dials
      listen: { port: 0 },
      peers: { [victim.id]: victim.peerUrl },
      random: new Random(1),
    });
    await foreignNode.start(handler, '0123456789abcdef0123456789abcdef');
    try {
      await waitFor('a refusal', () => refusals[0]);
    } finally {
      await foreignNode.close();
    }
    expect(refusals[0]).toBe('WRONG_CLUSTER');
  });
});
