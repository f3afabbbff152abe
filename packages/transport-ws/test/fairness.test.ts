import { afterEach, describe, expect, it } from 'vitest';
import { NetworkProxy } from './network-proxy.js';
import { bytesOf, closeNodes, nextTurn, portOf, startNode, untilUp } from './test-node.js';

const kibibyte = 1024;
const limits = {
  frameBytesMax: 64 * kibibyte,
  protocolLaneBytesMax: 1024 * kibibyte,
  socketBytesMax: 64 * kibibyte,
};
const cleanups: (() => void)[] = [];

afterEach(async () => {
  await closeNodes();
  for (const clean of cleanups.splice(0)) clean();
});

describe('many groups on one connection', () => {
  it('with a slow peer: a busy group neither blocks the others nor is sent before them', async () => {
    const options = { limits, heartbeatMs: 60_000 };
    const b = await startNode('b', { peers: [{ id: 'a', address: 'ws://127.0.0.1:1' }], ...options });
    const proxy = await NetworkProxy.startBefore(portOf(b));
    cleanups.push(() => proxy.close());
    const a = await startNode('a', { peers: [{ id: 'b', address: proxy.url }], ...options });
    await untilUp(a, 'b');
    await untilUp(b, 'a');
    proxy.pauseReading({ fromClient: true });
    const flood = new Uint8Array(kibibyte);
    for (let refusals = 0; refusals < 100; ) {
      if (a.transport.send('b', 1, flood)) continue;
      refusals++;
      await nextTurn();
    }
    expect(a.transport.send('b', 1, flood)).toBe(false);
    for (let group = 2; group < 500; group++)
      expect(a.transport.send('b', group, bytesOf('beat'))).toBe(true);
    const waiting = a.transport.stats().peers[0]?.queuedBytes.protocol ?? 0;
    expect(waiting).toBeLessThanOrEqual(limits.protocolLaneBytesMax * (1 + 1 / 8));
    proxy.resumeReading();
    await b.recorder.until(() => b.recorder.payloads.filter(({ group }) => group > 1).length === 498);
    const lastBeat = b.recorder.payloads.map(({ group }) => group > 1).lastIndexOf(true);
    const { payloadsSent } = a.transport.stats();
    await b.recorder.until(() => b.recorder.payloads.length >= payloadsSent);
    while ((a.transport.stats().peers[0]?.queuedBytes.protocol ?? 0) > 0) await nextTurn();
    await b.recorder.until(() => b.recorder.payloads.length === a.transport.stats().payloadsSent);
    const behind = b.recorder.payloads.length - 1 - lastBeat;
    expect(behind).toBeGreaterThan(400);
    expect(b.recorder.payloads.slice(lastBeat + 1).every(({ group }) => group === 1)).toBe(true);
  });

  it('sends messages before calls, and calls before snapshots', async () => {
    const options = { limits, heartbeatMs: 60_000 };
    const b = await startNode('b', { peers: [{ id: 'a', address: 'ws://127.0.0.1:1' }], ...options });
    const a = await startNode('a', {
      peers: [{ id: 'b', address: b.transport.address?.url ?? '' }],
      ...options,
    });
    await untilUp(a, 'b');
    const order: string[] = [];
    b.recorder.beforePayload = (payload) => order.push(payload.length === kibibyte ? 'snapshot' : 'message');
    b.transport.handle('call', () => {
      order.push('call');
      return bytesOf('');
    });
    a.transport.send('b', 0, new Uint8Array(kibibyte), 'snapshot');
    const call = a.transport.call('b', 'call', bytesOf(''));
    a.transport.send('b', 0, bytesOf('beat'));
    await call;
    await b.recorder.until(() => b.recorder.payloads.length === 2);
    expect(order).toEqual(['message', 'call', 'snapshot']);
  });
});
