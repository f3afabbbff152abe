/**
 * Checks the guarantees of the etcd API on real processes under faults. By default each fault hits the leader once.
 * `SYNOD_FAULT_SECONDS=600` continues for that long, with longer faults of the leader, of any member, or of all.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '@synod/testing/internal/processes';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Member } from '../../src/etcd-cluster.js';
import { grpcClient, jsonClient } from './clients.js';
import { type Fault, type FaultyCluster, startFaultyCluster } from './faulty-cluster.js';
import {
  type Change,
  checkAppliedOnce,
  checkLeases,
  checkLock,
  checkOperations,
  checkWatches,
  counterPrefix,
} from './observations.js';
import { Workload } from './workload.js';

const durationMs = 1000 * Number(process.env.SYNOD_FAULT_SECONDS ?? 0);

it.each(['raft', 'paxos'] as const)(
  'keys, watches, leases and locks are correct under faults with %s',
  { timeout: durationMs + 240_000 },
  async (engine) => {
    const faulty = await startFaultyCluster(engine);
    const clients = faulty.cluster.urls.flatMap((url) => [grpcClient(url), jsonClient(url)]);
    const locks = [...new Set(clients.map(({ lockName }) => lockName))];
    const workload = new Workload(clients);
    onTestFinished(() => workload.close());
    const { history, watches, acknowledged, leases } = workload;
    const [changes = []] = watches;
    const increments = () =>
      locks.map((name) => changes.filter(({ key }) => key === counterPrefix + name).length);

    const faults = await injectFaults(faulty, workload);
    await waitFor('the use of both locks', async () => !increments().includes(0));
    await workload.finish();

    const operations = history.operations();
    const answered = operations.filter(({ returnedAt }) => Number.isFinite(returnedAt));
    if (durationMs > 0)
      console.info(engine, {
        faults,
        operations: operations.length,
        answered: answered.length,
        changes: changes.length,
        leases: leases.size,
        increments: increments(),
        fencedWrites: workload.fencedWrites,
      });
    expect([
      ...checkOperations(operations),
      ...checkWatches(watches, acknowledged),
      ...checkAppliedOnce(changes),
      ...checkLeases(leases),
      ...locks.flatMap((name) => checkLock(name, changes)),
    ]).toEqual([]);
    expect(new Set(answered.map(({ process }) => process)).size).toBe(clients.length);
    expect(leases.size).toBeGreaterThan(0);
  },
);

/** Returns how often each fault was injected. After each, writes must succeed again and no process may have ended. */
async function injectFaults(
  { cluster, faults, fallBehind }: FaultyCluster,
  { acknowledged }: Workload,
): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  const inject = async (name: string, fault: Fault, victims: readonly Member[], ms: number) => {
    const end = await fault(victims);
    await sleep(ms);
    await end();
    const goal = acknowledged.length + ms / 100;
    await waitFor(`writes after ${name}`, async () => acknowledged.length >= goal);
    for (const member of cluster.members) expect(member.process.isRunning, member.process.output).toBe(true);
    counts[name] = (counts[name] ?? 0) + 1;
  };
  const endMs = performance.now() + durationMs;
  for (const [name, fault] of Object.entries(faults))
    await inject(name, fault, [await cluster.leader()], 800);
  for (let round = 0; performance.now() < endMs; round++) {
    const { members } = cluster;
    const anyMember = () => members.slice(randomInt(members.length)).slice(0, 1);
    for (const [name, fault] of Object.entries(faults)) {
      const victims = [members, anyMember(), anyMember()][randomInt(6)] ?? [await cluster.leader()];
      await inject(name, fault, victims, randomInt(100, 4000));
    }
    if (round % 5 === 0) await inject('fallBehind', fallBehind, anyMember(), 1000);
  }
  return counts;
}

describe('the checks detect', () => {
  const changesOf = (...writes: [string, string | null][]): Change[] =>
    writes.map(([key, value], position) => ({ revision: position + 2, key, value }));
  const changes = changesOf(['a', '1'], ['a', '2'], ['a', null]);
  const reported = (...positions: number[]) =>
    checkWatches([positions.flatMap((position) => changes[position] ?? [])], changes);
  const lock = (...writes: [string, string | null][]) =>
    checkLock('m', changesOf(['m/a', ''], ['m/b', ''], ...writes));
  const staleRead = [
    {
      process: 1,
      input: { type: 'put', key: 'a', value: '1' },
      output: undefined,
      calledAt: 0,
      returnedAt: 1,
    },
    { process: 2, input: { type: 'get', key: 'a' }, output: null, calledAt: 2, returnedAt: 3 },
  ] as const;

  it.each([
    ['a stale read', checkOperations(staleRead), 'not linearizable'],
    ['a skipped event', reported(0, 2), 'out of sequence'],
    ['a repeated event', reported(0, 1, 2, 2), 'out of sequence'],
    ['swapped events', reported(1, 0, 2), 'out of sequence'],
    ['a watch that stops', reported(0, 1), 'lacks an acknowledged write'],
    ['different events', checkWatches([changes, changesOf(['a', '9'])], []), 'differs'],
    ['a repeated write', checkAppliedOnce(changesOf(['a', '1'], ['a', '1'])), 'applied twice'],
    ['an early expiry', checkLeases(new Map([['a', { promisedUntilMs: 9, expiredAtMs: 8 }]])), '1 ms early'],
    ['a missing expiry', checkLeases(new Map([['a', { promisedUntilMs: 9 }]])), 'never expired'],
    ['a second holder', lock(['counter/m', '1 3']), 'token 3 wrote while 2 held'],
    ['an overwritten lock', lock(['m/a', '']), 'acquired twice'],
    ['a write of a former holder', lock(['m/a', null], ['counter/m', '1 2']), 'token 2 wrote while 3 held'],
    ['a lost increment', lock(['counter/m', '1 2'], ['m/a', null], ['counter/m', '1 3']), 'from 1 to 1'],
  ])('%s', (_name, violations, expected) => {
    expect(violations.join()).toContain(expected);
  });
});
