/**
 * Feeds random bytes and almost valid frames to all decoders of received data. They throw only `DecodeError`, never
 * admit a peer, and retain no memory.
 */
import { ByteWriter, DecodeError, Random } from '@synod/core';
import { sealFrame } from '@synod/integrity';
import { describe, expect, it } from 'vitest';
import { readItem } from '../src/calls/exchange-items.js';
import { BatchReader } from '../src/mesh/connection/batch.js';
import { Handshake } from '../src/mesh/handshake/handshake.js';
import { sealHello, sealProof, sealRefusal, sealWelcome } from '../src/mesh/handshake/handshake-frames.js';
import { parseTokens, TokenProof } from '../src/mesh/handshake/token-proof.js';
import { helloOfA, linkSettings } from './raw-peer.js';

const inputs = Number(process.env.SYNOD_FUZZ_INPUTS ?? 4_000);
const random = new Random('fuzz');
const keys = parseTokens('a token of enough bytes');
const versions = { least: 1, greatest: 2 };

function noise(length: number): Uint8Array {
  return new Uint8Array(length).map(() => random.integer(0, 256));
}

const seeds: readonly (() => Uint8Array)[] = [
  () => sealHello(helloOfA({ versions, nonce: noise(32) })),
  () => sealHello(helloOfA()),
  () => sealProof(noise(32)),
  () => sealWelcome(linkSettings),
  () => sealRefusal({ code: 'WRONG_NODE', reason: 'no' }),
  () => sealFrame(Uint8Array.of(4, 0, 3, 1, 2, 3, 0, 0)),
  () => sealFrame(exchangeFrame()),
];

/** Returns a frame of calls with any tag, followed by random numbers and strings. */
function exchangeFrame(): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(16);
  writer.varint(random.integer(0, 64));
  const body = noise(random.integer(0, 40));
  body[0] = random.integer(0, 16);
  writer.bytes(body);
  return writer.take();
}

/** Changes a payload. Mostly updates the checksum, too, so that the decoders behind it are tested. */
function mutate(frame: Uint8Array): Uint8Array {
  const payload = Buffer.from(frame.subarray(16));
  const at = random.integer(0, payload.length + 1);
  const kind = random.integer(0, 8);
  if (kind === 0) return noise(random.integer(0, 80));
  if (kind === 1) return frame.subarray(0, random.integer(0, frame.length + 1));
  if (kind === 2) return sealFrame(payload.subarray(0, at));
  if (kind === 3)
    return sealFrame(
      Buffer.concat([payload.subarray(0, at), noise(random.integer(1, 30)), payload.subarray(at)]),
    );
  if (kind === 4) return sealFrame(Buffer.concat([payload, payload]));
  // Lengths beyond the available bytes, up to values that overflow.
  if (kind === 5)
    return sealFrame(
      Buffer.concat([
        payload.subarray(0, at),
        Buffer.alloc(random.integer(1, 12), 0xff),
        payload.subarray(at),
      ]),
    );
  if (payload.length > 0) payload[Math.min(at, payload.length - 1)] = random.integer(0, 256);
  return kind === 6 ? sealFrame(payload) : Buffer.concat([frame.subarray(0, 16), payload]);
}

function nextFrame(): Uint8Array {
  return mutate(seeds[random.integer(0, seeds.length)]?.() ?? noise(8));
}

/** Returns whether the bytes were rejected. */
function read(bytes: Uint8Array): boolean {
  try {
    const batch = new BatchReader(bytes, 4096);
    for (let items = 0; ; items++) {
      const body = batch.next();
      if (body === undefined) return false;
      if (batch.kind === 16) readItem(batch.tag, body);
      expect(items).toBeLessThan(bytes.length);
    }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return true;
  }
}

describe('decoders of received bytes', () => {
  it(`withstand ${inputs} forged inputs`, () => {
    const refused = { handshakes: 0, batches: 0 };
    const terms = {
      cluster: 'test',
      id: 'b',
      incarnation: '0'.repeat(32),
      settings: linkSettings,
      isKnown: (id: string) => id === 'a',
    };
    const before = process.memoryUsage().heapUsed;
    for (let input = 0; input < inputs; input += 4) {
      const authentication = new TokenProof(keys);
      const dialer = input % 8 === 0;
      const handshake = new Handshake(
        dialer
          ? { ...terms, role: 'dialer', id: 'A', wantedId: 'a', authentication }
          : { ...terms, role: 'listener', authentication },
      );
      handshake.open();
      for (let frame = 0; frame < 3; frame++) {
        const step = handshake.receive(nextFrame());
        // Without a valid proof of the token, no peer may be admitted.
        if (step.type === 'admit' || step.type === 'up') throw new Error(`${step.type} without a proof`);
        if (step.type === 'refused') refused.handshakes++;
      }
      if (read(nextFrame())) refused.batches++;
    }
    expect(refused.handshakes).toBeGreaterThan(inputs / 8);
    expect(refused.batches).toBeGreaterThan(inputs / 8);
    const grownMiB = (process.memoryUsage().heapUsed - before) / 2 ** 20;
    expect(grownMiB).toBeLessThan(256);
    if (inputs > 100_000)
      console.log(`${inputs} inputs: ${JSON.stringify(refused)}, heap ${grownMiB.toFixed(0)} MiB`);
  }, 580_000);
});
