/** Turns the bytes of a file that a person has written into text. */
import { InvalidArgumentError } from '@synod/core';

/**
 * Returns the text of a file in UTF-8, without a byte order mark, and with LF in place of CR LF and CR. Bytes that are
 * not UTF-8 become U+FFFD, so that the caller can accept them in comments.
 *
 * @throws InvalidArgumentError if the file is in UTF-16, or has a zero byte. The message does not quote the file.
 */
export function fileText(bytes: Uint8Array): string {
  const start = Buffer.from(bytes.subarray(0, 2)).toString('hex');
  if (start === 'fffe' || start === 'feff')
    throw new InvalidArgumentError('the file is encoded in UTF-16: save it as UTF-8');
  const text = new TextDecoder().decode(bytes).replaceAll(/\r\n?/g, '\n');
  if (text.includes('\0'))
    throw new InvalidArgumentError(
      `line ${lineAt(text, text.indexOf('\0'))} has a zero byte, as in UTF-16: save the file as UTF-8`,
    );
  return text;
}

/** Returns the number of the line that contains an offset of a text. The first line has the number 1. */
export function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}
