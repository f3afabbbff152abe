/**
 * Repeatedly kills a process that writes to one directory. `SYNOD_WAL_KILLS` sets the number of kills:
 * `SYNOD_WAL_KILLS=1000 pnpm vitest run packages/storage-wal/test/kill`.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Random } from '@synod/core';
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, expect, it } from 'vitest';

const program = fileURLToPath(new URL('./killed-writer.mjs', import.meta.url));
const kills = Number(process.env.SYNOD_WAL_KILLS ?? 20);
const seed = Number(process.env.SYNOD_WAL_SEED ?? 1);

let directory = '';

beforeEach(async () => {
  directory = await temporaryDirectory('killed');
});

afterEach(cleanUp);

/** Starts the writer, kills it `forMs` after it has acknowledged some writes, and returns the lines that it printed. */
async function runWriter(writes: number, forMs: number): Promise<readonly string[]> {
  const writer = new Subprocess([process.execPath, program, directory]);
  await writer.printed(new RegExp(`ready\n(\\d+\n){${writes}}`));
  await sleep(forMs);
  const { signal, stdout, stderr } = await writer.stop();
  expect(signal, `the writer exited by itself: ${stderr}`).toBe('SIGKILL');
  return stdout.slice(0, stdout.lastIndexOf('\n')).split('\n');
}

it(`${kills} kills lose no acknowledged write and produce none that was not submitted`, async () => {
  const random = new Random(seed);
  let acknowledged = 0;
  let writes = 0;
  for (let start = 1; start <= kills; start++) {
    // Some kills come early, so that they can hit the first write. The others wait for writes, however slow the disk is.
    const writesBefore = start % 4 === 0 ? 0 : random.integer(2, 30);
    for (const line of await runWriter(writesBefore, random.integer(0, 60))) {
      const [word = '', ...numbers] = line.split(' ');
      if (word === 'found') {
        const [discarded = 0, last = 0] = numbers.map(Number);
        expect(line, `start ${start}`).toContain('right');
        expect(discarded).toBeLessThanOrEqual(last);
        // At most one write is in progress.
        expect(last, `start ${start}: ${line}`).toBeGreaterThanOrEqual(acknowledged);
        expect(last, `start ${start}: ${line}`).toBeLessThanOrEqual(acknowledged + 1);
        acknowledged = last;
      } else if (word !== 'ready') {
        acknowledged = Number(word);
        writes++;
      }
    }
  }
  expect(writes).toBeGreaterThan(kills);
  console.log(
    `${kills} kills, ${writes} acknowledged writes, ${(await readdir(join(directory, 'wal'))).length} files in the log`,
  );
}, 1_800_000);
