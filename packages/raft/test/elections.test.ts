import { describe, expect, it } from 'vitest';
import { diskWithTerms, TestCluster } from './test-cluster.js';

describe('§5.2 leader election', () => {
  it('a follower that does not hear from a leader campaigns, and a majority elects it', () => {
    const cluster = new TestCluster();
    cluster.tick(25);
    expect(cluster.leaders()).toHaveLength(1);
    const [leader] = cluster.leaders();
    for (const node of cluster.nodes.values()) expect(node.engine.status().leader).toBe(leader);
  });

  it.each([1, 2])(
    'a sole voter waits for the save of its vote, with %i saves in flight',
    (savesInFlightMax) => {
      const n1 = new TestCluster({ ids: ['n1'], savesInFlightMax }).node('n1');
      n1.autoSave = false;
      n1.restart();
      n1.step({ type: 'campaign' });
      n1.saveOldest();
      expect(n1.role).toBe('candidate');
      n1.saveOldest();
      expect(n1.role).toBe('leader');
    },
  );

  it('a candidate does not vote for a rival of the same term', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2'], preVote: false });
    for (const id of ['n1', 'n2']) cluster.step(id, { type: 'campaign' });
    cluster.receive(cluster.network.splice(0));
    expect(cluster.network).toMatchObject([{ granted: false }, { granted: false }]);
  });

  it('heartbeats keep followers from campaigning', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.tick(500);
    expect(cluster.leaders()).toEqual(['n1']);
    expect(cluster.node('n1').term).toBe(1);
  });

  it('a node chooses a random election timeout between electionTicks and 2 × electionTicks', () => {
    const firsts = new Set<number>();
    for (let seed = 0; seed < 30; seed++) {
      const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3'], seed, electionTicks: 10 });
      cluster.isolate('n1');
      for (let ticks = 1; ticks <= 25; ticks++) {
        cluster.step('n1', { type: 'tick' });
        if (cluster.node('n1').role === 'pre-candidate') {
          firsts.add(ticks);
          expect(ticks).toBeGreaterThanOrEqual(10);
          expect(ticks).toBeLessThan(20);
          break;
        }
      }
    }
    expect(firsts.size).toBeGreaterThan(4);
  });

  it('if electionSpreadTicks is 1, every timeout is electionTicks', () => {
    for (let seed = 0; seed < 10; seed++) {
      const cluster = new TestCluster({ seed, electionTicks: 10, electionSpreadTicks: 1 });
      cluster.isolate('n1');
      for (let ticks = 1; ticks < 10; ticks++) cluster.step('n1', { type: 'tick' });
      expect(cluster.node('n1').role).toBe('follower');
      cluster.step('n1', { type: 'tick' });
      expect(cluster.node('n1').role).toBe('pre-candidate');
    }
  });

  it('a candidate without votes does not delay the campaign of a node that can win', () => {
    const ticksToCampaign = (disturbedAt: number | undefined) => {
      const cluster = new TestCluster({ disks: { n1: diskWithTerms([1, 1, 1], 1) } });
      for (let ticks = 1; ticks <= 40; ticks++) {
        cluster.step('n1', { type: 'tick' });
        if (cluster.node('n1').role !== 'follower') return ticks;
        if (ticks !== disturbedAt) continue;
        const shorter = { lastLogIndex: 1, lastLogTerm: 1, preVote: false, term: 7 };
        cluster.step('n1', {
          type: 'receive',
          message: { type: 'requestVote', from: 'n2', to: 'n1', ...shorter },
        });
        expect(cluster.node('n1').term).toBe(7);
      }
      return undefined;
    };
    expect(ticksToCampaign(9)).toBe(ticksToCampaign(undefined));
  });

  it('without pre-vote a node starts an election at once in a new term', () => {
    const cluster = new TestCluster({ preVote: false });
    cluster.isolate('n1');
    cluster.step('n1', { type: 'campaign' });
    expect(cluster.node('n1').role).toBe('candidate');
    expect(cluster.node('n1').term).toBe(1);
  });

  it('a late refusal of an earlier campaign does not replace a vote in the current one', () => {
    const cluster = new TestCluster({ ids: ['n1', 'n2', 'n3'], preVote: false });
    cluster.isolate('n1');
    cluster.step('n1', { type: 'campaign' });
    cluster.step('n1', { type: 'campaign' });
    expect(cluster.node('n1').term).toBe(2);
    const answer = { type: 'vote', from: 'n2', to: 'n1', preVote: false } as const;
    cluster.step('n1', { type: 'receive', message: { ...answer, term: 1, granted: false } });
    cluster.step('n1', { type: 'receive', message: { ...answer, term: 2, granted: true } });
    expect(cluster.node('n1').role).toBe('leader');
  });

  it('at most one candidate wins a term, because each voter votes once per term', () => {
    const cluster = new TestCluster();
    cluster.step('n1', { type: 'campaign' });
    cluster.step('n2', { type: 'campaign' });
    cluster.deliverAll();
    cluster.tick(40);
    expect(cluster.leaders()).toHaveLength(1);
  });

  it('a leader that receives a higher term steps down immediately', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.step('n1', {
      type: 'receive',
      message: { type: 'heartbeatAnswer', from: 'n2', to: 'n1', term: 9, round: 0 },
    });
    expect(cluster.node('n1').role).toBe('follower');
    expect(cluster.node('n1').term).toBe(9);
  });

  it('a vote is sent only after it is durable, and survives a crash', () => {
    const cluster = new TestCluster();
    cluster.autoSave = false;
    const request = {
      type: 'requestVote',
      from: 'n1',
      to: 'n2',
      term: 5,
      preVote: false,
      lastLogIndex: 0,
      lastLogTerm: 0,
    } as const;
    cluster.step('n2', { type: 'receive', message: request });
    expect(cluster.network.filter((message) => message.type === 'vote')).toEqual([]);
    cluster.save('n2');
    expect(cluster.network.filter((message) => message.type === 'vote' && message.granted)).toHaveLength(1);

    cluster.network = [];
    cluster.crash('n2');
    cluster.restart('n2');
    cluster.save('n2');
    cluster.step('n2', { type: 'receive', message: { ...request, from: 'n3' } });
    cluster.save('n2');
    expect(cluster.network.filter((message) => message.type === 'vote' && message.granted)).toEqual([]);
  });

  it('a vote in a term that the voter already knew also survives a crash', () => {
    const cluster = new TestCluster({ disks: { n2: diskWithTerms([1], 1), n3: diskWithTerms([1], 1) } });
    const ask = (from: string, lastLogIndex: number, lastLogTerm: number) => {
      const message = {
        type: 'requestVote',
        from,
        to: 'n3',
        term: 5,
        preVote: false,
        lastLogIndex,
        lastLogTerm,
      } as const;
      cluster.network = [];
      cluster.step('n3', { type: 'receive', message });
      return cluster.network.map((answer) => answer.type === 'vote' && answer.granted);
    };
    // n1 lacks the entry: it gets no vote, but the others adopt and save its term.
    expect(ask('n1', 0, 0)).toEqual([false]);
    expect(ask('n2', 1, 1)).toEqual([true]);
    cluster.crash('n3');
    cluster.restart('n3');
    expect(ask('n1', 1, 1)).toEqual([false]);
    expect(ask('n2', 1, 1)).toEqual([true]);
  });

  it('a vote that was not durable before a crash was never sent, so the voter may vote again', () => {
    const cluster = new TestCluster();
    cluster.autoSave = false;
    const request = {
      type: 'requestVote',
      from: 'n1',
      to: 'n2',
      term: 5,
      preVote: false,
      lastLogIndex: 0,
      lastLogTerm: 0,
    } as const;
    cluster.step('n2', { type: 'receive', message: request });
    cluster.crash('n2');
    cluster.restart('n2');
    cluster.save('n2');
    cluster.step('n2', { type: 'receive', message: { ...request, from: 'n3' } });
    cluster.save('n2');
    expect(
      cluster.network.filter((message) => message.type === 'vote' && message.granted && message.to === 'n3'),
    ).toHaveLength(1);
  });

  it('requests for real votes wait until the candidate has saved its term and its own vote', () => {
    const cluster = new TestCluster();
    cluster.autoSave = false;
    cluster.step('n1', { type: 'campaign' });
    cluster.step('n1', {
      type: 'receive',
      message: { type: 'vote', from: 'n2', to: 'n1', term: 1, preVote: true, granted: true },
    });
    expect(cluster.node('n1').role).toBe('candidate');
    const real = () =>
      cluster.network.filter((message) => message.type === 'requestVote' && !message.preVote);
    expect(real()).toEqual([]);
    cluster.save('n1');
    expect(real()).toHaveLength(2);
  });
});

