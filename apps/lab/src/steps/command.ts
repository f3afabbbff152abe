/** `npm run lab -- steps`: searches for the request to etcd's API that blocks a node for the longest time. */
import { Random } from '@synod/core';
import { Command } from 'commander';
import { countFrom, parseCount } from '../flags.js';
import { type FuzzOptions, fuzzSteps } from './fuzzer.js';

/** The subcommand `steps`. */
export const command = new Command('steps')
  .description(
    'Sends random expensive requests to a node, and prints the longest turn of its event loop for each.',
  )
  .option('--keys <count>', 'keys in the store', parseCount, 2_000_000)
  .option('--leases <count>', 'leases in the store', parseCount, 1_000_000)
  .option('--rounds <count>', 'requests of each kind', parseCount, 4)
  .option('--seed <number>', 'seed of the first choices', countFrom(0), 1)
  .option('--only <pattern>', 'sends only the kinds whose name matches', (text) => new RegExp(text))
  .option('--limit-ms <ms>', 'exits with 1 if a turn takes more CPU time', parseCount, 100)
  .action(async (flags: Omit<FuzzOptions, 'random'> & { seed: number; limitMs: number }) => {
    const random = new Random(flags.seed);
    for await (const { kind, request, status, longestMs } of fuzzSteps({ ...flags, random })) {
      console.log(`${longestMs.toFixed(0).padStart(5)} ms  ${kind}: status ${status}, ${request}`);
      if (longestMs > flags.limitMs) process.exitCode = 1;
    }
  });
