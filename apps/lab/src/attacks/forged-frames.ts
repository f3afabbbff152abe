/**
 * Forged frames of the transport between nodes. Their checksums are valid, so that the node decodes them completely.
 * Their content is almost valid. The format is documented in `handshake-frames.ts` of the transport.
 */
import { ByteWriter, type Random } from '@synod/core';
import { sealFrame } from '@synod/integrity';

/** The attacked node, and the identity that the attacker claims. */
export interface Claim {
  readonly cluster: string;
  readonly id: string;
  readonly wantedId: string;
}

/**
 * Returns a hello frame.
 *
 * @param claim - The claimed identity.
 * @param nonce - 32 bytes, or none.
 */
export function hello({ cluster, id, wantedId }: Claim, nonce: Uint8Array): Uint8Array {
  const writer = new ByteWriter(256);
  writer.u8(1);
  writer.varint(1);
  writer.varint(2);
  for (const text of [cluster, id, wantedId, 'f'.repeat(32)]) writer.string(text);
  writer.bytes(nonce);
  return sealFrame(writer.take());
}

/**
 * Returns a proof frame.
 *
 * @param bytes - The proof.
 */
export function proof(bytes: Uint8Array): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(5);
  writer.bytes(bytes);
  return sealFrame(writer.take());
}

/**
 * Returns a sealed frame that is almost valid: a hello, proof, welcome, refusal or batch in which bytes were changed,
 * removed, duplicated or inserted.
 *
 * @param random - Random source.
 * @param claim - Valid ids for the frame.
 */
export function almostValid(random: Random, claim: Claim): Uint8Array {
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

/**
 * Returns random bytes.
 *
 * @param random - Random source.
 * @param length - Number of bytes.
 */
export function noise(random: Random, length: number): Uint8Array {
  return Uint8Array.from({ length }, () => random.integer(0, 256));
}
