/** Lets a simulation that runs whole applications replace the functions that use the operating system. */

/** Key of the replacements on `globalThis`. With `Symbol.for`, a bundled copy of this package finds them too. */
export const simulatedParts: unique symbol = Symbol.for('synod.simulatedParts');

/** Returns the simulation's replacement for the function `name`, or `undefined` outside a simulated process. */
export function simulated<Part>(name: string): Part | undefined {
  return Reflect.get(globalThis, simulatedParts)?.[name];
}
