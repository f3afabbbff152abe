/** The part of Standard Schema (standardschema.dev) that is needed to validate values, without a dependency on it. */
import { shorten } from '../printed-text.js';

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

/** Each issue repeats its path, so a description of all of them could be thousands of times as long as the value. */
const describedIssuesMax = 20;
/** Longer keys of a path are shortened, for the same reason. */
const keyUnitsMax = 200;

/**
 * Describes the first 20 issues of a validation in one line, each with its path, and counts the others. Returns an empty
 * string if there are none.
 */
export function describeIssues({ issues = [] }: SchemaResult<unknown>): string {
  const described = issues.slice(0, describedIssuesMax).map(({ message, path = [] }) => {
    const keys = path.map((part) => shorten(String(typeof part === 'object' ? part.key : part), keyUnitsMax));
    return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
  });
  if (issues.length > described.length) described.push(`and ${issues.length - described.length} more`);
  return described.join('; ');
}
