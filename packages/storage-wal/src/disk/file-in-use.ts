/** Waits for a file that another program has open, which on Windows prevents renaming, replacing and deleting it. */
import { parseFunction } from '@synod/core/toolkit';
import { hasCode } from '../errors.js';

/** Maximum time to wait, and interval between two attempts, in milliseconds. */
const waitMsMax = 10_000;
const retryMs = 50;

/**
 * Makes a call that opens, renames or deletes a file or a directory. On Windows, repeats it for up to ten seconds while
 * it is refused, because virus scanners, search indexers and backup programs open files for a moment.
 *
 * @param call - A call that has no effect when it is refused.
 * @throws The last error of the call. On Windows, even a real permission error is thrown only after all retries,
 * because it has the same code as a file in use.
 *
 * @internal
 */
export async function retryWhileInUse<Value>(call: () => Promise<Value>): Promise<Value> {
  parseFunction(call, 'call');
  for (let waitedMs = 0; ; waitedMs += retryMs) {
    try {
      return await call();
    } catch (error) {
      const mayBeInUse = process.platform === 'win32' && hasCode(error, 'EPERM', 'EACCES', 'EBUSY');
      if (!mayBeInUse || waitedMs >= waitMsMax) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}
