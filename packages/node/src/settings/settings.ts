/**
 * Types, validation and flag names of the settings. They are derived from one table, whose rows are in node-settings.ts,
 * store-settings.ts and program-settings.ts. So are the environment variables, the keys of the configuration file, the
 * help, the reference, and the names of settings in error messages.
 *
 * The comment of a row is its description everywhere: editors show it on the option, and a test copies it into the help
 * and the reference. That test also compares the default in the comment with the real one. A default may depend only on earlier rows.
 */
import { InvalidArgumentError } from '@synod/core';
import { parseKnown, parseObject } from '@synod/core/toolkit';
import { nodeSettings } from './node-settings.js';
import { programSettings } from './program-settings.js';
import type { BaseSettings, Program, Setting } from './setting.js';
import { storeSettings } from './store-settings.js';

/** Maps each setting in `Rows`, a part of the table, to the type of its value. */
export type SettingValues<Rows> = {
  readonly [Name in keyof Rows]: Rows[Name] extends Record<'parse', (...given: never) => infer Value>
    ? Value
    : never;
};

/** The settings of every node. The guide "Settings" has their ranges and defaults. */
export interface NodeSettings extends SettingValues<typeof nodeSettings> {}

/** The settings of a node with the key-value store. The guide "Settings" has their ranges and defaults. */
export interface StoreSettings extends NodeSettings, SettingValues<typeof storeSettings> {}

/** The settings of `synod node` and `synod etcd`. */
export interface ProgramSettings extends StoreSettings, SettingValues<typeof programSettings> {}

/** Settings as a caller gives them: each one is optional. */
export type SettingOptions<Settings> = { readonly [Name in keyof Settings]?: Settings[Name] | undefined };

/** Name of a setting. */
export type SettingName = keyof ProgramSettings;

/** The settings, grouped by where they apply. Each scope includes the settings of the previous one. */
export interface SettingScopes {
  /** Every node. */
  readonly node: NodeSettings;
  /** A node with the key-value store. */
  readonly store: StoreSettings;
  /** The program `synod`. */
  readonly program: ProgramSettings;
}

/** Describes the caller that passes the settings, which determines the defaults and the names in errors. */
export interface SettingsCaller {
  /** The program whose defaults and spellings apply. Default: the general defaults, and the names of options. */
  readonly program?: Program;
  /** Names of the caller's options that are not settings. */
  readonly others?: readonly string[];
  /** Returns the name of a setting in an error. Default: {@link spellSetting}. */
  readonly spell?: (name: SettingName) => string;
}

/** The rows of each scope, by name. */
export const settingTable: {
  readonly [Scope in keyof SettingScopes]: Readonly<Record<keyof SettingScopes[Scope], Setting>>;
} = {
  node: nodeSettings,
  store: { ...nodeSettings, ...storeSettings },
  program: { ...nodeSettings, ...storeSettings, ...programSettings },
};

/**
 * Checks the settings among a caller's options, and fills in the defaults.
 *
 * @returns Only the settings.
 * @throws InvalidArgumentError for an unknown name or a wrong value.
 */
export function parseSettings<Scope extends keyof SettingScopes>(
  options: SettingOptions<SettingScopes[Scope]>,
  scope: Scope,
  { program, others = [], spell = (name) => spellSetting(name, program) }: SettingsCaller = {},
): SettingScopes[Scope] {
  const rows = Object.entries<Setting>(settingTable[scope]);
  checkNames(options, others, Object.keys(settingTable[scope]));
  const values: Record<string, unknown> = {};
  for (const [name, row] of rows) {
    const value: unknown = Reflect.get(options, name);
    if (value !== undefined) values[name] = row.parse(value, spell(name as SettingName));
  }
  const given = { ...values };
  for (const [name, row] of rows) {
    const fallback = (program && row.defaults?.[program]) ?? row.default;
    values[name] ??=
      typeof fallback === 'function' ? fallback({ given, ...values } as BaseSettings) : fallback;
  }
  const settings = values as unknown as SettingScopes[Scope];
  checkCombinations(settings, spell);
  return settings;
}

