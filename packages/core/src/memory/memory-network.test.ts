import { describe, expect, it } from 'vitest';
import type { HelloRefusal, PeerHello, Transport, TransportHandler } from '../contracts/transport.js';
import { InvalidArgumentError } from '../errors.js';
import type { NodeId } from '../ids.js';
import { MemoryNetwork } from './memory-network.js';

/** A handler that records its calls. */
class Recorder implements TransportHandler {
  readonly heard: string[] = [];
  readonly hellos: PeerHello[] = [];
  admitting: Promise<void> = Promise.resolve();
  refusal: HelloRefusal | undefined;

  async admit(hello: PeerHello): Promise<HelloRefusal | undefined> {
    this.hellos.push(hello);
    await this.admitting;
    return this.refusal;
  }
  onPeerUp(peer: NodeId): void {
    this.heard.push(`up ${peer}`);
  }
  onPeerDown(peer: NodeId, reason: string): void {
    this.heard.push(`down ${peer}: ${reason}`);
  }
  onRefused(peer: NodeId, { code }: HelloRefusal): void {
    this.heard.push(`refused by ${peer}: ${code}`);
  }
  onPayload(from: NodeId, payload: Uint8Array): void {
    this.heard.push(`${from}: ${[...payload]}`);
  }
}

const incarnationOf = (id: NodeId) => Buffer.from(id.padEnd(16)).toString('hex');
const resolved = () => new Promise<void>((resolve) => setImmediate(resolve));

async function start(
  network: MemoryNetwork,
  id: NodeId,
): Promise<{ transport: Transport; recorder: Recorder }> {
  const recorder = new Recorder();
  const transport = network.transport(id);
  await transport.start(recorder, incarnationOf(id));
  return { transport, recorder };
}

async function startPair() {
  const network = new MemoryNetwork();
  const a = await start(network, 'a');
  const b = await start(network, 'b');
  await resolved();
  return { network, a, b };
}

