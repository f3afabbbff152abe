/** Long frames reuse memory, and long bytes arrive as views. No message may damage another, or show its bytes. */
import type { Lane } from '@synod/core';
import { afterEach, expect, it } from 'vitest';
import { typedCalls } from '../src/index.js';
import { closeNodes, startPair } from './test-node.js';

afterEach(closeNodes);

const options = { heartbeatMs: 60_000 };
const filled = (length: number, byte: number) => new Uint8Array(length).fill(byte);
const lengths = [70_000, 100, 300_000, 65_536, 900_000, 40_000, 280_000];

it.each(['a', 'b'] as const)('long messages of %s arrive intact, in all lanes at once', async (sender) => {
  const pair = await startPair(options);
  const receiver = sender === 'a' ? 'b' : 'a';
  const [{ transport }, { recorder }] = [pair[sender], pair[receiver]];
  const lanes: readonly Lane[] = ['protocol', 'log', 'request', 'snapshot'];
  const sendAll = async (lane: Lane, first: number) => {
    for (const [at, length] of [...lengths, ...lengths, ...lengths].entries()) {
      while (!transport.send(receiver, filled(length, first + at), lane))
        expect(await transport.ready(receiver, lane)).toBe(true);
      if (at % 3 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const intact = new Set<number>();
  recorder.beforePayload = (payload) => {
    const [byte = 0] = payload;
    if (Buffer.compare(payload, filled(payload.length, byte)) === 0) intact.add(byte);
  };
  await Promise.all(lanes.map((lane, at) => sendAll(lane, 50 * at)));
  const count = 3 * lengths.length * lanes.length;
  await recorder.until(() => recorder.payloads.length === count || recorder.events('damaged').length > 0);
  expect(intact.size).toBe(count);
});

it('the buffer of an input or result holds nothing of other calls, and may be transferred', async () => {
  const { a, b } = await startPair(options);
  const ownMarks: boolean[] = [];
  const markOf = (byte: number) => Buffer.alloc(32, byte);
  const callers = [201, 202, 203, 204];
  const takeAway = (bytes: Uint8Array<ArrayBuffer>) => {
    const whole = Buffer.from(bytes.buffer);
    ownMarks.push(callers.every((byte) => whole.includes(markOf(byte)) === (byte === bytes[0])));
    return structuredClone(bytes, { transfer: [bytes.buffer] });
  };
  const methods = { echo: takeAway };
  typedCalls(b.transport, methods);
  b.transport.handle('raw', ({ payload }) => takeAway(payload));
  const typed = typedCalls<typeof methods>(a.transport);
  for (let round = 0; round < 2 * lengths.length; round++) {
    const echo = async (byte: number) => {
      const sent = filled(lengths[(round + byte) % lengths.length] ?? 0, byte);
      const result = await (round % 2 === 0 ? typed('b', 'echo', sent) : a.transport.call('b', 'raw', sent));
      expect(Buffer.compare(takeAway(result), sent)).toBe(0);
    };
    await Promise.all(callers.map(echo));
  }
  expect(ownMarks).not.toContain(false);
});
