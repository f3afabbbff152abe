/**
 * The only place where this package calls `Math.random`. It seeds one generator for each object that is created without
 * the option `random`. Given that seed and the same calls, the object behaves deterministically.
 */
import { Random } from '@synod/core';
import { parseFunctions } from '@synod/core/toolkit';

/**
 * Returns the caller's generator, or a new one with a seed that differs between processes.
 *
 * @throws InvalidArgumentError when the value is neither `undefined` nor a generator.
 */
export function randomOrDefault(random: Random | undefined): Random {
  if (random === undefined) return new Random(Math.floor(Math.random() * 2 ** 32));
  return parseFunctions(random, 'random', ['float', 'integer', 'uint32']);
}
