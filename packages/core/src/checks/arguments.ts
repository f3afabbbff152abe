/** Argument checks for callers that do not use TypeScript. Error messages contain the invalid value. */

import { describeValue } from '../describe-value.js';
import { InvalidArgumentError } from '../errors.js';
import { timerDelayMsMax } from './timer-delay.js';

/**
 * Returns whether a value is a `Uint8Array`, even one from another realm (a worker, a `vm` context, jsdom).
 *
 * @param value - Anything. A `Buffer` is a `Uint8Array`; an `ArrayBuffer`, a `DataView` and other typed arrays are not.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return typedArrayNameOf(value) === 'Uint8Array';
}

/**
 * Checks that a value is a `Uint8Array`. It may come from another realm.
 *
 * @param subject - Name of the value, for the message.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else, or its buffer is detached.
 */
export function parseBytes(value: unknown, subject: string): Uint8Array {
  if (isBytes(value)) {
    if (isDetached(value))
      throw new InvalidArgumentError(
        `${subject} has a detached buffer: copy the bytes before you transfer them`,
      );
    return value;
  }
  const shown = describeValue(value);
  const remedy =
    typeof value === 'string'
      ? '. Use new TextEncoder().encode(text) to convert a string'
      : shown.endsWith('ArrayBuffer')
        ? '. Use new Uint8Array(buffer) to convert an ArrayBuffer'
        : '';
  throw new InvalidArgumentError(`${subject} is ${shown}: it must be a Uint8Array${remedy}`);
}

/** Returns whether the buffer of the bytes was transferred, for example to a worker. */
export function isDetached(bytes: Uint8Array): boolean {
  // The length is read first, because `buffer` moves the content of a small array out of V8's heap.
  return bytes.length === 0 && Reflect.get(bytes.buffer, 'detached') === true;
}

/**
 * Checks that a value is an object with certain methods, such as a handler or a clock.
 *
 * @param subject - Name of the value, for the message.
 * @param names - Names of the required methods.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} that names the first missing method.
 */
export function parseFunctions<Value extends object>(
  value: Value,
  subject: string,
  names: readonly string[],
): Value {
  parseObject(value, subject);
  for (const name of names) parseFunction(Reflect.get(value, name), `${subject}.${name}`);
  return value;
}

/**
 * Checks that a value is an object, such as an options object.
 *
 * @param subject - Name of the value, for the message.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else.
 */
export function parseObject<Value>(value: Value, subject: string): Value {
  if (typeof value === 'object' && value !== null) return value;
  throw new InvalidArgumentError(`${subject} is ${describeValue(value)}: it must be an object`);
}

/**
 * Checks that a value is an array. It may come from another realm.
 *
 * @param subject - Name of the value, for the message.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else.
 */
export function parseArray<Value>(value: Value, subject: string): Value {
  if (Array.isArray(value)) return value;
  throw new InvalidArgumentError(`${subject} is ${describeValue(value)}: it must be an array`);
}

/**
 * Checks that a value is a string.
 *
 * @param subject - Name of the value, for the message.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else.
 */
export function parseString(value: unknown, subject: string): string {
  if (typeof value === 'string') return value;
  throw new InvalidArgumentError(`${subject} is ${describeValue(value)}: it must be a string`);
}

/**
 * Checks that a number is a safe integer within a range.
 *
 * @param subject - Name of the value, for the message.
 * @param most - Maximum; default 2^53 - 1.
 * @returns The same number.
 * @throws {@link InvalidArgumentError} when it is not an integer or outside the range.
 */
export function parseInteger(
  value: unknown,
  subject: string,
  least: number,
  most: number = Number.MAX_SAFE_INTEGER,
): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= least && value <= most)
    return value;
  throw new InvalidArgumentError(
    `${subject} is ${describeValue(value)}: it must be an integer from ${least} to ${most}`,
  );
}

/**
 * Checks that a value is a function.
 *
 * @param subject - Name of the value, for the message.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else.
 */
export function parseFunction<Value>(value: Value, subject: string): Value {
  if (typeof value === 'function') return value;
  throw new InvalidArgumentError(`${subject} is ${describeValue(value)}: it must be a function`);
}

/**
 * Checks that a value is one of a few allowed values.
 *
 * @param subject - Name of the value, for the message.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else.
 */
export function parseChoice<const Choice extends string | boolean>(
  value: unknown,
  subject: string,
  choices: readonly Choice[],
): Choice {
  for (const choice of choices) if (choice === value) return choice;
  throw new InvalidArgumentError(`${subject} is ${describeValue(value)}: it must be ${choices.join(' or ')}`);
}

