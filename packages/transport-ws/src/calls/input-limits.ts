/**
 * Limits the input that a schema gets. A schema collects an issue for each wrong member, and an issue takes hundreds of
 * bytes. So an input of a few megabytes could exhaust the heap.
 */
import {
  describeValue,
  gapBytesOf,
  parseArray,
  parseInteger,
  parseKnown,
  parseString,
} from '@synod/core/toolkit';
import { isPlainObject } from './call-values.js';
import type { Failure } from './exchange-items.js';
import type { CallCharge } from './heap-account.js';

/** The options of `withSchema`, which say how large an input may be. A larger one fails with `TOO_LARGE`. */
export interface InputLimits {
  /**
   * Maximum number of members of an input, at any depth: the fields of objects, the elements of arrays and typed
   * arrays, and the keys and values of collections. A schema may need a kilobyte of heap for each, and more if it finds
   * several issues in one. Default: 10000 on a server, and no limit elsewhere.
   */
  readonly membersMax?: number | undefined;
  /**
   * The fields whose typed arrays do not count towards `membersMax`, such as `['picture']`. Write `'user.avatar'` for
   * a nested field, `'files.*.content'` for that of every element, and `''` for the input itself. Name only fields
   * for which the schema expects bytes: a schema for objects would take each byte for a key. Default: none.
   */
  readonly bytes?: readonly string[] | undefined;
}

/** Validated {@link InputLimits}. */
export interface InputRules {
  readonly membersMax: number | undefined;
  /** The keys that lead to each field of `bytes`. */
  readonly bytePaths: readonly (readonly string[])[];
}

const serverMembersMax = 10_000;
/** An issue may copy the keys that lead to its member. So a member counts once more for each such length of them. */
const pathCharacters = 256;

/**
 * Validates the options of `withSchema`.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown option.
 */
export function parseInputLimits(limits: InputLimits): InputRules {
  const { membersMax, bytes = [] } = parseKnown(limits, 'limits', ['membersMax', 'bytes']);
  if (membersMax !== undefined) parseInteger(membersMax, 'membersMax', 0, Number.MAX_SAFE_INTEGER);
  const fields = parseArray(bytes, 'bytes').map((field, at) => parseString(field, `bytes[${at}]`));
  return { membersMax, bytePaths: fields.map((field) => (field === '' ? [] : field.split('.'))) };
}

/**
 * Returns why a schema must not get an input, or `undefined` if it may.
 *
 * @param charge - The heap of the call, if a server runs it.
 */
export function refusalOf(
  input: unknown,
  rules: InputRules,
  charge: CallCharge | undefined,
): Failure | undefined {
  const membersMax = rules.membersMax ?? (charge && serverMembersMax);
  if (membersMax === undefined) return undefined;
  const declared = new Set(rules.bytePaths.flatMap((path) => valuesAt(input, path)));
  let memberCount = 0;
  let gapBytes = 0;
  // Each value with the keys that lead to it, and their length. A map, because a handler's own value may have cycles.
  const values = new Map([[input, { path: '', pathLength: 0 }]]);
  for (const [value, { path, pathLength }] of values) {
    const members = membersOf(value);
    const isCounted = ArrayBuffer.isView(value) && !declared.has(value);
    const count = isCounted ? keyCountOf(value) : members.length;
    memberCount += count * (1 + Math.floor(pathLength / pathCharacters));
    if (memberCount > membersMax) return tooManyMembers(membersMax, isCounted ? path.slice(1) : undefined);
    const keys = isPlainObject(value) ? Object.keys(value) : [];
    gapBytes += gapBytesOf(keys);
    for (const [at, member] of members.entries()) {
      if (typeof member !== 'object') continue;
      const key = keys[at];
      values.set(member, { path: `${path}.${key ?? '*'}`, pathLength: pathLength + (key?.length ?? 0) });
    }
  }
  return charge?.addCopies(gapBytes);
}

function valuesAt(input: unknown, path: readonly string[]): readonly unknown[] {
  let values: readonly unknown[] = [input];
  for (const key of path)
    values = values.flatMap((value) => {
      if (key === '*') return membersOf(value);
      return isPlainObject(value) || Array.isArray(value) ? [Reflect.get(value, key)] : [];
    });
  return values;
}

function membersOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  if (isPlainObject(value)) return Object.values(value);
  if (value instanceof Set) return [...value];
  return value instanceof Map ? [...value].flat() : [];
}

/** Returns how many keys `for...in` finds in bytes: one for each element, and about a hundred methods of a `Buffer`. */
function keyCountOf(bytes: ArrayBufferView): number {
  return (Reflect.get(bytes, 'length') ?? 0) + Object.keys(Object.getPrototypeOf(bytes)).length;
}

/** @param field - The undeclared typed array that has exceeded the limit, if one has. */
function tooManyMembers(membersMax: number, field: string | undefined): Failure {
  const advice =
    field === undefined
      ? 'send less, or raise the option membersMax beside the schema'
      : `if the schema expects an upload there, add the option bytes: [${describeValue(field)}] beside it`;
  const cause =
    field === undefined ? '' : `, counting each element of ${field === '' ? 'it' : describeValue(field)}`;
  const message = `the input has more than ${membersMax} members${cause}: ${advice}`;
  return { code: 'TOO_LARGE', message, effect: 'none', retryable: false };
}
