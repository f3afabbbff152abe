import type { Client } from '@synod/etcd-client';
import { expect, it } from 'vitest';
import type { Process } from './host.js';
import { runApplications, type Stage } from './run-applications.js';

/** Runs code in one simulated process, without a store or faults, and returns the finding. */
async function findingOf(work: (process: Process, stage: Stage) => unknown) {
  const script = { seed: 1, product: 'store', nodes: 1, clients: 0, ttlMs: 2000, faults: [] } as const;
  const createApplication = (stage: Stage) => async (process: Process) => {
    await work(process, stage);
    await process.stopping;
  };
  const { finding } = await runApplications(script, { engine: 'raft', createApplication });
  return finding;
}

it('lets a run of a schedule take the lock of the same name', async () => {
  const { signal } = new AbortController();
  const grantAfterPause = async (token: number, work: (granted: object) => unknown) => {
    await new Promise((resolve) => setTimeout(resolve, 200));
    await work({ token, signal });
  };
  const granting = {
    schedule: (_name: string, _expression: string, work: () => unknown) => grantAfterPause(5, work),
    withLock: (_name: string, work: () => unknown) => grantAfterPause(6, work),
  } as unknown as Client;
  const finding = await findingOf((process, { holders }) => {
    const client = holders.watch(process, granting);
    return client.schedule('report', '@daily', () => client.withLock('report', () => {}));
  });
  expect(finding).toBeUndefined();
});
