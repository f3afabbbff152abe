/** Turns errors of the operating system into typed errors. */
import { type Effect, isSynodError, SynodError } from '@synod/core';

/** Returns whether the operating system has refused a call for lack of file descriptors or memory. */
export function isShortage(error: unknown): boolean {
  return ['EMFILE', 'ENFILE', 'ENOMEM'].includes(Object(error).code);
}

/**
 * Converts an error of the operating system to a SynodError: `INVALID_ARGUMENT` for a path that is wrong or forbidden, and
 * otherwise `SYSTEM_REFUSED`. Other errors are returned unchanged.
 *
 * @param subject - What could not be used.
 * @param effect - Whether the failed operation may have changed something.
 */
export function typedSystemError<Thrown>(
  cause: Thrown,
  subject: string,
  effect: Effect = 'none',
): Thrown | SynodError {
  const { code, message: reason } = Object(cause);
  // Node.js has no name for some errors, such as an exceeded disk quota.
  const isOfSystem = /^(E[A-Z]+|ERR_ACCESS_DENIED|UNKNOWN|Unknown system error -\d+)$/.test(code);
  if (isSynodError(cause) || !isOfSystem) return cause;
  const problem = `${subject} cannot be used (${reason})`;
  const remedy = remedyFor(code);
  if (remedy !== undefined) {
    const message = `${problem}: ${remedy}`;
    return new SynodError({ code: 'INVALID_ARGUMENT', message, effect, cause });
  }
  const advice = isShortage(cause) ? 'raise the limits of the process, such as ulimit -n' : 'check the disk';
  const message = `${problem}: try again, or ${advice}`;
  return new SynodError({ code: 'SYSTEM_REFUSED', message, effect, retryable: true, cause });
}

/** Returns what to do about an error that would happen again at the next attempt. */
function remedyFor(code: string): string | undefined {
  // The flag that Node.js names in its message would only lead to the next refusal.
  if (code === 'ERR_ACCESS_DENIED')
    return 'start Node.js without --permission. It forbids fsync, so no durable node can run and no backup can be written under it';
  if (/^E(EXIST|NOTDIR|ISDIR|NOENT|ACCES|PERM|ROFS|LOOP|NAMETOOLONG)$/.test(code))
    return 'use a directory that this user can write to';
  return undefined;
}
