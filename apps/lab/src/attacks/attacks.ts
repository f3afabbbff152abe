/**
 * The attacks, and the raw connections and forged frames that they use. Each attack targets a node from outside, and uses
 * only what an unauthenticated client could know.
 */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { ByteWriter, Random } from '@synod/core';
import { sealFrame } from '@synod/integrity';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { concurrently } from '../measuring.js';

/** Address of an attacked port. */
export interface Target {
  readonly host: string;
  readonly port: number;
}

/** In a handshake, the attacker claims to be the node `id` of `cluster`. `wantedId` is the id of the attacked node. */
interface Claim {
  readonly cluster: string;
  readonly id: string;
  readonly wantedId: string;
}

/** The target of an attack. */
interface AttackTarget {
  /** The node's port for other nodes. */
  readonly peer: Target;
  /** The node's port for clients. */
  readonly client: Target;
  /** Cluster and node ids, which an attacker may know. */
  readonly claim: Claim;
  /** Factor for the attack's number of connections or requests: greater than 0 and at most 1. */
  readonly scale: number;
}

/** An attack. */
export interface Attack {
  /** Description of the attack in the table of results. */
  readonly name: string;
  /** Whether it targets nodes that use TLS. */
  readonly usesTls?: boolean;
  /** Whether the attack must wait for the node's timeouts, so that it is slow even with few inputs. */
  readonly waitsForTimeouts?: boolean;
  /** Expected refusal reasons. The node's counter for at least one of these reasons must grow. */
  readonly refusals: readonly string[];
  /** Runs the attack and returns the number of connections or requests that it made. */
  run(target: AttackTarget): Promise<number>;
}

const width = 64;

/** HTTP request for an upgrade to WebSocket. */
export const upgradeRequest = Buffer.from(
  'GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n',
);

/** All attacks, in the order in which they run. */
export const attacks: readonly Attack[] = [
  {
    name: 'random bytes on the peer port',
    refusals: ['MALFORMED_HTTP'],
    run: ({ peer, scale }) => sendNoise(peer, 4_000 * scale),
  },
  {
    name: 'random bytes after the WebSocket upgrade',
    refusals: ['MALFORMED_FRAME', 'TOO_MANY_BYTES', 'TIMED_OUT'],
    run: ({ peer, scale }) => sendNoise(peer, 4_000 * scale, upgradeRequest),
  },
  {
    name: 'forged frames with valid checksums',
    refusals: ['MALFORMED', 'UNAUTHENTICATED', 'WRONG_NODE', 'UNKNOWN_NODE'],
    run: ({ peer, claim, scale }) =>
      concurrently(8_000 * scale, width, (turn) => {
        const random = new Random(`forged ${turn}`);
        const frames = Array.from({ length: random.integer(1, 4) }, () =>
          webSocketFrame(almostValid(random, claim)),
        );
        return sendAndWait(peer, turn, [upgradeRequest, ...frames]);
      }),
  },
  {
    name: 'impersonating a peer without the token',
    refusals: ['UNAUTHENTICATED'],
    run: ({ peer, claim, scale }) =>
      concurrently(2_000 * scale, width, (turn) => {
        const random = new Random(`thief ${turn}`);
        const frames = [hello(claim, noise(random, 32)), proof(noise(random, 32))].map((frame) =>
          webSocketFrame(frame),
        );
        return sendAndWait(peer, turn, [upgradeRequest, ...frames]);
      }),
  },
  {
    name: 'frames of 1 GiB, and messages that never end',
    refusals: ['MALFORMED_FRAME', 'TOO_MANY_BYTES'],
    run: ({ peer, scale }) =>
      concurrently(400 * scale, 16, (turn) => {
        const endless = Array.from({ length: 200 }, () =>
          webSocketFrame(new Uint8Array(64), turn % 4 === 1 ? 0x00 : 0x80),
        );
        const huge = [webSocketFrame(new Uint8Array(1 << 20), 0x82, turn % 4 === 2 ? 2 ** 30 : 2 ** 21)];
        const send = turn % 2 === 0 ? huge : [webSocketFrame(new Uint8Array(1), 0x02), ...endless];
        return sendAndWait(peer, turn, [upgradeRequest, ...send], 1_000);
      }),
  },
  {
    name: 'half-open connections to the peer port',
    waitsForTimeouts: true,
    refusals: ['CROWDED_OUT', 'RATE_LIMITED', 'RATE_LIMITED_ADDRESS'],
    run: ({ peer, scale }) => halfOpen(peer, 10_000 * scale),
  },
  {
    name: 'half-open connections to the client port',
    waitsForTimeouts: true,
    refusals: ['CONNECTION_CROWDED_OUT', 'REQUEST_TIMEOUT'],
    run: ({ client, scale }) => halfOpen(client, 10_000 * scale),
  },
  {
    name: 'slow headers on both ports, one byte at a time',
    waitsForTimeouts: true,
    refusals: ['TIMED_OUT', 'CROWDED_OUT', 'REQUEST_TIMEOUT'],
    run: async ({ peer, client, scale }) => {
      const connections = Math.ceil(200 * scale);
      await Promise.all([sendSlowly(peer, connections), sendSlowly(client, connections)]);
      return 2 * connections;
    },
  },
  {
    name: 'requests without the token',
    refusals: ['UNAUTHORIZED'],
    run: ({ client, scale }) =>
      concurrently(5_000 * scale, width, async (turn) => {
        const token = turn % 2 === 0 ? {} : { authorization: `Bearer guess-${turn}` };
        const url = `http://${client.host}:${client.port}/v1/kv/steady`;
        await fetch(url, { method: 'PUT', body: 'x', headers: token }).then(
          (answer) => answer.arrayBuffer(),
          () => {},
        );
      }),
  },
  {
    name: 'random bytes on the client port',
    refusals: ['MALFORMED_REQUEST'],
    run: ({ client, scale }) => sendNoise(client, 4_000 * scale),
  },
  {
    name: 'invalid or missing certificates',
    usesTls: true,
    refusals: ['TLS_FAILED'],
    run: ({ peer, claim, scale }) => wrongCertificates(peer, claim.id, 1_000 * scale),
  },
  {
    name: 'random bytes on a TLS port',
    usesTls: true,
    refusals: ['TLS_FAILED'],
    run: ({ peer, scale }) => sendNoise(peer, 2_000 * scale),
  },
];

