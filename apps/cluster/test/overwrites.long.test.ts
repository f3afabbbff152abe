/**
 * Checks that memory, disk usage and restart time depend on the size of the data, not on the number of writes: one key is
 * overwritten many times. With `SYNOD_OVERWRITES=5000` there are 5000 writes, and the test also prints the measurements and
 * checks the restart time.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { cleanUp, waitFor } from '@synod/testing/internal/processes';
import { describe, expect, it } from 'vitest';
import { ClusterProcess } from './cluster-process.js';

const measured = process.env.SYNOD_OVERWRITES;
const writes = Number(measured ?? 200);
const writers = 8;
const value = Buffer.alloc(1_000_000, 'x');
const megabyte = 1_000_000;

/** Maximum number of entries of 1 MB in a log: since the last snapshot, retained before it, and in progress. */
const logEntriesMax = 150;

async function overwrite(cluster: ClusterProcess): Promise<void> {
  let left = writes;
  const write = async () => {
    while (left > 0) {
      left--;
      // Writes with unknown outcome are retried, because on a busy machine the leader may change.
      await waitFor('a write', () => cluster.put('key', value).catch(() => undefined), 120_000);
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
}

async function bytesIn(folder: string): Promise<number> {
  let bytes = 0;
  for (const entry of await fs.readdir(folder, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    // A segment may be removed after the directory was listed.
    const found = await fs.stat(path.join(entry.parentPath, entry.name)).catch(() => undefined);
    bytes += found?.size ?? 0;
  }
  return bytes;
}

/** Returns the peak memory usage of a process, or 0 if the platform does not provide it. */
async function peakBytes(pid: number): Promise<number> {
  const status = await fs.readFile(`/proc/${pid}/status`, 'utf8').catch(() => '');
  return Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) * 1024;
}

describe.each(['raft', 'paxos'])('a key of 1 MB that is overwritten, on %s', (engine) => {
  it('needs no more memory and disk space than the maximum size of the log', async () => {
    const cluster = await ClusterProcess.start({ args: ['--engine', engine] });
    try {
      await overwrite(cluster);
      const ids = ['n1', 'n2', 'n3'];
      for (const id of ids) {
        await waitFor(`a short log of ${id}`, async () => {
          const { engine: log } = await cluster.status(id);
          return log !== undefined && log.lastIndex - log.firstIndex < logEntriesMax;
        });
      }
      const peaks = await Promise.all((await cluster.pids()).map(peakBytes));
      const disks = await Promise.all(ids.map((id) => bytesIn(path.join(cluster.data, id))));
      expect(Math.max(...peaks)).toBeLessThan(400 * megabyte);
      expect(Math.max(...disks)).toBeLessThan(500 * megabyte);
      for (const id of ids) await cluster.kill(id);
      const startedMs = performance.now();
      await Promise.all(ids.map((id) => cluster.restartOnly(id)));
      const read = () => cluster.get('key').catch(() => undefined);
      expect((await waitFor('the value after a restart', read, 60_000)).length).toBe(value.length);
      const restartMs = Math.round(performance.now() - startedMs);
      if (measured === undefined) return;
      const inMegabytes = (bytes: readonly number[]) =>
        bytes.map((each) => Math.round(each / megabyte)).join(', ');
      console.log(
        `${engine}, ${writes} writes: memory ${inMegabytes(peaks)} MB, disk ${inMegabytes(disks)} MB, restart ${restartMs} ms`,
      );
      expect(restartMs).toBeLessThan(5000);
    } finally {
      await cleanUp();
    }
  }, 3_600_000);
});
