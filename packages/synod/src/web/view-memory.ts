/** Chooses the viewers that are ended when views take too much memory. */
import type { Viewer } from './viewer.js';

/**
 * Returns groups of viewers, in the order in which to end them. A group has one user and one shared view, because the
 * memory of that view is freed only with its last viewer. The next group is always the largest one of the user who
 * then holds the most. So a user loses nothing while another one holds more.
 */
export function inOrderOfEviction(viewers: Iterable<Viewer>): readonly (readonly Viewer[])[] {
  const ranked: { readonly group: readonly Viewer[]; readonly userBytes: number }[] = [];
  for (const ofUser of Map.groupBy(viewers, ({ user }) => user).values()) {
    const groups = Array.from(Map.groupBy(ofUser, ({ shared }) => shared).values(), (group) => ({
      group,
      bytes: group.reduce((sum, viewer) => sum + shareOf(viewer), 0),
    }));
    let userBytes = 0;
    for (const { group, bytes } of groups.sort((one, other) => one.bytes - other.bytes)) {
      userBytes += bytes;
      ranked.push({ group, userBytes });
    }
  }
  return ranked.sort((one, other) => other.userBytes - one.userBytes).map(({ group }) => group);
}

function shareOf({ shared, gate }: Viewer): number {
  return gate.heldBytes + (shared.argsBytes + shared.query.heldBytes) / shared.viewers.size;
}
