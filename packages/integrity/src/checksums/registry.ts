/** All checksum algorithms, by name and by wire id. */
import { describeValue, SynodError } from '@synod/core';
import { adler32, combineAdler32 } from './adler32.js';
import {
  type AlgorithmParts,
  algorithmOf,
  bytesOfInteger,
  type ChecksumAlgorithm,
  type ChecksumName,
  partsOfWord,
} from './algorithm.js';
import { combineCrc32, crc32 } from './crc32.js';
import { combineCrc32c, crc32c } from './crc32c.js';
import { createBlake3, createSha256 } from './cryptographic.js';
import { type FletcherBits, FletcherSums } from './fletcher.js';
import { Xxh3State } from './xxh3.js';
import { hashShort64, hashShort128, shortBytesMax } from './xxh3-short.js';

/**
 * No checksum algorithm has the given name or id. Data with such an id must be refused, because it cannot be verified.
 */
export class UnknownChecksumError extends SynodError {
  /** The requested name or id. */
  readonly requested: string | number;

  /** @param requested - The requested name or wire id. */
  constructor(requested: string | number) {
    super({
      code: 'UNKNOWN_CHECKSUM',
      message: `unknown checksum ${describeValue(requested)}: use one of ${algorithms.map(({ name, id }) => `${name} (${id})`).join(', ')}`,
    });
    this.requested = requested;
  }
}

const algorithms: readonly ChecksumAlgorithm[] = [
  { name: 'crc-32c' as const, id: 0, ...partsOfWord(0, crc32c, combineCrc32c) },
  { name: 'crc-32' as const, id: 1, ...partsOfWord(0, crc32, combineCrc32) },
  { name: 'adler-32' as const, id: 2, ...partsOfWord(1, adler32, combineAdler32) },
  { name: 'fletcher-16' as const, id: 3, ...partsOfFletcher(16), join: joinFletcher16 },
  { name: 'fletcher-32' as const, id: 4, ...partsOfFletcher(32) },
  { name: 'fletcher-64' as const, id: 5, ...partsOfFletcher(64) },
  {
    name: 'xxh3-64' as const,
    id: 6,
    digestBytes: 8,
    begin: () => beginXxh3((state) => bytesOfInteger(state.digest64(), 8)),
    ofBytes: (data: Uint8Array) => bytesOfInteger(xxh3Of64(data), 8),
  },
  {
    name: 'xxh3-128' as const,
    id: 7,
    digestBytes: 16,
    begin: () => beginXxh3((state) => bytesOfInteger(state.digest128(), 16)),
    ofBytes: (data: Uint8Array) => bytesOfInteger(xxh3Of128(data), 16),
  },
  { name: 'sha-256' as const, id: 8, digestBytes: 32, begin: createSha256 },
  { name: 'blake3' as const, id: 9, digestBytes: 32, begin: createBlake3 },
].map((parts: AlgorithmParts) => algorithmOf(parts));

const byName = new Map<string, ChecksumAlgorithm>(algorithms.map((algorithm) => [algorithm.name, algorithm]));

/** The names of all checksum algorithms, in the order of their wire ids. */
export const checksumNames: readonly ChecksumName[] = algorithms.map(({ name }) => name);

/**
 * Returns a checksum algorithm by its name.
 *
 * @param name - One of {@link checksumNames}.
 * @throws {@link UnknownChecksumError} when there is no algorithm with that name.
 *
 * @example
 * ```ts
 * const { digest, combine } = checksumAlgorithm('crc-32c');
 * combine(digest(head), digest(body), body.length); // digest of both, joined
 * ```
 */
export function checksumAlgorithm(name: ChecksumName): ChecksumAlgorithm {
  const algorithm = byName.get(name);
  if (algorithm === undefined) throw new UnknownChecksumError(name);
  return algorithm;
}

/**
 * Returns a checksum algorithm by its wire id. Data with an unknown id must be refused, not accepted without
 * verification.
 *
 * @param id - The wire id.
 * @throws {@link UnknownChecksumError} when no algorithm has this id.
 */
export function checksumAlgorithmById(id: number): ChecksumAlgorithm {
  const algorithm = algorithms[id];
  if (algorithm === undefined) throw new UnknownChecksumError(id);
  return algorithm;
}

function partsOfFletcher(bits: FletcherBits): Pick<AlgorithmParts, 'digestBytes' | 'begin'> {
  return {
    digestBytes: bits / 8,
    begin: () => {
      const sums = new FletcherSums(bits);
      return {
        update: (data) => sums.update(data),
        digest: () => {
          const [sumOfSums, sum] = sums.sums();
          return bytesOfInteger((BigInt(sumOfSums) << BigInt(bits / 2)) | BigInt(sum), bits / 8);
        },
      };
    },
  };
}

/**
 * Combines two Fletcher-16 checksums. The longer variants cannot be combined, because a word may be split between the
 * two parts.
 */
function joinFletcher16(a: Uint8Array, b: Uint8Array, lengthOfB: number): Uint8Array {
  const [sumsOfA = 0, sumOfA = 0] = a;
  const [sumsOfB = 0, sumOfB = 0] = b;
  return Uint8Array.of((sumsOfA + (lengthOfB % 255) * sumOfA + sumsOfB) % 255, (sumOfA + sumOfB) % 255);
}

function beginXxh3(digest: (state: Xxh3State) => Uint8Array): ReturnType<AlgorithmParts['begin']> {
  const state = new Xxh3State();
  return { update: (data) => state.update(data), digest: () => digest(state) };
}

function xxh3Of64(data: Uint8Array): bigint {
  if (data.length <= shortBytesMax) return hashShort64(data);
  const state = new Xxh3State();
  state.update(data);
  return state.digest64();
}

function xxh3Of128(data: Uint8Array): bigint {
  if (data.length <= shortBytesMax) return hashShort128(data);
  const state = new Xxh3State();
  state.update(data);
  return state.digest128();
}
