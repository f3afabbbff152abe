/**
 * A common interface for all checksum algorithms. Each algorithm has a name and a one-byte id for the wire. Digests are
 * byte arrays in big-endian order, as in the specifications.
 */
import { InvalidArgumentError, parseBytes } from '@synod/core';
import { checkLengthOfB } from './crc-combination.js';

/** Names of all checksum algorithms. */
export type ChecksumName =
  | 'crc-32c'
  | 'crc-32'
  | 'adler-32'
  | 'fletcher-16'
  | 'fletcher-32'
  | 'fletcher-64'
  | 'xxh3-64'
  | 'xxh3-128'
  | 'sha-256'
  | 'blake3';

/** Computes a checksum incrementally. */
export interface RunningChecksum {
  /**
   * Adds the next bytes.
   *
   * @param data - The bytes. Not kept. The digest does not depend on how the data is split.
   * @returns This, for chaining.
   * @throws InvalidArgumentError when `data` is not a `Uint8Array`.
   */
  update(data: Uint8Array): this;
  /** Returns the digest of all bytes so far. More bytes can be added afterwards. */
  digest(): Uint8Array;
}

/** An incremental hash whose digest can be read at any time. It does not check its arguments. */
export interface RunningHash {
  /** Adds more bytes. */
  update(data: Uint8Array): void;
  /** Returns the digest of all bytes so far. */
  digest(): Uint8Array;
}

/** A checksum algorithm. */
export interface ChecksumAlgorithm {
  /** Its name. */
  readonly name: ChecksumName;
  /** Id of the algorithm on the wire, 0 to 255. It never changes. */
  readonly id: number;
  /** Length of its digests in bytes. */
  readonly digestBytes: number;
  /** Whether {@link ChecksumAlgorithm.combine} is supported. */
  readonly combinable: boolean;
  /** Starts an incremental checksum. */
  create(): RunningChecksum;
  /**
   * Returns the digest of some bytes.
   *
   * @param data - The bytes. Neither changed nor kept.
   * @returns The digest, the most significant byte first.
   * @throws InvalidArgumentError when `data` is not a `Uint8Array`.
   */
  digest(data: Uint8Array): Uint8Array;
  /**
   * Returns the digest of two concatenated parts, from the digests of the parts, without their bytes.
   *
   * @param a - Digest of the first part.
   * @param b - Digest of the second part.
   * @param lengthOfB - Length of the second part in bytes, from 0 to 2^53 - 1.
   * @throws InvalidArgumentError when the algorithm is not combinable, a digest has the wrong length, or `lengthOfB` is
   * out of range.
   */
  combine(a: Uint8Array, b: Uint8Array, lengthOfB: number): Uint8Array;
}

/** Parts from which an algorithm is built. */
export interface AlgorithmParts {
  /** See {@link ChecksumAlgorithm}. */
  readonly name: ChecksumName;
  /** See {@link ChecksumAlgorithm}. */
  readonly id: number;
  /** See {@link ChecksumAlgorithm}. */
  readonly digestBytes: number;
  /** Starts an incremental checksum. */
  readonly begin: () => RunningHash;
  /** Optional one-shot function, which is faster than the incremental one. */
  readonly ofBytes?: (data: Uint8Array) => Uint8Array;
  /** Combines two digests, if the algorithm supports it. */
  readonly join?: (a: Uint8Array, b: Uint8Array, lengthOfB: number) => Uint8Array;
}

/**
 * Creates an algorithm that checks all arguments.
 *
 * @param parts - The parts.
 */
export function algorithmOf({
  name,
  id,
  digestBytes,
  begin,
  ofBytes,
  join,
}: AlgorithmParts): ChecksumAlgorithm {
  const create = () => new CheckedChecksum(begin());
  return {
    name,
    id,
    digestBytes,
    combinable: join !== undefined,
    create,
    digest: (data) => {
      parseBytes(data, 'data');
      return ofBytes === undefined ? create().update(data).digest() : ofBytes(data);
    },
    combine: (a, b, lengthOfB) => {
      if (join === undefined) {
        throw new InvalidArgumentError(
          `digests of ${name} cannot be combined: use an algorithm whose property combinable is true, such as crc-32c`,
        );
      }
      checkDigest('a', a, digestBytes);
      checkDigest('b', b, digestBytes);
      checkLengthOfB(lengthOfB);
      return join(a, b, lengthOfB);
    },
  };
}

/**
 * Returns the parts of an algorithm whose checksum is a 32-bit integer and can be continued from an earlier checksum.
 *
 * @param start - The checksum of no bytes.
 * @param continueFrom - Continues a checksum with more bytes.
 * @param combine - Combines the checksums of two parts.
 */
export function partsOfWord(
  start: number,
  continueFrom: (data: Uint8Array, previous: number) => number,
  combine: (a: number, b: number, lengthOfB: number) => number,
): Pick<AlgorithmParts, 'digestBytes' | 'begin' | 'ofBytes' | 'join'> {
  return {
    digestBytes: 4,
    begin: () => {
      let value = start;
      return {
        update: (data) => {
          value = continueFrom(data, value);
        },
        digest: () => bytesOfWord(value),
      };
    },
    ofBytes: (data) => bytesOfWord(continueFrom(data, start)),
    join: (a, b, lengthOfB) => bytesOfWord(combine(wordOf(a), wordOf(b), lengthOfB)),
  };
}

/**
 * Returns an integer as bytes, the most significant byte first.
 *
 * @param value - The integer, not negative.
 * @param length - Number of bytes.
 */
export function bytesOfInteger(value: bigint, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let place = length - 1, left = value; place >= 0; place--, left >>= 8n)
    bytes[place] = Number(left & 0xffn);
  return bytes;
}

/** An incremental checksum that checks its arguments. */
class CheckedChecksum implements RunningChecksum {
  readonly #hash: RunningHash;

  /** @param hash - Computes the checksum. */
  constructor(hash: RunningHash) {
    this.#hash = hash;
  }

  /** {@inheritDoc RunningChecksum.update} */
  update(data: Uint8Array): this {
    parseBytes(data, 'data');
    this.#hash.update(data);
    return this;
  }

  /** {@inheritDoc RunningChecksum.digest} */
  digest(): Uint8Array {
    return this.#hash.digest();
  }
}

function checkDigest(name: string, digest: unknown, digestBytes: number): void {
  const { length } = parseBytes(digest, name);
  if (length !== digestBytes) {
    throw new InvalidArgumentError(`${name} has ${length} bytes: it must have ${digestBytes}`);
  }
}

function bytesOfWord(word: number): Uint8Array {
  return Uint8Array.of(word >>> 24, word >>> 16, word >>> 8, word);
}

function wordOf(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset, 4).getUint32(0);
}
