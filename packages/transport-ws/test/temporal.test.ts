/** Typed calls carry the values of Temporal exactly, and work where Temporal is missing. */
/// <reference lib="esnext.temporal" />
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { decodeValue, encodeValue } from '../src/calls/call-values.js';
import { typedCalls } from '../src/index.js';
import { startClient, startServer } from './test-server.js';

const calendar = fc.constantFrom(
  'iso8601',
  'gregory',
  'hebrew',
  'japanese',
  'chinese',
  'islamic-umalqura',
  'persian',
);
const zone = fc.constantFrom(
  'UTC',
  'Europe/Berlin',
  'Asia/Kathmandu',
  'Australia/Lord_Howe',
  'Asia/Calcutta',
  '-03:30',
);
const nanoseconds = (limit: bigint) => fc.bigInt({ min: -limit, max: limit });
const zoned = fc
  .tuple(nanoseconds(2n * 10n ** 18n), zone, calendar)
  .map((fields) => new Temporal.ZonedDateTime(...fields));
const day = zoned.map((time) => time.toPlainDate());
const values = fc.record({
  instant: nanoseconds(864n * 10n ** 19n).map((count) => new Temporal.Instant(count)),
  zoned,
  day,
  dateTime: zoned.map((time) => time.toPlainDateTime()),
  time: zoned.map((time) => time.toPlainTime()),
  month: day.map((date) => date.toPlainYearMonth()),
  anniversary: day.map((date) => date.toPlainMonthDay()),
  duration: fc
    .tuple(fc.array(fc.nat(), { minLength: 10, maxLength: 10 }), fc.constantFrom(1, -1))
    .map(([counts, sign]) => new Temporal.Duration(...counts.map((count) => sign * count))),
  hiddenDay: fc
    .integer({ min: -9999, max: 99_999 })
    .map((year) => new Temporal.PlainYearMonth(year, 2, 'iso8601', 17)),
  hiddenYear: fc
    .integer({ min: -9999, max: 99_999 })
    .map((year) => new Temporal.PlainMonthDay(2, 3, 'iso8601', year)),
});

/** Reads every field, because `toEqual` and `deepStrictEqual` do not see those of Temporal. */
function fieldsOf(record: Record<string, object>): unknown {
  return Object.values(record).map((value) => {
    const properties = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value)));
    const fields = properties.filter(([, { get }]) => get).map(([name]) => [name, Reflect.get(value, name)]);
    return [value.constructor, Reflect.apply(value.toString, value, [{ calendarName: 'always' }]), fields];
  });
}

async function connect(make: () => unknown = () => undefined) {
  const { server, url } = await startServer();
  const methods = {
    same: (record: Record<string, object>) => record,
    async *twice(record: Record<string, object>) {
      yield* [record, record];
    },
    later: (at: Temporal.Instant) => ({ at: at.add({ hours: 1 }) }),
    make,
    async *made() {
      yield* [1, make()];
    },
  };
  typedCalls(server, methods);
  return typedCalls<typeof methods>((await startClient(url)).client);
}

it('every Temporal value arrives with the same fields, in calls and streams', async () => {
  const call = await connect();
  const arrives = async (record: Record<string, object>) => {
    const copies = [await call('same', record), ...(await Array.fromAsync(call.stream('twice', record)))];
    expect(copies.map(fieldsOf)).toEqual(Array(3).fill(fieldsOf(record)));
  };
  await fc.assert(fc.asyncProperty(values, arrives), { numRuns: 40 });
  await arrives({
    repeatedHour: Temporal.ZonedDateTime.from('2030-10-27T02:30+01:00[Europe/Berlin]'),
    unbalanced: Temporal.Duration.from({ milliseconds: 1500, nanoseconds: 2 ** 70 }),
    first: new Temporal.PlainDate(-271_821, 4, 19),
  });
  expect((await call('later', new Temporal.Instant(0n))).at.epochMilliseconds).toBe(3_600_000);
});

it('without Temporal, only the calls that have such a value fail', async () => {
  const now = new Temporal.Instant(0n);
  const call = await connect(() => ({ now }));
  vi.stubGlobal('Temporal', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const message = expect.stringMatching(/Temporal\.Instant.*has no Temporal/);
  await expect(call('later', now)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    effect: 'none',
    message,
  });
  await expect(call('make')).rejects.toMatchObject({ code: 'HANDLER_FAILED', effect: 'unknown', message });
  const items = call.stream('made');
  expect((await items.next()).value).toBe(1);
  await expect(items.next()).rejects.toMatchObject({ message });
  expect(await call('same', { at: new Date(0) })).toEqual({ at: new Date(0) });
});

it('refuses to send a Temporal value that would lose members', () => {
  class Deadline extends Temporal.Instant {}
  for (const at of [new Deadline(0n), Object.assign(new Temporal.Instant(0n), { label: 'tea' })])
    expect(() => encodeValue({ at })).toThrow('value.at cannot be sent');
});

it.each([
  ['time zone', '["Temporal.ZonedDateTime","0","Mars/Olympus","iso8601"]'],
  ['a field', '["Temporal.PlainDate",2030,13,1,"iso8601"]'],
  ['a field', '["Temporal.Instant","soon"]'],
  ['not allowed', `["Temporal.Instant","${'9'.repeat(65)}"]`],
  ['not allowed', '["Temporal.PlainTime",{}]'],
  ['not allowed', '["Temporal.Now"]'],
])('refuses to receive a Temporal value: %s in %s', (reason, text) => {
  expect(() => decodeValue(Buffer.from(`!${text}\0`), { limits: {} })).toThrow(reason);
});
