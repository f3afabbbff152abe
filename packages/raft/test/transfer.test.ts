import { encodeUtf8 } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { TestCluster } from './test-cluster.js';

function refusals(cluster: TestCluster, id: string) {
  return cluster.node(id).refused.filter(({ subject }) => subject.type === 'transfer');
}

function ended(cluster: TestCluster, id: string) {
  return cluster.node(id).events.filter((event) => event.type === 'transferEnded');
}

describe('dissertation §3.10: a leader transfers its leadership', () => {
  it('to the given voter, without waiting for an election timeout', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.step('n1', { type: 'transferLeadership', to: 'n3' });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n3']);
    expect(cluster.node('n3').term).toBe(2);
    expect(ended(cluster, 'n1')).toMatchObject([{ to: 'n3', stillLeads: false }]);
    expect(refusals(cluster, 'n1')).toEqual([]);
  });

  it('to the most advanced voter if none is given', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n2');
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    cluster.heal();
    cluster.step('n1', { type: 'transferLeadership' });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n3']);
  });

  it('only after the target has the whole log', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n2');
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.deliverAll();
    expect(cluster.node('n1').engine.status().transferTo).toBe('n2');
    cluster.heal();
    cluster.tick(5);
    expect(cluster.leaders()).toEqual(['n2']);
    expect(cluster.node('n2').commands).toEqual(['x']);
  });

  it('to a node that first needs a snapshot', () => {
    const cluster = new TestCluster({ retainedEntries: 0 });
    cluster.elect('n1');
    cluster.isolate('n2');
    for (let time = 0; time < 10; time++) cluster.propose('n1', `${time}`);
    cluster.deliverAll();
    cluster.snapshot('n1');
    cluster.heal();
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.tick(9);
    expect(cluster.leaders()).toEqual(['n2']);
  });

  it('a leader rejects commands during a leadership transfer', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n2');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.step('n1', { type: 'propose', commands: [{ proposal: 8, data: encodeUtf8('x') }] });
    expect(cluster.node('n1').refused).toContainEqual(
      expect.objectContaining({
        subject: { type: 'proposal', proposal: 8 },
        code: 'NO_LEADER',
        effect: 'none',
        reason: expect.stringContaining('is transferring its leadership to n2'),
      }),
    );
  });

  it('gives up after an election timeout, reports this, and accepts commands again', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.crash('n2');
    cluster.propose('n1', 'not on the target');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.tick(9);
    expect(refusals(cluster, 'n1')).toEqual([]);
    cluster.tick(1);
    expect(refusals(cluster, 'n1')).toMatchObject([{ code: 'ABORTED', effect: 'none' }]);
    expect(ended(cluster, 'n1')).toMatchObject([{ to: 'n2', stillLeads: true }]);
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    expect(cluster.node('n1').commands).toEqual(['not on the target', 'x']);
  });

  it('with an unknown outcome if it gives up after it sent TimeoutNow, which may still arrive', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.crash('n2');
    cluster.tick(10);
    expect(refusals(cluster, 'n1')).toMatchObject([{ code: 'ABORTED', effect: 'unknown' }]);
  });

  it('sends TimeoutNow again if it was lost', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    expect(cluster.network.some((message) => message.type === 'timeoutNow')).toBe(true);
    cluster.network = [];
    cluster.tick(5);
    expect(cluster.leaders()).toEqual(['n2']);
  });

  it('forgets a transfer when it stops leading for another reason (hashicorp/raft #696)', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n1');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.network = [];
    cluster.tick(60);
    cluster.heal();
    cluster.tick(60);
    cluster.elect(cluster.leaders()[0] === 'n1' ? 'n1' : (cluster.leaders()[0] ?? ''));
    const [leader = ''] = cluster.leaders();
    if (leader !== 'n1') {
      cluster.step(leader, { type: 'transferLeadership', to: 'n1' });
      cluster.tick(5);
    }
    expect(cluster.leaders()).toEqual(['n1']);
    expect(cluster.node('n1').engine.status().transferTo).toBeUndefined();
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    expect(cluster.node('n1').commands).toContain('x');
  });

  it('during a joint state without completing the change, because a new entry would put the target behind again', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    cluster.tick(3);
    cluster.change('n1', 'n2 n3 n4', 7);
    cluster.step('n1', { type: 'transferLeadership', to: 'n4' });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n4']);
    expect(cluster.node('n4').members).toBe('n2 n3 n4');
  });

  it('a late TimeoutNow of an earlier term is ignored', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    const word = cluster.network.find((message) => message.type === 'timeoutNow');
    cluster.deliverAll();
    if (word === undefined) throw new Error('n1 asks n2 to campaign');
    cluster.step('n2', { type: 'transferLeadership', to: 'n3' });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n3']);
    cluster.deliver(word);
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n3']);
  });

  it('requests votes only after its new term is durable, like any candidate', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.autoSave = false;
    const word = { type: 'timeoutNow', from: 'n1', to: 'n2', term: 1 } as const;
    cluster.step('n2', { type: 'receive', message: word });
    expect(cluster.node('n2').role).toBe('candidate');
    expect(cluster.network.filter((message) => message.type === 'requestVote')).toEqual([]);
    cluster.save('n2');
    expect(cluster.network.filter((message) => message.type === 'requestVote')).toHaveLength(2);
  });

  it.each([
    ['has an older log', 2, 0, 0],
    ['requests a second vote in a term', 2, 9, 1],
  ])('a transfer does not give a vote to a node that %s', (why, term, lastLogIndex, lastLogTerm) => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    const request = {
      type: 'requestVote',
      to: 'n2',
      term,
      preVote: false,
      lastLogIndex,
      lastLogTerm,
      transfer: true,
    } as const;
    if (why.startsWith('requests'))
      cluster.step('n2', { type: 'receive', message: { ...request, from: 'n1' } });
    cluster.network = [];
    cluster.step('n2', { type: 'receive', message: { ...request, from: 'n3' } });
    const votes = cluster.network.filter((message) => message.type === 'vote');
    expect(votes).toMatchObject([{ to: 'n3', granted: false }]);
  });

  it('only the leader can make a node campaign', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    const message = { type: 'timeoutNow', from: 'n3', to: 'n2', term: 1 } as const;
    cluster.step('n2', { type: 'receive', message });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n1']);
  });
});

