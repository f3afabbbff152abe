/** `npm run lab -- figures`: writes the results of the benchmark into the guide "Benchmarks". */
import { readFile, writeFile } from 'node:fs/promises';
import * as path from 'node:path';
import { describeThrown, parseChoice } from '@synod/core/toolkit';
import { Command } from 'commander';
import { pageParts } from './page-parts.js';
import type { Run } from './run.js';

/** The path is relative to `dist`. */
const pageFile = path.join(import.meta.dirname, '../../../docs/guide/benchmarks.md');
const generatedParts = /(?<=^<!-- generated (\S+) -->\n)[\s\S]*?(?=^<!-- end generated -->$)/gm;

/** The subcommand `figures`. */
export const command: Command = new Command('figures')
  .description('Replaces the tables of docs/guide/benchmarks.md. "npm run format" then renews their copies.')
  .argument('<file>', 'the output of "npm run bench -- --json"')
  .argument('[repeats...]', 'the output of further runs, which have repeated parts that failed')
  .option(
    '--tables <names...>',
    'replaces only the tables with these names in their markers, such as web-views',
  )
  .action((file: string, repeats: readonly string[], { tables }: { tables?: readonly string[] }) =>
    writePage(file, repeats, tables).catch((error: unknown) => command.error(describeThrown(error))),
  );

async function writePage(
  file: string,
  repeats: readonly string[],
  tables?: readonly string[],
): Promise<void> {
  const read = async (name: string): Promise<Run> => JSON.parse(await readFile(name, 'utf8'));
  let run = await read(file);
  for (const name of repeats) {
    const repeat = await read(name);
    if (repeat.machine !== run.machine || repeat.seconds !== run.seconds)
      throw new Error(`${name} must have the same machine and --seconds as ${file}`);
    run = { ...run, ...repeat, peers: [...new Set([...run.peers, ...repeat.peers])] };
  }

  const parts = pageParts(run);
  for (const name of tables ?? []) parseChoice(name, 'the table', Object.keys(parts));
  const page = (await readFile(pageFile, 'utf8')).replace(generatedParts, (old, name: string) => {
    if (tables?.includes(name) === false) return old;
    if (parts[name] === undefined) throw new Error(`the page has the unknown part ${name}`);
    return `\n${parts[name]()}\n\n`;
  });
  await writeFile(pageFile, page);
  process.stdout.write(`Wrote ${pageFile}. Now run "npm run format".\n`);
}
