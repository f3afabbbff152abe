/** The few places where a simulation of applications replaces the operating system. */

/** Registered globally, so that a simulation also reaches a bundled copy of this package. */
export const simulatedParts: unique symbol = Symbol.for('synod.simulatedParts');

/** Returns what a simulation uses in place of a function. Outside of a simulated process, returns `undefined`. */
export function simulated<Part>(name: string): Part | undefined {
  return Reflect.get(globalThis, simulatedParts)?.[name];
}
