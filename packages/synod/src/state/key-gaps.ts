/**
 * The memory between the integer keys of an object. V8 keeps the values of small integer keys in an array, so each copy of
 * `{ 1000: 0 }` takes 12 kB. The constants are those of V8's `JSObject`: `kMaxGap`, `kMaxUncheckedFastElementsLength` and
 * `NewElementsCapacity`.
 */

/** A key this far beyond the end of the array makes V8 use a hash table instead. */
const gapSlotsMax = 1024;
/** V8 keeps a longer array only if its size is in proportion to the number of keys. */
const sparseSlotsMax = 5000;
const slotBytes = 8;

/**
 * Estimates the unused bytes in a copy of an object, without those in its values. The array counts even if a later key
 * would turn it into a hash table, because a schema's copy may leave that key out.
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
