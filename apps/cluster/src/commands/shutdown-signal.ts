/** Waits for the request to shut down a long-running command: Ctrl-C, SIGTERM, or the exit of the parent process. */

import { ignoreOutputErrors } from './terminal.js';

/** Exit code after Ctrl-C, by shell convention: 128 plus the signal number. */
const exitInterrupted = 130;

/**
 * Resolves when the process is asked to shut down. A second Ctrl-C ends the process immediately.
 *
 * @remarks A terminal sends Ctrl-C to the whole process group. A child process ignores Ctrl-C, because its parent sends
 *   each child one shutdown request. If the parent is killed, the IPC channel closes and the child shuts down.
 */
export async function shutdownRequested(): Promise<void> {
  ignoreOutputErrors();
  await new Promise<void>((resolve) => {
    let isRequested = false;
    const request = (): void => {
      isRequested = true;
      resolve();
    };
    const interrupt = (): void => {
      if (isRequested) process.exit(exitInterrupted);
      request();
    };
    const hasParent = process.channel !== undefined;
    process.on('SIGINT', hasParent ? () => {} : interrupt);
    process.on('SIGTERM', request);
    process.on('SIGHUP', hasParent ? () => {} : request);
    if (hasParent) process.once('disconnect', request);
    if (hasParent && !process.connected) request();
  });
}
