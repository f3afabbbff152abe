/** Argument checks that several classes of this package need, beyond those of `@synod/core`. */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, timerDelayMsMax } from '@synod/core/toolkit';

/** Returns whether a value is a finite number within a range, both ends included. */
export function isNumber(value: unknown, least: number, most = Number.MAX_VALUE): value is number {
  return typeof value === 'number' && value >= least && value <= most;
}

/** @throws InvalidArgumentError unless the value is finite and above 0. */
export function checkTime(name: string, value: unknown): number {
  if (isNumber(value, Number.MIN_VALUE)) return value;
  throw new InvalidArgumentError(`${name} is ${describeValue(value)}: it must be a number above 0`);
}

/** @throws InvalidArgumentError unless the value is above 0 and can be the delay of a timer. */
export function checkDelay(name: string, value: unknown): number {
  if (isNumber(value, Number.MIN_VALUE, timerDelayMsMax)) return value;
  throw new InvalidArgumentError(
    `${name} is ${describeValue(value)}: it must be a number above 0 and up to ${timerDelayMsMax}`,
  );
}
