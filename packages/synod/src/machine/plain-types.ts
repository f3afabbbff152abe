/** Refuses at compile time the types that `copyPlain` would refuse at run time. */
import type { IfAny, Unfit } from '@synod/core/toolkit';

/**
 * The types in `Value` that are not plain data, each with the place where it is used.
 *
 * @typeParam Place - Such as `the state`, for the compiler's message.
 */
export type NotPlain<
  Place,
  Value,
  // Of all byte arrays, only a Buffer has `readUInt8`.
  Found = Unfit<Value, { allowed: Date | Uint8Array; refused: { readUInt8: unknown }; refusedKeys: object }>,
> = Found extends unknown ? [Place, Found] : never;

/**
 * The type of `this` for a function that takes only plain data. If {@link NotPlain} has found something, no call
 * compiles, and the compiler's message shows what was found. A check of `this` leaves the inference of the arguments alone.
 */
export type PlainDataOnly<Found> = IfAny<
  Found,
  { [Each in Extract<Found, [string, unknown]> as `${Each[0]} must be plain data, but has`]: Each[1] },
  unknown
>;
