/** Chooses the number from which a new epoch continues. */
import { InvalidArgumentError, type LogIndex } from '@synod/core';
import { emitWarning } from '@synod/core/toolkit';

/** No cluster applies this many commands in a millisecond. The numbers stay below 2^52 until the year 2112. */
const numbersPerMs = 1000;

/**
 * Returns a number that no earlier epoch has reached. It comes from the clock, because the data cannot tell how far the
 * lost nodes have got, or whether the same backup was restored before.
 *
 * @param index - The last log index in the data.
 * @param createdMs - When the data was copied, if known. It corrects a clock that is behind, with a warning.
 * @throws InvalidArgumentError when the clock is behind the one that began an earlier epoch.
 */
export function firstNumberAfter(index: LogIndex, createdMs = 0): number {
  const first = Math.max(Date.now(), createdMs + 1) * numbersPerMs;
  const clock = `the clock of this machine shows ${new Date().toISOString()}`;
  if (first <= index || first >= 2 ** 52)
    throw new InvalidArgumentError(
      `${clock}, which gives the new epoch no number between ${index} and 2^52: correct the clock, or keep the revisions if they were raised by hand`,
    );
  if (Date.now() < createdMs)
    emitWarning(
      `${clock}, but the backup is from ${new Date(createdMs).toISOString()}. If it was restored before, fencing tokens can be used again: correct the clock, and restore into another directory`,
    );
  return first;
}
