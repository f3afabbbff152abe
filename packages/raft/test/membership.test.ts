import { describe, expect, it } from 'vitest';
import { membersOf, TestCluster } from './test-cluster.js';

function refusal(cluster: TestCluster, id: string, proposal: number) {
  return cluster
    .node(id)
    .refused.find(({ subject }) => subject.type === 'proposal' && subject.proposal === proposal);
}

describe('§6 joint consensus', () => {
  it('adds a voter via a learner and a joint membership, and answers when the new membership is committed', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    cluster.propose('n1', 'before');
    cluster.deliverAll();
    cluster.change('n1', 'n1 n2 n3 (n4)', 70);
    cluster.tick(5);
    expect(cluster.node('n1').answered(70)).toBe(3);
    expect(cluster.node('n4').role).toBe('learner');
    expect(cluster.node('n4').commands).toEqual(['before']);
    cluster.change('n1', 'n1 n2 n3 n4', 71);
    cluster.tick(5);
    for (const node of cluster.nodes.values()) {
      expect(node.members).toBe('n1 n2 n3 n4');
      expect(node.log.slice(2)).toEqual([
        '1:{n1 n2 n3 (n4)}',
        '1:{n1 n2 n3 n4 / n1 n2 n3}',
        '1:{n1 n2 n3 n4}',
      ]);
    }
    expect(cluster.node('n1').answered(71)).toBe(5);
    expect(cluster.node('n4').role).toBe('follower');
  });

  it('replaces all voters at once', () => {
    const cluster = new TestCluster({ spare: ['n4', 'n5', 'n6'] });
    cluster.elect('n1');
    cluster.propose('n1', 'kept');
    cluster.change('n1', 'n4 n5 n6', 7, true);
    cluster.tick(60);
    const [leader] = cluster.leaders();
    expect(['n4', 'n5', 'n6']).toContain(leader);
    for (const id of ['n4', 'n5', 'n6']) {
      expect(cluster.node(id).members).toBe('n4 n5 n6');
      expect(cluster.node(id).commands).toEqual(['kept']);
    }
    expect(cluster.node('n1').answered(7)).toBeDefined();
    for (const id of ['n1', 'n2', 'n3']) cluster.crash(id);
    cluster.propose(leader ?? '', 'without the old nodes');
    cluster.tick(5);
    expect(cluster.node(leader ?? '').commands).toEqual(['kept', 'without the old nodes']);
  });

  it('needs majorities of both the old and the new voters to commit in the joint state', () => {
    const cluster = new TestCluster({ spare: ['n4', 'n5'] });
    cluster.elect('n1');
    for (const id of ['n4', 'n5']) cluster.isolate(id);
    cluster.change('n1', 'n1 n4 n5', 7, true);
    cluster.deliverAll();
    expect(cluster.node('n1').members).toBe('n1 n4 n5 / n1 n2 n3');
    // All old voters have it, but only n1 of the new ones.
    expect(cluster.node('n1').engine.status().commitIndex).toBe(1);
    cluster.heal();
    cluster.tick(5);
    expect(cluster.node('n1').members).toBe('n1 n4 n5');
  });

  it('does not commit with a majority of only the new voters in the joint state', () => {
    const cluster = new TestCluster({ spare: ['n4', 'n5'] });
    cluster.elect('n1');
    for (const id of ['n2', 'n3']) cluster.isolate(id);
    cluster.change('n1', 'n1 n4 n5', 7, true);
    for (let time = 0; time < 5; time++) {
      cluster.step('n1', { type: 'tick' });
      cluster.deliverAll();
    }
    expect(cluster.node('n4').members).toBe('n1 n4 n5 / n1 n2 n3');
    expect(cluster.node('n1').engine.status().commitIndex).toBe(1);
    expect(cluster.node('n1').answered(7)).toBeUndefined();
  });

  it('needs both majorities for an election in the joint state', () => {
    const cluster = new TestCluster({ spare: ['n4', 'n5'] });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n4 n5', 7, true);
    // All nodes get the joint entry, but no acknowledgement arrives.
    for (let hop = 0; hop < 20; hop++)
      for (const message of cluster.network.splice(0))
        if (message.type !== 'appendAccepted' || message.matchIndex < 2) cluster.deliver(message);
    cluster.crash('n1');
    for (const id of ['n4', 'n5']) cluster.isolate(id);
    cluster.tick(100);
    expect(cluster.leaders()).toEqual([]);
    cluster.heal();
    cluster.tick(100);
    expect(cluster.leaders()).toHaveLength(1);
    const [leader = ''] = cluster.leaders();
    expect(cluster.node(leader).members).toBe('n1 n4 n5');
  });

  it('applies a membership while its entry is in the log', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    cluster.isolate('n1');
    cluster.change('n1', 'n1 n2 n3 n4', 7, true);
    expect(cluster.node('n1').members).toBe('n1 n2 n3 n4 / n1 n2 n3');
    cluster.tick(60);
    cluster.heal();
    cluster.tick(60);
    expect(cluster.node('n1').members).toBe('n1 n2 n3');
    expect(cluster.node('n1').events).toContainEqual(
      expect.objectContaining({ type: 'membershipChanged', index: 0 }),
    );
    expect(refusal(cluster, 'n1', 7)).toMatchObject({ code: 'OUTCOME_UNKNOWN', effect: 'unknown' });
  });

  it('is completed by the next leader if the leader fails in the joint state', () => {
    const cluster = new TestCluster({ spare: ['n4', 'n5'] });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4) (n5)', 6);
    cluster.tick(5);
    cluster.change('n1', 'n1 n2 n3 n4 n5', 7);
    // The joint entry reaches all nodes, but n1 crashes before it gets an acknowledgement.
    for (const message of cluster.network.splice(0)) cluster.deliver(message);
    cluster.crash('n1');
    cluster.tick(100);
    const [leader = ''] = cluster.leaders();
    expect(cluster.node(leader).members).toBe('n1 n2 n3 n4 n5');
    expect(cluster.node(leader).engine.status().commitIndex).toBe(
      cluster.node(leader).engine.status().lastIndex,
    );
  });

  it('survives the crash of all nodes in the joint state', () => {
    const cluster = new TestCluster({ spare: ['n4', 'n5'] });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n4 n5', 7, true);
    for (let hop = 0; hop < 20; hop++)
      for (const message of cluster.network.splice(0))
        if (message.type !== 'appendAccepted' || message.matchIndex < 2) cluster.deliver(message);
    for (const id of cluster.nodes.keys()) cluster.crash(id);
    for (const id of cluster.nodes.keys()) cluster.restart(id);
    expect(cluster.node('n4').members).toBe('n1 n4 n5 / n1 n2 n3');
    cluster.tick(100);
    const [leader = ''] = cluster.leaders();
    expect(cluster.node(leader).members).toBe('n1 n4 n5');
  });

  it('a snapshot contains the members, and a node that restarts from it has them', () => {
    const cluster = new TestCluster({ spare: ['n4'], retainedEntries: 0 });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    cluster.tick(5);
    for (const id of cluster.nodes.keys()) cluster.snapshot(id);
    for (const id of cluster.nodes.keys()) cluster.crash(id);
    for (const id of cluster.nodes.keys()) cluster.restart(id);
    for (const node of cluster.nodes.values()) expect(node.members).toBe('n1 n2 n3 (n4)');
  });

  it('a snapshot with other members than those in effect at its index is rejected', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    cluster.isolate('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    const { membership } = cluster.node('n1').engine.status();
    expect(() =>
      cluster.node('n1').engine.step({ type: 'snapshotSaved', meta: { index: 1, term: 1, membership } }),
    ).toThrow(/must contain the membership in effect at that index/);
  });

  it('a node that missed a change gets the members from the snapshot, instead of those in its discarded log', () => {
    const cluster = new TestCluster({ spare: ['n4'], retainedEntries: 0 });
    cluster.elect('n1');
    // Only n1 has the entry of a change that is never committed.
    cluster.isolate('n1');
    cluster.change('n1', 'n1 n2', 6);
    cluster.tick(60);
    const leader = cluster.leaders().find((id) => id !== 'n1') ?? '';
    cluster.change(leader, 'n1 n2 n3 (n4)', 7);
    cluster.tick(5);
    cluster.snapshot(leader);
    cluster.heal();
    cluster.tick(30);
    expect(cluster.node('n1').events.some((event) => event.type === 'snapshotInstalled')).toBe(true);
    expect(cluster.node('n1').members).toBe('n1 n2 n3 (n4)');
    cluster.crash('n1');
    cluster.restart('n1');
    expect(cluster.node('n1').members).toBe('n1 n2 n3 (n4)');
  });

  it('a new node gets a snapshot first if the log was discarded', () => {
    const cluster = new TestCluster({ spare: ['n4'], retainedEntries: 0 });
    cluster.elect('n1');
    for (let time = 0; time < 30; time++) cluster.propose('n1', `${time}`);
    cluster.deliverAll();
    cluster.snapshot('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    cluster.tick(10);
    expect(cluster.node('n4').machineIndex).toBe(cluster.node('n1').machineIndex);
    expect(cluster.node('n4').members).toBe('n1 n2 n3 (n4)');
  });

  it('a lagging voter accepts a leader and a candidate that are not in its membership yet', () => {
    const cluster = new TestCluster({ spare: ['n4', 'n5'] });
    cluster.elect('n1');
    cluster.isolate('n2');
    cluster.change('n1', 'n1 n2 n4', 7, true);
    cluster.tick(10);
    expect(cluster.node('n4').members).toBe('n1 n2 n4');
    cluster.crash('n1');
    cluster.heal();
    cluster.tick(100);
    // n2 does not know n4, and n4 needs its vote.
    expect(cluster.leaders()).toEqual(['n4']);
    expect(cluster.node('n2').members).toBe('n1 n2 n4');
  });
});