/**
 * Checks that a value is a finite number within a range.
 *
 * @param subject - Name of the value, for the message.
 * @param most - Largest allowed value. Default: no limit.
 * @returns The same value.
 * @throws {@link InvalidArgumentError} when it is anything else.
 */
export function parseNumber(value: unknown, subject: string, least: number, most?: number): number {
  if (typeof value === 'number' && value >= least && value <= (most ?? Number.MAX_VALUE)) return value;
  const allowed = most === undefined ? `a number, ${least} or greater` : `a number from ${least} to ${most}`;
  throw new InvalidArgumentError(`${subject} is ${describeValue(value)}: it must be ${allowed}`);
}

/**
 * Checks a timeout in milliseconds. Fractions are allowed, because a deadline minus the current time often has one.
 *
 * @param subject - Name of the value, for the message.
 * @returns The value rounded up: 1 to 2^31 - 1.
 * @throws {@link InvalidArgumentError} when it is not a number above 0, or is too long for a timer.
 */
export function parseTimeout(value: unknown, subject: string): number {
  if (typeof value === 'number' && value > 0 && value <= timerDelayMsMax) return Math.ceil(value);
  throw new InvalidArgumentError(
    `${subject} is ${describeValue(value)}: it must be a number above 0 and up to ${timerDelayMsMax}`,
  );
}

const typedArrayPrototype: unknown = Object.getPrototypeOf(Uint8Array.prototype);
const typedArrayName = Object.getOwnPropertyDescriptor(typedArrayPrototype, Symbol.toStringTag)?.get;

/**
 * Returns the name of a typed array's constructor, read from an internal slot that callers cannot forge (ECMA-262
 * §23.2.3.38).
 */
function typedArrayNameOf(value: unknown): unknown {
  return typedArrayName?.call(value);
}

/**
 * Checks that an object has only known keys, so that a misspelled option is not ignored.
 *
 * @param subject - Name of the object, for the message.
 * @param names - The allowed keys.
 * @throws {@link InvalidArgumentError} when it is not an object or has an unknown key. The message names the nearest
 * known key.
 */
export function parseKnown<Options extends object>(
  options: Options,
  subject: string,
  names: readonly string[],
): Options {
  for (const name of Object.keys(parseObject(options, subject))) {
    if (names.includes(name)) continue;
    const nearest = nearestName(name, names);
    const advice = nearest === undefined ? 'use' : `did you mean ${nearest}? The known names are`;
    throw new InvalidArgumentError(
      `${describeValue(name)} in ${subject} is not known: ${advice} ${names.join(', ')}`,
    );
  }
  // Catch an AbortSignal that was passed in place of the options. It has no keys of its own, so it passes the check
  // above and would be silently ignored.
  if ('throwIfAborted' in options)
    throw new InvalidArgumentError(`${subject} is an AbortSignal: pass it as { signal }`);
  return options;
}

/**
 * Returns the entry of `names` that was probably meant by `name`: the similar name with the smallest edit distance,
 * ignoring case. A known name is similar if the distance is at most half its length. It is also similar if one of the
 * two names contains the other and both have at least three characters.
 *
 * @returns `undefined` if no known name is similar.
 */
export function nearestName(name: string, names: readonly string[]): string | undefined {
  const given = name.slice(0, 100).toLowerCase();
  let nearest: string | undefined;
  let fewest = Number.POSITIVE_INFINITY;
  for (const candidate of names) {
    const known = candidate.toLowerCase();
    const edits = editDistance(given, known);
    const isPart =
      Math.min(given.length, known.length) > 2 && (known.includes(given) || given.includes(known));
    if (edits < fewest && (isPart || edits <= known.length / 2)) {
      nearest = candidate;
      fewest = edits;
    }
  }
  return nearest;
}

/** Returns the Levenshtein distance: the number of characters to insert, delete or replace. */
function editDistance(from: string, to: string): number {
  let above = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let line = 0; line < from.length; line++) {
    const row = [line + 1];
    for (let column = 0; column < to.length; column++) {
      const replaced = (above[column] ?? 0) + (from[line] === to[column] ? 0 : 1);
      row.push(Math.min(replaced, (above[column + 1] ?? 0) + 1, (row[column] ?? 0) + 1));
    }
    above = row;
  }
  return above[to.length] ?? 0;
}

/** Checks an optional `AbortSignal`, which may be from another realm, or throws an {@link InvalidArgumentError}. */
export function checkSignal(signal: unknown): void {
  if (signal === undefined) return;
  const { aborted, addEventListener: add, removeEventListener: remove } = Object(signal);
  if (typeof aborted !== 'boolean' || typeof add !== 'function' || typeof remove !== 'function')
    throw new InvalidArgumentError(`signal is ${describeValue(signal)}: it must be an AbortSignal`);
}
