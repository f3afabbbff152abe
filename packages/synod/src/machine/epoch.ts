/** What a restore or a recovery changes in the replicated data of a machine. It needs none of the machine's code. */
import type { StateTree } from '../state/state-tree.js';

/** Continues `context.index` and the tokens of leader tasks from `first`, and invalidates the positions of events. */
export function beginEpoch(tree: StateTree, root: { readonly index: number }, first: number): void {
  const index = Math.max(root.index + 1, first);
  tree.set(root, 'index', index);
  tree.set(root, 'epoch', index);
  // No task of the old epoch is current any more.
  tree.delete(root, 'leaderToken');
}
