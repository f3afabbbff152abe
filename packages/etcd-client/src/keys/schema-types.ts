/** The types of values that are written with a schema. */
import type { HasToJson } from './json-types.js';

/**
 * A schema's `Input` in which each field is required that its `Output` always has, such as a field with a default. A
 * write without such a field would be refused. A field that only some members of a union have stays as it is.
 */
export type CompleteInput<Input, Output> = [Input, Output] extends [Output, Input]
  ? Input
  : Input extends readonly (infer Element)[]
    ? Element[] extends Input
      ? readonly CompleteInput<Element, Extract<Output, readonly unknown[]>[number]>[]
      : Input
    : Input extends HasToJson<unknown>
      ? Input
      : Input extends object
        ? CompleteFields<Input, Extract<Output, object>>
        : Input;

/** Applies {@link CompleteInput} to an object. */
export type CompleteFields<Input, Output> = [Output] extends [never]
  ? Input
  : {
      [Name in keyof Input]: Name extends keyof Output
        ? CompleteInput<Input[Name], Output[Name]>
        : Input[Name];
    } & {
      [Name in keyof Input as string extends Name
        ? never
        : [Output] extends [Record<Name, NonNullable<unknown> | null>]
          ? Name
          : never]-?: NonNullable<unknown> | null;
    };
