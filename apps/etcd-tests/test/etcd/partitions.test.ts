/** Five real nodes in partitioned and slow networks. The simulations of partial connectivity check the recovery times. */
import { eventually } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { EtcdCluster, type Member, nodeIds, type ServerKind } from '../../src/etcd-cluster.js';
import { postJson } from './clients.js';
import { ProxiedNetwork } from './proxied-network.js';

const ids = nodeIds(5);

it('raft: the majority accepts writes while the leader is in a minority', async () => {
  const { cluster, network, leader, follower, others } = await start('raft');
  await put(leader, 'before');
  network.separate([leader.name, ...others.slice(0, 1)], [follower.name, ...others.slice(1)]);
  await eventually(() => put(follower, 'during'));
  network.heal();
  await expectEverywhere(cluster, ['before', 'during']);
});

it('paxos: the only node that reaches a majority accepts writes, although it missed earlier ones', async () => {
  const { cluster, network, leader, follower, others } = await start('paxos');
  network.cut(leader.name, follower.name);
  await eventually(() => put(leader, 'before'));
  network.separate([leader.name], ids);
  network.separate(others, others);
  await eventually(() => put(follower, 'during'));
  network.heal();
  await expectEverywhere(cluster, ['before', 'during']);
});

// commit-latency.test.ts checks in virtual time that it takes no more than one round trip.
it('a write in a slow network is not acknowledged before the followers can have answered', async () => {
  const delayMs = 40;
  const { leader } = await start('raft', delayMs);
  for (let write = 0; write < 20; write++) {
    const beganMs = performance.now();
    await eventually(() => put(leader, 'slow'));
    expect(performance.now() - beganMs).toBeGreaterThan(2 * delayMs - 1);
  }
});

/** Starts a cluster, and returns its leader, one follower, and the names of the three other nodes. */
async function start(kind: ServerKind, delayMs = 0) {
  const network = await ProxiedNetwork.open(ids, delayMs);
  onTestFinished(() => network.close());
  const cluster = await EtcdCluster.start(kind, {
    size: ids.length,
    prepare: async (place) => network.route(place),
  });
  onTestFinished(() => cluster.stop());
  const leader = await cluster.leader();
  const [follower, ...others] = cluster.members.filter((member) => member !== leader);
  if (follower === undefined) throw new Error('the cluster has no follower');
  return { cluster, network, leader, follower, others: others.map(({ name }) => name) };
}

function put({ clientUrl }: Member, key: string): Promise<unknown> {
  return postJson(clientUrl, 'kv/put', { key: Buffer.from(key), value: Buffer.from(key) }, 1000);
}

/** Checks that all nodes serve linearizable reads again, and that no acknowledged write was lost. */
async function expectEverywhere({ urls }: EtcdCluster, keys: readonly string[]): Promise<void> {
  for (const url of urls) {
    for (const key of keys) {
      const answer = await eventually(() => postJson(url, 'kv/range', { key: Buffer.from(key) }, 1000));
      expect(answer).toMatchObject({ kvs: [{ value: Buffer.from(key) }] });
    }
  }
}
