/** Parsed JSON values, called trees, and how to compare them. `undefined` stands for a missing part. */
/// <reference lib="es2026.json" />

/** Returns the tree of a valid JSON text, from which `JSON.stringify` restores every number digit for digit. */
export function parseExactly(text: string): unknown {
  const tree: unknown = JSON.parse(text);
  // A reviver is several times slower, and is not needed for a text that JavaScript has written.
  if (JSON.stringify(tree) === text) return tree;
  return JSON.parse(text, (_name, value: unknown, { source }: { source?: string }) =>
    typeof value === 'number' && source !== undefined && source !== String(value)
      ? JSON.rawJSON(source)
      : value,
  );
}

/** Returns whether a tree is a JSON object. */
export function isFields(tree: unknown): tree is Record<string, unknown> {
  return typeof tree === 'object' && tree !== null && !Array.isArray(tree) && !isRaw(tree);
}

/** Returns a field of an object, which may have a name such as `constructor`. Without a name, returns the whole tree. */
export function fieldOf(tree: unknown, name: string | undefined): unknown {
  if (name === undefined) return tree;
  return isFields(tree) && Object.hasOwn(tree, name) ? tree[name] : undefined;
}

/** Returns whether `whole` has all the data of `part` in the same places. Its objects may have further fields. */
export function contains(whole: unknown, part: unknown): boolean {
  return part === undefined || matches(whole, part, contains);
}

/** Returns whether two trees have the same data in the places that both have. Objects on both sides may have further fields. */
export function agrees(one: unknown, other: unknown): boolean {
  return one === undefined || other === undefined || matches(one, other, agrees);
}

/** Compares trees, whatever the order of their fields. */
export function isEqual(one: unknown, other: unknown): boolean {
  return contains(one, other) && contains(other, one);
}

/** Compares two scalars, or applies `compare` to each part of `other` and its counterpart in `one`. */
function matches(one: unknown, other: unknown, compare: typeof contains): boolean {
  if (one === other) return true;
  if (Array.isArray(other))
    return (
      Array.isArray(one) && one.length === other.length && other.every((each, at) => compare(one[at], each))
    );
  if (isFields(other))
    return isFields(one) && Object.keys(other).every((name) => compare(fieldOf(one, name), other[name]));
  return (isRaw(one) || isRaw(other)) && isSameNumber(JSON.stringify(one), JSON.stringify(other));
}

/** `1.0` is the same as `1`, but a long number is not the same as its rounded form. */
function isSameNumber(one: string, other: string): boolean {
  const digitsOf = (text: string) => /[1-9](\d*[1-9])?/.exec(text.replace(/\.|e.*/gi, ''))?.[0];
  return Number(one) === Number(other) && digitsOf(one) === digitsOf(other);
}

function isRaw(tree: unknown): tree is RawJSON {
  // The test for the property is much faster than the call.
  return typeof tree === 'object' && tree !== null && 'rawJSON' in tree && JSON.isRawJSON(tree);
}
