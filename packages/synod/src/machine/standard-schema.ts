/** The part of Standard Schema (standardschema.dev, version 1) that is used to validate inputs. */

/** Validator of a library such as Zod, Valibot or ArkType. */
export interface StandardSchema<Output> {
  /** Properties of the standard. */
  readonly '~standard': {
    /** Version of the standard. */
    readonly version: 1;
    /** Name of the library. */
    readonly vendor: string;
    /** Validates a value. */
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    /** Types of input and output; not present at run time. */
    readonly types?: { readonly input: unknown; readonly output: Output } | undefined;
  };
}

/** Result of a validation. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One validation error. */
export interface SchemaIssue {
  /** Description. */
  readonly message: string;
  /** Path to the invalid field, as a list of keys. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** Returns whether a value implements the standard. */
export function isStandardSchema(value: unknown): value is StandardSchema<unknown> {
  // Some libraries use functions as validators.
  return (typeof value === 'object' || typeof value === 'function') && value !== null && '~standard' in value;
}
