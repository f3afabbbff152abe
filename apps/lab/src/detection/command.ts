/**
 * `npm run lab -- detection`: measures the detection time and the false positives of failure detectors, and compares
 * them with the papers.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import * as path from 'node:path';
import { Command } from 'commander';
import { parseCount } from '../flags.js';
import { drawTradeOff } from './chart.js';
import { fullEffort, smallEffort } from './effort.js';
import { makeReport } from './report.js';

interface Flags {
  readonly small?: boolean;
  readonly seed: number;
  readonly out?: string;
  readonly page?: string;
}

/** The subcommand `detection`. */
export const command = new Command('detection')
  .description(
    'Compares phi-accrual detectors and fixed timeouts with the same heartbeats, and measures SWIM groups with crashes, slow members and lost messages. Prints detection times and false positives.',
  )
  .option('--small', 'runs a small version of all experiments, which the tests use')
  .option('--seed <number>', 'first seed; the same seed gives the same results', parseCount, 1)
  .option('--out <folder>', 'also writes a chart of detection time and false positives, as SVG')
  .option('--page <file>', 'writes the tables to a file instead of printing them')
  .addHelpText('after', '\nExample:\n  $ npm run lab -- detection --out graphs')
  .action(run);

async function run({ small, seed, out, page }: Flags): Promise<void> {
  const progress = (what: string) => {
    if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${what}`);
  };
  const { text, curves } = makeReport(small ? smallEffort : fullEffort, seed, progress);
  if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
  if (page === undefined) process.stdout.write(text);
  else await writeFile(page, text);
  if (out === undefined) return;
  await mkdir(out, { recursive: true });
  const file = path.join(out, 'detection-trade.svg');
  await writeFile(file, drawTradeOff('With jitter, loss and pauses', curves));
  process.stdout.write(`wrote ${file}\n`);
}
