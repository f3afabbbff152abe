/** Parsers of flags that several subcommands share. */
import { InvalidArgumentError } from 'commander';

/** Creates a parser for integers. */
export function countFrom(least: number): (text: string) => number {
  return (text) => {
    const count = Number(text);
    if (Number.isSafeInteger(count) && count >= least) return count;
    throw new InvalidArgumentError(`It must be an integer, ${least} or greater.`);
  };
}

/** Parses a positive integer. */
export const parseCount = countFrom(1);

/** Parses a duration in seconds. */
export function parseSeconds(text: string): number {
  const seconds = Number(text);
  if (seconds > 0) return seconds;
  throw new InvalidArgumentError('It must be a number of seconds above 0.');
}

/**
 * Creates a parser for a comma-separated list.
 *
 * @param parts - The allowed items. The parser returns the selected items in this order.
 */
export function someOf<Part extends string>(parts: readonly Part[]): (text: string) => readonly Part[] {
  return (text) => {
    const wanted = text.split(',');
    const known = parts.filter((part) => wanted.includes(part));
    if (known.length !== wanted.length) throw new InvalidArgumentError(`Choose from: ${parts.join(', ')}.`);
    return known;
  };
}

/** Creates a parser that accepts one of the given names. */
export function oneOf<Name extends string>(names: readonly Name[]): (text: string) => Name {
  return (text) => {
    const name = names.find((each) => each === text);
    if (name !== undefined) return name;
    throw new InvalidArgumentError(`It must be ${names.join(' or ')}.`);
  };
}

/** Parses a range of seeds such as `1..1000`. */
export function parseSeeds(text: string): readonly [number, number] {
  const match = /^(\d+)(?:\.\.(\d+))?$/.exec(text);
  const first = Number(match?.[1]);
  const last = Number(match?.[2] ?? match?.[1]);
  if (Number.isSafeInteger(first) && Number.isSafeInteger(last) && first <= last) return [first, last];
  throw new InvalidArgumentError('It must be a seed, or a range such as 1..1000.');
}
