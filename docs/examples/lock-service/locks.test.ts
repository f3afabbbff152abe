import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openCluster, play, simulate } from 'synod/testing';
import { locks } from './locks.ts';

const request = { name: 'printer', owner: 'a', ttlMs: 3000 };

test('a lock expires', () => {
  const game = play(locks);
  game.commands.acquire(request);
  assert.equal(game.commands.acquire({ ...request, owner: 'b' }).granted, false);
  game.advance(3000);
  assert.equal(game.commands.acquire({ ...request, owner: 'b' }).granted, true);
});

test('a lock survives the leader', async () => {
  const cluster = await openCluster(locks);
  await cluster.node('n1').commands.acquire(request);
  if (cluster.leader !== undefined) await cluster.stop(cluster.leader);
  const [node] = cluster.nodes;
  assert.deepEqual(await node?.read((state) => [...state.held.keys()]), ['printer']);
  await cluster.close();
});

test('all nodes agree under faults', async () => {
  await simulate(locks, {
    commands: {
      acquire: (random) => ({ ...request, owner: `client ${random.integer(1, 4)}` }),
      release: (random) => ({ name: 'printer', token: random.integer(1, 100) }),
    },
  });
});
