/** Options that several commands share: the settings of nodes, certificates and tokens. */

import type { ClientPortSecurity } from '@synod/etcd-server/internal/http';
import { type SettingName, settingTable, spellSetting } from '@synod/node/internal';
import { type Command, Option } from 'commander';
import { type FlagValues, formatFlags, readFlags, variableOf } from './flags.js';
import { describeSetting } from './help.js';
import { findTlsFlag, readClientPortSecurity } from './port-security.js';

/** The settings that protect a client port. */
export const clientPortFlags = ['cert', 'key', 'clientCa', 'tokenFile', 'insecureAllowAnyClient'] as const;

/** Adds settings of `synod node` to another command. The help leaves out those that concern only the store. */
export function addSettingFlags(command: Command, names: readonly SettingName[]): Command {
  for (const name of names) {
    const isOfStore = Object.hasOwn(settingTable.store, name) && !Object.hasOwn(settingTable.node, name);
    command.addOption(settingOption(name).hideHelp(isOfStore));
  }
  return command;
}

/** Returns the option for one setting of `synod node`. */
export function settingOption(name: SettingName, description = describeSetting(name, 'node')): Option {
  const { type, range } = settingTable.program[name];
  const value =
    type === 'boolean' ? '[boolean]' : `<${/^[A-Z]+$/.test(range) ? range.toLowerCase() : 'value'}>`;
  const option = new Option(`${spellSetting(name, 'node')} ${value}`, description);
  // An empty environment variable counts as unset, as it does in `synod node`.
  return process.env[variableOf(name)] === '' ? option : option.env(variableOf(name));
}

/** Returns the TLS and token settings of a gateway's port, by the same rules as for a node. */
export async function readGatewaySecurity(values: FlagValues, host: string): Promise<ClientPortSecurity> {
  const flags = await readFlags('node', formatFlags(values, clientPortFlags));
  const scheme = findTlsFlag(flags, 'client') === undefined ? 'http' : 'https';
  return await readClientPortSecurity(flags, [{ host, port: 0, schemes: [scheme] }]);
}