/**
 * Returns one of 40 source addresses in turn. From a single address, the per-address rate limit would stop the attack
 * before it tested the other defences. Only Linux allows all addresses of 127.0.0.0/8.
 */
function source(turn: number): { readonly localAddress?: string } {
  return process.platform === 'linux' ? { localAddress: `127.1.0.${1 + (turn % 40)}` } : {};
}

function sendNoise(target: Target, times: number, ...before: readonly Uint8Array[]): Promise<number> {
  return concurrently(times, width, (turn) => {
    const random = new Random(`random bytes ${turn}`);
    return sendAndWait(target, turn, [...before, noise(random, random.integer(1, 2_000))]);
  });
}

/** Opens as many simultaneous connections as the node accepts, up to `times`, and sends nothing on them. */
async function halfOpen(target: Target, times: number): Promise<number> {
  return await concurrently(times, Math.ceil(times), (turn) => sendAndWait(target, turn, [], 15_000));
}

async function sendSlowly(target: Target, connections: number): Promise<void> {
  const header = Array.from('GET / HTTP/1.1\r\nX: ', (letter) => Buffer.from(letter));
  await concurrently(connections, connections, async (turn) => {
    const socket = connect({ ...target, ...source(turn) });
    let sent = 0;
    const timer = setInterval(() => socket.write(header[sent++] ?? 'x'), 250);
    await untilClosed(socket, 12_000);
    clearInterval(timer);
  });
}

async function wrongCertificates(target: Target, id: string, times: number): Promise<number> {
  const foreign = createAuthority({ name: 'attacked', days: 1 });
  const forged = issueCertificate(foreign, { dnsNames: [id], days: 1 });
  return await concurrently(times, 16, (turn) => {
    const shown = turn % 2 === 0 ? forged : {};
    const socket = connectTls({ ...target, ...source(turn), ...shown, rejectUnauthorized: false });
    socket.on('secureConnect', () => socket.write(upgradeRequest));
    return untilClosed(socket, 1_000);
  });
}