/**
 * Throws an InvalidArgumentError if a setting is switched on but has no effect: either none of the settings in its
 * `needs` is set, or the setting in its `excludes` is set.
 *
 * @returns Warnings. In `synod etcd`, etcd's own flags cause a warning instead of the error, because etcd accepts them.
 */
export function checkEffects(
  given: { readonly [Name in SettingName]?: unknown },
  { program, spell = spellSetting }: SettingsCaller = {},
): string[] {
  const isOn = (name = '') => Boolean(Reflect.get(given, name));
  return Object.entries<Setting>(settingTable.program).flatMap(([name, { needs, excludes, etcd }]) => {
    if (!isOn(name) || (!isOn(excludes) && (needs?.some(isOn) ?? true))) return [];
    const [own, ...others] = [name, needs ?? excludes].flat().map((each) => spell(each as SettingName));
    const problem = `${own} has no effect ${needs ? 'without' : 'with'} ${others.join(' or ')}`;
    if (program === 'etcd' && etcd !== undefined) return [problem];
    throw new InvalidArgumentError(`${problem}: change one of them`);
  });
}

/** Returns only the settings that belong to `scope`, for example the node's settings out of `StoreSettings`. */
export function pickSettings<Scope extends keyof SettingScopes>(
  settings: SettingScopes[Scope],
  scope: Scope,
): SettingScopes[Scope] {
  const entries = Object.entries(settings).filter(([name]) => Object.hasOwn(settingTable[scope], name));
  return Object.fromEntries(entries) as unknown as SettingScopes[Scope];
}

/** Returns a setting as the users of a program write it: `heartbeatMs`, `--heartbeat-ms` or `--heartbeat-interval`. */
export function spellSetting(name: SettingName, program: Program = 'library'): string {
  const { option = name, flag = kebabCase(name), etcd } = settingTable.program[name];
  if (program === 'library') return option;
  return `--${program === 'etcd' && typeof etcd === 'string' ? etcd : flag}`;
}

/** Turns the name of an option into that of a flag, without the dashes. */
export function kebabCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, '-$&').toLowerCase();
}

function checkNames(options: object, others: readonly string[], settings: readonly string[]): void {
  const known = [...others, ...settings];
  for (const [name, value] of Object.entries(parseObject(options, 'options'))) {
    if (known.includes(name)) continue;
    if (name === 'directory')
      throw new InvalidArgumentError(
        '"directory" in options is not known: for a node with a directory, use openSystemNode instead of openNode, ' +
          'embed instead of startEtcd, or open instead of openCluster',
      );
    const nested = Object.keys(typeof value === 'object' ? (value ?? {}) : {}).find((key) =>
      settings.includes(key),
    );
    const aliased = settings.find(
      (each) => spellSetting(each as SettingName, 'etcd') === `--${kebabCase(name)}`,
    );
    const advice = nested ? `write ${nested} directly in the options` : aliased && `did you mean ${aliased}?`;
    if (advice) throw new InvalidArgumentError(`"${name}" in options is not known: ${advice}`);
  }
  parseKnown(options, 'options', known);
}

function checkCombinations(
  settings: NodeSettings & Partial<StoreSettings>,
  spell: (name: SettingName) => string,
): void {
  const { electionTimeoutMs, heartbeatMs, autoCompactionMs, autoCompactionRevisions } = settings;
  if (electionTimeoutMs < 3 * heartbeatMs)
    throw new InvalidArgumentError(
      `${spell('electionTimeoutMs')} is ${electionTimeoutMs}: it must be at least 3 times ${spell('heartbeatMs')}, which is ${heartbeatMs}`,
    );
  if (autoCompactionMs && autoCompactionRevisions)
    throw new InvalidArgumentError(
      `${spell('autoCompactionMs')} and ${spell('autoCompactionRevisions')} are both set: use one of them`,
    );
}