describe('leaving', () => {
  it('a removed leader leads until its removal is committed, then transfers its leadership and steps down', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.change('n1', 'n2 n3', 7);
    cluster.deliverAll();
    expect(cluster.node('n1').answered(7)).toBe(3);
    expect(cluster.node('n1').role).toBe('learner');
    expect(cluster.leaders()).toHaveLength(1);
    expect(cluster.node('n1').events).toContainEqual(
      expect.objectContaining({ type: 'roleChanged', from: 'leader' }),
    );
    const [leader = ''] = cluster.leaders();
    cluster.propose(leader, 'after');
    cluster.deliverAll();
    expect(cluster.node(leader).commands).toEqual(['after']);
  });

  it('a removed leader does not count itself in quorums of the new members', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3'] });
    cluster.elect('n1');
    cluster.change('n1', 'n2 n3', 7);
    // The joint entry is committed and on all nodes; n3 gets no later messages.
    cluster.cut('n1', 'n3');
    for (const message of cluster.network.splice(0))
      if (message.to === 'n3') cluster.step('n3', { type: 'receive', message });
      else cluster.deliver(message);
    cluster.deliverAll();
    expect(cluster.node('n1').members).toBe('n2 n3');
    expect(cluster.node('n2').log.at(-1)).toBe('1:{n2 n3}');
    // n1 and n2 have it: two nodes, but only one of the two voters.
    expect(cluster.node('n1').role).toBe('leader');
    expect(cluster.node('n1').answered(7)).toBeUndefined();
  });

  it('a removed node is informed of its removal and does not campaign', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2', 7);
    cluster.deliverAll();
    expect(cluster.node('n3').members).toBe('n1 n2');
    cluster.tick(200);
    expect(cluster.node('n3').role).toBe('learner');
    expect(cluster.node('n1').term).toBe(1);
    expect(cluster.leaders()).toEqual(['n1']);
  });

  it('a node that was removed while it was partitioned gets no votes and raises no term', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3', 'n4'] });
    cluster.elect('n1');
    cluster.isolate('n4');
    cluster.change('n1', 'n1 n2 n3', 7);
    cluster.tick(50);
    cluster.heal();
    cluster.tick(200);
    expect(cluster.node('n4').members).toBe('n1 n2 n3 n4');
    expect(cluster.node('n1').term).toBe(1);
    expect(cluster.leaders()).toEqual(['n1']);
  });

  it('a node that was removed while it was down is informed when it first campaigns, and then stays silent', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n3');
    cluster.change('n1', 'n1 n2', 7);
    cluster.tick(5);
    cluster.heal();
    cluster.tick(100);
    const asked = cluster.node('n3').events.filter(({ type }) => type === 'campaignStarted');
    cluster.tick(200);
    expect(cluster.node('n3').events.filter(({ type }) => type === 'campaignStarted')).toEqual(asked);
    expect(cluster.node('n3').engine.status().explanation).toMatch(/^was removed/);
    // After it was added again, it gets messages from the leader and takes part.
    cluster.change('n1', 'n1 n2 (n3)', 8);
    cluster.tick(5);
    cluster.change('n1', 'n1 n2 n3', 9);
    cluster.tick(5);
    cluster.crash('n1');
    cluster.tick(60);
    expect(cluster.leaders()).toHaveLength(1);
  });

  it('removed nodes can lead again if only they have the entry that removes them', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    cluster.change('n1', 'n4', 7, true);
    // The joint entry is committed; the next entry reaches only the old voters.
    while (cluster.node('n1').members !== 'n4' && cluster.network.length > 0)
      for (const message of cluster.network.splice(0)) cluster.deliver(message);
    cluster.cut('n1', 'n4');
    cluster.tick(1);
    expect(cluster.node('n2').members).toBe('n4');
    expect(cluster.node('n4').members).toBe('n4 / n1 n2 n3');
    cluster.crash('n1');
    cluster.restart('n1');
    cluster.heal();
    // n4 is the only voter, but it lacks the entry, and the others refuse to vote for it.
    cluster.tick(100);
    expect(cluster.leaders()).toEqual(['n4']);
    const { term } = cluster.node('n4');
    cluster.tick(100);
    expect(cluster.node('n4').term).toBe(term);
    cluster.propose('n4', 'alone');
    cluster.deliverAll();
    expect(cluster.node('n4').commands).toEqual(['alone']);
  });

  it('a sole voter does not lead a term that a crash can undo', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.change('n1', 'n3', 7);
    while (cluster.network.length > 0)
      for (const message of cluster.network.splice(0)) {
        if (message.type === 'timeoutNow') cluster.node('n3').autoSave = false;
        cluster.deliver(message);
      }
    expect(cluster.node('n3').term).toBe(2);
    expect(cluster.leaders()).toEqual([]);
    cluster.restart('n3');
    expect(cluster.node('n3').term).toBe(1);
  });

  it('a leader that becomes a learner can still vote for itself under the previous membership (scylla #10618)', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n3');
    cluster.change('n1', '(n1) n2 n3', 7);
    expect(cluster.node('n1').members).toBe('n2 n3 (n1) / n1 n2 n3');
    for (const message of cluster.network.splice(0)) cluster.deliver(message);
    cluster.crash('n1');
    cluster.restart('n1');
    cluster.heal();
    cluster.crash('n2');
    cluster.tick(60);
    // n1 and n3 are a majority of the old voters, but n3 is only one of the new ones.
    expect(cluster.leaders()).toEqual([]);
    cluster.restart('n2');
    cluster.tick(100);
    expect(cluster.leaders()).toHaveLength(1);
    expect(['n2', 'n3']).toContain(cluster.leaders()[0]);
    expect(cluster.node('n1').role).toBe('learner');
  });
});

