/** Makes text from or for a peer safe to log. */

/** Maximum length of such a text, in UTF-16 code units. Longer ones are truncated. */
const unitsMax = 250;

/**
 * Sanitizes a string so that it can be logged on one line. Used for text sent to or received from a peer.
 *
 * @returns At most 250 characters, without control characters.
 */
export function printable(text: string): string {
  return text.slice(0, unitsMax).replace(/\p{C}/gu, ' ');
}
