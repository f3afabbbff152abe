/** Keeps text that a user or a peer has chosen from acting on a terminal or a shell. */

/** Control characters, line separators, and the characters that reorder the text after them. */
const unprintable = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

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
