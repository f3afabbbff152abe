/** The help of `synod node` and `synod etcd`, derived from the table of settings. */

import { parseSettings, type SettingName, settingTable, spellSetting } from '@synod/node/internal';
import type { Command } from 'commander';
// biome-ignore lint/correctness/useImportExtensions: it is a JSON file, which a test generates from the table
import descriptions from './descriptions.json' with { type: 'json' };
import { translatedFlags } from './etcd-flags.js';
import { type NodeCommand, settingNames } from './flags.js';

const summaries = {
  node: 'run one node of a cluster',
  etcd: "run one node with etcd's defaults",
};

const examples = {
  node: `Example, the first of three nodes on one machine:
  $ synod node --id n1 --cluster demo --data ./n1 --client-listen 127.0.0.1:8701 \\
      --peers n1=ws://127.0.0.1:8751,n2=ws://127.0.0.1:8752,n3=ws://127.0.0.1:8753

A fourth node, which becomes a voter with "synod member add n4":
  $ synod node --id n4 --join http://127.0.0.1:8701 --data ./n4 --listen 127.0.0.1:8754 --client-listen 127.0.0.1:8704`,
  etcd: `Example:
  $ synod etcd
  $ etcdctl put colour green        (in another terminal)`,
};

const exitCodes = `Exit codes: 2 invalid option, 10 data corrupt, 11 data directory deleted or replaced, 12 disk failed, 13 directory in use,
14 address in use, 15 internal error, 16 data of another version, 17 interrupted recovery,
20 state machine failed, 21 directory of another node, cluster or engine, 1 any other error.`;

/** Adds both commands to the help of the program. main.ts runs them. */
export function addNodeHelp(program: Command): void {
  for (const name of ['node', 'etcd'] as const)
    program
      .command(name)
      .description(summaries[name])
      .configureHelp({ formatHelp: () => `${helpText(name)}\n` });
}

/** Returns the text of `--help`. */
export function helpText(program: NodeCommand): string {
  const variables = `SYNOD_DATA${program === 'etcd' ? ' or ETCD_DATA_DIR' : ''}`;
  const isOfProgram = (name: SettingName) => Number(!Object.hasOwn(settingTable.store, name));
  const flags = [...settingNames]
    .sort((left, right) => isOfProgram(right) - isOfProgram(left))
    .map((name) => {
      const { type, range, etcdSyntax } = settingTable.program[name];
      const value = type === 'boolean' ? '' : ` <${range}>`;
      const own = spellSetting(name, 'node');
      const alias = spellSetting(name, 'etcd');
      const inEtcd =
        alias === own ? '' : `; in etcd ${alias}${etcdSyntax === 'duration' ? ' <DURATION>' : ''}`;
      return `  ${own}${value}${inEtcd}\n${indent(describeSetting(name, program))}`;
    });
  return [
    `Usage: synod ${program} [flags]\n`,
    `Runs one node. synod node and synod etcd take the same flags, with different defaults. Each flag is also a variable:\n${variables} sets --data. To switch a flag off, write --flag=false.\n`,
    ...flags,
    ...Object.entries(translatedFlags).map(([name, description]) => `  --${name}\n${indent(description)}`),
    `\n${examples[program]}\n\n${exitCodes}`,
  ].join('\n');
}

/** Returns the description of a setting, with its default in a program. */
export function describeSetting(name: SettingName, program: NodeCommand): string {
  const value = parseSettings({}, 'program', { program })[name];
  const shown = typeof value === 'object' ? Object.values(value).join() : value;
  return descriptions[name].replaceAll('`', '') + (shown ? ` Default: ${shown}.` : '');
}

function indent(text: string): string {
  return text.replaceAll(/(.{1,110})(?: |$)/g, '      $1\n').trimEnd();
}
