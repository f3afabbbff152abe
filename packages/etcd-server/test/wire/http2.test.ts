/** The HTTP/2 layer, against Node's client and against raw frames. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Random } from '@synod/core';
import { encode, status } from '@synod/etcd-client/internal/wire';
import { eventually } from '@synod/testing/internal/processes';
import { expect, onTestFinished, test, vi } from 'vitest';
import { encodeHeaders, HeaderDecoder } from '../../src/wire/hpack.js';
import { errorCodes, flags, frameTypes } from '../../src/wire/http2-frames.js';
import { echo, frame, framed, preface, rawClient, serve } from './stub-server.js';

const fields = {
  ':method': 'POST',
  ':scheme': 'http',
  ':path': '/etcdserverpb.KV/Put',
  // As `etcdctl endpoint status` sends it.
  ':authority': 'http://127.0.0.1:2379',
  'content-type': 'application/grpc',
};
const request = encodeHeaders(fields);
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

const opening = frame(frameTypes.headers, flags.endHeaders, 1, request);
const body = frame(frameTypes.data, flags.endStream, 1, framed());
const lastHeaders = flags.endHeaders | flags.endStream;
const setting = (id: number, ...value: number[]) => frame(frameTypes.settings, 0, 0, [0, id, ...value]);

function send(port: number, frames: Buffer, start = preface) {
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.write(Buffer.concat([start, frames]));
  return socket;
}

/** Returns the type and the last byte of the first DATA, RST_STREAM or GOAWAY frame. That byte is the error code. */
async function outcomeOf(socket: Socket): Promise<unknown> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length >= 9 && bytes.length >= 9 + bytes.readUIntBE(0, 3)) {
      const type = bytes[3];
      const end = 9 + bytes.readUIntBE(0, 3);
      if (type === frameTypes.data || type === frameTypes.reset || type === frameTypes.goAway)
        return [type, bytes[end - 1]];
      bytes = bytes.subarray(end);
    }
  }
  return 'closed';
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
    blocks.map((hex) =>
      decoder
        .decode(Buffer.from(hex, 'hex'))
        .fields.map(({ value }) => value)
        .join(' '),
    ),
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
  [
    'a header block without an end',
    Buffer.concat([
      frame(frameTypes.headers, 0, 1, request),
      Buffer.alloc(70_000, frame(frameTypes.continuation, 0, 1, [0x82])),
    ]),
    errorCodes.excessiveLoad,
  ],
  [
    'a table size after a field',
    frame(frameTypes.headers, flags.endHeaders, 1, [...request, 0x20]),
    errorCodes.compression,
  ],
  [
    'a stream id below an earlier one',
    Buffer.concat([3, 1].map((id) => frame(frameTypes.headers, id === 1 ? lastHeaders : 4, id, request))),
    errorCodes.protocol,
  ],
  [
    'a pseudo-header in trailers',
    Buffer.concat([opening, frame(frameTypes.headers, lastHeaders, 1, [0x83])]),
    errorCodes.protocol,
  ],
  ['headers without their priority', frame(frameTypes.headers, flags.priority, 1, [0]), errorCodes.frameSize],
  ['a priority for stream 0', frame(frameTypes.priority, 0, 0, [0, 0, 0, 1, 0]), errorCodes.protocol],
  ['a short priority', frame(frameTypes.priority, 0, 1, [0, 0, 0, 0]), errorCodes.frameSize],
  ['a stream that depends on itself', frame(frameTypes.priority, 0, 1, [0, 0, 0, 1, 0]), errorCodes.protocol],
  ['an acknowledgment with settings', frame(frameTypes.settings, flags.ack, 0, [0]), errorCodes.frameSize],
  ['a short acknowledgment of a ping', frame(frameTypes.ping, flags.ack, 0, [0]), errorCodes.frameSize],
  ['ENABLE_PUSH 2', setting(2, 0, 0, 0, 2), errorCodes.protocol],
  ['a small MAX_FRAME_SIZE', setting(5, 0, 0, 63, 255), errorCodes.protocol],
  ['a large MAX_FRAME_SIZE', setting(5, 1, 0, 0, 0), errorCodes.protocol],
  [
    'an initial window that overflows a stream',
    Buffer.concat([
      opening,
      frame(frameTypes.windowUpdate, 0, 1, [0, 0, 0, 1]),
      setting(4, 127, 255, 255, 255),
    ]),
    errorCodes.flowControl,
  ],
  ['GOAWAY on a stream', frame(frameTypes.goAway, 0, 1, Buffer.alloc(8)), errorCodes.protocol],
  ['a short GOAWAY', frame(frameTypes.goAway, 0, 0, Buffer.alloc(7)), errorCodes.frameSize],
])('%s ends the connection', async (_, frames, code) => {
  const goAway = Buffer.concat(await send((await serve({})).port, frames).toArray()).subarray(-17);
  expect([goAway[3], goAway.at(-1)]).toEqual([frameTypes.goAway, code]);
});

