/**
 * Chooses the number from which the log index and counters such as fencing tokens continue after a restore or a quorum
 * recovery. Each of these begins a new epoch (a new history of the cluster), which must not reuse numbers.
 */
import { InvalidArgumentError, type LogIndex, SynodError } from '@synod/core';

/**
 * A new epoch starts at `Date.now()` times this factor. No cluster applies this many commands per millisecond, so its
 * log index stays below the start of any later epoch. The numbers stay below 2^52 until the year 2112.
 */
const numbersPerMs = 1000;

/**
 * Returns a number that no earlier epoch has reached. It comes from the clock, because the data cannot tell how far the
 * lost nodes have got, or whether the same backup was restored before.
 *
 * @param index - The last log index in the data.
 * @param createdMs - When the data was copied, if known.
 * @throws SynodError `CLOCK_BEHIND` when the clock shows a time before `createdMs`.
 * @throws InvalidArgumentError when the number would not be above `index` and below 2^52, as with a wrong clock.
 */
export function firstNumberAfter(index: LogIndex, createdMs = 0): number {
  const first = Math.max(Date.now(), createdMs + 1) * numbersPerMs;
  const clock = `the clock of this machine shows ${new Date().toISOString()}`;
  if (Date.now() < createdMs)
    throw new SynodError({
      code: 'CLOCK_BEHIND',
      message: `${clock}, but the backup is from ${new Date(createdMs).toISOString()}, so fencing tokens could be issued twice: correct the clock. If the time of the backup is wrong, run the restore on any machine with its clock set just past that time`,
    });
  if (first <= index || first >= 2 ** 52)
    throw new InvalidArgumentError(
      `${clock}, which gives the new epoch no number between ${index} and 2^52: correct the clock`,
    );
  return first;
}
