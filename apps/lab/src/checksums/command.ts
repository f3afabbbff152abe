/**
 * `npm run lab -- checksums`: counts the errors that each checksum detects, and compares its speed with other packages.
 */
import * as os from 'node:os';
import { crc32Backends, crc32cBackends } from '@synod/integrity';
import { Command } from 'commander';
import { oneOf, parseCount } from '../flags.js';
import { missesOfDrawnDamage, missesOfEveryLightError } from './detection.js';
import { missesTable, speedTable } from './report.js';
import { measureSpeed } from './speed.js';

interface Flags {
  readonly only?: string;
  readonly trials: number;
  readonly seed: number;
  readonly rounds: number;
  readonly roundMs: number;
}

const shortBlockBytes = 16;
const blockBytes = 1024;
const sizes = [64, 1024, 65_536, 1_048_576];
const sizesInWords = ['64 B', '1 KiB', '64 KiB', '1 MiB'];

/** The subcommand `checksums`. */
export const command = new Command('checksums')
  .description('Counts the errors that each checksum misses, and compares its speed with other packages.')
  .option('--only <part>', 'detection or speed', oneOf(['detection', 'speed']))
  .option('--trials <count>', 'number of blocks for each kind of random corruption', parseCount, 10_000)
  .option('--seed <number>', 'seed of the blocks and the corruption', parseCount, 1)
  .option('--rounds <count>', 'number of measurements of each function', parseCount, 15)
  .option('--round-ms <ms>', 'duration of each measurement', parseCount, 20)
  .addHelpText('after', '\nExample:\n  $ npm run lab -- checksums --only detection --trials 1000')
  .action(run);

async function run(flags: Flags): Promise<void> {
  if (flags.only !== 'speed') printDetection(flags);
  if (flags.only === undefined) process.stdout.write('\n');
  if (flags.only !== 'detection') await printSpeed(flags);
}

function printDetection({ trials, seed }: Flags): void {
  process.stdout.write(`A block of ${shortBlockBytes} random bytes, every error of up to three bits:\n\n`);
  process.stdout.write(missesTable(missesOfEveryLightError(shortBlockBytes, seed)));
  process.stdout.write(`\nBlocks of ${blockBytes} bytes, random corruption:\n\n`);
  process.stdout.write(missesTable(missesOfDrawnDamage(blockBytes, trials, seed)));
}

async function printSpeed({ rounds, roundMs }: Flags): Promise<void> {
  const cpus = os.cpus();
  process.stdout.write(
    `${new Date().toISOString().slice(0, 10)}, ${cpus.length} x ${cpus[0]?.model.trim()}, Node ${process.versions.node}.\n`,
  );
  process.stdout.write(`\`crc32c\`: ${inWords(crc32cBackends())}. \`crc32\`: ${inWords(crc32Backends())}.\n`);
  for await (const { name, rows } of measureSpeed(sizes, rounds, roundMs))
    process.stdout.write(`\n### ${name}\n\n${speedTable(sizesInWords, rows)}`);
}

function inWords({ inUse }: ReturnType<typeof crc32cBackends>): string {
  return inUse
    .map(({ backend, fromBytes }) => (fromBytes === 0 ? backend : `${backend} from ${fromBytes} bytes`))
    .join(', ');
}
