/** `npm run lab -- elections`: repeats figure 16 of the Raft paper with our engine. */
import { mkdir, writeFile } from 'node:fs/promises';
import * as path from 'node:path';
import { Command } from 'commander';
import { parseCount } from '../flags.js';
import { drawChart } from './chart.js';
import { type Downtime, measureDowntime, tableOf } from './downtime.js';
import { nameOf, rangesOfLength, rangesOfSpread, type TimeoutRange } from './timeout-range.js';

interface Flags {
  readonly trials: number;
  readonly seed: number;
  readonly out?: string;
}

const giveUpMs = 10_000;

/** The subcommand `elections`. */
export const command = new Command('elections')
  .description(
    'Repeats figure 16 of the Raft paper (§9.3): crashes the leader of five servers many times for each range of election timeouts, and prints the time without a leader.',
  )
  .option('--trials <count>', 'number of crashes for each range', parseCount, 1000)
  .option('--seed <number>', 'first seed; the same seed gives the same results', parseCount, 1)
  .option('--out <folder>', 'also writes both charts as SVG')
  .addHelpText('after', '\nExample:\n  $ npm run lab -- elections --trials 100 --out graphs')
  .action(run);

async function run(flags: Flags): Promise<void> {
  for (const preVote of [false, true]) {
    const measure = (range: TimeoutRange) => {
      if (process.stderr.isTTY)
        process.stderr.write(`\r${flags.trials} crashes with timeouts of ${nameOf(range)}   `);
      return measureDowntime(range, { ...flags, preVote, giveUpMs });
    };
    const bySpread = rangesOfSpread.map(measure);
    const byLength = rangesOfLength.map(measure);
    if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
    const title = preVote ? 'With pre-vote (default)' : 'Without pre-vote, as in the paper';
    process.stdout.write(`## ${title}\n\n${tableOf([...bySpread, ...byLength], giveUpMs)}\n`);
    if (flags.out !== undefined)
      await drawBoth(flags.out, preVote ? 'pre-vote' : 'paper', bySpread, byLength);
  }
}

async function drawBoth(
  folder: string,
  name: string,
  bySpread: readonly Downtime[],
  byLength: readonly Downtime[],
): Promise<void> {
  await mkdir(folder, { recursive: true });
  const draw = async (file: string, svg: string) => {
    await writeFile(path.join(folder, file), svg);
    process.stdout.write(`wrote ${path.join(folder, file)}\n`);
  };
  const wide = { fromMs: 100, toMs: giveUpMs };
  await draw(`elections-${name}-spread.svg`, drawChart('Effect of randomness', bySpread, wide));
  const narrow = { fromMs: 10, toMs: 1000 };
  await draw(`elections-${name}-length.svg`, drawChart('Effect of the length of timeouts', byLength, narrow));
}