describe('rejected transfers', () => {
  it.each([
    ['to the leader itself', 'n1', 'INVALID', /is already the leader/],
    ['to a node that is not a member', 'n9', 'INVALID', /not a member/],
    ['to a learner', 'n4', 'INVALID', /only a voter can lead/],
  ])('%s', (_, to, code, reason) => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    cluster.tick(3);
    cluster.step('n1', { type: 'transferLeadership', to });
    expect(refusals(cluster, 'n1')).toMatchObject([
      { code, effect: 'none', reason: expect.stringMatching(reason) },
    ]);
  });

  it('on a node that is not the leader, which names the leader', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.step('n2', { type: 'transferLeadership', to: 'n3' });
    expect(refusals(cluster, 'n2')).toMatchObject([{ code: 'NOT_LEADER', leader: 'n1' }]);
  });

  it('to a second node while the first transfer is in progress', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n2');
    cluster.step('n1', { type: 'transferLeadership', to: 'n2' });
    cluster.step('n1', { type: 'transferLeadership', to: 'n3' });
    expect(refusals(cluster, 'n1')).toMatchObject([{ code: 'NOT_READY', effect: 'none' }]);
  });

  it('in a group with one member', () => {
    const cluster = new TestCluster({ ids: ['n1'] });
    cluster.elect('n1');
    cluster.step('n1', { type: 'transferLeadership' });
    expect(refusals(cluster, 'n1')).toMatchObject([{ code: 'NOT_READY', effect: 'none' }]);
  });
});

describe('a leader whose own disk stalls (hashicorp/raft #503, etcd #13527)', () => {
  it('steps down although its heartbeats still arrive, and does not campaign until the disk works', () => {
    const cluster = new TestCluster({ saveTicksMax: 20 });
    cluster.elect('n1');
    cluster.autoSave = false;
    cluster.propose('n1', 'x');
    for (let ticks = 0; ticks < 60; ticks++) {
      for (const id of ['n2', 'n3']) cluster.save(id);
      cluster.tick(1);
    }
    for (const id of ['n2', 'n3']) cluster.save(id);
    cluster.deliverAll();
    expect(cluster.node('n1').role).toBe('follower');
    expect(cluster.node('n1').events).toContainEqual(
      expect.objectContaining({
        type: 'roleChanged',
        from: 'leader',
        reason: expect.stringContaining('the disk is stalled'),
      }),
    );
    expect(cluster.leaders()).toHaveLength(1);
    expect(cluster.leaders()).not.toEqual(['n1']);
    cluster.autoSave = true;
    for (const id of cluster.nodes.keys()) cluster.save(id);
    cluster.tick(10);
    for (const node of cluster.nodes.values()) expect(node.commands).toEqual(['x']);
  });

  it('remains leader while every save is shorter than saveTicksMax', () => {
    const cluster = new TestCluster({ saveTicksMax: 20 });
    cluster.elect('n1');
    cluster.autoSave = false;
    for (let round = 0; round < 10; round++) {
      cluster.propose('n1', `${round}`);
      for (let ticks = 0; ticks < 15; ticks++) {
        for (const id of ['n2', 'n3']) cluster.save(id);
        cluster.tick(1);
      }
      cluster.save('n1');
    }
    expect(cluster.leaders()).toEqual(['n1']);
  });
});
