/**
 * Proves that both ends hold the cluster's token without sending it. The proof is an HMAC-SHA-256 (RFC 2104, FIPS
 * 180-4), keyed with the token, over the role of the prover and the exact bytes of both hellos (each side's first
 * handshake message). The hellos contain both nonces, both node ids, the cluster and the versions, so a proof is valid
 * for one handshake only: a recorded proof fails with another nonce, and a reflected one fails because it has the wrong
 * role.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { encodeUtf8, InvalidArgumentError } from '@synod/core';
import { parseArray, parseText } from '@synod/core/toolkit';
import { type HandshakeRole, nonceBytes } from './handshake-frames.js';

/** Minimum length of a token in UTF-8, in bytes. An eavesdropper could guess a short token offline from a proof. */
const tokenBytesMin = 16;
/** Maximum length of a token in UTF-8, in bytes. */
const tokenBytesMax = 1024;

/**
 * Checks the configured tokens.
 *
 * @param tokens - One token, or a list: the first is used for proofs, all are accepted.
 * @returns The keys; never empty.
 * @throws InvalidArgumentError when there is none, or one is too short or too long. The message does not contain any
 * token.
 */
export function parseTokens(tokens: string | readonly string[]): readonly [Uint8Array, ...Uint8Array[]] {
  const [first, ...more] = (typeof tokens === 'string' ? [tokens] : parseArray(tokens, 'token')).map(
    (token) => {
      const bytes = typeof token === 'string' ? encodeUtf8(parseText(token, 'a token')) : new Uint8Array(0);
      if (bytes.length >= tokenBytesMin && bytes.length <= tokenBytesMax) return bytes;
      throw new InvalidArgumentError(
        `a token has ${bytes.length} bytes: it must be a string of ${tokenBytesMin} to ${tokenBytesMax} bytes, preferably 32 random bytes in base64`,
      );
    },
  );
  if (first === undefined)
    throw new InvalidArgumentError('token is an empty list: add at least one token, or omit the option');
  return [first, ...more];
}

/** The token authentication of one handshake. */
export class TokenProof {
  /** Fresh random bytes, never reused. */
  readonly nonce: Uint8Array = randomBytes(nonceBytes);
  readonly #keys: readonly Uint8Array[];
  #key: Uint8Array;

  /** @param keys - Keys from {@link parseTokens}. The first is used for proofs, all are accepted. */
  constructor(keys: readonly [Uint8Array, ...Uint8Array[]]) {
    this.#keys = keys;
    this.#key = keys[0];
  }

  /** Creates the proof of this end. The hellos must be exactly as sent. */
  prove(prover: HandshakeRole, dialerHello: Uint8Array, listenerHello: Uint8Array): Uint8Array {
    return mac(this.#key, prover, dialerHello, listenerHello);
  }

  /** Returns whether the proof of the other end, the `prover`, is valid. */
  verify(
    prover: HandshakeRole,
    dialerHello: Uint8Array,
    listenerHello: Uint8Array,
    proof: Uint8Array,
  ): boolean {
    let fitting: Uint8Array | undefined;
    // Always try all keys, so that the timing does not reveal which one matches.
    for (const key of this.#keys) {
      const expected = mac(key, prover, dialerHello, listenerHello);
      if (proof.length === expected.length && timingSafeEqual(proof, expected)) fitting ??= key;
    }
    // Create our own proof with the token that the other end used, because that end may not have our newest token yet.
    this.#key = fitting ?? this.#key;
    return fitting !== undefined;
  }
}

function mac(
  key: Uint8Array,
  prover: HandshakeRole,
  dialerHello: Uint8Array,
  listenerHello: Uint8Array,
): Uint8Array {
  const lengths = Buffer.alloc(8);
  lengths.writeUInt32BE(dialerHello.length, 0);
  lengths.writeUInt32BE(listenerHello.length, 4);
  return createHmac('sha256', key)
    .update(`synod transport 2 ${prover}\0`)
    .update(lengths)
    .update(dialerHello)
    .update(listenerHello)
    .digest();
}
