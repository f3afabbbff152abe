/**
 * Long work as a generator that pauses regularly, so that one thread can do it between heartbeats. The work reports
 * what it has done with {@link isStepFull}, and whoever runs it decides after each step whether to continue at once.
 */
import type { Steps } from './contracts/state-machine.js';

/** Work is measured in bytes. Handling one item, such as a key, counts as this many in addition to its size. */
const itemBytes = 256;
/** Work of one step: at most 512 items, which take about a millisecond. */
const stepBytes = 128 * 1024;
/** Longer lists create their elements on demand. */
const eagerLengthMax = 4096;

/** Work in the current step. No result may depend on it. */
let work = 0;

/** Counts one item of `bytes` towards the current step. */
export function addWork(bytes = 0): void {
  work += itemBytes + bytes;
}

/** Counts one item of `bytes`, and returns whether the caller must now yield. */
export function isStepFull(bytes = 0): boolean {
  addWork(bytes);
  if (work < stepBytes) return false;
  work = 0;
  return true;
}

/** Runs one step. Little work always ends within its first step, whatever ran before. */
export function nextStep<Value>(steps: Steps<Value>): IteratorResult<void, Value> {
  work = 0;
  return steps.next();
}

/** Runs all steps without a pause, and returns the result. */
export function finishSteps<Value>(steps: Steps<Value>): Value {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Returns the items in a stable order, by merge sort. Uses `items` as working memory.
 *
 * @param bytesOf - Returns how many bytes a comparison with an item may read.
 */
export function* sortInSteps<Item extends object>(
  items: Item[],
  compare: (left: Item, right: Item) => number,
  bytesOf: (item: Item) => number = () => 0,
): Steps<Item[]> {
  let from = items;
  let to = items.slice();
  for (let width = 1; width < items.length; width *= 2, [from, to] = [to, from]) {
    for (let start = 0; start < items.length; start += 2 * width) {
      const middle = start + width;
      const end = Math.min(start + 2 * width, items.length);
      for (let at = start, left = start, right = middle; at < end; at++) {
        const first = from[left] as Item;
        const second = from[right] as Item;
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
