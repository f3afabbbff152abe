/** Validates the limits of a server or a client. */
import { type Optional, parseInteger, parseKnown, timerDelayMsMax } from '@synod/core/toolkit';
import { type LinkLimits, messageBytesMin } from './link-handshake.js';

/**
 * Fills in the defaults. Every limit is an integer from 1 to 2^31 - 1.
 *
 * @throws InvalidArgumentError that names the first invalid or unknown limit.
 */
export function parseLinkLimits<Limits extends LinkLimits>(
  given: Optional<Limits>,
  defaults: Limits,
): Limits {
  const names = Object.keys(defaults) as (keyof Limits & string)[];
  parseKnown(given, 'limits', names);
  const limits = { ...defaults };
  const parse = (name: keyof Limits & string, least: number) =>
    Object.assign(limits, {
      [name]: parseInteger(given[name] ?? defaults[name], `limits.${name}`, least, timerDelayMsMax),
    });
  for (const name of names) parse(name, 1);
  parse('messageBytesMax', messageBytesMin);
  parse('callBytesMax', limits.messageBytesMax);
  return limits;
}
