/**
 * The memory that an object wastes on gaps between its integer keys. V8 keeps the values of small integer keys in a
 * backing array, so an ordinary copy of `{ 1000: 0 }` takes 12 kB. The constants come from V8's `JSObject`: `kMaxGap`,
 * `kMaxUncheckedFastElementsLength` and `NewElementsCapacity`.
 */

/** A key this far beyond the end of the array makes V8 use a hash table instead. */
const gapSlotsMax = 1024;
/** Beyond this length, V8 keeps the backing array only if enough of its slots are used. */
const sparseSlotsMax = 5000;
const slotBytes = 8;
/** Once an object has had this key, V8 keeps its integer keys in a hash table for good. */
const farKey = 2 ** 31;
/** The gap before such a key takes little more memory than a hash table. */
const harmlessKeyMax = 16;

/**
 * Estimates the unused bytes in the backing array of an object's copy, not counting nested objects. For
 * `{ 1000: 0, 999999: 0 }`, V8 uses a hash table and has no gaps. The gap before 1000 is counted anyway, because input
 * validation may copy the object without the larger key.
 *
 * @param names - The result of `Object.keys`, which begins with the integer keys in ascending order.
 */
export function gapBytesOf(names: readonly string[]): number {
  let slots = 0;
  let used = 0;
  for (const name of names) {
    const index = indexOf(name);
    if (index === undefined) break;
    if (index >= slots) {
      const grown = Math.floor(1.5 * (index + 1)) + 16;
      if (index - slots >= gapSlotsMax || grown > sparseSlotsMax) break;
      slots = grown;
    }
    used++;
  }
  return slotBytes * (slots - used);
}

/** Returns the same as `{ ...record }`, but the copy takes no memory for the gaps between integer keys. */
export function compactCopy<Fields extends object>(record: Fields): Fields {
  if (!hasIntegerKey(record)) return { ...record };
  const copy = { [farKey]: undefined, ...record };
  if (!Object.prototype.propertyIsEnumerable.call(record, farKey)) Reflect.deleteProperty(copy, farKey);
  return copy;
}

/** Does `record[name] = value`, but leaves no large gap before an integer key. */
export function setCompactly(record: Record<string, unknown>, name: string, value: unknown): void {
  const index = indexOf(name) ?? 0;
  const leavesGap =
    index > harmlessKeyMax && !Object.hasOwn(record, index - 1) && !Object.hasOwn(record, name);
  if (leavesGap && !Object.hasOwn(record, farKey)) {
    record[farKey] = undefined;
    Reflect.deleteProperty(record, farKey);
  }
  record[name] = value;
}

function hasIntegerKey(record: object): boolean {
  // Integer keys come first.
  for (const name in record) return indexOf(name) !== undefined;
  return false;
}

function indexOf(name: string): number | undefined {
  // Most names begin with a letter, and need no conversion.
  if (name.charCodeAt(0) > 0x39) return undefined;
  const index = Number(name) >>> 0;
  return String(index) === name ? index : undefined;
}
