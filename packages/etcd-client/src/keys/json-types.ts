/** The types of values that are stored as JSON without a schema. A write calls `toJSON`, and no read undoes that. */
import type { HiddenNames, IfAny, LevelsBelow, Scalar } from '@synod/core/toolkit';

/** An object that is stored as the result of its own conversion. */
export interface HasToJson<Json> {
  /** Returns what is stored. */
  toJSON(...key: never): Json;
}

/** The types in `Value` that have a method `toJSON`, such as `Date` and those of `Temporal`. Ten levels are searched. */
export type WithToJson<Value, Levels extends number = 10> = Value extends Scalar
  ? never
  : unknown extends Value
    ? never
    : Value extends HasToJson<unknown>
      ? Value
      : Levels extends 0
        ? never
        : Value extends readonly unknown[]
          ? { [At in keyof Value]-?: WithToJson<Value[At], LevelsBelow[Levels]> }[number]
          :
              | FieldsWithToJson<Value, keyof Value, LevelsBelow[Levels]>
              | FieldsWithToJson<Value, HiddenNames<Value>, LevelsBelow[Levels]>;

/** Applies {@link WithToJson} to each of the named fields. */
export type FieldsWithToJson<Value, Name extends keyof Value, Levels extends number> = Name extends unknown
  ? WithToJson<Value[Name], Levels>
  : never;

/**
 * The type of a `Value` that was stored as JSON: each part with a method `toJSON` has become the result of that method.
 * So `StoredJson<{ due: Date }>` is `{ due: string }`.
 *
 * @typeParam Kept - `unknown` lets each part also have its original type, as in a write.
 */
export type StoredJson<Value, Kept = never> = {
  // As a field, this type is computed only if it is selected.
  converted:
    | (Value & Kept)
    | (Value extends HasToJson<infer Json> ? StoredJsonParts<Json, Kept> : StoredJsonParts<Value, Kept>);
  same: Value;
}[IfAny<WithToJson<Value>, 'converted', 'same'>];

/** Applies {@link StoredJson} to the fields or elements of a value. */
export type StoredJsonParts<Value, Kept> = unknown extends Value
  ? Value
  : Value extends Scalar
    ? Value
    : // Unlike a mapped array, an array type may contain itself.
      Value extends readonly (infer Element)[]
      ? Element[] extends Value
        ? Value extends unknown[]
          ? StoredJson<Element, Kept>[]
          : readonly StoredJson<Element, Kept>[]
        : { [At in keyof Value]: StoredJson<Value[At], Kept> }
      : { [Name in keyof Value]: StoredJson<Value[Name], Kept> };