test('a preface without settings ends the connection', async () => {
  const socket = send((await serve({})).port, call, preface.subarray(0, -9));
  expect(await outcomeOf(socket)).toEqual([frameTypes.goAway, errorCodes.protocol]);
});

const { ':scheme': _scheme, ...withoutScheme } = fields;
test.each<[string, ...Record<string, string>[]]>([
  ['an upper-case name', fields, { 'X-A': 'b' }],
  ['an empty name', fields, { '': 'b' }],
  ['a colon in a name', fields, { 'a:b': 'c' }],
  ['a line break in a value', fields, { a: 'b\r\nc: d' }],
  ['a space before a value', fields, { a: ' b' }],
  ['a pseudo-header of responses', { ':status': '200' }, fields],
  ['a pseudo-header after another field', { a: 'b' }, fields],
  ['two paths', { ':path': '/other' }, fields],
  ['an empty path', { ...fields, ':path': '' }],
  ['no scheme', withoutScheme],
  ['a connection header', fields, { connection: 'close' }],
  ['te other than trailers', fields, { te: 'gzip' }],
  ['more data than its length', fields, { 'content-length': '4' }],
  ['less data than its length', fields, { 'content-length': '6' }],
  ['two lengths', fields, { 'content-length': '4' }, { 'content-length': '5' }],
])('a request with %s is reset and not served', async (_, ...parts) => {
  const Put = vi.fn(() => ({}));
  const headers = frame(frameTypes.headers, flags.endHeaders, 1, Buffer.concat(parts.map(encodeHeaders)));
  const socket = send((await serve({ KV: { Put } })).port, Buffer.concat([headers, body]));
  expect(await outcomeOf(socket)).toEqual([frameTypes.reset, errorCodes.protocol]);
  expect(Put).not.toHaveBeenCalled();
});

test('data after the client has reset its stream is answered with STREAM_CLOSED', async () => {
  const frames = Buffer.concat([opening, frame(frameTypes.reset, 0, 1, [0, 0, 0, 8]), body]);
  const socket = send((await serve({})).port, frames);
  expect(await outcomeOf(socket)).toEqual([frameTypes.reset, errorCodes.streamClosed]);
});

test('serves a request with one frame for each byte of its headers, a length and trailers', async () => {
  const [first = 0, ...rest] = encodeHeaders({ ...fields, te: 'trailers', 'content-length': '5' });
  const frames = Buffer.concat([
    frame(frameTypes.headers, 0, 1, [first]),
    ...rest.map((byte) => frame(frameTypes.continuation, 0, 1, [byte])),
    frame(frameTypes.continuation, flags.endHeaders, 1),
    frame(frameTypes.data, 0, 1, framed()),
    frame(frameTypes.headers, lastHeaders, 1, encodeHeaders({ a: 'b' })),
  ]);
  expect(await outcomeOf(send((await serve({})).port, frames))).toEqual([frameTypes.data, 0]);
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
