import { afterEach, describe, expect, it } from 'vitest';
import { bytesOf, closeNodes, startNode, untilUp } from './test-node.js';

const kibibyte = 1024;
const limits = {
  frameBytesMax: 64 * kibibyte,
  protocolLaneBytesMax: 1024 * kibibyte,
  socketBytesMax: 64 * kibibyte,
};

afterEach(closeNodes);

describe('the lanes of a connection', () => {
  it('sends messages before calls, and calls before snapshots', async () => {
    const options = { limits, heartbeatMs: 60_000 };
    const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' }, ...options });
    const a = await startNode('a', {
      peers: { b: b.transport.address?.url ?? '' },
      ...options,
    });
    await untilUp(a, 'b');
    const order: string[] = [];
    b.recorder.beforePayload = (payload) => order.push(payload.length === kibibyte ? 'snapshot' : 'message');
    b.transport.handle('call', () => {
      order.push('call');
      return bytesOf('');
    });
    a.transport.send('b', new Uint8Array(kibibyte), 'snapshot');
    const call = a.transport.call('b', 'call', bytesOf(''));
    a.transport.send('b', bytesOf('beat'));
    await call;
    await b.recorder.until(() => b.recorder.payloads.length === 2);
    expect(order).toEqual(['message', 'call', 'snapshot']);
  });

  it('lets later payloads of a higher priority overtake a long one, which arrives intact', async () => {
    const options = { limits: { ...limits, frameBytesMax: 512 * kibibyte }, heartbeatMs: 60_000 };
    const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' }, ...options });
    const a = await startNode('a', {
      peers: { b: b.transport.address?.url ?? '' },
      ...options,
    });
    await untilUp(a, 'b');
    const numbered = (length: number, step: number) =>
      Uint8Array.from({ length }, (_, at) => (at * step) % 251);
    const snapshot = numbered(a.transport.payloadBytesMax, 3);
    const entry = numbered(100 * kibibyte, 5);
    const beat = bytesOf('beat');
    const arrived: Uint8Array[] = [];
    b.recorder.beforePayload = (payload) => arrived.push(new Uint8Array(payload));
    a.transport.send('b', snapshot, 'snapshot');
    while (a.transport.stats().bytesSent === 0) await new Promise((resolve) => setImmediate(resolve));
    a.transport.send('b', entry, 'log');
    a.transport.send('b', beat);
    await b.recorder.until(() => arrived.length === 3);
    expect(
      arrived.map((payload, at) => Buffer.compare(payload, [beat, entry, snapshot][at] ?? beat)),
    ).toEqual([0, 0, 0]);
    expect(b.transport.stats().bytesReceived).toBe(a.transport.stats().bytesSent);
  });
});
