/**
 * Argument checks by type and range, for callers without TypeScript: `null` is not accepted as 0, nor "5" as a number.
 */
import { InvalidArgumentError } from '@synod/core';

/** Maximum delay of a timer in milliseconds. Runtimes replace a greater delay by 1 ms. */
export const delayMsMost = 2 ** 31 - 1;

/** Returns whether a value is a finite number within a range, both ends included. */
export function isNumber(value: unknown, least: number, most = Number.MAX_VALUE): value is number {
  return typeof value === 'number' && value >= least && value <= most;
}

/** Formats a value for an error message. Text is quoted, to distinguish "2" from 2; NaN stays NaN. */
export function show(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  return typeof value === 'object' && value !== null ? Object.prototype.toString.call(value) : String(value);
}

/** @throws InvalidArgumentError unless the value is finite and above 0. */
export function checkTime(name: string, value: unknown): void {
  if (!isNumber(value, Number.MIN_VALUE))
    throw new InvalidArgumentError(`${name} is ${show(value)}: it must be a number above 0`);
}

/** @throws InvalidArgumentError unless the value is above 0 and can be the delay of a timer. */
export function checkDelay(name: string, value: unknown): void {
  if (!isNumber(value, Number.MIN_VALUE, delayMsMost))
    throw new InvalidArgumentError(
      `${name} is ${show(value)}: it must be a number above 0 and up to ${delayMsMost}`,
    );
}

/** @throws InvalidArgumentError unless the value is from 0 to 1. */
export function checkShare(name: string, value: unknown): void {
  if (!isNumber(value, 0, 1))
    throw new InvalidArgumentError(`${name} is ${show(value)}: it must be a number from 0 to 1`);
}

/** @throws InvalidArgumentError unless the value is a positive integer. */
export function checkCount(name: string, value: unknown): void {
  if (!Number.isSafeInteger(value) || !isNumber(value, 1))
    throw new InvalidArgumentError(`${name} is ${show(value)}: it must be a whole number from 1`);
}

/**
 * @throws InvalidArgumentError unless the value is `true` or `false`. Other values would be silently coerced.
 */
export function checkBoolean(name: string, value: unknown): void {
  if (typeof value !== 'boolean')
    throw new InvalidArgumentError(`${name} is ${show(value)}: it must be true or false`);
}

/** @throws InvalidArgumentError unless the value is one of the choices. */
export function checkChoice(name: string, value: unknown, choices: readonly string[]): void {
  if (choices.some((choice) => choice === value)) return;
  const allowed = choices.map((choice) => `"${choice}"`).join(' or ');
  throw new InvalidArgumentError(`${name} is ${show(value)}: it must be ${allowed}`);
}

/** @throws InvalidArgumentError unless the value is an object that has these methods. */
export function checkMethods(name: string, value: unknown, methods: readonly string[]): void {
  if (
    typeof value === 'object' &&
    value !== null &&
    methods.every((method) => typeof Reflect.get(value, method) === 'function')
  )
    return;
  throw new InvalidArgumentError(
    `${name} is ${show(value)}: it must be an object with ${methods.map((method) => `${method}()`).join(' and ')}`,
  );
}

/** @throws InvalidArgumentError unless the value is a random source. */
export function checkRandom(value: unknown): void {
  checkMethods('random', value, ['float', 'integer', 'uint32']);
}
