/** Elections on slow disks, in what is specific to Raft. The conformance suite covers what both engines promise. */
import { SteppedCluster } from '@synod/testing';
import { expect, it } from 'vitest';
import { createRaftEngine, raftMessageCodec } from '../src/index.js';

// Without pre-vote, terms also rise in a partition.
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

it.each([
  ['n1', 'n2'],
  ['n2', 'n1'],
])('elects a leader in the first term when %s and %s campaign together without the third node', (...ids) => {
  const cluster = new SteppedCluster({ create: createRaftEngine, codec: raftMessageCodec });
  cluster.isolate('n3');
  cluster.autoSave = false;
  for (const id of ids) cluster.node(id).step({ type: 'campaign' });
  cluster.deliverAll();
  cluster.autoSave = true;
  for (const id of ids) cluster.save(id);
  cluster.deliverAll();
  expect(cluster.leaders()).toHaveLength(1);
});

it('elects a sole voter with the save of its vote, however often it is told to campaign meanwhile', () => {
  const cluster = new SteppedCluster({ create: createRaftEngine, codec: raftMessageCodec, ids: ['n1'] });
  const voter = cluster.node('n1');
  voter.autoSave = false;
  // The save of the start is still in flight when the campaign begins.
  cluster.restart('n1');
  voter.step({ type: 'campaign' });
  voter.saveOldest();
  expect(voter.role).toBe('candidate');
  expect(voter.engine.status().explanation).toMatch('waits until its own vote is saved');
  voter.step({ type: 'campaign' });
  voter.saveOldest();
  expect(voter).toMatchObject({ role: 'leader', term: 1 });
});

it('elects a candidate whose disk has held back the requests of two campaigns', () => {
  const cluster = new SteppedCluster({
    create: (start) => createRaftEngine({ ...start, preVote: false }),
    codec: raftMessageCodec,
  });
  const candidate = cluster.node('n1');
  candidate.autoSave = false;
  candidate.step({ type: 'campaign' });
  for (let ticks = 0; ticks < 8; ticks++) candidate.step({ type: 'tick' });
  candidate.step({ type: 'campaign' });
  // The voters learn of the second term before they get the requests of the first.
  for (const to of ['n2', 'n3'])
    cluster.node(to).step({
      type: 'receive',
      message: { type: 'vote', from: 'n1', to, term: 2, preVote: true, granted: false },
    });
  candidate.autoSave = true;
  cluster.save('n1');
  cluster.deliverAll();
  expect(candidate.role).toBe('leader');
});
