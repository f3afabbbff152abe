/** Text that UTF-8 can represent. An unpaired surrogate, such as half of an emoji that `slice` has cut, has no encoding. */
import { InvalidArgumentError } from '../errors.js';
import { parseString } from './arguments.js';

/**
 * Checks that a value is a string without unpaired surrogates.
 *
 * @param subject - Name of the value, for the message. The message does not quote the text, which may be a secret.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else.
 */
export function parseText(value: unknown, subject: string): string {
  const text = parseString(value, subject);
  if (text.isWellFormed()) return text;
  const index = text.search(/\p{Surrogate}/u);
  throw new InvalidArgumentError(
    `${subject} has half of a surrogate pair at index ${index}: it must be Unicode text without unpaired surrogates`,
  );
}