describe('rejected changes', () => {
  it.each([
    ['no voter', 'n1 n2 n3', '(n1) (n2)', 'INVALID', /no voter/],
    ['the current members', 'n1 n2 n3', 'n1 n2 n3', 'INVALID', /equal to the current/],
    ['a node that was never a learner', 'n1 n2 n3', 'n1 n2 n3 n4', 'NOT_READY', /as a learner first/],
  ])('%s', (_, ids, target, code, reason) => {
    const cluster = new TestCluster({ ids: ids.split(' '), spare: ['n4'] });
    cluster.elect('n1');
    cluster.change('n1', target, 7);
    expect(refusal(cluster, 'n1', 7)).toMatchObject({
      code,
      effect: 'none',
      reason: expect.stringMatching(reason),
    });
    expect(cluster.node('n1').members).toBe(ids);
  });

  it('a leader rejects a membership change that reassigns node numbers', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    const { members } = membersOf('n1 n2 n3');
    for (const [proposal, id, ordinal] of [
      [1, 'n4', 3],
      [2, 'n3', 4],
    ] as const) {
      const target = {
        members: [...members.slice(0, 2), { id, ordinal, role: 'learner' } as const],
        outgoingVoters: [],
      };
      cluster.step('n1', { type: 'changeMembership', change: { target }, proposal });
      expect(refusal(cluster, 'n1', proposal)).toMatchObject({ code: 'INVALID', effect: 'none' });
    }
  });

  it('if the membership changed since the caller read it', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    const change = (members: string, ifMembershipIndex: number, proposal: number) => {
      const target = membersOf(members);
      cluster.step('n1', { type: 'changeMembership', change: { target, ifMembershipIndex }, proposal });
      cluster.deliverAll();
    };
    change('n1 n2 n3 (n4)', 0, 6);
    const index = cluster.node('n1').answered(6) ?? 0;
    expect(index).toBeGreaterThan(0);
    change('n1 n2', 0, 7);
    expect(refusal(cluster, 'n1', 7)).toMatchObject({
      code: 'CONFLICT',
      effect: 'none',
      reason: expect.stringContaining(`the current membership is in entry ${index}, not 0`),
    });
    expect(cluster.node('n1').members).toBe('n1 n2 n3 (n4)');
    change('n1 n2', index, 8);
    expect(cluster.node('n1').answered(8)).toBeDefined();
  });

  it('while another change is in progress', () => {
    const cluster = new TestCluster({ spare: ['n4'] });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    cluster.change('n1', 'n1 n2', 7);
    expect(refusal(cluster, 'n1', 7)).toMatchObject({
      code: 'NOT_READY',
      effect: 'none',
      reason: expect.stringContaining('in progress since index 2'),
    });
    cluster.deliverAll();
    cluster.change('n1', 'n1 n2', 8);
    cluster.deliverAll();
    expect(cluster.node('n1').answered(8)).toBeDefined();
  });

  it('before the leader has committed an entry of its term (the bug of single-server changes)', () => {
    const cluster = new TestCluster();
    cluster.autoSave = false;
    cluster.step('n1', { type: 'campaign' });
    for (let hop = 0; hop < 8 && cluster.node('n1').role !== 'leader'; hop++) {
      for (const id of cluster.nodes.keys()) cluster.save(id);
      for (const message of cluster.network.splice(0)) cluster.deliver(message);
    }
    expect(cluster.node('n1').role).toBe('leader');
    cluster.change('n1', 'n1 n2', 7);
    expect(refusal(cluster, 'n1', 7)).toMatchObject({
      code: 'NOT_READY',
      reason: expect.stringContaining('not committed an entry of its term'),
    });
  });

  it('on a node that is not the leader, which names the leader', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.change('n2', 'n1 n2', 7);
    expect(refusal(cluster, 'n2', 7)).toMatchObject({ code: 'NOT_LEADER', leader: 'n1', effect: 'none' });
  });

  it('for a learner that is too far behind', () => {
    const cluster = new TestCluster({ spare: ['n4'], promotionLagEntriesMax: 5 });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    cluster.tick(5);
    cluster.isolate('n4');
    for (let time = 0; time < 10; time++) cluster.propose('n1', `${time}`);
    cluster.deliverAll();
    cluster.change('n1', 'n1 n2 n3 n4', 7);
    expect(refusal(cluster, 'n1', 7)).toMatchObject({
      code: 'NOT_READY',
      reason: expect.stringContaining('learner n4 is 10 entries behind: at most 5'),
    });
    cluster.heal();
    cluster.tick(10);
    cluster.change('n1', 'n1 n2 n3 n4', 8);
    cluster.deliverAll();
    expect(cluster.node('n1').answered(8)).toBeDefined();
  });
});

