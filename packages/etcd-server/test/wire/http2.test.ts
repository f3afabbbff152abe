/** The HTTP/2 layer, against Node's client and against raw frames. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { Random } from '@synod/core';
import { encode, status } from '@synod/etcd-client/wire';
import { eventually } from '@synod/testing/processes';
import { expect, onTestFinished, test } from 'vitest';
import { encodeHeaders, HeaderDecoder } from '../../src/wire/hpack.js';
import { errorCodes, flags, frameTypes } from '../../src/wire/http2-frames.js';
import { echo, framed, rawClient, serve } from './stub-server.js';

const request = encodeHeaders({
  ':method': 'POST',
  ':path': '/etcdserverpb.KV/Put',
  // As `etcdctl endpoint status` sends it.
  ':authority': 'http://127.0.0.1:2379',
  'content-type': 'application/grpc',
});
const call = Buffer.concat([
  frame(frameTypes.headers, flags.padded | flags.priority, 1, [
    2,
    0,
    0,
    0,
    0,
    9,
    ...request.subarray(0, 7),
    0,
    0,
  ]),
  frame(frameTypes.continuation, flags.endHeaders, 1, request.subarray(7)),
  frame(99, 0, 0, [1]),
  frame(frameTypes.data, flags.padded | flags.endStream, 1, [1, ...framed(), 0]),
]);

function frame(type: number, frameFlags: number, id: number, payload: Iterable<number> = []): Buffer {
  const bytes = Buffer.from([0, 0, 0, type, frameFlags, 0, 0, 0, id, ...payload]);
  bytes.writeUIntBE(bytes.length - 9, 0, 3);
  return bytes;
}

function send(port: number, frames: Buffer) {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.write(
    Buffer.concat([
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
      frame(frameTypes.settings, 0, 0),
      frames,
    ]),
  );
  return socket;
}

test('accepts a URL as authority, padding, priorities, continuations and unknown frames', async () => {
  let received = '';
  send((await serve({})).port, call).on('data', (chunk) => {
    received += chunk.toString('latin1');
  });
  await eventually(() => expect(received).toContain('grpc-status\x010'));
});

test('decodes the requests of RFC 7541 C.4', () => {
  const decoder = new HeaderDecoder();
  const blocks = [
    '828684418cf1e3c2e5f23a6ba0ab90f4ff',
    '828684be5886a8eb10649cbf',
    '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
  ];
  expect(
    blocks.map((hex) => [...decoder.decode(Buffer.from(hex, 'hex')).headers.values()].join(' ')),
  ).toEqual([
    'GET http / www.example.com',
    'GET http / www.example.com no-cache',
    'GET https /index.html www.example.com custom-value',
  ]);
});

test('headers with every character survive compression and evictions from the table', async () => {
  const seen: unknown[] = [];
  const { url } = await serve({
    KV: { Put: (_, each) => ({ header: { revision: seen.push(each.metadata('x')) } }) },
  });
  const client = rawClient(url, { settings: { headerTableSize: 0 } });
  const codes = Array.from({ length: 224 }, (_, at) => at + 32).filter((code) => code !== 127);
  const values = codes.flatMap((code) => [
    `${'a'.repeat(code)}${String.fromCharCode(code)}a`,
    `repeated ${code % 5}`,
  ]);
  await Promise.all(values.map((x) => client.call('KV/Put', framed(), { x })));
  expect(seen).toEqual(values);
});

test('flow control delivers large messages in both directions through a small window', async () => {
  const client = rawClient((await serve(echo)).url, { settings: { initialWindowSize: 20_000 } });
  const value = Buffer.alloc(1_000_000, 'flow control');
  const put = {
    key: value.subarray(0, 0),
    value,
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
  const streams = Array.from({ length: 6 }, () =>
    client.open('KV/Put').end(framed(encode('PutRequest', put))),
  );
  for (const chunks of await Promise.all(streams.map((stream) => stream.toArray())))
    expect(Buffer.concat(chunks).subarray(-value.length).equals(value)).toBe(true);
});

test.each([
  ['an oversized frame', frame(frameTypes.data, 0, 1, Buffer.alloc(16_385)), errorCodes.frameSize],
  ['data on an idle stream', frame(frameTypes.data, 0, 1), errorCodes.protocol],
  ['an even stream id', frame(frameTypes.headers, flags.endHeaders, 2, request), errorCodes.protocol],
  ['too much padding', frame(frameTypes.headers, flags.padded, 1, [9]), errorCodes.protocol],
  ['an unknown header index', frame(frameTypes.headers, flags.endHeaders, 1, [0xf0]), errorCodes.compression],
  [
    'an invalid Huffman code',
    frame(frameTypes.headers, flags.endHeaders, 1, [1, 0x81, 0xff]),
    errorCodes.compression,
  ],
  ['a window overflow', frame(frameTypes.windowUpdate, 0, 0, [127, 255, 255, 255]), errorCodes.flowControl],
  [
    'endless continuations',
    Buffer.concat([frame(frameTypes.headers, 0, 1), Buffer.alloc(900, frame(frameTypes.continuation, 0, 1))]),
    errorCodes.excessiveLoad,
  ],
])('%s ends the connection', async (_, frames, code) => {
  const goAway = Buffer.concat(await send((await serve({})).port, frames).toArray()).subarray(-17);
  expect([goAway[3], goAway.at(-1)]).toEqual([frameTypes.goAway, code]);
});

test('damaged frames affect only their own connection', { timeout: 600_000 }, async () => {
  const { port, url } = await serve({});
  const random = new Random(1);
  for (let round = 0; round < (process.env.SYNOD_LONG ? 20_000 : 150); round++) {
    const damaged = Buffer.from(call);
    damaged[random.integer(0, damaged.length)] = random.integer(0, 256);
    await once(send(port, damaged).end().resume(), 'close').catch(() => {});
  }
  expect(await rawClient(url).call('KV/Put', framed())).toBe(status.ok);
});

test('answers every ping, in order', async () => {
  const pings = ['first...', 'second..', 'third...'].map((text) =>
    frame(frameTypes.ping, 0, 0, Buffer.from(text)),
  );
  let received = '';
  send((await serve({})).port, Buffer.concat(pings)).on('data', (chunk) => {
    received += chunk.toString('latin1');
  });
  await eventually(() => expect(received.match(/first|second|third/g)).toEqual(['first', 'second', 'third']));
});
