/** Limits the size of inputs before they are sent, so that an oversized input affects no other call. */
import { SynodError } from '@synod/core';
import { encode } from '../state/codec.js';
import { plainSize } from '../state/plain-data.js';

/**
 * Maximum size of an encoded input in bytes. Together with the command name, idempotency key and timestamp, such an
 * input fits in a log entry or message of 2 MiB.
 */
const inputBytesMax = 2_000_000;
/**
 * Maximum size of a decoded input, as measured by `plainSize`. The decoded size needs its own limit: the encoding
 * stores the keys of objects with the same shape only once, but copying or hashing the input reads the keys of every
 * object.
 */
const decodedBytesMax = 16 * inputBytesMax;

/**
 * Returns the approximate size of an input in memory, in bytes.
 *
 * @param command - Name of the command, for the message.
 * @param input - Plain data.
 * @throws SynodError with the code `TOO_LARGE`.
 */
export function checkInputSize(command: string, input: unknown): number {
  const size = checkBytes(`the input of ${command}`, plainSize(input), decodedBytesMax);
  if (3 * size > inputBytesMax)
    checkBytes(`the encoded input of ${command}`, encode(input).length, inputBytesMax);
  return size;
}

function checkBytes(subject: string, bytes: number, most: number): number {
  if (bytes <= most) return bytes;
  throw new SynodError({
    code: 'TOO_LARGE',
    message: `${subject} has ${bytes} bytes: at most ${most} are allowed, so split it into smaller calls`,
  });
}
