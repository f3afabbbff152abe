/**
 * Keys as strings with one character per byte, for fast comparison. JavaScript compares strings by code units, which
 * for such strings is byte-wise order. This is several times faster than a loop over two byte arrays (measured with
 * 16-byte keys: about 7 times faster when searching in 200 000 keys).
 */

/** A key as a string in which each character code is a byte, 0 to 255. */
export type KeyText = string;

// Maximum number of bytes that are passed as arguments of one call, because JavaScript engines limit the
// number of arguments.
const pieceBytes = 4096;

/** Converts a key to a string with one character per byte. Such strings have the same order as their keys. */
export function textOf(key: Uint8Array): KeyText {
  if (key.length <= pieceBytes) return textOfPiece(key);
  let text = '';
  for (let start = 0; start < key.length; start += pieceBytes) {
    text += textOfPiece(key.subarray(start, start + pieceBytes));
  }
  return text;
}

/** Converts a string from {@link textOf} back to the key. */
export function keyOfText(text: KeyText): Uint8Array {
  return new Uint8Array(text.length).map((_, position) => text.charCodeAt(position));
}

/** Returns the direct successor of a key: there is no key between them. */
export function successorOf(text: KeyText): KeyText {
  return `${text}\0`;
}

function textOfPiece(piece: Uint8Array): KeyText {
  return Reflect.apply(String.fromCharCode, undefined, piece);
}
