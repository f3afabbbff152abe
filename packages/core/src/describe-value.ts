/** Descriptions of arbitrary values for error messages. No function here throws, whatever the value is. */
import { printableLine, shorten } from './printed-text.js';

/** Maximum length of a quoted string, in UTF-16 code units. */
const quotedUnitsMax = 100;
/** Maximum number of errors, including causes, whose stacks `describeStack` returns. It also bounds `describeThrown`. */
const errorsMax = 8;

/**
 * Describes a value in a few words for an error message. Never throws, whatever the value is.
 *
 * @returns The value itself if it is short, such as `"abc"` or `-1`; otherwise its type, such as `an ArrayBuffer`.
 */
export function describeValue(value: unknown): string {
  switch (typeof value) {
    case 'string':
      return value.length <= quotedUnitsMax
        ? describeContent(value)
        : `a string of ${value.length} characters that begins with ${describeContent(shorten(value, quotedUnitsMax))}`;
    case 'bigint':
      return `the bigint ${value}`;
    case 'symbol':
      return 'a symbol';
    case 'function':
      return 'a function';
    case 'object':
      return value === null ? 'null' : kindOf(value);
    default:
      return String(value);
  }
}

/**
 * Describes a value in full, for error messages that must show its whole content.
 *
 * @returns The value as JSON. Values that JSON cannot represent, such as bigints and circular objects, are passed to
 * {@link describeValue}.
 */
export function describeContent(value: unknown): string {
  try {
    return printableLine(JSON.stringify(value) ?? describeValue(value));
  } catch {
    return describeValue(value);
  }
}

/**
 * Replaces the user and the password in an address, or in a text with several addresses, with `***`. Use it when an
 * error message quotes an invalid address. Such an address cannot be parsed reliably, so everything between the scheme
 * and the last `@` is replaced.
 *
 * @returns A value that is not a string is returned unchanged.
 */
export function hideCredentials<Value>(address: Value): Value | string {
  if (typeof address !== 'string' || !address.includes('@')) return address;
  // In a list of addresses, a name can precede the scheme, as in `n1=ws://host`.
  const [scheme = ''] = /^[\w.=-]+:\/\//.exec(address) ?? [];
  return `${scheme}***${address.slice(address.lastIndexOf('@'))}`;
}

/**
 * Describes a thrown value or rejection reason in one line. Never throws.
 *
 * @param thrown - Anything. An error is described by its message. If it has none, it is described by the errors that it
 * aggregates, as when Node.js cannot connect to any address of a host name, or else by its name and code.
 */
export function describeThrown(thrown: unknown): string {
  try {
    if (typeof thrown === 'string') return thrown;
    const descriptions = new Set<string>();
    const found = new Set([thrown]);
    for (const error of found) {
      const { message, errors } = Object(error);
      if (isText(message)) descriptions.add(message);
      else if (Array.isArray(errors) && errors.length > 0 && found.size < errorsMax)
        for (const each of errors.slice(0, errorsMax)) found.add(each);
      else descriptions.add(describeWithoutMessage(error));
    }
    return [...descriptions].join(', ') || describeWithoutMessage(thrown);
  } catch {
    // A proxy or getter of the caller threw: describe the type of the value instead.
    return describeValue(thrown);
  }
}

function describeWithoutMessage(thrown: unknown): string {
  if (isText(thrown)) return thrown;
  const { name, code, stack } = Object(thrown);
  const kind = isText(name) && isText(stack) ? `${name} without a message` : describeValue(thrown);
  return isText(code) || typeof code === 'number' ? `${kind} (code ${code})` : kind;
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

/**
 * Returns the stack of a caught error, followed by the stacks of its `cause` chain and of its aggregated `errors`.
 * Other fields are left out, because they often hold the credentials of a request. Never throws, whatever the value is.
 *
 * @returns `undefined` if the value has no stack.
 */
export function describeStack(thrown: unknown): string | undefined {
  const stacks: string[] = [];
  try {
    if (typeof Object(thrown).stack !== 'string') return undefined;
    const chain = new Set([thrown]);
    for (const error of chain) {
      const { stack, cause, errors } = Object(error);
      if (stacks.push(typeof stack === 'string' ? stack : describeThrown(error)) === errorsMax) break;
      if (cause !== undefined) chain.add(cause);
      if (Array.isArray(errors)) for (const each of errors.slice(0, errorsMax)) chain.add(each);
    }
  } catch {
    // A proxy or getter of the caller threw: keep what has been read.
  }
  return stacks.join('\nCaused by: ') || undefined;
}

function kindOf(value: object): string {
  try {
    const name = Array.isArray(value) ? 'array' : Object.prototype.toString.call(value).slice(8, -1);
    const kind = name === 'Object' ? 'object' : name;
    return `${/^[AEIOaeio]/.test(kind) ? 'an' : 'a'} ${kind}`;
  } catch {
    return 'an object';
  }
}
