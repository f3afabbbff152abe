/**
 * Converts the values of Temporal to the arguments of their constructors, and back. Those are ISO fields or an instant,
 * so they mean the same in every calendar and with any time zone data. Text would not do: it rebalances a duration, and
 * a zoned time is refused if its offset disagrees with the receiver's rules.
 *
 * Some runtimes have no Temporal, so nothing here uses it before a value needs it.
 */

/** The members of Temporal's objects that are used here. Each type has only some of them. */
interface TemporalValue {
  readonly [field: string]: unknown;
  withCalendar(calendar: string): TemporalValue;
  toString(options: { calendarName: 'always' }): string;
}

const date = ['year', 'month', 'day'];
const time = ['hour', 'minute', 'second', 'millisecond', 'microsecond', 'nanosecond'];
/** Maximum length of a text among the fields: nanoseconds, or the name of a time zone or calendar. */
const charactersMax = 64;

const fieldsByType: Readonly<Record<string, (value: TemporalValue) => unknown[]>> = {
  'Temporal.Instant': (value) => [String(value.epochNanoseconds)],
  'Temporal.ZonedDateTime': (value) => [String(value.epochNanoseconds), value.timeZoneId, value.calendarId],
  'Temporal.PlainDate': (value) => [...pick(value.withCalendar('iso8601'), date), value.calendarId],
  'Temporal.PlainDateTime': (value) => [
    ...pick(value.withCalendar('iso8601'), [...date, ...time]),
    value.calendarId,
  ],
  'Temporal.PlainTime': (value) => pick(value, time),
  'Temporal.Duration': (value) => ['year', 'month', 'week', 'day', ...time].map((unit) => value[`${unit}s`]),
  'Temporal.PlainYearMonth'(value) {
    const [year, month, day] = isoDateOf(value);
    return [year, month, value.calendarId, day];
  },
  'Temporal.PlainMonthDay'(value) {
    const [year, month, day] = isoDateOf(value);
    return [month, day, value.calendarId, year];
  },
};

/**
 * Returns the type and fields of a Temporal value. Returns `undefined` for any other value, and for one that has further
 * members, which it would lose.
 *
 * @param type - The value's `Symbol.toStringTag`.
 */
export function writeTemporal(type: string, value: object): unknown[] | undefined {
  const isSubclass = !Object.hasOwn(Object.getPrototypeOf(value), Symbol.toStringTag);
  if (isSubclass || Object.keys(value).length > 0) return undefined;
  const fields = Object.hasOwn(fieldsByType, type) ? fieldsByType[type]?.(value as TemporalValue) : undefined;
  return fields && [type, ...fields];
}

/**
 * Returns the value for a result of {@link writeTemporal}, and `undefined` for a list of another form.
 *
 * @throws TypeError if this runtime has no Temporal, or refuses a field.
 */
export function readTemporal([type, ...fields]: readonly unknown[]): object | undefined {
  if (typeof type !== 'string' || !Object.hasOwn(fieldsByType, type)) return undefined;
  if (fields.length > 10 || !fields.every(isField)) return undefined;
  const Type = Reflect.get(globalThis, 'Temporal')?.[type.slice('Temporal.'.length)];
  if (Type === undefined)
    throw new TypeError(
      `it has a ${type}, but the receiver's runtime has no Temporal: send a string or a number`,
    );
  const [first, ...others] = fields;
  try {
    return new Type(typeof first === 'string' ? BigInt(first) : first, ...others);
  } catch (cause) {
    throw new TypeError(`a ${type} has a field, time zone or calendar that the receiver's runtime refuses`, {
      cause,
    });
  }
}

function pick(value: TemporalValue, names: readonly string[]): unknown[] {
  return names.map((name) => value[name]);
}

/** A month keeps a hidden ISO day, and a day of the year a hidden ISO year. Only this text shows them. */
function isoDateOf(value: TemporalValue): number[] {
  const text = value.toString({ calendarName: 'always' });
  return (/^([+-]?\d+)-(\d+)-(\d+)/.exec(text) ?? []).slice(1).map(Number);
}

function isField(field: unknown): boolean {
  return typeof field === 'number' || (typeof field === 'string' && field.length <= charactersMax);
}
