/** The functions and values of the platform that give different results on different nodes, or in a replay. */
import childProcess from 'node:child_process';
import crypto from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import timers from 'node:timers';

/** Properties of one object that a handler must not use. */
export interface Source {
  readonly owner: object;
  /** What comes before the name of a property in a message. */
  readonly prefix: string;
  readonly names: readonly string[];
  /** Completes the sentence "a handler used X, which". */
  readonly problem: string;
  /** Returns whether a call is a mistake. */
  readonly when: (args: readonly unknown[], self: unknown) => boolean;
}

/** The mistakes by type, each with its remedy. */
export const problems = {
  clock: "differs between the nodes: use now from the context, the handler's third argument",
  random: 'differs between the nodes: use random() or index from the context, or pass the value as input',
  zone: 'depends on the time zone of the node: use the UTC methods of Date, Date.UTC(), or a time that ends with Z',
  locale: 'depends on the locale or time zone of the node: format values when you read them, and sort with <',
  machine: 'differs between the nodes: pass the value as input, or keep it in the state',
  later: 'runs code after the handler has returned: use after() from the context',
  effect: 'would run on every node and again after a restart: do it before the call, or after node.watch',
} as const;

const dateParts = ['FullYear', 'Month', 'Date', 'Hours', 'Minutes', 'Seconds'];
const timerNames = ['setTimeout', 'setInterval', 'setImmediate'];

/** Returns all sources. Names that this version of Node.js lacks are ignored. */
export function platformSources(): readonly Source[] {
  const { clock, random, machine, later, effect } = problems;
  const temporal: object = Reflect.get(globalThis, 'Temporal')?.Now ?? {};
  return [
    source(Date, 'Date.', clock, ['now']),
    source(performance, 'performance.', clock, ['now', 'timeOrigin', 'mark']),
    source(process.hrtime, 'process.hrtime.', clock, ['bigint']),
    source(process, 'process.', clock, ['hrtime', 'uptime']),
    source(temporal, 'Temporal.Now.', clock, Object.getOwnPropertyNames(temporal)),
    source(Math, 'Math.', random, ['random']),
    source(crypto, 'crypto.', random, namesOf(crypto, /^(random|generate)/)),
    source(crypto.webcrypto, 'crypto.', random, ['getRandomValues', 'randomUUID']),
    source(process, 'process.', machine, [
      'pid',
      'platform',
      'arch',
      'version',
      'versions',
      'argv',
      'execPath',
    ]),
    source(process, 'process.', machine, ['cwd', 'getuid', 'memoryUsage', 'cpuUsage', 'resourceUsage']),
    source(os, 'os.', machine, namesOf(os, /^(?!constants)/)),
    source(
      path,
      'path.',
      machine,
      ['resolve'],
      (parts) => !parts.some((part) => path.isAbsolute(String(part))),
    ),
    source(globalThis, '', machine, ['navigator']),
    source(WeakRef.prototype, 'WeakRef.', machine, ['deref']),
    source(globalThis, '', later, [...timerNames, 'queueMicrotask']),
    source(timers, '', later, timerNames),
    source(process, 'process.', later, ['nextTick']),
    source(globalThis, '', effect, ['fetch']),
    source(fs, 'fs.', effect, namesOf(fs, /Sync$|File$/)),
    source(childProcess, '', effect, namesOf(childProcess, /^(exec|spawn|fork)/)),
    ...timeZoneSources(),
    ...localeSources(),
  ];
}

function timeZoneSources(): readonly Source[] {
  const { clock, zone } = problems;
  const local = dateParts.flatMap((part) => [`get${part}`, `set${part}`]);
  const texts = ['toString', 'toDateString', 'toTimeString'];
  return [
    source(Date.prototype, 'Date.', zone, [...local, ...texts, 'getDay', 'getYear', 'getTimezoneOffset']),
    source(Date, 'Date.', zone, ['parse'], ([text]) => isLocalTime(text)),
    source(globalThis, 'new ', clock, ['Date'], (args) => args.length === 0),
    source(globalThis, 'new ', zone, ['Date'], (args) => args.length > 1 || isLocalTime(args[0])),
  ];
}

/** Returns whether a value is a valid time without a time zone. An ISO date without a time is in UTC. */
function isLocalTime(value: unknown): boolean {
  const text = Array.isArray(value) ? String(value) : value;
  if (typeof text !== 'string' || Number.isNaN(Date.parse(text))) return false;
  return !/^\d{4}(-\d\d){0,2}$|\dZ$|GMT|UTC|:\d\d(\.\d+)? ?[+-]\d\d:?\d\d$/i.test(text);
}

function localeSources(): readonly Source[] {
  const { locale } = problems;
  // An unknown locale, such as 'default', selects that of the node.
  const lacksLocale = ([locales]: readonly unknown[]) =>
    Intl.NumberFormat.supportedLocalesOf(locales as string).length === 0;
  const lacksZone = (args: readonly unknown[]) => lacksLocale(args) || Object(args[1]).timeZone === undefined;
  const types = Object.getOwnPropertyNames(Intl).filter((name) => /^(?!Locale)[A-Z]/.test(name));
  return [
    source(Date.prototype, 'Date.', locale, namesOf(Date.prototype, /^toLocale/), lacksZone),
    source(Number.prototype, 'Number.', locale, ['toLocaleString'], lacksLocale),
    source(BigInt.prototype, 'BigInt.', locale, ['toLocaleString'], lacksLocale),
    source(String.prototype, 'String.', locale, ['toLocaleLowerCase', 'toLocaleUpperCase'], lacksLocale),
    source(String.prototype, 'String.', locale, ['localeCompare'], (args) => lacksLocale(args.slice(1))),
    ...types.map((type) =>
      source(Intl, 'Intl.', locale, [type], type === 'DateTimeFormat' ? lacksZone : lacksLocale),
    ),
  ];
}

function source(
  owner: object,
  prefix: string,
  problem: string,
  names: readonly string[],
  when: Source['when'] = () => true,
): Source {
  return { owner, prefix, problem, names, when };
}

function namesOf(owner: object, pattern: RegExp): readonly string[] {
  return Object.getOwnPropertyNames(owner).filter((name) => pattern.test(name));
}
