/** Prepares text that a user or a peer has chosen for display: shortens it, and keeps it from acting on a terminal or a shell. */

/** Control characters, line separators, and the characters that reorder the text after them. */
const unprintable = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;
/** Code points after which the end of a grapheme depends on earlier text, such as half a flag or a joiner. */
const dependentStart = /^[\p{Cs}\p{RI}\p{M}\p{Grapheme_Extend}\p{Emoji_Modifier}\u200d]*/u;
let segmenter: Intl.Segmenter | undefined;

/**
 * Shortens a text for display. An ellipsis replaces what is left out, and a text that fits is returned as it is.
 *
 * Cuts only between graphemes, so an emoji or a letter with its accents is kept whole or left out. The time depends on
 * `lengthMax`, and not on the length of the text.
 *
 * @param lengthMax - Maximum length of the result with its ellipsis, in UTF-16 code units, and at least 1.
 * @param endLengthMax - How much of that length may be used to keep the end of the text, after the ellipsis.
 */
export function shorten(text: string, lengthMax: number, endLengthMax = 0): string {
  if (text.length <= lengthMax) return text;
  segmenter ??= new Intl.Segmenter('en');
  const startLengthMax = lengthMax - 1 - endLengthMax;
  // Whether a grapheme ends at a position depends on the next code point, which has up to two units.
  const firstOmitted = segmenter.segment(text.slice(0, startLengthMax + 2)).containing(startLengthMax);
  // The first grapheme of the end may have begun earlier, so it is left out.
  const end = text.slice(-endLengthMax - 1).replace(dependentStart, '');
  const lastOmitted = segmenter.segment(end).containing(0);
  return `${text.slice(0, firstOmitted?.index ?? 0)}…${end.slice(lastOmitted?.segment.length)}`;
}

/** Calls {@link shorten} for a field of a protocol whose limit is in bytes of UTF-8, and at least 6. */
export function shortenToBytes(text: string, bytesMax: number): string {
  // The ellipsis takes up to two bytes more than what it replaces.
  let bytes = 2;
  let length = 0;
  for (const character of text) {
    bytes += character.length === 2 ? 4 : character < '\u0080' ? 1 : character < '\u0800' ? 2 : 3;
    if (bytes > bytesMax) break;
    length += character.length;
  }
  return shorten(text, length);
}

/**
 * Returns a text as one line that a terminal only displays. Line breaks and tabs become spaces, and other control
 * characters become escapes such as `\u001b`. So a line of JSON keeps its value.
 */
export function printableLine(text: string): string {
  return text.replace(unprintable, (character) =>
    '\t\n\r'.includes(character) ? ' ' : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Returns a word for a printed command, quoted for a POSIX shell if necessary. {@link printableLine} does not change it. */
export function shellWord(word: string): string {
  if (/^[\w./:@=,-]+$/.test(word)) return word;
  // A control character interrupts the quotes with its UTF-8 bytes, as in `'a'$'\x0A''b'`.
  const escaped = (character: string) => `'$'${encodeURIComponent(character).replaceAll('%', '\\x')}''`;
  return `'${word.replaceAll("'", "'\\''").replace(unprintable, escaped)}'`;
}
