/** Finds the objects that pass for a plain object, an array or a date, but would lose data in a copy of that type. */

/**
 * Returns whether an object has members besides the content of its built-in type. These are the data that a plain
 * object inherits, the fields of a date, and the fields and methods of a subclass. Methods count because they may read
 * private fields, which cannot be detected. A subclass without members, such as the `Date` of fake timers, has none.
 * Nor has one that only overrides the setters of `Date`, as a read-only date does.
 *
 * @param value - A plain object, an array or a date, of any realm. The named properties of a plain array are ignored,
 * because finding them would take a pass over its elements.
 */
export function hasExtraMembers(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === Array.prototype || prototype === null) return false;
  if (depthOf(prototype) === 0) return Object.keys(prototype).length > 0;
  if (depthOf(prototype) === 1) return !Array.isArray(value) && Object.keys(value).length > 0;
  let count = countMembers(value) - (Array.isArray(value) ? value.length + 1 : 0);
  for (let each = prototype; depthOf(each) > 1; each = Object.getPrototypeOf(each))
    count += countMembers(each) - countOverriddenSetters(each);
  return count !== 0;
}

/**
 * Returns whether an object is an instance of a subclass. It looks at the parents of the class, because a subclass can
 * have the name of a built-in one.
 *
 * @param value - A map, a set, an `ArrayBuffer` or a view of one, of any realm.
 */
export function isOfSubclass(value: object): boolean {
  // The classes of typed arrays have a common parent.
  const isTypedArray = ArrayBuffer.isView(value) && 'BYTES_PER_ELEMENT' in value;
  return depthOf(value) > (isTypedArray ? 3 : 2);
}

/** Returns 0 for `Object.prototype`, 1 for the prototype of a built-in class, and more for that of a subclass. */
function depthOf(prototype: object): number {
  const parent: object | null = Object.getPrototypeOf(prototype);
  return parent === null ? 0 : 1 + depthOf(parent);
}

/** Among the built-in types here, only `Date` has methods whose names begin with `set`. */
function countOverriddenSetters(prototype: object): number {
  const parent: object = Object.getPrototypeOf(prototype);
  return Object.getOwnPropertyNames(prototype).filter((name) => name.startsWith('set') && name in parent)
    .length;
}

function countMembers(object: object): number {
  return Reflect.ownKeys(object).filter((key) => key !== 'constructor').length;
}
