/**
 * Finds the parts of a type that cannot be stored or sent. Only what is provably wrong is found: `any`, `unknown` and
 * type parameters always pass, so generic code compiles.
 */

/**
 * `Then` if `Found` has a member, and `Otherwise` if it is `never`.
 *
 * A conditional type would stay unresolved while `Found` depends on a type parameter, and nothing is assignable to it
 * then. An unresolved index stands for its constraint instead, which is `'otherwise'`. The index `never` selects the
 * index signature.
 */
export type IfAny<Found, Then, Otherwise> = {
  readonly [found: number]: Then;
  readonly otherwise: Otherwise;
}[unknown extends (Found extends unknown ? unknown : never) ? never : 'otherwise'];

/** The value of a primitive type, except a symbol. */
export type Scalar = string | number | bigint | boolean | null | undefined;

/** For each number of levels that remain to be searched, the next lower one. The limit ends recursive types. */
export type LevelsBelow = [never, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9];

/** The names of the fields that `Value` declares beside an index signature, where `keyof Value` is only `string`. */
export type HiddenNames<Value> = string extends keyof Value
  ? keyof { [Name in keyof Value as string extends Name ? never : Name]: unknown } & keyof Value
  : never;

/** What a format can hold besides scalars, plain objects, arrays, `Map` and `Set`. */
export interface ValueRules {
  /** The classes that it holds. */
  readonly allowed: unknown;
  /** The subclasses of those that it refuses. */
  readonly refused: unknown;
  /** What it refuses as a key of a `Map` or an element of a `Set`. */
  readonly refusedKeys: unknown;
}

/**
 * The types in `Value` that a format cannot hold: functions, symbols and objects with methods. Ten levels are searched.
 * A symbol passes in a union with `string`, because libraries type names as `PropertyKey`, as in the issues of a schema.
 */
export type Unfit<
  Value,
  Rules extends ValueRules,
  Levels extends number = 10,
  Union = Value,
> = Value extends Scalar
  ? never
  : unknown extends Value
    ? never
    : Value extends Rules['allowed']
      ? Extract<Value, Rules['refused']>
      : Value extends symbol | AnyFunction
        ? Exclude<Value, string extends Union ? symbol : never>
        : Levels extends 0
          ? never
          : UnfitMembers<Value, Rules, LevelsBelow[Levels]>;

type AnyFunction = typeof Function.prototype;

type UnfitMembers<Value, Rules extends ValueRules, Levels extends number> = Value extends readonly unknown[]
  ? { [At in keyof Value]-?: Unfit<Value[At], Rules, Levels> }[number]
  : Value extends ReadonlyMap<infer Key, infer Member>
    ? UnfitKey<Key, Rules, Levels> | Unfit<Member, Rules, Levels>
    : Value extends ReadonlySet<infer Key>
      ? UnfitKey<Key, Rules, Levels>
      :
          | UnfitField<Value, Exclude<keyof Value, symbol>, Rules, Levels>
          | UnfitField<Value, Exclude<HiddenNames<Value>, symbol>, Rules, Levels>;

type UnfitKey<Key, Rules extends ValueRules, Levels extends number, Union = Key> = unknown extends Key
  ? never
  : Key extends Scalar
    ? never
    : Key extends Rules['refusedKeys']
      ? Key
      : Unfit<Key, Rules, Levels, Union>;

/** An object with a method is reported as a whole, which names its class. An optional method may be absent. */
type UnfitField<
  Owner,
  Name extends keyof Owner,
  Rules extends ValueRules,
  Levels extends number,
> = Name extends unknown
  ? NonNullable<Owner[Name]> extends AnyFunction
    ? undefined extends Owner[Name]
      ? never
      : [Owner[Name]] extends [never]
        ? never
        : UnlessSupertype<Owner, Rules>
    : Unfit<Owner[Name], Rules, Levels>
  : never;

/** A value of a type such as `{ toString(): string }` can be a string or a `Date`. */
type UnlessSupertype<Owner, Rules extends ValueRules> = [
  Extract<string | never[] | Rules['allowed'], Owner>,
] extends [never]
  ? Owner
  : never;
