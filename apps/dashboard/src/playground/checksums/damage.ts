/** Kinds of damage to a message, and whether the two checksums of `@synod/integrity` detect them. */
import { Random } from '@synod/core';
import { checksum, crc32c } from '@synod/integrity';

/** A way to damage a message at a position. */
export interface Damage {
  readonly title: string;
  /** What is changed, and why a checksum detects or misses it. */
  readonly text: string;
  /** Number of consecutive bytes that it replaces. */
  readonly width: number;
  /** Returns the bytes that replace the given ones, which are at the position `at`. */
  readonly replace: (bytes: readonly number[], at: number) => readonly number[];
}

/** The checksums of the sent and the received message, and whether comparing them detects the damage. */
export interface Check {
  readonly sent: number;
  readonly received: number;
  readonly verdict: 'intact' | 'detected' | 'missed';
}

/** One value for each checksum. */
type Both<Value> = Readonly<Record<'sum' | 'crc', Value>>;

/** The 33 bits of the generator polynomial of CRC-32C, in the order in which the bits of a message are processed. */
const polynomial = [0xf1, 0x76, 0xec, 0x05, 0x01];

/** The kinds of damage. The playground opens with the first. */
export const damages: readonly [Damage, ...Damage[]] = [
  {
    title: 'Swap two bytes',
    text: 'A sum does not depend on the order of the bytes, so it misses every swap.',
    width: 2,
    replace: (bytes) => [...bytes].reverse(),
  },
  {
    title: 'Flip one bit',
    text: 'One flipped bit changes the sum by a power of two, which no odd prime divides. Both checksums always detect it.',
    width: 1,
    replace: (bytes) => bytes.map((byte) => byte ^ 1),
  },
  {
    title: 'Flip two bits',
    text: 'The lowest bit of two bytes flips. If one bit is set and the other is cleared, the changes cancel out in the sum.',
    width: 2,
    replace: (bytes) => bytes.map((byte) => byte ^ 1),
  },
  {
    title: 'Add 1, subtract 1',
    text: 'One byte grows by 1 and the next shrinks by 1, so the sum stays the same.',
    width: 2,
    replace: ([first = 0, second = 0]) => [first + 1, second - 1],
  },
  {
    title: 'Insert a zero byte',
    text: 'A zero adds nothing to a sum, so the sum misses it at every position.',
    width: 0,
    replace: () => [0],
  },
  {
    title: 'Burst of 32 bits',
    text: 'Noise changes four bytes. CRC-32C detects every burst of up to 32 bits, and the sum detects most.',
    width: 4,
    replace: (bytes, at) => {
      const noise = new Random(at);
      return bytes.map((byte) => byte ^ noise.integer(1, 255));
    },
  },
  {
    title: 'Forge the CRC',
    text: 'The flipped bits are the 33 bits of the CRC’s own polynomial, so CRC-32C misses them. No checksum protects against an attacker.',
    width: polynomial.length,
    replace: (bytes) => bytes.map((byte, offset) => byte ^ (polynomial[offset] ?? 0)),
  },
];

/**
 * Damages a message at `position`, or earlier if the damage would run past the end. A message that is shorter than the
 * damage's `width` stays intact.
 */
export function applyDamage(sent: Uint8Array, { width, replace }: Damage, position: number): Uint8Array {
  const at = Math.min(position, sent.length - width);
  if (at < 0) return sent;
  const bytes = [...sent];
  bytes.splice(at, width, ...replace(bytes.slice(at, at + width), at));
  return Uint8Array.from(bytes);
}

/** Computes both checksums of the sent and of the received message. */
export function check(sent: Uint8Array, received: Uint8Array, prime: number): Both<Check> {
  const isIntact = sent.join() === received.join();
  function checkWith(compute: (bytes: Uint8Array) => number): Check {
    const values = { sent: compute(sent), received: compute(received) };
    const ifDamaged = values.sent === values.received ? 'missed' : 'detected';
    return { verdict: isIntact ? 'intact' : ifDamaged, ...values };
  }
  return { sum: checkWith((bytes) => checksum(bytes, prime)), crc: checkWith((bytes) => crc32c(bytes)) };
}

/** Tries `damage` at every position, and counts each checksum's misses. Tries that change nothing are not counted. */
export function countMisses(
  sent: Uint8Array,
  damage: Damage,
  prime: number,
): Both<number> & { tried: number } {
  const checks = Array.from({ length: sent.length - damage.width + 1 }, (_, at) =>
    check(sent, applyDamage(sent, damage, at), prime),
  ).filter(({ sum }) => sum.verdict !== 'intact');
  return {
    tried: checks.length,
    sum: checks.filter(({ sum }) => sum.verdict === 'missed').length,
    crc: checks.filter(({ crc }) => crc.verdict === 'missed').length,
  };
}
