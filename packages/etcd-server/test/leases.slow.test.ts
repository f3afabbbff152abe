/** Leases in real time, through a change of the leader and a stall. */
import { eventually } from '@synod/testing/internal/processes';
import { expect, test } from 'vitest';
import { followerOf, jsonClient, started } from './support/clients.js';

const key = btoa('key');
const fast = { electionTimeoutMs: 200 };

test.each(['raft', 'paxos'] as const)(
  'with %s, a new leader gives a lease its full TTL, and then expires it',
  async (engine) => {
    const etcd = await started({ nodes: 3, engine, ...fast });
    const call = jsonClient(await followerOf(etcd));
    const { ID } = await call('lease/grant', { TTL: 2 });
    await call('kv/put', { key, lease: ID });
    const stoppedMs = performance.now();
    await (await etcd.leader()).stop();
    const messages = await call.stream('watch', { create_request: { key, start_revision: 3 } });
    await eventually(() => expect(messages[1]).toMatchObject({ events: [{ type: 'DELETE' }] }));
    expect(performance.now() - stoppedMs).toBeGreaterThan(2000 + fast.electionTimeoutMs);
    expect(await call('lease/keepalive', { ID })).not.toHaveProperty('result.TTL');
  },
);

test('a lease outlives a stall of its server, and then expires', async () => {
  const call = jsonClient(await started({ ...fast }));
  await call('lease/grant', { ID: 1, TTL: 2 });
  await call('lease/keepalive', { ID: 1 });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2400);
  expect(await call('lease/keepalive', { ID: 1 })).toHaveProperty('result.TTL', '2');
  await eventually(async () => expect(await call('lease/timetolive', { ID: 1 })).toHaveProperty('TTL', '-1'));
});
