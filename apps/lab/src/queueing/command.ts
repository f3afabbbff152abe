/** `npm run lab -- queueing`: creates the tables and charts of the guide on load balancing. */
import { mkdir, writeFile } from 'node:fs/promises';
import * as path from 'node:path';
import { Command } from 'commander';
import { parseCount, someOf } from '../flags.js';
import { contestants } from './contestants.js';
import { ballsTable, hashTable } from './known-tables.js';
import { chartOf, tableOf } from './report.js';
import { type Scenario, scenarios } from './scenarios.js';
import { figuresOf, runTrial } from './trial.js';

interface Flags {
  readonly requests: number;
  readonly seed: number;
  readonly only?: readonly string[];
  readonly out?: string;
}

const parts = [...scenarios.map(({ name }) => name), 'balls', 'hashing'];

/** The subcommand `queueing`. */
export const command = new Command('queueing')
  .description('Simulates the same requests with every load balancing strategy, and prints their latencies.')
  .option('--requests <count>', 'number of measured requests in each trial', parseCount, 200_000)
  .option('--seed <number>', 'the same seed gives the same results', parseCount, 1)
  .option('--only <parts>', `comma-separated: ${parts.join(', ')}`, someOf(parts))
  .option('--out <folder>', 'also writes tables to its subfolder generated/ and charts to public/')
  .addHelpText('after', '\nExample:\n  $ npm run lab -- queueing --only antagonists --requests 50000')
  .action(run);

async function run({ requests, seed, only = parts, out }: Flags): Promise<void> {
  for (const scenario of scenarios) {
    if (!only.includes(scenario.name)) continue;
    const all = contestants
      .filter((each) => each.only === undefined || each.only === scenario.name)
      .map((each) => {
        if (process.stderr.isTTY) process.stderr.write(`\r${scenario.name}: ${each.name}\u001b[K`);
        return figuresOf(runTrial(scenario, each, { requests, seed }));
      });
    if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
    const table = `${madeOf(scenario, requests)}\n\n${tableOf(scenario, all)}`;
    process.stdout.write(`## ${scenario.title}\n\n${table}\n`);
    if (out !== undefined) {
      await put(out, `generated/balancing-${scenario.name}.md`, table);
      await put(out, `public/balancing-${scenario.name}.svg`, chartOf(scenario, all));
    }
  }
  await known('balls', 'Balls into bins', () => ballsTable([1000, 10_000, 100_000], 9));
  await known('hashing', 'Hashing', () => hashTable(20_000));

  async function known(name: string, title: string, create: () => string): Promise<void> {
    if (!only.includes(name)) return;
    const table = create();
    process.stdout.write(`## ${title}\n\n${table}\n`);
    if (out !== undefined) await put(out, `generated/balancing-${name}.md`, table);
  }
}

function madeOf({ made }: Scenario, requests: number): string {
  return `${made} Each strategy handles ${requests.toLocaleString('en-US')} requests.`;
}

async function put(out: string, name: string, content: string): Promise<void> {
  const file = path.join(out, name);
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, content);
}