describe('MemoryNetwork', () => {
  it('exchanges hellos in both directions before a connection is up', async () => {
    const { a, b } = await startPair();
    expect(a.recorder.hellos).toEqual([{ id: 'b', incarnation: incarnationOf('b') }]);
    expect(b.recorder.hellos).toEqual([{ id: 'a', incarnation: incarnationOf('a') }]);
    expect(a.recorder.heard).toEqual(['up b']);
    expect(a.transport.connected()).toEqual(['b']);
  });

  it('delivers payloads in order, as copies, and only after send has returned', async () => {
    const { a, b } = await startPair();
    const payload = new Uint8Array([1]);
    expect(a.transport.send('b', payload)).toBe(true);
    payload[0] = 2;
    expect(a.transport.send('b', payload)).toBe(true);
    payload[0] = 9;
    expect(b.recorder.heard).toEqual(['up a']);
    await resolved();
    expect(b.recorder.heard).toEqual(['up a', 'a: 1', 'a: 2']);
  });

  it('also copies a Buffer, whose slices share memory', async () => {
    const { a, b } = await startPair();
    const payload = Buffer.from([1]);
    a.transport.send('b', payload);
    payload[0] = 9;
    await resolved();
    expect(b.recorder.heard).toContain('a: 1');
  });

  it('delivers protocol payloads before waiting snapshot payloads', async () => {
    const { a, b } = await startPair();
    a.transport.send('b', new Uint8Array([1]), 'snapshot');
    a.transport.send('b', new Uint8Array([2]), 'protocol');
    await resolved();
    expect(b.recorder.heard.slice(1)).toEqual(['a: 2', 'a: 1']);
  });

  it('drops payloads that exceed the limit of a lane and returns false', async () => {
    const network = new MemoryNetwork({ laneBytesMax: 10 });
    const a = await start(network, 'a');
    await start(network, 'b');
    await resolved();
    expect(a.transport.send('b', new Uint8Array(8), 'snapshot')).toBe(true);
    expect(a.transport.send('b', new Uint8Array(8), 'snapshot')).toBe(false);
    expect(a.transport.send('b', new Uint8Array(8), 'protocol')).toBe(true);
    await resolved();
    expect(a.transport.send('b', new Uint8Array(8), 'snapshot')).toBe(true);
    await resolved();
    expect(network.stats()).toMatchObject({ sent: 3, delivered: 3, dropped: 1 });
  });

  it('accepts a payload above the limit of an idle lane, up to payloadBytesMax', async () => {
    const network = new MemoryNetwork({ laneBytesMax: 10, payloadBytesMax: 20 });
    const a = await start(network, 'a');
    await start(network, 'b');
    await resolved();
    expect(a.transport.payloadBytesMax).toBe(20);
    expect(new MemoryNetwork().transport('c').payloadBytesMax).toBe(Number.POSITIVE_INFINITY);
    expect(a.transport.send('b', new Uint8Array(20))).toBe(true);
    await resolved();
    expect(() => a.transport.send('b', new Uint8Array(21))).toThrow('at most 20');
  });

  it('does not connect a refused peer, and reports the reason to it', async () => {
    const network = new MemoryNetwork();
    const a = await start(network, 'a');
    a.recorder.refusal = { code: 'INCARNATION_LOST', reason: 'known otherwise' };
    const b = await start(network, 'b');
    await resolved();
    expect(b.recorder.heard).toEqual(['refused by a: INCARNATION_LOST']);
    expect(a.recorder.heard).toEqual([]);
    expect(a.transport.send('b', new Uint8Array(1))).toBe(false);
    a.recorder.refusal = undefined;
    network.heal();
    await resolved();
    expect(b.transport.connected()).toEqual(['a']);
  });

  it('waits until a peer is recorded before the connection is up', async () => {
    const network = new MemoryNetwork();
    const a = await start(network, 'a');
    let record: () => void = () => undefined;
    a.recorder.admitting = new Promise((resolve) => {
      record = resolve;
    });
    const b = await start(network, 'b');
    await resolved();
    expect(b.recorder.heard).toEqual([]);
    record();
    await resolved();
    expect(b.recorder.heard).toEqual(['up a']);
  });

  it('loses payloads in flight when it is partitioned, and reconnects when it heals', async () => {
    const network = new MemoryNetwork();
    const a = await start(network, 'a');
    const b = await start(network, 'b');
    const c = await start(network, 'c');
    await resolved();
    a.transport.send('c', new Uint8Array([1]));
    network.partition(['c']);
    await resolved();
    expect(a.transport.connected()).toEqual(['b']);
    expect(b.transport.connected()).toEqual(['a']);
    expect(c.recorder.heard).toEqual(['up a', 'up b', 'down a: partitioned', 'down b: partitioned']);
    expect(a.transport.send('c', new Uint8Array([2]))).toBe(false);
    network.heal();
    await resolved();
    expect(c.transport.connected()).toEqual(['a', 'b']);
  });

  it('silently loses payloads in one direction when it is muted', async () => {
    const { network, a, b } = await startPair();
    network.mute('a', 'b');
    expect(a.transport.send('b', new Uint8Array([1]))).toBe(true);
    expect(b.transport.send('a', new Uint8Array([2]))).toBe(true);
    await resolved();
    expect(b.recorder.heard).toEqual(['up a']);
    expect(a.recorder.heard).toEqual(['up b', 'b: 2']);
  });

  it('notifies peers of a closed node, calls it no more, and accepts it again with a new transport', async () => {
    const { network, a, b } = await startPair();
    b.transport.send('a', new Uint8Array([1]));
    await a.transport.close();
    await resolved();
    expect(a.recorder.heard).toEqual(['up b']);
    expect(b.recorder.heard).toEqual(['up a', 'down a: a closed its transport']);
    expect(a.transport.send('b', new Uint8Array([1]))).toBe(false);
    const again = await start(network, 'a');
    await resolved();
    expect(again.recorder.heard).toEqual(['up b']);
    await expect(a.transport.start(a.recorder, incarnationOf('a'))).rejects.toBeInstanceOf(
      InvalidArgumentError,
    );
  });

  it('rejects a second open transport with the same id', async () => {
    const { network } = await startPair();
    expect(() => network.transport('a')).toThrow(InvalidArgumentError);
  });
});
