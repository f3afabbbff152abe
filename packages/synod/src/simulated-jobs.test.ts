import type { Client } from '@synod/etcd-client';
import { expect, it } from 'vitest';
import { SimulatedJobs } from './simulated-jobs.js';

it('a copy of a run of a sped-up schedule has its properties, and the time of the real occurrence', async () => {
  const startMs = Date.UTC(2030, 0, 1, 12);
  const run = { token: 5, signal: new AbortController().signal, scheduledAt: new Date(startMs + 2000) };
  const granting = {
    schedule: (_name: string, _expression: string, work: (given: object) => unknown) => work(run),
  } as unknown as Client;
  const client = new SimulatedJobs(startMs).watch(granting);
  const copies: object[] = [];
  await client.schedule('report', '@daily', (given) => copies.push({ ...given }));
  expect(copies).toEqual([{ ...run, scheduledAt: new Date(Date.UTC(2030, 0, 2)) }]);
});
