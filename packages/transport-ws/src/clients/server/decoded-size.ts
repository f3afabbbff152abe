/** Bounds the memory that a value will take, without decoding it. */

/**
 * Returns an upper bound on the memory that the decoding of a value takes, in bytes. It is closest for objects like
 * `{"34":0}`, each of which takes 336 bytes. Ordinary records take about a twentieth of it.
 */
export function decodedBytesMax(bytes: Uint8Array): number {
  // These are local, because V8 does not treat the top-level variables of the built file as constants.
  const quote = 0x22;
  const backslash = 0x5c;
  const comma = 0x2c;
  const colon = 0x3a;
  const bracket = 0x5b;
  const brace = 0x7b;
  const { length } = bytes;
  let commas = 0;
  let openers = 0;
  let at = 0;
  // Every member of a value follows a comma, a colon, a bracket or a brace. A zero ends the JSON, and raw bytes follow.
  for (; at < length; at++) {
    let byte = bytes[at];
    if (byte === quote) {
      for (at++; at < length; at++) {
        byte = bytes[at];
        if (byte === quote) break;
        if (byte === backslash) at++;
      }
    } else if (byte === comma) commas++;
    else if (byte === colon || byte === bracket || byte === brace) openers++;
    else if (byte === 0) break;
  }
  // The bytes themselves, and strings with two bytes for each character.
  return length + 2 * Math.min(at, length) + 32 * commas + 176 * openers;
}
