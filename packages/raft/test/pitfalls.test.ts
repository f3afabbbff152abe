import { encodeUtf8 } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { diskWithTerms, TestCluster } from './test-cluster.js';

describe('all term changes use the same code (hashicorp/raft #695)', () => {
  it('entries that are saved only after the term of their leader ended are not acknowledged', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.autoSave = false;
    cluster.propose('n1', 'old');
    for (const message of cluster.network.splice(0)) if (message.to === 'n3') cluster.deliver(message);
    // n3 is still saving the entry when it gets a message from the leader of term 9.
    const heartbeat = { type: 'heartbeat', from: 'n2', to: 'n3', term: 9, commitIndex: 0, round: 0 } as const;
    cluster.step('n3', { type: 'receive', message: heartbeat });
    cluster.network = [];
    cluster.save('n3');
    const accepted = cluster.network.filter((message) => message.type === 'appendAccepted');
    expect(accepted.every((message) => message.to === 'n1' && message.term === 1)).toBe(true);
    // The leader of term 9 replaces the entry, and nothing is acknowledged for the old one.
    const entry = { index: 2, term: 9, kind: 'command', data: encodeUtf8('new') } as const;
    const append = {
      type: 'appendEntries',
      from: 'n2',
      to: 'n3',
      term: 9,
      prevLogIndex: 1,
      prevLogTerm: 1,
      entries: [entry],
      commitIndex: 2,
    } as const;
    cluster.step('n3', { type: 'receive', message: append });
    expect(cluster.node('n3').commands).toEqual([]);
    cluster.save('n3');
    expect(cluster.node('n3').commands).toEqual(['new']);
  });
});

describe('heartbeats', () => {
  it("contain no commit index above the follower's match index", () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n3');
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    for (let ticks = 0; ticks < 2; ticks++) cluster.step('n1', { type: 'tick' });
    const heartbeats = cluster.network.filter((message) => message.type === 'heartbeat');
    expect(Object.fromEntries(heartbeats.map(({ to, commitIndex }) => [to, commitIndex]))).toEqual({
      n2: 2,
      n3: 1,
    });
  });

  it('are sent even while entries for the same follower wait for the window', () => {
    const cluster = new TestCluster({ appendsInFlightMax: 1 });
    cluster.elect('n1');
    cluster.propose('n1', 'a');
    cluster.propose('n1', 'b');
    cluster.network = [];
    for (let ticks = 0; ticks < 2; ticks++) cluster.step('n1', { type: 'tick' });
    expect(cluster.network.filter((message) => message.type === 'heartbeat')).toHaveLength(2);
  });
});

describe('partial connectivity', () => {
  /** Cuts the link between two nodes in both directions. */
  function part(cluster: TestCluster, left: string, right: string): void {
    cluster.cut(left, right);
    cluster.cut(right, left);
  }

  it('three nodes connected in a chain keep a leader that can commit, and the term does not increase continuously', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    part(cluster, 'n1', 'n3');
    cluster.tick(200);
    expect(cluster.leaders()).toHaveLength(1);
    const [leader = ''] = cluster.leaders();
    const { term } = cluster.node(leader);
    cluster.tick(300);
    expect(cluster.leaders()).toEqual([leader]);
    expect(cluster.node(leader).term).toBe(term);
    cluster.propose(leader, 'committed in a chain');
    cluster.tick(5);
    expect(cluster.node(leader).commands).toEqual(['committed in a chain']);
  });

  it('a leader without a majority is replaced by the only node that still reaches one (Cloudflare, 2020)', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3', 'n4', 'n5'] });
    cluster.elect('n1');
    // n3 reaches all others, which reach only n3.
    const others = ['n1', 'n2', 'n4', 'n5'];
    for (const left of others) for (const right of others) if (left !== right) part(cluster, left, right);
    cluster.tick(200);
    expect(cluster.leaders()).toEqual(['n3']);
    cluster.propose('n3', 'via the middle node');
    cluster.tick(5);
    expect(cluster.node('n5').commands).toEqual(['via the middle node']);
  });

  it('if only a node with an older log reaches a majority, nothing is committed until links recover', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3', 'n4', 'n5'] });
    cluster.elect('n1');
    cluster.isolate('n3');
    cluster.propose('n1', 'missing on n3');
    cluster.deliverAll();
    cluster.crash('n1');
    cluster.heal();
    const others = ['n2', 'n4', 'n5'];
    for (const left of others) for (const right of others) if (left !== right) part(cluster, left, right);
    cluster.tick(200);
    // A limit of Raft (constrained elections): n3 cannot win, and no other node reaches a majority.
    expect(cluster.leaders()).toEqual([]);
    cluster.heal();
    cluster.tick(100);
    expect(cluster.leaders()).toHaveLength(1);
    expect(cluster.node('n3').commands).toEqual(['missing on n3']);
  });
});

describe('a learner with a higher term than the cluster', () => {
  it('joins with at most one election (hashicorp/raft: non-voter with a higher term)', () => {
    const cluster = new TestCluster({ spare: ['n4'], disks: { n4: diskWithTerms([], 9) } });
    cluster.elect('n1');
    cluster.change('n1', 'n1 n2 n3 (n4)', 7);
    cluster.tick(100);
    expect(cluster.leaders()).toHaveLength(1);
    const [leader = ''] = cluster.leaders();
    const { term } = cluster.node(leader);
    expect(term).toBeGreaterThan(9);
    cluster.propose(leader, 'x');
    cluster.tick(100);
    expect(cluster.leaders()).toEqual([leader]);
    expect(cluster.node(leader).term).toBe(term);
    expect(cluster.node(leader).commands).toEqual(['x']);
  });
});

describe('a node that was told of its removal', () => {
  it('forgets a silent leader without campaigning, and then grants votes', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    const head = { from: 'n2', to: 'n3', preVote: true } as const;
    cluster.step('n3', {
      type: 'receive',
      message: { ...head, type: 'vote', term: 1, granted: false, notMemberAt: 5 },
    });
    cluster.network = [];
    for (let tick = 0; tick < 100; tick++) cluster.step('n3', { type: 'tick' });
    cluster.step('n3', {
      type: 'receive',
      message: { ...head, type: 'requestVote', term: 2, lastLogIndex: 9, lastLogTerm: 1 },
    });
    expect(cluster.network).toMatchObject([{ type: 'vote', granted: true }]);
  });
});
