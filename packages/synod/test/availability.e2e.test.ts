/**
 * Three real processes under load, with the default timing. With `--long`, the rolling restart has 20 rounds.
 * failover.test.ts of lab limits the time of a failover, in virtual time.
 */
import { temporaryDirectory } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from './support/process-cluster.js';

const rounds = process.env.SYNOD_LONG === undefined ? 1 : 20;

it('a blocked leader stays, a killed one is replaced at once, and no call fails in a rolling restart', {
  timeout: 120_000 + 30_000 * rounds,
}, async () => {
  const cluster = new ProcessCluster(await temporaryDirectory('availability'), 'raft');
  onTestFinished(() => cluster.close());
  cluster.version = 2;
  await cluster.found();
  await cluster.progress();

  const leader = await leaderOf(cluster);
  for (const ms of [600, 1200]) {
    await cluster.request(leader, `block ${ms}`);
    await cluster.progress();
    expect(await leaderOf(cluster)).toBe(leader);
  }

  for (let round = 0; round < rounds; round++)
    for (const id of cluster.ids) {
      await cluster.stop(id, 'close');
      cluster.start(id);
      await cluster.progress();
    }
  expect(
    [...cluster.calls.values()].filter(
      ({ kind, outcome }) => kind === 'increment' && outcome?.code !== undefined,
    ),
  ).toEqual([]);

  await failOver(cluster);
});

async function leaderOf(cluster: ProcessCluster): Promise<string> {
  return String(await cluster.request('n1', 'leader'));
}

/** Kills the leader, waits for the answer to a new command, and starts the old leader again. */
async function failOver(cluster: ProcessCluster): Promise<void> {
  const leader = await leaderOf(cluster);
  const others = cluster.ids.filter((id) => id !== leader);
  const campaigns = async () =>
    (await Promise.all(others.map((id) => cluster.request(id, 'campaigns')))).flat();
  await campaigns();
  await cluster.stop(leader, 'kill');
  await cluster.request(others[0] ?? '', 'answeredAt');
  // Unlike the time, the reason does not depend on the load of the machine.
  expect(await campaigns()).toContainEqual(expect.not.stringContaining('timeout'));
  cluster.start(leader);
  await cluster.progress();
}
