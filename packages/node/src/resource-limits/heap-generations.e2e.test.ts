/** `heapLimit` equals the limit that V8 applies to the old generation, however the heap was sized. */
import { writeFile } from 'node:fs/promises';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';

afterAll(cleanUp);
const directory = await temporaryDirectory('heap');
const program = join(directory, 'program.mjs');
const configuration = join(directory, 'node.json');
const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity) / 2 ** 20;
const percentage = ((100 * 150.5) / memory).toFixed(5);
await writeFile(
  configuration,
  JSON.stringify({ nodeOptions: { 'max-old-space-size-percentage': percentage } }),
);
// A large `--min-semi-space-size` makes V8 begin with the largest semi-space, whose size can then be read.
await writeFile(
  program,
  `import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
  import { isMainThread, Worker } from 'node:worker_threads';
  const { resourceLimits, lateOptions } = isMainThread ? JSON.parse(process.argv[2]) : {};
  if (lateOptions !== undefined) process.env.NODE_OPTIONS = lateOptions;
  if (resourceLimits) new Worker(new URL(import.meta.url), { resourceLimits, env: {}, execArgv: [] });
  else {
    const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    const semiSpace = Math.round((space.space_used_size + space.space_available_size) / 2 ** 20);
    const real = getHeapStatistics().heap_size_limit / 2 ** 20 - 3 * semiSpace;
    const { heapLimit } = await import('${new URL('../../../core/dist/toolkit.js', import.meta.url)}');
    console.log(JSON.stringify({ real, found: heapLimit() / 2 ** 20 }));
  }`,
);
const resourceLimits = { maxOldGenerationSizeMb: 100, maxYoungGenerationSizeMb: 40 };

it.each<{ flags?: string; options?: string; lateOptions?: string; resourceLimits?: object; after?: string }>([
  {},
  { flags: '--max-semi-space-size=100' },
  { flags: '--max_old_space_size=300 --max-old-space-size=100', options: '--max-old-space-size=200' },
  { flags: `--max-old-space-size-percentage ${percentage}`, options: '--max-old-space-size=4096' },
  { flags: `--config-file=${configuration} --max-old-space-size=100` },
  { options: '"--max_semi_space_size=5" --max-heap-size=200' },
  { flags: '--max-heap-size=140' },
  { flags: '--max-heap-size=300 --max-old-space-size=100' },
  { flags: '--optimize-for-size' },
  { lateOptions: '--max-old-space-size=100 --max-semi-space-size=8192' },
  { resourceLimits },
  { resourceLimits, flags: '--max-heap-size=300' },
  { resourceLimits, flags: '--max-old-space-size=300', options: '--max-semi-space-size=64' },
  { resourceLimits, flags: '--max-semi-space-size=128', after: '--max-semi-space-size=1' },
  { resourceLimits, after: '--max-old-space-size=145' },
  { resourceLimits, flags: '--title heap --max-semi-space-size=128' },
])('%j', async ({ flags, options = '', after = '', ...rest }) => {
  const command = [
    process.execPath,
    '--min-semi-space-size=128',
    ...(flags?.split(' ') ?? []),
    program,
    JSON.stringify(rest),
    after,
  ];
  const { real, found } = JSON.parse(
    await new Subprocess(command, { env: { NODE_OPTIONS: options } }).result(),
  );
  expect(found).toBe(real);
});
