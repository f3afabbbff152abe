/** Lists and sorts the positions of millions of versions, without an object on the heap for each. */
import { compareBytes, type Steps } from '@synod/core';
import { addWork, isStepFull } from '@synod/node/internal/tasks';
import { listOf, NumberList, sortInSteps } from '../long-lists.js';
import type { Segment } from '../versions/segment.js';
import type { Position } from '../versions/version-log.js';
import { isLarge, sizeAt, versionAt } from '../versions/versioned-keys.js';

/** More than the rows of any segment. */
const rowsLimit = 2 ** 20;

/** A list of positions. A long one holds numbers outside the heap, and only their segments on it. */
export class PositionList {
  length = 0;
  readonly #listed: number;
  #bytes = 0;
  /** The first positions, until the list becomes large. */
  readonly #head: Position[] = [];
  #rest: PackedPositions | undefined;

  /** @param listed - Number of keys in other lists of the same response, which count towards a large list. */
  constructor(listed = 0) {
    this.#listed = listed;
  }

  push(position: Position): void {
    this.length++;
    this.#bytes += sizeAt(position);
    if (isLarge(this.#listed + this.length, this.#bytes)) {
      this.#rest ??= new PackedPositions();
      this.#rest.push(position);
    } else this.#head.push(position);
  }

  /** Returns the position at an index below `length`. */
  at(index: number): Position {
    return this.#head[index] ?? (this.#rest?.at(index - this.#head.length) as Position);
  }

  /** Returns up to `countMax` decoded versions. A large list decodes each one when it is read. */
  decoded<Item>(decode: (position: Position) => Item, countMax = this.length): readonly Item[] {
    this.#rest?.seal();
    const length = Math.min(countMax, this.length);
    return listOf(length, (index) => decode(this.at(index)), length > this.#head.length);
  }
}

/** Stores each position as one number, which combines the index of its segment with its row. */
class PackedPositions {
  readonly #numbers = new NumberList();
  readonly #segments: Segment[] = [];
  readonly #indexes = new Map<Segment, number>();

  push({ segment, row }: Position): void {
    let index = this.#indexes.get(segment);
    if (index === undefined) {
      index = this.#segments.push(segment) - 1;
      this.#indexes.set(segment, index);
    }
    this.#numbers.push(index * rowsLimit + row);
  }

  at(index: number): Position {
    const number = this.#numbers.at(index);
    return { segment: this.#segments[Math.floor(number / rowsLimit)] as Segment, row: number % rowsLimit };
  }

  /** Frees the memory that only `push` needs. */
  seal(): void {
    this.#indexes.clear();
  }
}

/** The order of a {@link Ranking}. */
export interface RankOrder {
  readonly isDescending: boolean;
  /** Whether versions of equal rank are ordered by their values. Otherwise they stay in the order of their addition. */
  readonly comparesValues?: boolean;
}

/** Keeps the versions that sort first by a number, their rank. */
export class Ranking {
  /** The versions, in order after {@link keepFirst}. */
  positions: PositionList;
  #ranks = new NumberList();
  /** The last version that {@link keepFirst} has kept, if it had enough. No version after it can be among the first. */
  #last: { readonly position: Position; readonly rank: number } | undefined;
  readonly #order: RankOrder;
  readonly #listed: number;

  /** @param listed - See {@link PositionList}. */
  constructor(order: RankOrder, listed = 0) {
    this.#order = order;
    this.#listed = listed;
    this.positions = new PositionList(listed);
  }

  add(position: Position, rank: number): void {
    const last = this.#last;
    if (last !== undefined && this.#directed(rank - last.rank || this.#tie(position, last.position)) >= 0)
      return;
    this.positions.push(position);
    this.#ranks.push(rank);
  }

  /** Sorts the versions, and drops all but the first `countMax`. */
  *keepFirst(countMax: number): Steps<void> {
    const { positions } = this;
    const ranks = this.#ranks;
    const compare = (left: number, right: number) =>
      this.#directed(ranks.at(left) - ranks.at(right) || this.#tie(positions.at(left), positions.at(right)));
    const sorted = yield* sortInSteps(yield* indexesBelow(positions.length), compare);
    this.positions = new PositionList(this.#listed);
    this.#ranks = new NumberList();
    for (const index of sorted.subarray(0, countMax)) {
      const position = positions.at(index);
      this.positions.push(position);
      this.#ranks.push(ranks.at(index));
      if (this.positions.length === countMax) this.#last = { position, rank: ranks.at(index) };
      if (isStepFull()) yield;
    }
  }

  #directed(difference: number): number {
    return this.#order.isDescending ? -difference : difference;
  }

  #tie(left: Position, right: Position): number {
    if (this.#order.comparesValues !== true) return 0;
    addWork(Math.min(sizeAt(left), sizeAt(right)));
    return compareBytes(versionAt(left).value, versionAt(right).value);
  }
}

function* indexesBelow(length: number): Steps<Uint32Array> {
  const indexes = new Uint32Array(length);
  for (let index = 0; index < length; index++) {
    indexes[index] = index;
    if (isStepFull()) yield;
  }
  return indexes;
}
