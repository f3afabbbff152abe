/** Reads etcd's flags from the command line (in the syntax of Go's package `flag`), the environment, or a YAML file. */
import { readFile } from 'node:fs/promises';
import { InvalidArgumentError } from '@synod/core';
import { parseInteger } from '@synod/core/toolkit';
import { closest } from 'fastest-levenshtein';
import { describeError } from '../exit-codes.js';
import {
  betaGate,
  type FlagName,
  featureGates,
  flagAliases,
  supportedFlags,
  unsupportedFlags,
} from './flag-table.js';

/** Whether a flag is boolean, for every known flag. */
const isBooleanFlag: ReadonlyMap<string, boolean> = new Map([
  ...Object.entries(supportedFlags).map(([name, [value]]) => [name, typeof value === 'boolean'] as const),
  ...unsupportedFlags.flatMap(({ values = [], booleans = [] }) =>
    [...values, ...booleans].map((name) => [name, booleans.includes(name)] as const),
  ),
]);

/** Maps each section of the configuration file to the prefix that turns its keys into flag names. */
const sections = new Map([
  ['client-transport-security', ''],
  ['peer-transport-security', 'peer-'],
  ['socket-options', 'socket-'],
  ['discovery-config', 'discovery-'],
]);

const unitsMs: Readonly<Record<string, number>> = { ns: 1e-6, us: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 3.6e6 };

/** Values of the flags. Each accessor throws an InvalidArgumentError that names the flag if its value is invalid. */
export class EtcdFlags {
  readonly #values: ReadonlyMap<string, string>;
  /** Warnings about settings that have no effect. */
  readonly notes: string[];

  /**
   * @param values - The values that were given, by flag.
   * @param notes - Warnings that were collected while the flags were read.
   */
  constructor(values: ReadonlyMap<string, string>, notes: string[]) {
    this.#values = values;
    this.notes = notes;
  }

  /** Returns the value, or the default if it is absent or empty. */
  text(name: FlagName): string {
    return this.#values.get(name) || String(supportedFlags[name][0]);
  }

  /** Returns whether a flag is set. A boolean flag is set if it is true, and any other flag if it is not empty. */
  has(name: FlagName): boolean {
    return isEnabled(name, this.text(name));
  }

  /** Returns the items of a list separated by commas. */
  list(name: FlagName): readonly string[] {
    return this.text(name)
      .split(',')
      .map((item) => item.trim())
      .filter((item) => item !== '');
  }

  /** Returns an integer from `min` to `max`. */
  integer(name: FlagName, min: number, max?: number): number {
    const text = this.text(name);
    return parseInteger(Number.isNaN(Number(text)) ? text : Number(text), `--${name}`, min, max);
  }

  /** Returns a duration in milliseconds. */
  durationMs(name: FlagName): number {
    return parseDurationMs(this.text(name), `--${name}`);
  }

  /** Returns one of the allowed values. */
  choice<const Value extends string>(name: FlagName, allowed: readonly Value[]): Value {
    const value = allowed.find((each) => each === this.text(name));
    if (value !== undefined) return value;
    throw new InvalidArgumentError(
      `--${name} is "${this.text(name)}": it must be one of ${allowed.join(', ')}`,
    );
  }
}

/**
 * Reads the flags. The command line has precedence over the environment; a configuration file replaces both.
 *
 * @param args - The command line, without the command.
 * @throws InvalidArgumentError for an unknown flag, and for an unsupported one that must not be ignored.
 */
export async function readEtcdFlags(
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
): Promise<EtcdFlags> {
  const notes: string[] = [];
  const values = new Map([...readEnvironment(environment, notes), ...readArguments(args)]);
  const file = values.get('config-file');
  if (file) {
    for (const name of values.keys()) {
      if (['config-file', 'engine', 'reported-version', 'help', 'version'].includes(name)) continue;
      notes.push(`--${name} has no effect: only ${file} is read`);
      values.delete(name);
    }
    for (const [name, value] of await readConfiguration(file, notes)) values.set(name, value);
  }
  for (const [name, value] of readGates(values.get('feature-gates') ?? '')) values.set(name, value);
  for (const { reason, areRefused, allowed, values: others = [], booleans = [] } of unsupportedFlags) {
    for (const name of [...others, ...booleans]) {
      const value = values.get(name);
      if (!value) continue;
      if (!areRefused) notes.push(`--${name} has no effect: ${reason}`);
      else if (isEnabled(name, value) && value !== allowed)
        throw new InvalidArgumentError(`--${name} is not supported: ${reason}`);
    }
  }
  return new EtcdFlags(values, notes);
}