describe('§5.4.1 election restriction', () => {
  it.each([
    { terms: [1, 1, 1, 1], granted: false },
    { terms: [1, 2], granted: false },
    { terms: [1, 2, 2], granted: true },
    { terms: [3], granted: true },
  ])('a voter with the terms 1, 2, 2 answers $granted to the log $terms', ({ terms, granted }) => {
    const disks = { n1: diskWithTerms(terms, 3), n2: diskWithTerms([1, 2, 2], 3) };
    const cluster = new TestCluster({ ids: ['n1', 'n2'], disks, preVote: false });
    cluster.step('n1', { type: 'campaign' });
    cluster.receive(cluster.network.splice(0));
    expect(cluster.network).toMatchObject([{ type: 'vote', granted }]);
  });

  it('a candidate gets no vote if its last term is lower, or equal and its log is shorter', () => {
    const disks = {
      n1: diskWithTerms([1, 1], 1),
      n2: diskWithTerms([1, 2], 2),
      n3: diskWithTerms([1, 2, 2], 2),
    };
    const cluster = new TestCluster({ disks });
    cluster.step('n1', { type: 'campaign' });
    cluster.deliverAll();
    expect(cluster.node('n1').role).not.toBe('leader');
    cluster.step('n2', { type: 'campaign' });
    cluster.deliverAll();
    // n1 grants n2 its vote, so n2 has 2 of 3 votes without n3.
    expect(cluster.node('n2').role).toBe('leader');
  });
});

