/** The attacks. Each one targets a node from outside, and uses only what an unauthenticated client could know. */
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { Random } from '@synod/core';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { almostValid, type Claim, hello, noise, proof } from './forged-frames.js';
import {
  inParallel,
  loopback,
  sendAndWait,
  type Target,
  upgradeRequest,
  webSocketFrame,
} from './hostile-socket.js';

/** The target of an attack. */
export interface AttackTarget {
  /** The node's port for other nodes. */
  readonly peer: Target;
  /** The node's port for clients. */
  readonly client: Target;
  /** Cluster and node ids, which an attacker may know. */
  readonly claim: Claim;
  /** Fraction of the full number of inputs to send: greater than 0 and at most 1. */
  readonly scale: number;
}

/** An attack. */
export interface Attack {
  /** Description for the table. */
  readonly name: string;
  /** Whether it targets nodes that use TLS. */
  readonly usesTls: boolean;
  /** Whether the attack must wait for the node's timeouts, so that it is slow even with few inputs. */
  readonly waitsForTimeouts?: boolean;
  /** Expected refusal reasons. The node's counter for at least one of these reasons must grow. */
  readonly refusals: readonly string[];
  /** Runs the attack and returns the number of inputs. */
  run(target: AttackTarget): Promise<number>;
}

const width = 64;

