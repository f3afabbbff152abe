/**
 * Finds the element from which each element of a changed array comes. A copy and a new object look alike, so this takes
 * two steps. A guess is enough to keep long numbers and converted fields, because these are kept only where the values
 * are equal. Hidden fields need clear evidence, and without it the update is refused.
 */

import { InvalidArgumentError } from '@synod/core';
import { fieldsOf, idOf, isEqual, positionsBy, type Tree, textOf } from './json-tree.js';

/** For each element of `after`, a position in `before`, or `undefined` if none is known. */
type Positions = readonly (number | undefined)[];

/** An array before and after the function of an update. */
export interface ArrayChange {
  readonly before: readonly Tree[];
  readonly after: readonly Tree[];
  /** The positions of the very same objects. An object that the function has moved here from elsewhere has -1. */
  readonly identical: Positions;
  /** Returns whether the stored form of an element of `before` has fields that the function has not seen. */
  hasHidden(at: number): boolean;
}

/** The element of `before` that an element of `after` resembles most. */
export interface Origin {
  readonly at: number | undefined;
  /** Whether it is the same record, and so keeps its hidden fields. */
  readonly isSame: boolean;
}

/**
 * Returns the origin of each element of `after`.
 *
 * @throws InvalidArgumentError when it is unclear to which element some hidden fields belong.
 */
export function originsOf(change: ArrayChange): Origin[] {
  if (!change.identical.includes(undefined)) return change.identical.map((at) => ({ at, isSame: true }));
  const guesses = guessOrigins(change);
  const recognized = recognize(change, guesses);
  const edited = editsInPlace(change, guesses, recognized);
  return guesses.map((at, position) => ({
    at,
    isSame: recognized[position] !== undefined || edited.has(position),
  }));
}

/** Returns the error for an object that may or may not be a copy of one with hidden fields. */
export function unclearOrigin(subject: string): InvalidArgumentError {
  return new InvalidArgumentError(
    `update cannot tell from which stored object ${subject} comes, and the stored ones have fields that the schema ` +
      'does not list: change or move objects without copying them, or let the schema keep unknown fields, as z.looseObject does',
  );
}

const unclearElement = (at: number) => unclearOrigin(`the element ${at} of an array`);

function guessOrigins({ before, after, identical }: ArrayChange): Positions {
  const unused = new Set(before.keys());
  const take = (at: number | undefined) => (at !== undefined && unused.delete(at) ? at : undefined);
  const isInPlace = before.length === after.length;
  for (const at of identical) take(at);
  const kept = after.map(
    (element, at) => identical[at] ?? (isInPlace && isEqual(before[at], element) ? take(at) : undefined),
  );
  const byText = positionsBy(before, (element, at) => (unused.has(at) ? [textOf(element)] : []));
  for (const positions of byText.values()) positions.reverse();
  const moved = after.map((element, at) => kept[at] ?? take(byText.get(textOf(element))?.pop()));
  // An edited element is recognized by its id, or else by the fields that it shares with only one element.
  const byId = positionsBy(before, (element) => [idOf(element) ?? '']);
  const named = after.map((element, at) => {
    const [only, other] = fieldsOf(element).flatMap((field) => byId.get(field)?.slice(0, 2) ?? []);
    return moved[at] ?? take(other === undefined ? only : undefined);
  });
  const byField = positionsBy(before, fieldsOf);
  const edited = after.map((element, at) => {
    if (named[at] !== undefined) return named[at];
    const votes = new Map<number, number>();
    for (const field of fieldsOf(element)) {
      const [only, other] = byField.get(field) ?? [];
      if (only !== undefined && other === undefined && unused.has(only))
        votes.set(only, (votes.get(only) ?? (only === at ? 0.5 : 0)) + 1);
    }
    return take([...votes].sort(([, left], [, right]) => right - left)[0]?.[0]);
  });
  return after.map((element, at) => edited[at] ?? (mayBeEdit(before[at], element) ? take(at) : undefined));
}

