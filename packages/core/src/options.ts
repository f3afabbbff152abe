/** Helpers for the rule that an option which is `undefined` means the same as one that is missing. */

/** Options that may all be left out. Unlike `Partial`, it also accepts `undefined` for each. */
export type Optional<Options> = { [Name in keyof Options]?: Options[Name] | undefined };

/** Options with all defaults filled in. Unlike `Required`, it also removes `undefined` from their types. */
export type Resolved<Options> = { [Name in keyof Options]-?: Exclude<Options[Name], undefined> };

/** Returns a copy without the properties that are `undefined`, so that it can be spread over defaults. */
export function withoutUndefined<Options extends object>(options: Options): Partial<Resolved<Options>> {
  const entries = Object.entries(options).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Partial<Resolved<Options>>;
}
