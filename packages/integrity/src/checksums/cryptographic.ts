/**
 * SHA-256 (FIPS 180-4) and BLAKE3, for data that an attacker may change: no two inputs with the same digest are known.
 * Uses `node:crypto` where possible, and otherwise `@noble/hashes`. The Web Crypto API of browsers is not used because
 * it is asynchronous.
 */

import { blake3 } from '@noble/hashes/blake3.js';
import { sha256 } from '@noble/hashes/sha2.js';
import type { Hash } from '@noble/hashes/utils.js';
import type { RunningHash } from './algorithm.js';
import { type PlatformHash, platformSha256 } from './platform.js';

let createOnPlatform: (() => PlatformHash) | undefined;
let isPlatformKnown = false;

/** Starts a SHA-256, with the platform's implementation if there is one. */
export function createSha256(): RunningHash {
  if (!isPlatformKnown) createOnPlatform = platformSha256();
  isPlatformKnown = true;
  if (createOnPlatform === undefined) return createPortableSha256();
  const hash = createOnPlatform();
  return {
    update: (data) => void hash.update(data),
    digest: () => new Uint8Array(hash.copy().digest()),
  };
}

/** Starts a SHA-256 in plain JavaScript. */
export function createPortableSha256(): RunningHash {
  return fromLibrary(sha256.create());
}

/** Starts an unkeyed BLAKE3 with a digest of 32 bytes. */
export function createBlake3(): RunningHash {
  return fromLibrary(blake3.create());
}

function fromLibrary<State extends Hash<State>>(hash: Hash<State>): RunningHash {
  return {
    update: (data) => void hash.update(data),
    // `@noble/hashes` does not allow updates after `digest()`, so take the digest of a copy.
    digest: () => hash.clone().digest(),
  };
}
