/**
 * `npm run lab -- peers`: the figures for the comparison tables in the READMEs of the packages. Speed is processor time,
 * measured in turns within one run, so that other programs on the machine hardly affect the ratios.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { Subprocess } from '@synod/testing/processes';
import { Command } from 'commander';
import { nanosecondsEach, takeTurns } from '../bench/harness.js';
import { parseSeconds, someOf } from '../flags.js';
import { alignedTable, type Row, times } from '../measuring.js';
import { balancer } from './balancer.js';
import { core, integrity } from './bytes.js';
import { bundle, type Comparison, type Jobs, ownDirectory } from './comparison.js';
import { paxos, raft } from './engines.js';

const comparisons: Readonly<Record<string, Comparison>> = { core, raft, paxos, integrity, balancer };
const names = Object.keys(comparisons);
const rounds = 7;

/** The subcommand `peers`. */
export const command = new Command('peers')
  .description('Compares speed and bundle size with other npm packages, which it installs temporarily.')
  .option('--only <packages>', `comma-separated: ${names.join(', ')}`, someOf(names), names)
  .option('--seconds <n>', 'processor time for each candidate of a job', parseSeconds, 1.5)
  .action(async ({ only, seconds }: { readonly only: readonly string[]; readonly seconds: number }) => {
    for (const [name, comparison] of Object.entries(comparisons))
      if (only.includes(name)) await compare(name, comparison, seconds * 1000);
  });

async function compare(name: string, comparison: Comparison, durationMs: number): Promise<void> {
  const cwd = await mkdtemp(path.join(tmpdir(), 'synod-peers-'));
  const closing = new AbortController();
  try {
    const manifest = path.join(cwd, 'package.json');
    await writeFile(manifest, '{}');
    await new Subprocess(['npm', 'install', '--ignore-scripts', '--no-audit', ...comparison.peers], {
      cwd,
    }).result();
    const speeds = await measure(await comparison.jobs(createRequire(manifest), closing.signal), durationMs);
    const sizes: Row[] = [];
    for (const [module, imported] of comparison.imports) {
      const { gzippedBytes } = await bundle(
        module,
        imported,
        module.startsWith('@synod/') ? ownDirectory : cwd,
      );
      sizes.push({ module, imports: imported, 'kB minified and gzipped': gzippedBytes / 1000 });
    }
    const title = `## @synod/${name} and ${comparison.peers.join(', ')} on Node ${process.versions.node}`;
    process.stdout.write(`${title}\n\n${alignedTable(speeds)}\n\n${alignedTable(sizes)}\n\n`);
  } finally {
    closing.abort();
    await rm(cwd, { recursive: true, force: true });
  }
}

async function measure(jobs: Jobs, durationMs: number): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const [job, byName] of Object.entries(jobs)) {
    const candidates = Object.entries(byName);
    for (const [, warmUp] of candidates) await nanosecondsEach(warmUp, durationMs / 2);
    const results = await takeTurns(candidates, rounds, ([, repeat]) =>
      nanosecondsEach(repeat, durationMs / rounds),
    );
    for (const { candidate, median, ofFirst } of results)
      rows.push({
        job,
        package: candidate[0],
        'ns each': median(Number),
        'time / first': times(ofFirst(Number)),
      });
  }
  return rows;
}