/** Opens a connection, sends bytes, and waits until the other end closes it, for at most `timeoutMs`. */
function sendAndWait(
  target: Target,
  turn: number,
  send: readonly Uint8Array[],
  timeoutMs = 300,
): Promise<void> {
  const socket = connect({ ...target, ...source(turn) }, () => {
    for (const bytes of send) socket.write(bytes);
  });
  return untilClosed(socket.resume(), timeoutMs);
}

/** Waits until a socket is closed, and closes it after `timeoutMs`. */
function untilClosed(socket: Socket, timeoutMs: number): Promise<void> {
  const timer = setTimeout(() => socket.destroy(), timeoutMs);
  socket.on('error', () => {});
  return new Promise<void>((resolve) => socket.on('close', () => resolve())).finally(() =>
    clearTimeout(timer),
  );
}

/**
 * Returns a WebSocket frame of a client (RFC 6455 §5.2), masked with the key 0.
 *
 * @param first - First byte of the frame: the FIN bit and the opcode. Default: a complete binary message.
 * @param announced - The announced length. Default: the payload's length.
 */
export function webSocketFrame(payload: Uint8Array, first = 0x82, announced = payload.length): Buffer {
  const head = Buffer.alloc(14);
  head[0] = first;
  head[1] = 0xff;
  head.writeBigUInt64BE(BigInt(announced), 2);
  return Buffer.concat([head, payload]);
}

/**
 * Returns a hello, the first frame of the handshake between nodes. `nonce` has 32 bytes or is empty. The format is
 * documented in `handshake-frames.ts` of `@synod/transport-ws`.
 */
function hello({ cluster, id, wantedId }: Claim, nonce: Uint8Array): Uint8Array {
  const writer = new ByteWriter(256);
  writer.u8(1);
  writer.varint(1);
  writer.varint(2);
  for (const text of [cluster, id, wantedId, 'f'.repeat(32)]) writer.string(text);
  writer.bytes(nonce);
  // Leave the optional fields `epoch` and `address` empty.
  writer.string('');
  writer.string('');
  return sealFrame(writer.take());
}

function proof(bytes: Uint8Array): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(5);
  writer.bytes(bytes);
  return sealFrame(writer.take());
}

/**
 * Returns a mutated frame of the protocol between nodes, such as a handshake frame or a batch of messages. The mutation
 * changes, removes, duplicates or inserts bytes. Most results have a valid checksum, so that the node goes on to decode
 * their content.
 */
function almostValid(random: Random, claim: Claim): Uint8Array {
  const kinds = [
    () => hello(claim, noise(random, 32)).subarray(16),
    () => proof(noise(random, 32)).subarray(16),
    () => Uint8Array.of(2),
    () => Buffer.concat([Uint8Array.of(3, 10), Buffer.from('WRONG_NODE'), Uint8Array.of(1, 120)]),
    () => Uint8Array.of(4, 0, 200, 1, 2, 3),
    () => Uint8Array.of(16, 255, 255, 255, 255, 255, 255, 255, 255, 127),
  ];
  const payload = Buffer.from(kinds[random.integer(0, kinds.length)]?.() ?? []);
  const at = random.integer(0, payload.length + 1);
  switch (random.integer(0, 5)) {
    case 0:
      return sealFrame(payload.subarray(0, at));
    case 1:
      return sealFrame(
        Buffer.concat([payload.subarray(0, at), noise(random, random.integer(1, 40)), payload.subarray(at)]),
      );
    case 2:
      return sealFrame(Buffer.concat([payload, payload]));
    case 3: {
      const sealed = Buffer.from(sealFrame(payload));
      sealed[random.integer(0, sealed.length)] = random.integer(0, 256);
      return sealed;
    }
    default:
      payload[Math.min(at, payload.length - 1)] = random.integer(0, 256);
      return sealFrame(payload);
  }
}

function noise(random: Random, length: number): Uint8Array {
  return Uint8Array.from({ length }, () => random.integer(0, 256));
}
