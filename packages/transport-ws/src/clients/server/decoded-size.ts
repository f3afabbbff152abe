/** Bounds the memory that a value will take, without decoding it. */

const [quote, backslash, comma] = [0x22, 0x5c, 0x2c];

/** The memory of what follows each character outside a string. Every member of a value follows one of these four. */
const weights = new Uint8Array(256);
weights[comma] = 32;
for (const character of '{[:') weights[character.charCodeAt(0)] = 176;

/**
 * Returns an upper bound on the memory that the decoding of a value takes, in bytes. It is closest for objects like
 * `{"34":0}`, each of which takes 336 bytes. Ordinary records take about a twentieth of it.
 */
export function decodedBytesMax(bytes: Uint8Array): number {
  const { length } = bytes;
  let memberBytes = 0;
  let at = 0;
  // A zero ends the JSON. Raw bytes follow it.
  for (; at < length && bytes[at] !== 0; at++) {
    const byte = bytes[at] ?? 0;
    if (byte !== quote) memberBytes += weights[byte] ?? 0;
    else for (at++; at < length && bytes[at] !== quote; at++) if (bytes[at] === backslash) at++;
  }
  // The bytes themselves, and strings with two bytes for each character.
  return length + 2 * Math.min(at, length) + memberBytes;
}
