/** Sorts and creates lists of millions of items without holding the thread for long, or filling the heap. */
import type { Steps } from '@synod/core';
import { isStepFull } from '@synod/node/internal/tasks';

/** Longer lists create their elements on demand. */
const eagerLengthMax = 4096;

/** A longer list of numbers is moved out of the heap. For a shorter one, allocating a buffer would take too long. */
const heapNumbersMax = 64;

/** A growing list of numbers, which are kept outside the heap unless there are few. */
export class NumberList {
  length = 0;
  #numbers: number[] | Float64Array = [];

  push(number: number): void {
    if (this.length >= heapNumbersMax && this.length === this.#numbers.length) {
      const grown = new Float64Array(2 * this.length);
      grown.set(this.#numbers);
      this.#numbers = grown;
    }
    this.#numbers[this.length++] = number;
  }

  /** Returns the number at an index below `length`. */
  at(index: number): number {
    return this.#numbers[index] ?? 0;
  }
}

/**
 * Sorts the items with a stable merge sort, and returns the result. Overwrites `items` as working memory.
 *
 * @param bytesOf - Returns how many bytes a comparison with an item may read.
 */
export function* sortInSteps<List extends object[] | Uint32Array>(
  items: List,
  compare: (left: List[number], right: List[number]) => number,
  bytesOf: (item: List[number]) => number = () => 0,
): Steps<List> {
  let from = items;
  let to = items.slice() as List;
  for (let width = 1; width < items.length; width *= 2, [from, to] = [to, from]) {
    for (let start = 0; start < items.length; start += 2 * width) {
      const middle = start + width;
      const end = Math.min(start + 2 * width, items.length);
      for (let at = start, left = start, right = middle; at < end; at++) {
        const first = from[left] as List[number];
        const second = from[right] as List[number];
        const takesFirst = right >= end || (left < middle && compare(first, second) <= 0);
        if (takesFirst) left++;
        else right++;
        to[at] = takesFirst ? first : second;
        if (isStepFull(bytesOf(takesFirst ? first : second))) yield;
      }
    }
  }
  return from;
}

/**
 * Returns a read-only array. A long one creates each element when it is read, because creating millions of objects
 * takes seconds, and keeping them makes the garbage collector pause for long.
 *
 * @param at - Returns the element at an index.
 * @param isLazy - Whether to create the elements on demand. Default: if there are more than 4096.
 */
export function listOf<Item>(
  length: number,
  at: (index: number) => Item,
  isLazy = length > eagerLengthMax,
): readonly Item[] {
  const items: Item[] = [];
  if (!isLazy) {
    for (let index = 0; index < length; index++) items.push(at(index));
    return items;
  }
  const isIndex = (name: string | symbol) => typeof name === 'string' && Number(name) < length;
  function* iterate() {
    for (let index = 0; index < length; index++) yield at(index);
  }
  return new Proxy(items, {
    get(target, name) {
      if (name === Symbol.iterator) return iterate;
      return name === 'length' ? length : isIndex(name) ? at(Number(name)) : Reflect.get(target, name);
    },
    has: (target, name) => isIndex(name) || name in target,
    ownKeys: () => [...Array.from({ length }, (_, index) => String(index)), 'length'],
    getOwnPropertyDescriptor: (target, name) =>
      isIndex(name)
        ? { value: at(Number(name)), enumerable: true, configurable: true }
        : Reflect.getOwnPropertyDescriptor(target, name),
  });
}
