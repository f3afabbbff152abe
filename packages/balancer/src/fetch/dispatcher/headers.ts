/** Headers in the forms that undici accepts: an object, an iterable of pairs, or a list of names and values. */

/** Returns a copy of headers, as an object or as a list of names and values. */
export function copyHeaders(headers: unknown): Record<string, string> | string[] {
  const given = Object(headers);
  if (Symbol.iterator in given)
    return (Array.isArray(given) && !Array.isArray(given[0]) ? given : [...given].flat()).map(copyValue);
  const copy = { ...given };
  for (const name in copy) copy[name] = copyValue(copy[name]);
  return copy;
}

function copyValue<Value>(value: Value): Value {
  return Array.isArray(value) ? (value.slice() as Value) : value;
}

/** Converts headers as undici sends them: it skips `undefined`, and sends a line for each value of an array. */
export function toHeaders(headers: unknown): Headers {
  const copy = copyHeaders(headers);
  const list: unknown[] = Array.isArray(copy) ? copy : Object.entries(copy).flat();
  const converted = new Headers();
  for (let at = 0; at < list.length; at += 2)
    for (const value of [list[at + 1]].flat())
      if (value !== undefined) converted.append(String(list[at]), String(value ?? ''));
  return converted;
}

/** Adds `Host`, unless the caller has set it. */
export function withHost(headers: unknown, host: string): unknown {
  const copy = copyHeaders(headers);
  if (headerOf(copy, 'host') !== undefined) return copy;
  if (Array.isArray(copy)) return ['host', host, ...copy];
  copy.host = host;
  return copy;
}

/**
 * Returns the first value of a header, from an object or a list of names and values. A value of `undefined` counts as
 * not set, because undici skips it.
 */
export function headerOf(headers: unknown, lowerCaseName: string): string | undefined {
  const list: readonly unknown[] = Array.isArray(headers) ? headers : Object.entries(headers ?? {}).flat();
  for (let at = 0; at < list.length; at += 2) {
    const value = list[at + 1];
    if (value !== undefined && String(list[at]).toLowerCase() === lowerCaseName) return String(value ?? '');
  }
  return undefined;
}