describe('a learner', () => {
  it('gets the log, is not counted in majorities and never campaigns', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3'], spare: ['n4'] });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 6);
    cluster.tick(3);
    cluster.crash('n2');
    cluster.crash('n3');
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    expect(cluster.node('n4').log.at(-1)).toBe('1:x');
    expect(cluster.node('n1').commands).toEqual([]);
    cluster.crash('n1');
    cluster.tick(100);
    expect(cluster.node('n4').term).toBe(1);
  });

  it('that became a voter without knowing it yet votes, because otherwise no leader could be elected', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3'], spare: ['n4'] });
    cluster.elect('n1');
    cluster.change('n1', 'n2 n4', 7, true);
    for (const message of cluster.network.splice(0)) if (message.to !== 'n4') cluster.deliver(message);
    cluster.network = [];
    cluster.crash('n1');
    cluster.tick(100);
    expect(cluster.leaders()).toEqual(['n2']);
    expect(cluster.node('n4').members).toBe('n2 n4');
  });
});

describe('a node that is removed and added again in one term (the rejoin bug)', () => {
  it('late answers from before its removal are ignored', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3'] });
    cluster.elect('n1');
    for (let time = 0; time < 10; time++) cluster.propose('n1', `${time}`);
    const late = { type: 'appendAccepted', from: 'n3', to: 'n1', term: 1, matchIndex: 11 } as const;
    cluster.deliverAll();
    cluster.change('n1', 'n1 n2', 6);
    cluster.deliverAll();
    cluster.isolate('n3');
    cluster.change('n1', 'n1 n2 (n3)', 7);
    cluster.deliverAll();
    cluster.step('n1', { type: 'receive', message: late });
    const peer = cluster
      .node('n1')
      .engine.status()
      .peers.find(({ id }) => id === 'n3');
    expect(peer).toMatchObject({ matchIndex: 0, state: 'probe' });
    expect(cluster.node('n1').events).toContainEqual(
      expect.objectContaining({ type: 'messageIgnored', reason: expect.stringContaining('added again') }),
    );
    cluster.heal();
    cluster.tick(5);
    expect(cluster.node('n3').members).toBe('n1 n2 (n3)');
  });
});

it('a new leader leaves a committed joint membership only after it has committed an entry of its term', () => {
  const cluster = new TestCluster();
  const n2 = cluster.node('n2');
  const membership = { ...membersOf('n1 n2'), outgoingVoters: ['n1', 'n2', 'n3'] };
  n2.disk.snapshot = { index: 2, term: 1, membership };
  n2.restart();
  n2.step({ type: 'campaign' });
  for (const preVote of [true, false])
    cluster.receive([{ type: 'vote', from: 'n1', to: 'n2', term: 2, preVote, granted: true }]);
  expect([n2.role, n2.members]).toEqual(['leader', 'n1 n2 / n1 n2 n3']);
  cluster.tick(4);
  expect(n2.members).toBe('n1 n2');
});
