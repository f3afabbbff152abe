/**
 * Reads fields of untrusted JSON. A field that is missing, has another type or is out of range is read as `undefined`;
 * strings and arrays are truncated to a maximum length. Invalid data can therefore hide information but never break the
 * page.
 */

/** A JSON object of unknown content. */
export type JsonRecord = Readonly<Record<string, unknown>>;

/** What a parser returns for a valid document, with read-only fields and lists. */
export type Parsed<Parser extends (...input: never[]) => unknown> = Frozen<NonNullable<ReturnType<Parser>>>;

type Frozen<Value> = Value extends object ? { readonly [Name in keyof Value]: Frozen<Value[Name]> } : Value;

/** Returns the value if it is an object, otherwise `undefined`. */
export function record(value: unknown): JsonRecord | undefined {
  return isRecord(value) ? value : undefined;
}

/** Parses JSON. Returns `undefined` when the text is not valid. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Reads a non-empty string, and truncates it to `charactersMax` characters. */
export function text(from: JsonRecord, name: string, charactersMax = 500): string | undefined {
  const value = from[name];
  if (typeof value !== 'string' || value === '') return undefined;
  return value.length <= charactersMax ? value : `${value.slice(0, charactersMax - 1)}…`;
}

/** Reads the strings of an array. Other elements, and strings that are too long, are left out. */
export function texts(
  from: JsonRecord,
  name: string,
  lengthMax: number,
  charactersMax: number,
): readonly string[] {
  const value = from[name];
  if (!Array.isArray(value)) return [];
  return value.slice(0, lengthMax).filter((each) => typeof each === 'string' && each.length <= charactersMax);
}

/** Reads an integer of 0 or more. */
export function count(from: JsonRecord, name: string): number | undefined {
  const value = from[name];
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}

/** Reads a time or a duration in milliseconds. It can have a fraction. */
export function milliseconds(from: JsonRecord, name: string): number | undefined {
  const value = from[name];
  return typeof value === 'number' && value >= 0 && value < 1e15 ? value : undefined;
}

/** Reads a finite number of 0 or more. */
export function quantity(from: JsonRecord, name: string): number | undefined {
  const value = from[name];
  return typeof value === 'number' && Number.isFinite(value) && value >= 0 ? value : undefined;
}

/** Reads a boolean. */
export function flag(from: JsonRecord, name: string): boolean | undefined {
  const value = from[name];
  return typeof value === 'boolean' ? value : undefined;
}

/** Reads the objects of an array. Other elements are left out. */
export function records(from: JsonRecord, name: string, lengthMax: number): readonly JsonRecord[] {
  const value = from[name];
  return Array.isArray(value) ? value.slice(0, lengthMax).filter(isRecord) : [];
}

function isRecord(value: unknown): value is JsonRecord {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
