/** The rule of `update`, on random values, schemas and changes. */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { updated } from './stored-values.js';

type Fields = Record<string, unknown>;

/** The schema omits `secret`, reads `wait` in milliseconds, and supplies `mode` to the value as a whole. */
function readOf(value: Fields): Fields {
  const read = (name: string, part: unknown) => {
    if (name === 'secret') return undefined;
    return name === 'wait' && typeof part === 'number' ? 1000 * part : part;
  };
  return { mode: 'plain', ...JSON.parse(JSON.stringify(value, read)) };
}
const schema = { '~standard': { validate: (value: unknown) => ({ value: readOf(Object(value)) }) } };

const name = fc.constantFrom('a', 'b', 'constructor', 'secret', 'secret', 'wait');
const scalar = fc.constantFrom<unknown>(0, 1, 2, 'x', 'y', true, null);
const fieldsOf = (part: fc.Arbitrary<unknown>) =>
  fc.array(fc.tuple(name, part), { maxLength: 4 }).map(Object.fromEntries);
const nestedIn = (part: fc.Arbitrary<unknown>) =>
  fc.oneof(scalar, fieldsOf(part), fc.array(part, { maxLength: 3 }));
const part = nestedIn(nestedIn(nestedIn(scalar)));
const step = fc.record({
  kind: fc.constantFrom('set', 'remove', 'reverse', 'move', 'clone'),
  place: fc.nat(),
  source: fc.nat(),
  name: name.filter((each) => each !== 'secret'),
  part,
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

function apply(old: Fields, { kind, place, source, name, part }: Step): Fields {
  if (kind === 'clone') return structuredClone(old);
  const containersOf = (value: unknown): object[] =>
    typeof value === 'object' && value !== null ? [value, ...Object.values(value).flatMap(containersOf)] : [];
  const containers = containersOf(old);
  const target = containers[place % containers.length] ?? old;
  const added = structuredClone(kind === 'move' ? containers[source % containers.length] : part);
  if (!Array.isArray(target)) {
    if (kind === 'remove') Reflect.deleteProperty(target, name);
    else Reflect.set(target, name, added);
  } else if (kind === 'reverse') target.reverse();
  else target.splice(source % 3, ...((kind === 'remove' ? [1] : [0, added]) as [number]));
  return old;
}

/** Returns whether the schema reads a field as it is stored, apart from omitting fields. */
const isUnconverted = (value: Fields, field: string) =>
  !/"wait":[1-9]/.test(JSON.stringify(readOf({ [field]: own(value, field) })));
const own = (value: Fields, field: string) => (Object.hasOwn(value, field) ? value[field] : undefined);

test('changed fields are stored as returned, the others stay, and only a converted field is refused', async () => {
  await fc.assert(
    fc.asyncProperty(
      fieldsOf(part),
      fc.array(step, { minLength: 1, maxLength: 3 }),
      async (stored, steps) => {
        let [given, result]: [Fields, Fields] = [{}, {}];
        const outcome = await updated<Fields>(
          schema,
          stored,
          (old) => {
            given = structuredClone(old);
            result = steps.reduce(apply, old);
            return result;
          },
          { isDeterministic: true },
        ).catch((error: unknown) => error);

        const output = readOf(stored);
        expect(Object.keys(given).sort()).toEqual(Object.keys(output).sort());
        for (const field of Object.keys(output).filter((each) => each !== 'mode'))
          expect(
            isDeepStrictEqual(given[field], (isUnconverted(stored, field) ? stored : output)[field]),
          ).toBe(true);

        const changed = Object.keys({ ...given, ...result }).filter(
          (field) => !isDeepStrictEqual(own(given, field), own(result, field)),
        );
        const convertsResult = changed.some((field) => !isUnconverted(result, field));
        const convertsStored = changed.some((field) => !isUnconverted(stored, field));
        if (outcome instanceof Error) {
          expect(outcome).toMatchObject({ code: 'INVALID_ARGUMENT' });
          expect(convertsResult || convertsStored).toBe(true);
          return;
        }
        expect(convertsResult || convertsStored).toBe(false);
        const meant = {
          ...stored,
          ...Object.fromEntries(changed.map((field) => [field, own(result, field)])),
        };
        expect(isDeepStrictEqual(outcome, JSON.parse(JSON.stringify(meant)))).toBe(true);
      },
    ),
    { numRuns: 1000 },
  );
});
