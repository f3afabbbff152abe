/** The example in the documentation of `SteppedCluster`, which needs a real engine. */
import { SteppedCluster } from '@synod/testing';
import { expect, it } from 'vitest';
import { createRaftEngine, raftMessageCodec } from '../src/index.js';

it('a command that only the isolated leader has is lost', () => {
  const cluster = new SteppedCluster({ create: createRaftEngine, codec: raftMessageCodec });
  cluster.elect('n1');
  cluster.propose('n1', 'kept');
  cluster.deliverAll();
  cluster.isolate('n1');
  cluster.propose('n1', 'lost');
  cluster.tick(50);
  cluster.heal();
  cluster.tick(10);
  expect(cluster.node('n1').commands).toEqual(['kept']);
  expect(cluster.node('n1').log).toEqual(['1:-', '1:kept', '2:-']);
});
