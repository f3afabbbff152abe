/** Makes text from or for a peer safe to log. */
import { shorten } from '@synod/core/toolkit';

/** Maximum length of such a text, in UTF-16 code units. Longer ones are shortened. */
const unitsMax = 250;
/** Control characters, half characters, line separators, and the characters that reorder the text after them. */
const unprintable = /[\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]/gu;

/**
 * Sanitizes a string so that it can be logged on one line. Used for text sent to or received from a peer.
 *
 * @returns At most 250 characters, without control characters.
 */
export function printable(text: string): string {
  return shorten(text, unitsMax).replace(unprintable, ' ');
}