function* readEnvironment(environment: NodeJS.ProcessEnv, notes: string[]): Generator<[string, string]> {
  if (environment.SYNOD_ENGINE) yield ['engine', environment.SYNOD_ENGINE];
  for (const [variable, value] of Object.entries(environment)) {
    // Installation scripts set ETCD_VERSION to a version number.
    if (!value || !/^ETCD_(?!VERSION$|UNSUPPORTED_ARCH$)/.test(variable)) continue;
    const name = canonical(variable.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-'));
    if (isBooleanFlag.has(name)) yield [name, value];
    else notes.push(`the variable ${variable} is unknown; ${nearest(name)}`);
  }
}

function* readArguments(args: readonly string[]): Generator<[string, string]> {
  const rest = args.at(-1) === '--' ? args.slice(0, -1) : [...args];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, given, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (given === undefined) {
      const remedy = ['gateway', 'grpc-proxy'].includes(word)
        ? "etcd's proxies are not included; run them with the etcd program"
        : 'write --flag VALUE, or --flag=false for a boolean flag';
      throw new InvalidArgumentError(`'${word}' is not a valid flag: ${remedy}`);
    }
    const name = canonical(given);
    if (!isBooleanFlag.has(name))
      throw new InvalidArgumentError(`flag provided but not defined: -${given}; ${nearest(name)}`);
    const value = attached ?? (isBooleanFlag.get(name) ? 'true' : rest.shift());
    if (value === undefined) throw new InvalidArgumentError(`flag needs an argument: -${name}`);
    yield [name, value];
  }
}

async function readConfiguration(file: string, notes: string[]): Promise<ReadonlyMap<string, string>> {
  const { parse } = await import('yaml');
  let document: unknown;
  try {
    document = parse(await readFile(file, 'utf8'), { intAsBigInt: true });
  } catch (error) {
    throw new InvalidArgumentError(`--config-file cannot be read: ${describeError(error)}`);
  }
  const values = new Map<string, string>();
  for (const [key, value] of settingsIn(document, file)) {
    const prefix = sections.get(key);
    const name = canonical(key);
    if (prefix === undefined) {
      // In the configuration file, a duration can be an integer number of nanoseconds, as in Go.
      const isNanoseconds = typeof value === 'bigint' && /-(check-time|notify-interval)$/.test(name);
      if (isBooleanFlag.has(name)) values.set(name, `${String(value)}${isNanoseconds ? 'ns' : ''}`);
      else notes.push(`${key} in ${file} is unknown; ${nearest(name)}`);
      continue;
    }
    for (const [inner, setting] of settingsIn(value, key)) {
      const flag = [canonical(prefix + inner), `${prefix || 'client-'}cert-${inner}`].find((each) =>
        isBooleanFlag.has(each),
      );
      if (flag === undefined)
        throw new InvalidArgumentError(`${key}.${inner} in ${file} is unknown; ${nearest(prefix + inner)}`);
      values.set(flag, String(setting));
    }
  }
  return values;
}

/** Returns the flags that a list of feature gates sets. A gate that is named has precedence over `AllAlpha` or `AllBeta`. */
function* readGates(list: string): Generator<[string, string]> {
  const given = new Map<string, string>();
  for (const item of list.split(',').filter((each) => each.trim() !== '')) {
    const [gate = '', value = ''] = item.split('=').map((part) => part.trim());
    const known = [...featureGates.keys(), 'AllAlpha', 'AllBeta'];
    if (!known.includes(gate) || !/^(1|t|true|0|f|false)$/i.test(value))
      throw new InvalidArgumentError(
        `--feature-gates contains "${item}": write NAME=true or NAME=false, with one of ${known.join(', ')}`,
      );
    given.set(gate, value);
  }
  for (const [gate, flag] of featureGates) {
    const value = given.get(gate) ?? given.get(gate === betaGate ? 'AllBeta' : 'AllAlpha');
    if (value !== undefined) yield [flag, value];
  }
}

function settingsIn(mapping: unknown, subject: string): readonly [string, unknown][] {
  if (typeof mapping !== 'object' || Array.isArray(mapping))
    throw new InvalidArgumentError(`--config-file: ${subject} must consist of lines such as "name: value"`);
  return Object.entries(mapping ?? {}).filter(([, value]) => value !== null);
}

function canonical(name: string): string {
  // etcd 3.6 has dropped this prefix from most flags, and accepts both forms.
  const stable = name.replace(/^experimental-/, '');
  return flagAliases.get(stable) ?? stable;
}

function nearest(name: string): string {
  return `the most similar flag is --${closest(name, [...isBooleanFlag.keys()])}`;
}

function isEnabled(name: string, value: string): boolean {
  if (!isBooleanFlag.get(name)) return value !== '';
  if (/^(1|t|true|yes|on)$/i.test(value)) return true;
  if (/^(0|f|false|no|off)$/i.test(value)) return false;
  throw new InvalidArgumentError(`--${name} is "${value}": it must be true or false`);
}

/**
 * Parses a duration in Go's syntax, such as `1h30m`, to milliseconds, rounded up.
 *
 * @param subject - Name of the value, for the error.
 * @throws InvalidArgumentError when it has another format.
 */
export function parseDurationMs(text: string, subject: string): number {
  const parts = [...text.matchAll(/(\d*\.?\d+)(ns|us|ms|s|m|h)/g)];
  if (text !== '0' && (text === '' || parts.map(([part]) => part).join('') !== text))
    throw new InvalidArgumentError(
      `${subject} is "${text}": it must be a duration such as 500ms, 10s or 1h30m`,
    );
  return Math.ceil(
    parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (unitsMs[unit] ?? 0), 0),
  );
}
