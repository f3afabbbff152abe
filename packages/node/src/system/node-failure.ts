/** How the failure of a node reaches the application that has opened it. */
import type { SynodError } from '@synod/core';
import { IncarnationLostError } from '../contracts/errors.js';
import type { InternalNode } from '../internal-node.js';
import { withAdvice } from './advice.js';
import { warn } from './node-warnings.js';

/**
 * Returns the promise that the application sees as `failed`. When the node fails, a warning is emitted and the promise
 * rejects. The rejection is unhandled on purpose, so Node.js ends the process unless the application adds a handler.
 * Synod itself must therefore not handle it, except when the application closes the node, or when Synod reopens the
 * failed node (`embedShared`).
 *
 * @param failure - Rejects when the node fails after a successful start.
 * @param saveEvidence - Saves diagnostic data, such as a recording, before the process ends. It must not take long.
 */
export async function reportFailure(
  { id, platform }: Pick<InternalNode<unknown>, 'id' | 'platform'>,
  failure: Promise<never>,
  saveEvidence?: () => Promise<void> | undefined,
): Promise<never> {
  const error = await failure.catch((reason: SynodError) => reason);
  warn(`${id} has stopped: ${error.message}`);
  await saveEvidence?.();
  // Wait one more turn of the event loop, so that the transport can send the reason to the peers before the exit.
  await new Promise<void>((resolve) => platform.defer(() => platform.defer(resolve)));
  throw error;
}

/** Returns a promise that rejects with the node's error when it fails; see `withAdviceOfNode`. */
export function failureOf(node: InternalNode<unknown>): Promise<never> {
  return new Promise((_, reject) => node.onFailure((error) => reject(withAdviceOfNode(error, node))));
}

/**
 * Turns an `IncarnationLostError` (the node's disk was wiped or replaced) into a `SynodError` with advice on how to
 * join a replacement node. Returns other errors unchanged.
 */
export function withAdviceOfNode(error: SynodError, node: InternalNode<unknown>): SynodError {
  if (!(error instanceof IncarnationLostError)) return error;
  return withAdvice(error, { id: node.id, join: node.urlsOf(error.peer).peer });
}
