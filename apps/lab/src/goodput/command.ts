/**
 * `npm run lab -- goodput`: compares the measured goodput under packet loss with the theoretical goodput. With flags,
 * it executes long runs, injects faults or measures speed.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import * as path from 'node:path';
import { Command } from 'commander';
import { parseCount, parseSeeds } from '../flags.js';
import { drawGoodput } from './chart.js';
import { runFaultSeeds } from './fault-run.js';
import { measureGoodput } from './goodput.js';
import { proveDelivery, proveRestarts } from './proof.js';
import { faultRunLine, goodputTable, proofTable } from './report.js';
import { measureSpeed } from './speed.js';

interface Flags {
  readonly blocks: number;
  readonly seed: number;
  readonly out?: string;
  readonly proof?: number;
  readonly restarts?: number;
  readonly faults?: readonly [number, number];
  readonly speed: boolean;
}

/** The subcommand `goodput`. */
export const command = new Command('goodput')
  .description(
    'Measures reliable delivery over lossy links in virtual time. By default compares the goodput of stop-and-wait, go-back-N and selective repeat with theory.',
  )
  .option('--blocks <count>', 'number of blocks for selective repeat at each loss rate', parseCount, 20_000)
  .option('--seed <number>', 'the same seed gives the same results', parseCount, 1)
  .option('--out <folder>', 'also writes the chart as SVG')
  .option(
    '--proof <blocks>',
    'delivers this number of blocks at 1, 5 and 20 % loss, with duplicates, reordering and corruption',
    parseCount,
  )
  .option(
    '--restarts <blocks>',
    'delivers this number of blocks at 20 % loss with three restarts',
    parseCount,
  )
  .option('--faults <A..B>', 'runs random schedules of all faults, one for each seed', parseSeeds)
  .option('--speed', 'measures the speed on this machine, without loss', false)
  .addHelpText(
    'after',
    '\nExamples:\n  $ npm run lab -- goodput --out docs/public\n  $ npm run lab -- goodput --faults 1..1000000',
  )
  .action(run);

async function run(flags: Flags): Promise<void> {
  if (flags.proof !== undefined) print(proofTable(proveDelivery(flags.proof, flags.seed)));
  if (flags.restarts !== undefined) print(proofTable([proveRestarts(flags.restarts, flags.seed)]));
  if (flags.faults !== undefined) runSchedules(...flags.faults);
  if (flags.speed) showSpeed();
  if (flags.proof ?? flags.restarts ?? flags.faults ?? (flags.speed || undefined)) return;
  const points = measureGoodput(flags.blocks, flags.seed);
  print(goodputTable(points));
  if (flags.out === undefined) return;
  await mkdir(flags.out, { recursive: true });
  await writeFile(path.join(flags.out, 'goodput.svg'), drawGoodput(points));
}

function runSchedules(first: number, last: number): void {
  const sum = runFaultSeeds(first, last, (seed) => {
    if (process.stderr.isTTY && seed % 100 === 0) process.stderr.write(`\rseed ${seed}   `);
  });
  if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
  for (const broken of sum.broken) print(`${broken}\n`);
  print(faultRunLine(sum));
  if (sum.broken.length > 0) process.exitCode = 1;
}

function showSpeed(): void {
  print(
    '| block | blocks per CPU second | MB per CPU second | frames sealed and opened per CPU second | ratio |\n|--:|--:|--:|--:|--:|\n',
  );
  for (const blockBytes of [64, 1024, 16_384]) {
    const { blocksPerProcessorSecond, framesPerProcessorSecond } = measureSpeed(
      blockBytes,
      blockBytes > 4096 ? 20_000 : 200_000,
    );
    const cells = [
      `${blockBytes} B`,
      Math.round(blocksPerProcessorSecond).toLocaleString('en'),
      ((blocksPerProcessorSecond * blockBytes) / 1e6).toFixed(0),
      Math.round(framesPerProcessorSecond).toLocaleString('en'),
      (blocksPerProcessorSecond / framesPerProcessorSecond).toFixed(2),
    ];
    print(`| ${cells.join(' | ')} |\n`);
  }
}

function print(text: string): void {
  process.stdout.write(text);
}
