/** Copies what a handler has thrown to plain data, with its causes, and makes errors of that data again. */
import { CopyBudget } from '../state/copy-budget.js';
import { type CopyListener, copyPlain, isPlainPrototype, plainSize } from '../state/plain-data.js';

/** What was thrown, as plain data. It is stored in the log and in snapshots. */
export type Thrown = Copy & {
  /** The nearest come first. The list is flat, so a long chain stays within the maximum depth of plain data. */
  readonly causes?: readonly Cause[];
};

/** The properties of an Error, or any other value. */
type Copy = { readonly error: Readonly<Record<string, unknown>> } | { readonly value: unknown };

/** A value that an error refers to, such as its `cause`, or an element of its `errors`. */
type Cause = Copy & {
  /** The error, array or object that has this value: 0 for what was thrown, and otherwise a position in `causes`, from 1. */
  readonly holder: number;
  /** The name of the property. */
  readonly name: string;
};

/** Maximum size of the message of an error, of each of its properties, and of all its causes together, in bytes. */
export const propertyBytesMax = 64 * 1024;
/** Errors that indicate a bug. They keep their class and stack. */
const bugs = [TypeError, ReferenceError, RangeError, SyntaxError];
/** The properties in which JavaScript keeps causes. They are not enumerable. */
const causeNames = ['cause', 'errors', 'error', 'suppressed'];
/** The depth of a cause's copy, below that of the thrown value's copy. */
const causeDepth = 2;
/** What a property that is left out takes of the room for causes. This limits the time for copies that are discarded. */
const omissionBytes = 1024;
/** What a member of an object or an array adds at least to its `plainSize`. */
const memberBytesMin = 8;
/** How many members of a value are searched for an error. No more than this fit in the room for causes. */
const membersMax = 4096;

/** Copies a thrown value. Properties that are too large or not plain data are left out. */
export function copyThrown(thrown: unknown): Thrown {
  const isHolder = holdsErrors(thrown);
  const copy = copyOf(thrown, isHolder, 0, (bytes) => bytes <= propertyBytesMax);
  const causes = isError(thrown) || isHolder ? causesOf(thrown) : [];
  return causes.length === 0 ? copy : { ...copy, causes };
}

/** Returns a new error or value for each call. */
export function restoreThrown(stored: Thrown): unknown {
  const { causes = [], ...thrown } = copyPlain(stored, 'the error', -1) as Thrown;
  const values = [thrown, ...causes].map(restore);
  for (const [at, { holder, name }] of causes.entries())
    define(Object(values[holder]), name, values[at + 1], !isError(values[holder]));
  return values[0];
}

function causesOf(thrown: object): Cause[] {
  const causes: Cause[] = [];
  let bytesLeft = propertyBytesMax;
  const fits = (bytes: number) => {
    const hasRoom = bytes <= bytesLeft;
    bytesLeft -= hasRoom ? bytes : omissionBytes;
    return hasRoom;
  };
  const holders = [{ holder: 0, owner: thrown, path: [thrown] as unknown[] }];
  try {
    for (const { holder, owner, path } of holders)
      for (const [name, value] of referencesOf(owner)) {
        if (path.includes(value)) continue;
        if (!fits(plainSize({ holder, name, error: {} }))) return causes;
        const isHolder = holdsErrors(value);
        const copy = copyOf(value, isHolder, causeDepth, fits);
        if (bytesLeft < 0) return causes;
        causes.push({ holder, name, ...copy });
        if (isError(value) || isHolder)
          holders.push({ holder: causes.length, owner: value, path: [...path, value] });
      }
  } catch {
    // A cause may be a Proxy that throws when it is inspected. The nearer causes are kept.
  }
  return causes;
}

/** Yields the members of an array or a plain object, or the properties of an error that the copy of its own data would lack. */
function* referencesOf(owner: object): Generator<[name: string, value: unknown]> {
  if (Array.isArray(owner)) for (const [at, value] of owner.entries()) yield [String(at), value];
  else
    for (const [name, { value, enumerable }] of Object.entries(Object.getOwnPropertyDescriptors(owner)))
      if (enumerable ? !isError(owner) || isError(value) || holdsErrors(value) : causeNames.includes(name))
        yield [name.toWellFormed(), value];
}

/**
 * @param isHolder - The result of {@link holdsErrors}.
 * @param fits - Returns whether there is room for a property of this size, which is infinite if it has no copy.
 */
function copyOf(thrown: unknown, isHolder: boolean, depth: number, fits: (bytes: number) => boolean): Copy {
  const copy = (read: () => unknown): unknown => {
    try {
      const made = copyPlain(read(), 'the error', depth, newCopyLimit());
      return fits(plainSize(made)) ? made : undefined;
    } catch {
      fits(Number.POSITIVE_INFINITY);
      return undefined;
    }
  };
  // Its members follow as causes.
  if (isHolder) return { value: copy(() => (Array.isArray(thrown) ? [] : {})) };
  if (!isError(thrown)) return { value: copy(() => displayed(thrown)) };
  const name = copy(() => (thrown.name === 'Error' ? thrown.constructor.name : thrown.name));
  const isBug = bugs.some((type) => thrown instanceof type);
  const keys = new Set(['message', ...Object.keys(thrown), ...(isBug ? ['stack'] : [])]);
  const properties = Array.from(keys, (key) => copy(() => ({ [key]: displayed(Reflect.get(thrown, key)) })));
  return { error: Object.assign({}, ...properties, { name }) };
}

/** Stops a copy once it is known to be too large. Many causes can refer to the same large data. */
function newCopyLimit(): CopyListener {
  // A copy takes at most about 30 times its `plainSize`, unless it has gaps between integer keys.
  const memory = new CopyBudget('the error', 64 * propertyBytesMax);
  const size = new CopyBudget('the error', propertyBytesMax);
  return {
    reserve: (bytes) => memory.reserve(bytes),
    copying: (names) => size.reserve(memberBytesMin * names.length),
    copied: (_, copy) => size.reserve(Array.isArray(copy) ? memberBytesMin * copy.length : 0),
  };
}

function restore(copy: Copy): unknown {
  if ('value' in copy) return copy.value;
  const error = new (bugs.find(({ name }) => name === copy.error.name) ?? Error)();
  for (const [key, value] of Object.entries(copy.error)) define(error, key, value, key !== 'stack');
  return error;
}

/** Does not assign, because assigning `name` or `message` throws if `Error.prototype` is frozen. */
function define(owner: object, name: string, value: unknown, enumerable: boolean): void {
  Object.defineProperty(owner, name, { value, enumerable, writable: true, configurable: true });
}

/** Under Jest, `instanceof Error` is false for the errors of Node.js, such as those of `node:assert`. */
function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
}

/** Whether a value is an array or a plain object with an error at any depth, such as `[{ step, error }]`. */
function holdsErrors(value: unknown): value is object {
  const found = membersOf(value);
  for (const member of found) {
    if (isError(member)) return true;
    if (found.length < membersMax) found.push(...membersOf(member));
  }
  return false;
}

function membersOf(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  if (Array.isArray(value)) return value.slice(0, membersMax);
  if (!isPlainPrototype(Object.getPrototypeOf(value))) return [];
  const names = Object.keys(value).slice(0, membersMax);
  return names.map((name) => Object.getOwnPropertyDescriptor(value, name)?.value);
}

/** A message is only displayed, so it is kept even if it quotes half of a surrogate pair. */
function displayed(value: unknown): unknown {
  return typeof value === 'string' ? value.toWellFormed() : value;
}
