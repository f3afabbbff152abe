/** Which values JSON can hold without a loss. */
import { isDate } from 'node:util/types';
import { InvalidArgumentError } from '@synod/core';
import { describeThrown, describeValue, hasExtraMembers } from '@synod/core/toolkit';

/** Stands for a part of a schema's output that JSON cannot represent. */
const notJson = '\0not JSON';
const depthMax = 100;

/**
 * Returns the JSON text of a value.
 *
 * @param remedyForLoss - The advice for a part that JSON cannot represent.
 * @throws InvalidArgumentError when `JSON.stringify` would silently drop or change a part, such as a `Map` or `NaN`.
 */
export function toJsonText(value: unknown, remedyForLoss = 'convert it first'): string {
  let reason = 'JSON cannot represent it';
  try {
    const text: string | undefined = JSON.stringify(value, function (this: object, field, part: unknown) {
      return refuseLoss(this, field, part, remedyForLoss);
    });
    if (text !== undefined) return text;
  } catch (error) {
    reason = describeThrown(error);
  }
  throw new InvalidArgumentError(`the value is ${describeValue(value)}: it must be JSON data (${reason})`);
}

/**
 * Returns a schema's output as a JSON text for comparisons. An instance of a class shows its public fields.
 *
 * @param keepsUndefined - Whether a field that is `undefined` differs from a missing one.
 */
export function describeAsJson(output: unknown, { keepsUndefined = false } = {}): string {
  try {
    // A replacer makes `JSON.stringify` several times slower.
    if (isJsonData(output, 0)) return JSON.stringify(output);
    const text: string | undefined = JSON.stringify(output, function (this: object, field, value: unknown) {
      return isLost(this, field, value) || (keepsUndefined && value === undefined) ? notJson : value;
    });
    return text ?? JSON.stringify(notJson);
  } catch {
    // The output contains itself, or a `toJSON` has thrown.
    return JSON.stringify(notJson);
  }
}

/** Returns whether JSON replaces an object with the result of its `toJSON`, on a path into a value or below its end. */
export function isConvertedAt(value: unknown, path: readonly PropertyKey[], depth = 0): boolean {
  if (typeof value !== 'object' || value === null || depth === depthMax) return false;
  if ('toJSON' in value && typeof value.toJSON === 'function') return true;
  const name = path[depth];
  const parts: unknown[] = name === undefined ? Object.values(value) : [Reflect.get(value, name)];
  return parts.some((part) => isConvertedAt(part, path, depth + 1));
}

/** Returns whether a value is an object that inherits nothing of its own kind. It may come from another realm. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return true;
  if (Object.getPrototypeOf(prototype) !== null) return false;
  // Parsers of query strings derive their results from an empty dictionary.
  return Object.hasOwn(prototype, 'isPrototypeOf') || Reflect.ownKeys(prototype).length === 0;
}

/** Returns whether a value has only the types of parsed JSON. A deep one does not count, because it may contain itself. */
function isJsonData(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean';
  if (value === null) return true;
  if (depth === depthMax || 'toJSON' in value) return false;
  if (!Array.isArray(value) && !isPlainObject(value)) return false;
  for (const part of Array.isArray(value) ? value : Object.values(value))
    if (!isJsonData(part, depth + 1)) return false;
  return true;
}

function refuseLoss(holder: object, field: string, value: unknown, remedyForLoss: string): unknown {
  const remedy = isLost(holder, field, value) ? remedyForLoss : remedyForInstance(holder, field, value);
  if (remedy === undefined) return value;
  const place = field === '' ? '' : ` in ${describeValue(field)}`;
  const given: unknown = Reflect.get(holder, field);
  throw new Error(
    `JSON cannot represent ${describeValue(given)}${place}: ${given instanceof Promise ? 'await it first' : remedy}`,
  );
}

/** @param value - The field of `holder`, after its `toJSON`. */
function isLost(holder: object, field: string, value: unknown): boolean {
  if (typeof value === 'number') return !Number.isFinite(value);
  if (value === undefined) return Array.isArray(holder);
  if (typeof value !== 'object') return typeof value !== 'string' && typeof value !== 'boolean';
  // `toJSON` turns a Buffer into an object, and an invalid date into `null`.
  const given: unknown = Reflect.get(holder, field);
  if (value === null) return isDate(given);
  if (ArrayBuffer.isView(given)) return true;
  if (Array.isArray(value) || isPlainObject(value)) return false;
  return Object.prototype.toString.call(value) !== '[object Object]';
}

/** Returns what to do if a value can hold data that JSON does not see. No code can detect private fields. */
function remedyForInstance(holder: object, field: string, value: unknown): string | undefined {
  if (typeof value === 'string') {
    const given: unknown = Reflect.get(holder, field);
    if (typeof given !== 'object' || !isDate(given) || !hasExtraMembers(given)) return undefined;
    if ([...Object.keys(given), ...membersOfSubclasses(given)].includes('toJSON')) return undefined;
    return 'it is more than a date, so give it its own toJSON, or pass new Date(date)';
  }
  if (typeof value !== 'object' || value === null || isPlainObject(value)) return undefined;
  if (!Array.isArray(value))
    return 'it may have private or inherited fields, so give it a toJSON, or pass { ...instance }';
  if (Array.isArray(Object.getPrototypeOf(value))) return undefined;
  const hasFields = Object.keys(value).length > value.length;
  if (!hasFields && membersOfSubclasses(value).length === 0) return undefined;
  return 'it is more than an array, so give it a toJSON, or pass [...array]';
}

/** Returns the methods and getters that subclasses have added to a date or an array. These can reach private fields. */
function membersOfSubclasses(value: object): PropertyKey[] {
  const prototypes: object[] = [];
  for (let each = Object.getPrototypeOf(value); each !== null; each = Object.getPrototypeOf(each))
    prototypes.push(each);
  // The last two belong to the built-in class and to `Object`.
  return prototypes
    .slice(0, -2)
    .flatMap(Reflect.ownKeys)
    .filter((name) => name !== 'constructor');
}
