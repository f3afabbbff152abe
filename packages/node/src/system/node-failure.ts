/** How the failure of a node reaches the application that has opened it. */
import type { SynodError } from '@synod/core';
import { IncarnationLostError } from '../contracts/errors.js';
import type { InternalNode } from '../internal-node.js';
import { withAdvice } from './advice.js';
import { warn } from './node-warnings.js';

/**
 * Warns of a failure, and returns the application's promise `failed`. It has no handler, so Node.js ends the process
 * unless the application adds one. Synod's own code may add one only when the application closes the node, or to open
 * the node again, as `embedShared` does.
 *
 * @param failure - Rejects when the node fails after a successful start.
 * @param saveEvidence - Writes what would otherwise be lost with the process. It must not take long.
 */
export async function reportFailure(
  { id, platform }: Pick<InternalNode<unknown>, 'id' | 'platform'>,
  failure: Promise<never>,
  saveEvidence?: () => Promise<void> | undefined,
): Promise<never> {
  const error = await failure.catch((reason: SynodError) => reason);
  warn(`${id} has stopped: ${error.message}`);
  await saveEvidence?.();
  // The transport sends the reason to the peers at the end of this turn, so the process may end only in the next one.
  await new Promise<void>((resolve) => platform.defer(() => platform.defer(resolve)));
  throw error;
}

/** Returns a promise that rejects when the node fails, with advice for the caller of a library. */
export function failureOf(node: InternalNode<unknown>): Promise<never> {
  return new Promise((_, reject) => node.onFailure((error) => reject(withAdviceOfNode(error, node))));
}

/** Returns the error with which a node has failed, with advice that names a member to join. */
export function withAdviceOfNode(error: SynodError, node: InternalNode<unknown>): SynodError {
  if (!(error instanceof IncarnationLostError)) return error;
  return withAdvice(error, { id: node.id, join: node.urlsOf(error.peer).peer });
}
