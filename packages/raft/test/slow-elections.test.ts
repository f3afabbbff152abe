/** Slow disks without pre-vote, where terms also rise in a partition. The conformance suite covers the defaults. */
import { SteppedCluster } from '@synod/testing';
import { expect, it } from 'vitest';
import { createRaftEngine, raftMessageCodec } from '../src/index.js';

it.each([1, 2, 3])('elects a leader soon after a partition that began with slow saves (seed %i)', (seed) => {
  const cluster = new SteppedCluster({
    create: (start) => createRaftEngine({ ...start, preVote: false }),
    codec: raftMessageCodec,
    seed,
  });
  cluster.cut('*', '*');
  cluster.autoSave = false;
  cluster.tick(30);
  cluster.autoSave = true;
  for (const id of cluster.nodes.keys()) cluster.save(id);
  cluster.tick(400);
  cluster.heal();
  cluster.tick(40);
  expect(cluster.leaders()).toHaveLength(1);
});
