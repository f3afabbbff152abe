/** The part of Standard Schema (standardschema.dev) that is needed to validate values, without a dependency on it. */

/** A validator of Zod, Valibot, ArkType or another library that implements [Standard Schema](https://standardschema.dev). */
export interface Schema<Output, Input = Output> {
  /** The properties of the standard that Synod uses. */
  readonly '~standard': {
    /** Validates a value. */
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    /** The types of the schema; not present at run time. */
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The result of a validation: the value, or what is wrong with it. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[];
    };

/** Describes the issues of a validation in one line, each with its path. Returns an empty string if there are none. */
export function describeIssues({ issues = [] }: SchemaResult<unknown>): string {
  const described = issues.map(({ message, path = [] }) => {
    const keys = path.map((part) => String(typeof part === 'object' ? part.key : part));
    return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
  });
  return described.join('; ');
}
