/**
 * Three real processes under load, with the default timing. With `--long`, the rolling restart has 20 rounds. On a
 * quiet machine, `SYNOD_FAILOVER_MS=150` kills five leaders and limits the median time until the next answer.
 */
import { temporaryDirectory } from '@synod/testing/processes';
import { expect, it, onTestFinished } from 'vitest';
import { ProcessCluster } from './support/process-cluster.js';

const rounds = process.env.SYNOD_LONG === undefined ? 1 : 20;
const failoverMsMax = Number(process.env.SYNOD_FAILOVER_MS ?? Number.POSITIVE_INFINITY);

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

  const times: number[] = [];
  while (times.length < (Number.isFinite(failoverMsMax) ? 5 : 1)) times.push(await failOver(cluster));
  times.sort((left, right) => left - right);
  console.log('milliseconds from kill -9 to the next answer:', times);
  expect(times[Math.floor(times.length / 2)]).toBeLessThanOrEqual(failoverMsMax);
});

async function leaderOf(cluster: ProcessCluster): Promise<string> {
  return String(await cluster.request('n1', 'leader'));
}

/** Kills the leader and starts it again. Returns the milliseconds until a new command was answered. */
async function failOver(cluster: ProcessCluster): Promise<number> {
  const leader = await leaderOf(cluster);
  const others = cluster.ids.filter((id) => id !== leader);
  const campaigns = async () =>
    (await Promise.all(others.map((id) => cluster.request(id, 'campaigns')))).flat();
  await campaigns();
  const killedMs = Number(process.hrtime.bigint()) / 1e6;
  await cluster.stop(leader, 'kill');
  const answeredMs = Number(await cluster.request(others[0] ?? '', 'answeredAt'));
  // Unlike the time, the reason does not depend on the load of the machine.
  expect(await campaigns()).toContainEqual(expect.not.stringContaining('timeout'));
  cluster.start(leader);
  await cluster.progress();
  return Math.round(answeredMs - killedMs);
}
