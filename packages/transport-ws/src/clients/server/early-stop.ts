/**
 * Makes Zod and Valibot stop at their first issues. Standard Schema cannot ask for that, and the number of all issues
 * depends on the fields and options of a schema, which the server cannot see.
 */
import type { Schema, SchemaResult } from '@synod/core/toolkit';

/** A schema that accepts the same values as its original, but collects fewer issues. */
export interface EarlyStop<Output> {
  readonly schema: Schema<Output, unknown>;
  /** Whether it may still find an issue in each member. It never lists all the fields that an object lacks. */
  readonly mayVisitAll: boolean;
}

type Issues = NonNullable<SchemaResult<unknown>['issues']>;
type ZodResult<Output> = { success: true; data: Output } | { success: false; error: { issues: Issues } };

interface ZodSchema<Output> {
  readonly _zod?: { readonly version?: { readonly major: number; readonly minor: number } };
  safeParse(value: unknown, context: object): ZodResult<Output>;
  safeParseAsync(value: unknown, context: object): Promise<ZodResult<Output>>;
}

interface ValibotSchema<Output> {
  readonly async?: boolean;
  '~run'(dataset: { value: unknown }, config: object): SchemaResult<Output>;
}

/** Returns a variant of a schema that stops early; `undefined` if its library has none. */
export function earlyStopOf<Output>(schema: Schema<Output, unknown>): EarlyStop<Output> | undefined {
  // Zod goes on after a failed check, such as `min`, and in records.
  if (isRecentZod(schema))
    return { schema: { '~standard': { validate: (value) => runZod(schema, value) } }, mayVisitAll: true };
  if (!isSynchronousValibot(schema)) return undefined;
  const validate = (value: unknown) => {
    const trial = schema['~run']({ value }, { abortEarly: true });
    // Only `validate` may accept a value. A Valibot schema is a plain object, which a user can copy with a stricter one.
    return trial.issues === undefined ? schema['~standard'].validate(value) : trial;
  };
  return { schema: { '~standard': { validate } }, mayVisitAll: false };
}

/** Zod does not document `abortEarly`, so only the versions that are known to have it count. */
function isRecentZod<Output>(schema: Schema<Output, unknown>): schema is typeof schema & ZodSchema<Output> {
  const { _zod, safeParse } = schema as Partial<ZodSchema<Output>>;
  const { major, minor = 0 } = _zod?.version ?? {};
  return vendorOf(schema) === 'zod' && major === 4 && minor >= 7 && safeParse !== undefined;
}

/** Valibot's asynchronous schemas start all members at once, so they cannot stop early. */
function isSynchronousValibot<Output>(
  schema: Schema<Output, unknown>,
): schema is typeof schema & ValibotSchema<Output> {
  const { async, '~run': run } = schema as Partial<ValibotSchema<Output>>;
  return vendorOf(schema) === 'valibot' && async === false && run !== undefined;
}

function vendorOf(schema: Schema<unknown, unknown>): unknown {
  return Reflect.get(schema['~standard'], 'vendor');
}

/** Runs synchronously if that works, as Zod's own `validate` does. */
function runZod<Output>(
  schema: ZodSchema<Output>,
  value: unknown,
): SchemaResult<Output> | Promise<SchemaResult<Output>> {
  const resultOf = (result: ZodResult<Output>): SchemaResult<Output> =>
    result.success ? { value: result.data } : { issues: result.error.issues };
  try {
    return resultOf(schema.safeParse(value, { abortEarly: true }));
  } catch {
    return schema.safeParseAsync(value, { abortEarly: true }).then(resultOf);
  }
}