/** All attacks, in the order in which they run. */
export const attacks: readonly Attack[] = [
  {
    name: 'random bytes on the peer port',
    usesTls: false,
    refusals: ['MALFORMED_HTTP'],
    run: ({ peer, scale }) =>
      repeat(4_000 * scale, width, (turn) =>
        sendAndWait(peer, { ...from(turn), send: [randomBytes(turn)], timeoutMs: 300 }),
      ),
  },
  {
    name: 'random bytes after the WebSocket upgrade',
    usesTls: false,
    refusals: ['MALFORMED_FRAME', 'TOO_MANY_BYTES', 'TIMED_OUT'],
    run: ({ peer, scale }) =>
      repeat(4_000 * scale, width, (turn) =>
        sendAndWait(peer, { ...from(turn), send: [upgradeRequest, randomBytes(turn)], timeoutMs: 300 }),
      ),
  },
  {
    name: 'forged frames with valid checksums',
    usesTls: false,
    refusals: ['MALFORMED', 'UNAUTHENTICATED', 'WRONG_NODE', 'UNKNOWN_NODE'],
    run: ({ peer, claim, scale }) =>
      repeat(8_000 * scale, width, (turn) => {
        const random = new Random(`forged ${turn}`);
        const frames = Array.from({ length: random.integer(1, 4) }, () =>
          webSocketFrame(almostValid(random, claim)),
        );
        return sendAndWait(peer, { ...from(turn), send: [upgradeRequest, ...frames], timeoutMs: 300 });
      }),
  },
  {
    name: 'impersonating a peer without the token',
    usesTls: false,
    refusals: ['UNAUTHENTICATED'],
    run: ({ peer, claim, scale }) =>
      repeat(2_000 * scale, width, (turn) => {
        const random = new Random(`thief ${turn}`);
        const frames = [hello(claim, noise(random, 32)), proof(noise(random, 32))].map((frame) =>
          webSocketFrame(frame),
        );
        return sendAndWait(peer, { ...from(turn), send: [upgradeRequest, ...frames], timeoutMs: 300 });
      }),
  },
  {
    name: 'frames of 1 GiB, and messages that never end',
    usesTls: false,
    refusals: ['MALFORMED_FRAME', 'TOO_MANY_BYTES'],
    run: ({ peer, scale }) =>
      repeat(400 * scale, 16, (turn) => {
        const endless = Array.from({ length: 200 }, () =>
          webSocketFrame(new Uint8Array(64), turn % 4 === 1 ? 0x00 : 0x80),
        );
        const huge = [webSocketFrame(new Uint8Array(1 << 20), 0x82, turn % 4 === 2 ? 2 ** 30 : 2 ** 21)];
        const send = turn % 2 === 0 ? huge : [webSocketFrame(new Uint8Array(1), 0x02), ...endless];
        return sendAndWait(peer, { ...from(turn), send: [upgradeRequest, ...send], timeoutMs: 1_000 });
      }),
  },
  {
    name: 'half-open connections to the peer port',
    usesTls: false,
    waitsForTimeouts: true,
    refusals: ['CROWDED_OUT', 'RATE_LIMITED', 'RATE_LIMITED_ADDRESS'],
    run: ({ peer, scale }) => halfOpen(peer, 10_000 * scale),
  },
  {
    name: 'half-open connections to the client port',
    usesTls: false,
    waitsForTimeouts: true,
    refusals: ['CONNECTION_CROWDED_OUT', 'REQUEST_TIMEOUT'],
    run: ({ client, scale }) => halfOpen(client, 10_000 * scale),
  },
  {
    name: 'slow headers on both ports, one byte at a time',
    usesTls: false,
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
    usesTls: false,
    refusals: ['UNAUTHORIZED'],
    run: ({ client, scale }) =>
      repeat(5_000 * scale, width, async (turn) => {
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
    usesTls: false,
    refusals: ['MALFORMED_REQUEST'],
    run: ({ client, scale }) =>
      repeat(4_000 * scale, width, (turn) =>
        sendAndWait(client, { ...from(turn), send: [randomBytes(turn)], timeoutMs: 300 }),
      ),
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
    run: ({ peer, scale }) =>
      repeat(2_000 * scale, width, (turn) =>
        sendAndWait(peer, { ...from(turn), send: [randomBytes(turn)], timeoutMs: 300 }),
      ),
  },
];

async function repeat(times: number, at: number, act: (turn: number) => Promise<unknown>): Promise<number> {
  const whole = Math.ceil(times);
  await inParallel(whole, at, act);
  return whole;
}

/**
 * Returns one of 40 source addresses in turn. From a single address, the per-address rate limit would stop the attack
 * before it tested the other defences.
 */
function from(turn: number): { readonly from?: string } {
  const address = loopback(1 + (turn % 40));
  return address === undefined ? {} : { from: address };
}

function randomBytes(turn: number): Uint8Array {
  const random = new Random(`random bytes ${turn}`);
  return noise(random, random.integer(1, 2_000));
}

/** Opens as many simultaneous connections as the node accepts, up to `times`, and sends nothing on them. */
async function halfOpen(target: Target, times: number): Promise<number> {
  return await repeat(times, Math.ceil(times), (turn) =>
    sendAndWait(target, { ...from(turn), timeoutMs: 15_000 }),
  );
}

async function sendSlowly(target: Target, connections: number): Promise<void> {
  const header = Array.from('GET / HTTP/1.1\r\nX: ', (letter) => Buffer.from(letter));
  await inParallel(connections, connections, async (turn) => {
    const { from: localAddress } = from(turn);
    await new Promise<void>((resolve) => {
      const socket = connect({ ...target, ...(localAddress === undefined ? {} : { localAddress }) });
      let sent = 0;
      const timer = setInterval(() => socket.write(header[sent++] ?? 'x'), 250);
      const stop = setTimeout(() => socket.destroy(), 12_000);
      socket.on('error', () => {});
      socket.on('close', () => {
        clearInterval(timer);
        clearTimeout(stop);
        resolve();
      });
    });
  });
}

async function wrongCertificates(target: Target, id: string, times: number): Promise<number> {
  const foreign = createAuthority({ name: 'attacked', days: 1 });
  const forged = issueCertificate(foreign, { dnsNames: [id], days: 1 });
  return await repeat(
    times,
    16,
    (turn) =>
      new Promise<void>((resolve) => {
        const { from: localAddress } = from(turn);
        const local = localAddress === undefined ? {} : { localAddress };
        const shown = turn % 2 === 0 ? forged : {};
        const socket = connectTls({ ...target, ...local, ...shown, rejectUnauthorized: false });
        const stop = setTimeout(() => socket.destroy(), 1_000);
        socket.on('error', () => {});
        socket.on('secureConnect', () => socket.write(upgradeRequest));
        socket.on('close', () => {
          clearTimeout(stop);
          resolve();
        });
      }),
  );
}
