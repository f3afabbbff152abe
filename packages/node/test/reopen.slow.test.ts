import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryNetwork } from '@synod/core/memory';
import { openWalDirectory } from '@synod/storage-wal';
import { describe, expect, it, onTestFinished } from 'vitest';
import { add, Counter } from './counter.js';
import { type EngineLimits, engineNames, engines } from './engines.js';
import { openTestNode } from './open-node.js';

describe.each(engineNames)('a node of %s on the write-ahead log', (name) => {
  it('can be opened again, after it was closed or refused', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-reopen-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const open = async (limits: EngineLimits) =>
      openTestNode({
        id: 'n1',
        storage: await openWalDirectory(directory),
        transport: new MemoryNetwork().transport('n1'),
        machine: new Counter(),
        engine: engines[name](limits),
        tickMs: 2,
        snapshotEntries: 3,
      });
    await expect(open({ electionTicks: 0 })).rejects.toThrow('electionTicks is 0');
    for (let round = 1; round <= 4; round++) {
      const node = await open({ retainedEntries: 0 });
      await node.waitForLeader();
      expect((await node.propose(add(1))).result.total).toBe(round);
      if (round === 3) await expect.poll(() => node.status().engine.snapshot.index).toBeGreaterThan(0);
      await node.stop();
    }
  });
});
