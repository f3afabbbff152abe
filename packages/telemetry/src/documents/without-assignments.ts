/**
 * Keeps the assignments of a membership from clients. They contain incarnations, with which the checksums of the logs
 * are salted. A status needs no login, and neither do the events that a gateway has collected.
 */

/** Returns a copy of an engine's status or of an event, in which no membership has `assignments`. */
export function withoutAssignments<Document extends object>(document: Document): Document {
  const memberships = Object.entries(document).flatMap(([name, value]: [string, unknown]) => {
    if (typeof value !== 'object' || value === null || !('assignments' in value)) return [];
    const { assignments: _, ...membership } = value;
    return [[name, membership]];
  });
  return { ...document, ...Object.fromEntries(memberships) };
}