describe('pre-vote (dissertation §9.6) and check-quorum', () => {
  it('a node that was partitioned returns without raising the term or deposing the leader', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n3');
    cluster.tick(200);
    expect(cluster.node('n3').term).toBe(1);
    cluster.heal();
    cluster.tick(20);
    expect(cluster.leaders()).toEqual(['n1']);
    expect(cluster.node('n1').term).toBe(1);
    expect(cluster.node('n3').engine.status().leader).toBe('n1');
  });

  it('voters that hear from a leader refuse votes also in a higher term', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.step('n2', {
      type: 'receive',
      message: {
        type: 'requestVote',
        from: 'n3',
        to: 'n2',
        term: 7,
        preVote: false,
        lastLogIndex: 99,
        lastLogTerm: 6,
      },
    });
    expect(cluster.node('n2').term).toBe(1);
    const answer = cluster
      .node('n2')
      .events.find((event) => event.type === 'voteAnswered' && event.term === 7);
    expect(answer).toMatchObject({ granted: false, reason: expect.stringContaining('n1 leads term 1') });
  });

  it('a leader without a quorum for an election timeout steps down and reports the reason', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.isolate('n1');
    cluster.tick(25);
    expect(cluster.node('n1').role).not.toBe('leader');
    expect(cluster.node('n1').events).toContainEqual(
      expect.objectContaining({
        type: 'roleChanged',
        from: 'leader',
        reason: expect.stringContaining('no quorum responded'),
      }),
    );
  });

  it('a leader that can send but not receive steps down, and the others elect another one', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.cut('n2', 'n1');
    cluster.cut('n3', 'n1');
    cluster.tick(80);
    expect(cluster.leaders()).toHaveLength(1);
    expect(cluster.leaders()).not.toEqual(['n1']);
  });

  it('a candidate stuck at a higher term recovers, because the leader of the lower term steps down', () => {
    const cluster = new TestCluster({ disks: { n3: diskWithTerms([], 8) } });
    cluster.cut('n3', 'n1');
    cluster.cut('n3', 'n2');
    cluster.cut('n1', 'n3');
    cluster.cut('n2', 'n3');
    cluster.elect('n1');
    cluster.heal();
    cluster.tick(80);
    expect(cluster.leaders()).toHaveLength(1);
    const terms = [...cluster.nodes.values()].map((node) => node.term);
    expect(new Set(terms).size).toBe(1);
    expect(terms[0]).toBeGreaterThan(8);
  });

  it('if one node still reaches a majority, the cluster keeps electing a leader that can commit', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.cut('n1', 'n2');
    cluster.cut('n2', 'n1');
    cluster.tick(100);
    const [leader] = cluster.leaders();
    expect(leader).toBeDefined();
    cluster.propose(leader ?? '', 'via n2');
    cluster.tick(5);
    expect(cluster.node(leader ?? '').commands).toContain('via n2');
  });
});

describe('a leader that is known to have failed', () => {
  it('is replaced without waiting only after a quorum has been informed', () => {
    const cluster = new TestCluster();
    cluster.elect('n1');
    cluster.crash('n1');
    cluster.step('n2', { type: 'campaign' });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual([]);
    cluster.step('n3', { type: 'forgetLeader' });
    cluster.step('n2', { type: 'campaign' });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n2']);
  });

  it('is replaced only after the timeout if it may have a lease', () => {
    const cluster = new TestCluster({ lease: { driftTicks: 2 } });
    cluster.elect('n1');
    cluster.isolate('n1');
    for (const id of ['n2', 'n3']) cluster.step(id, { type: 'forgetLeader' });
    cluster.step('n2', { type: 'campaign' });
    cluster.deliverAll();
    expect(cluster.leaders()).toEqual(['n1']);
  });
});