/** Returns the guesses that an identity, an id or an equal value confirms. */
function recognize({ before, after, identical, hasHidden }: ArrayChange, guesses: Positions): Positions {
  const claimed = new Set(identical);
  const guessed = new Set(guesses);
  const kept = new Set(after.map(textOf));
  const textsOf = (tree: Tree) => fieldsOf(tree).filter((field) => field.endsWith('"'));
  const byText = positionsBy(before, (element) => (kept.has(textOf(element)) ? [] : textsOf(element)));
  const names = namesOf(before);
  const dropped = positionsBy(before, (element, at) => (guessed.has(at) ? [] : [textOf(element)]));
  return after.map((element, at) => {
    const origin = guesses[at] ?? -1;
    const read = before[origin];
    if (identical[at] !== undefined || read === undefined) return identical[at];
    const name = names[origin];
    if (name !== undefined && !fieldsOf(element).includes(name)) return undefined;
    if (name?.startsWith('"id":')) return origin;
    const rivals: number[] = [];
    if (isEqual(read, element)) {
      // It could also be an edit of the element in its place, or a copy of an equal element.
      const isDisplacing = before.length === after.length && origin !== at && !claimed.has(at);
      if (name === undefined && isDisplacing && mayBeEdit(before[at], element)) rivals.push(at);
      rivals.push(...(dropped.get(textOf(element))?.slice(0, 1) ?? []));
    } else if (name === undefined) {
      return undefined;
    } else {
      const owners = textsOf(element).map((field) => byText.get(field) ?? []);
      rivals.push(...owners.flatMap((all) => (all.length === 1 && all[0] !== origin ? all : [])));
    }
    if (rivals.length > 0 && [origin, ...rivals].some(hasHidden)) throw unclearElement(at);
    return origin;
  });
}

/** Returns the identifying field of each element. A field such as a type identifies nothing if several have it. */
function namesOf(elements: readonly Tree[]): (string | undefined)[] {
  const byId = positionsBy(elements, (element) => [idOf(element) ?? '']);
  return elements.map(idOf).map((id) => (byId.get(id ?? '')?.length === 1 ? id : undefined));
}

/**
 * Returns the positions of the other elements that are edits. Such an element has no id, and stands in the place of
 * one that it resembles. The rest are new, and must not resemble an element that would lose its hidden fields.
 */
function editsInPlace(change: ArrayChange, guesses: Positions, recognized: Positions): Set<number> {
  const { before, after, hasHidden } = change;
  const names = namesOf(before);
  const { gaps, isOrdered } = gapsOf(before.length, recognized);
  const isAtRisk = (at: number) => !names[at]?.startsWith('"id":') && hasHidden(at);
  const isNameless = (at: number) => names[at] === undefined;
  const fieldsAt = (positions: number[]) => new Set(positions.flatMap((at) => fieldsOf(before[at] ?? '')));
  const namelessFields = fieldsAt(gaps.flatMap(({ from }) => from.filter(isNameless).filter(isAtRisk)));
  const edited = new Set<number>();
  for (const { from, to } of gaps) {
    const isOneToOne = isOrdered && from.length === to.length;
    const atRisk = from.filter(isAtRisk);
    const suspects = new Set<number | undefined>(atRisk);
    const hasNameless = atRisk.some(isNameless);
    const nearbyFields = fieldsAt(atRisk);
    for (const [offset, at] of to.entries()) {
      const element = after[at];
      const origin = from[offset] ?? -1;
      if (element === undefined || typeof element === 'string') continue;
      const isUndisputed = guesses[at] === origin;
      const resembles = (field: string) => nearbyFields.has(field) || namelessFields.has(field);
      if (isOneToOne && isNameless(origin) && isUndisputed && mayBeEdit(before[origin], element))
        edited.add(at);
      else if (hasNameless || suspects.has(guesses[at]) || fieldsOf(element).some(resembles))
        throw unclearElement(at);
    }
  }
  return edited;
}

/** The positions of the elements that stand between the same two recognized elements, before and after. */
interface Gap {
  readonly from: number[];
  readonly to: number[];
}

/** Returns the gaps between the recognized elements. If these have changed their order, all else is one gap. */
function gapsOf(lengthBefore: number, recognized: Positions): { gaps: Gap[]; isOrdered: boolean } {
  const anchors = recognized.filter((at) => at !== undefined && at >= 0);
  const isOrdered = anchors.every((at = 0, count) => at > (anchors[count - 1] ?? -1));
  const gaps: Gap[] = Array.from({ length: isOrdered ? anchors.length + 1 : 1 }, () => ({
    from: [],
    to: [],
  }));
  const taken = new Set(anchors);
  for (let at = 0, passed = 0; at < lengthBefore; at++) {
    if (!taken.has(at)) gaps[passed]?.from.push(at);
    else if (isOrdered) passed++;
  }
  let passed = 0;
  for (const [at, origin] of recognized.entries()) {
    if (origin === undefined) gaps[passed]?.to.push(at);
    else if (isOrdered && origin >= 0) passed++;
  }
  return { gaps, isOrdered };
}

/** Returns `false` for an object whose several fields have all changed. */
function mayBeEdit(before: Tree | undefined, after: Tree): boolean {
  if (!(before instanceof Map && after instanceof Map) || before.size < 2) return true;
  return [...after].some(([name, value]) => isEqual(before.get(name), value));
}
