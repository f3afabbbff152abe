/** Waits for the request to shut down a long-running command: Ctrl-C, SIGTERM, or the exit of the parent process. */

import type { RunningNode } from '../node/node-host.js';
import { ignoreOutputErrors } from './terminal.js';

/** Exit code after Ctrl-C, by shell convention: 128 plus the signal number. */
const exitInterrupted = 130;
/**
 * Maximum time for closing a node, in milliseconds. After this time, the process exits anyway; acknowledged data is
 * already durable.
 */
const closeTimeoutMs = 4_000;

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
  });
}

/**
 * Waits for a shutdown request, then drains and closes the node.
 *
 * @param requested - Resolves when the node must stop.
 * @throws The error with which the node failed.
 */
export async function runUntil(node: RunningNode, requested: Promise<void>): Promise<void> {
  try {
    await Promise.race([requested, node.failed]);
    await Promise.race([node.drain(), node.failed]);
  } finally {
    await Promise.race([node.close(), new Promise((resolve) => setTimeout(resolve, closeTimeoutMs))]);
  }
}
