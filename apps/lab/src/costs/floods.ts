/**
 * The kinds of hostile input with which `npm run lab -- costs` floods a node. Each kind is a function that returns the
 * bytes for one connection, and calls `pick` to choose sizes and variants at random.
 */
import { encodeFrame, messageType } from '@synod/etcd-client/internal/wire';
import { upgradeRequest, webSocketFrame } from '../attacks/attacks.js';
import type { Chooser } from '../steps/requests.js';

type Flood = (pick: Chooser['pick'], token: string) => (Buffer | string)[];

const fill = (unit: Buffer | string, bytes: number) =>
  Buffer.alloc(bytes - (bytes % unit.length), unit, 'latin1');
const post = (path: string, token: string, body: Buffer | string, missing = 0) =>
  `POST ${path} HTTP/1.1\r\nhost: a\r\nauthorization: ${token}\r\ncontent-length: ${body.length + missing}\r\n\r\n${body}`;
const upgrade = (path: string) => String(upgradeRequest).replace('/', path);
const login = { name: 'root', password: 'wrong' };

/** Input for any port. */
export const httpFloods: Readonly<Record<string, Flood>> = {
  'unfinished headers': (pick) => [
    'GET / HTTP/1.1\r\n',
    fill(pick('ab:cd\r\n', `a:${'b'.repeat(999)}\r\n`), pick(0, 4000, 16_000, 250_000)),
  ],
  'pipelined requests': (pick) => {
    const path = pick('/metrics', '/health', '/v1/status', '/v1/explain', '/v1/events');
    return [`GET ${path} HTTP/1.1\r\nhost: a\r\n${'ab:cd\r\n'.repeat(pick(0, 500))}\r\n`.repeat(250)];
  },
  'JSON bodies': (pick, token) => {
    const list = fill(pick('{},', '[],', '{"request_txn":{}},', '"abcdefgh",'), pick(8000, 170_000, 1e6));
    const path = pick('/v3/kv/txn', '/v3/kv/txn', '/v3/watch', '/join');
    return [post(path, token, `{"success":[${list}{}]}`, pick(0, 0, 1))];
  },
  'WebSocket fragments': (pick) => {
    const part = (first: number) => webSocketFrame(Buffer.alloc(size, 32), first);
    const size = pick(1, 2000, 100_000);
    return [upgrade(pick('/', '/v3/watch')), part(2), fill(part(0), pick(15_000, 1.9e6))];
  },
};

/** Input for a port with etcd's API. */
export const etcdFloods: Readonly<Record<string, Flood>> = {
  'wrong passwords': (pick) => [
    post('/v3/auth/authenticate', '', JSON.stringify(login)).repeat(pick(1, 200)),
  ],
  'idle streams': (pick, token) =>
    calls(pick('Watch/Watch', 'Lease/LeaseKeepAlive', 'KV/Put'), token, pick(30, 3000, 130_000)),
  'gRPC logins': (pick) =>
    calls(
      'Auth/Authenticate',
      '',
      pick(30, 3000),
      encodeFrame(messageType('AuthenticateRequest'), login),
      pick(false, true),
    ),
  'gRPC messages': (pick, token) => {
    const [method, unit] = pick(
      ['KV/Txn', '\x12\0'],
      ['KV/Txn', '\n\x03\x1a\x01k'],
      ['Watch/Watch', '\n\0'],
      ['Auth/Authenticate', '\n\x01a'],
    );
    const message = Buffer.concat([Buffer.alloc(5), fill(unit ?? '', pick(8000, 70_000))]);
    message.writeUInt32BE(message.length - 5 + pick(0, 0, 1), 1);
    return calls(method ?? '', token, pick(3, 100), message, pick(false, true));
  },
  'HTTP/2 frames': (pick) => [
    ...calls('KV/Put', '', 0),
    fill(pick(frame(6, 0, 0, Buffer.alloc(8)), frame(4, 0, 0, Buffer.alloc(0))), 4e6),
  ],
};

/**
 * Returns the bytes that open an HTTP/2 connection and start `count` gRPC calls, none of which sends END_STREAM. Only
 * the first call spells out its headers. Later calls refer to them by their HPACK index.
 */
function calls(method: string, token: string, count: number, message?: Buffer, resets = false): Buffer[] {
  const field = (name: string, value: string) =>
    `\x40${String.fromCharCode(name.length)}${name}${String.fromCharCode(...(value.length < 127 ? [value.length] : [127, value.length - 127]))}${value}`;
  const first =
    field(':path', `/etcdserverpb.${method}`) +
    field('content-type', 'application/grpc') +
    field('token', token);
  const frames = [Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(4, 0, 0, Buffer.alloc(0))];
  for (let id = 1; id < 2 * count; id += 2) {
    frames.push(frame(1, 4, id, Buffer.from(`\x83\x86${id === 1 ? first : '\xc0\xbf\xbe'}`, 'latin1')));
    for (let at = 0; message && at < message.length; at += 16_384)
      frames.push(frame(0, 0, id, message.subarray(at, at + 16_384)));
    if (resets) frames.push(frame(3, 0, id, Buffer.alloc(4)));
  }
  return frames;
}

function frame(type: number, flags: number, id: number, payload: Buffer): Buffer<ArrayBuffer> {
  const head = Buffer.from([0, payload.length >> 8, payload.length & 255, type, flags, 0, 0, 0, 0]);
  head.writeUInt32BE(id, 5);
  return Buffer.concat([head, payload]);
}
