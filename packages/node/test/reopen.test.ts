import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryNetwork } from '@synod/core/memory';
import { openWalDirectory } from '@synod/storage-wal';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openReplicaHost } from '../src/replica/index.js';
import { add, Counter } from './counter.js';
import { engineNames, engines } from './engines.js';

describe.each(engineNames)('a group of %s on the write-ahead log', (name) => {
  it('can be opened again on the same host, after it was closed or refused', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-reopen-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const storage = await openWalDirectory(directory);
    const transport = new MemoryNetwork().transport('n1');
    const host = await openReplicaHost({ id: 'n1', membershipIds: ['n1'], storage, transport, tickMs: 2 });
    expect(() => engines[name].open(host, { electionTicks: 0 })).toThrow('electionTicks is 0');
    for (let round = 1; round <= 4; round++) {
      const { replica } = engines[name].open(host, { retainedEntries: 0 }, new Counter(), {
        snapshotEveryEntries: 3,
      });
      await replica.waitForLeader();
      expect((await replica.propose(add(1))).result.total).toBe(round);
      if (round === 3) await expect.poll(() => replica.status().engine.snapshot.index).toBeGreaterThan(0);
      await replica.close();
    }
    await host.close();
  });
});
