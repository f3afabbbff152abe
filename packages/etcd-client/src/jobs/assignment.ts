/**
 * Decides who should own each part of a share, with the aims of Kafka's sticky assignor (KIP-54): even numbers first, and then
 * as few moves as possible. Every process computes it from the same keys. Ties are broken by the order of the members, so each
 * member's number of parts stays the same while the moves are under way.
 */

/** A process that takes part, with the parts that it can work on. */
export interface Member {
  readonly id: bigint;
  readonly parts: ReadonlySet<string>;
}

interface Load extends Member {
  readonly assigned: string[];
}

/**
 * Returns the parts of each member.
 *
 * @param members - The oldest first.
 * @param ownerOf - Returns the current owner of a part, which may no longer be a member.
 */
export function assign(
  members: readonly Member[],
  ownerOf: (part: string) => bigint | undefined,
): Map<bigint, readonly string[]> {
  const loads = members.map(({ id, parts }): Load => ({ id, parts, assigned: [] }));
  const byId = new Map<bigint | undefined, Load>(loads.map((load) => [load.id, load]));
  const free: string[] = [];
  for (const part of [...new Set(members.flatMap(({ parts }) => [...parts]))].sort()) {
    const owner = byId.get(ownerOf(part));
    (owner?.parts.has(part) ? owner.assigned : free).push(part);
  }
  for (const part of free)
    lightestFirst(loads)
      .find(({ parts }) => parts.has(part))
      ?.assigned.push(part);
  while (moveOne(lightestFirst(loads)));
  return new Map(loads.map(({ id, assigned }) => [id, assigned]));
}

function lightestFirst(loads: readonly Load[]): Load[] {
  return [...loads].sort((left, right) => left.assigned.length - right.assigned.length);
}

/** Moves a part to a member that has at least two fewer. Returns whether there was one. */
function moveOne(loads: readonly Load[]): boolean {
  for (const { assigned } of [...loads].reverse())
    for (const taker of loads) {
      if (assigned.length - taker.assigned.length < 2) break;
      for (let at = assigned.length - 1; at >= 0; at--) {
        if (!taker.parts.has(assigned[at] as string)) continue;
        taker.assigned.push(...assigned.splice(at, 1));
        return true;
      }
    }
  return false;
}
