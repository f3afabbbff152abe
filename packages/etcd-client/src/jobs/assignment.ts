/**
 * Assigns the parts of a job (see `client.share`) to processes, with the aims of Kafka's sticky assignor (KIP-54):
 * first an even distribution, then as few moves as possible. Every process computes the assignment from the same keys
 * in the store. Ties are broken by the order of the members, so that the number of parts assigned to each member does
 * not change while parts are moving. It can still change if the members list different parts.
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

/** Moves one part to a member that has at least two parts fewer than its owner. Returns whether a part was moved. */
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
