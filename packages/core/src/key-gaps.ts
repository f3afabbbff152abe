/**
 * Estimates the memory that an object wastes on gaps between its integer keys. V8 keeps the values of small integer
 * keys in a backing array, so each copy of `{ 1000: 0 }` takes 12 kB. The constants come from V8's `JSObject`:
 * `kMaxGap`, `kMaxUncheckedFastElementsLength` and `NewElementsCapacity`.
 */

/** A key this far beyond the end of the array makes V8 use a hash table instead. */
const gapSlotsMax = 1024;
/** Beyond this length, V8 keeps the backing array only if enough of its slots are used. */
const sparseSlotsMax = 5000;
const slotBytes = 8;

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

function indexOf(name: string): number | undefined {
  // Most names begin with a letter, and need no conversion.
  if (name.charCodeAt(0) > 0x39) return undefined;
  const index = Number(name) >>> 0;
  return String(index) === name ? index : undefined;
}
