/**
 * Compares one of our packages with its peers: the best competing npm packages. The results go into the tables in the
 * READMEs. Speed is measured in processor time, so that other programs on the machine hardly affect the ratios.
 */
import { mkdtemp, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { Subprocess } from '@synod/testing/internal/processes';
import { build } from 'esbuild';
import { type Row, times } from '../../measuring.js';
import { type BenchOptions, nanosecondsEach, selectedRows, takeTurns } from '../harness.js';

/** What to compare for one package. */
export interface Comparison {
  /** The peers, as `name@version`. They are installed into a temporary directory, without running their scripts. */
  readonly peers: readonly string[];
  /** The imports whose bundle size is measured. Each is a module and a comma-separated list of its exports. */
  readonly imports: readonly (readonly [module: string, names: string, platform?: 'browser'])[];
  /**
   * Prepares the jobs.
   *
   * @param closed - Aborted after the last job has been measured. Use it to close sockets.
   */
  jobs(loadPeer: NodeJS.Require, closed: AbortSignal): Jobs | Promise<Jobs>;
}

/** Maps each job (a task to measure) to its implementations, by name. Times are reported relative to the first one. */
export type Jobs = Readonly<Record<string, Readonly<Record<string, Repeat>>>>;

/** Does a job `count` times. */
export type Repeat = (count: number) => unknown;

const rounds = 7;

/** Installs the peers, and returns a table of speeds and a table of bundle sizes. */
export async function compare(comparison: Comparison, options: BenchOptions): Promise<Row[][]> {
  const cwd = await installPeers(comparison.peers, options);
  const sizes = await measureBundles(comparison.imports, cwd);
  const closing = new AbortController();
  try {
    const jobs = await comparison.jobs(createRequire(path.join(cwd, 'package.json')), closing.signal);
    const selected = Object.fromEntries(selectedRows(jobs, options));
    return [await measureJobs(selected, options.durationMs), sizes];
  } finally {
    closing.abort();
  }
}

/** Installs packages into a new directory, without running their scripts, and returns the directory. */
export async function installPeers(peers: readonly string[], options: BenchOptions): Promise<string> {
  const cwd = await mkdtemp(path.join(options.directory, 'peers-'));
  await writeFile(path.join(cwd, 'package.json'), '{}');
  await new Subprocess(['npm', 'install', '--ignore-scripts', '--no-audit', ...peers], { cwd }).result();
  return cwd;
}

/** Returns a table of the bundle size of each import. `cwd` is the directory of the installed peers. */
export async function measureBundles(all: Comparison['imports'], cwd: string): Promise<Row[]> {
  const sizes: Row[] = [];
  for (const [module, imports, platform = 'node'] of all) {
    const text = await bundle(module, imports, platform, module.startsWith('@synod/') ? undefined : cwd);
    sizes.push({ module, imports, 'kB minified and gzipped': gzipSync(text).length / 1000 });
  }
  return sizes;
}

/** Returns a table of the processor time of each job and candidate. `durationMs` is the time for one job. */
export async function measureJobs(jobs: Jobs, durationMs: number): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [job, byName] of Object.entries(jobs)) {
    const candidates = Object.entries(byName);
    const eachMs = durationMs / candidates.length;
    for (const [, warmUp] of candidates) await nanosecondsEach(warmUp, eachMs / 2);
    const results = await takeTurns(candidates, rounds, ([, repeat]) =>
      nanosecondsEach(repeat, eachMs / rounds),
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

/** Creates a {@link Repeat} from a function that does the job once. */
export function repeating(once: () => unknown): Repeat {
  return (count) => {
    for (let done = 0; done < count; done++) once();
  };
}

/**
 * Bundles and minifies some exports of a module with all that they need, except Node's modules and native code.
 *
 * @param resolveDir - Directory from which the module is resolved. Default: that of this program.
 */
async function bundle(
  module: string,
  names: string,
  platform: 'node' | 'browser',
  resolveDir = fileURLToPath(new URL('.', import.meta.url)),
): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents: `export { ${names} } from '${module}';`, resolveDir },
    bundle: true,
    minify: true,
    format: 'esm',
    platform,
    external: ['*.node'],
    write: false,
    logLevel: 'error',
  });
  return outputFiles.map((file) => file.text).join('');
}
