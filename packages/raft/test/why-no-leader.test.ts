import { describe, expect, it } from 'vitest';
import { TestCluster } from './test-cluster.js';

/** Returns a cluster whose leader is n1. */
function ledByN1(): TestCluster {
  const cluster = new TestCluster();
  cluster.elect('n1');
  return cluster;
}

function statusOf(cluster: TestCluster, id: string) {
  return cluster.node(id).engine.status();
}

function eventsOf(cluster: TestCluster, id: string, type: string) {
  return cluster.node(id).events.filter((event) => event.type === type);
}

describe('the events and the status of an engine report', () => {
  it('that a leader is followed and has committed everything', () => {
    const cluster = ledByN1();
    cluster.tick(3);
    const { role, term, commitIndex, lastIndex } = statusOf(cluster, 'n1');
    expect({ role, commitIndex }).toEqual({ role: 'leader', commitIndex: lastIndex });
    for (const id of ['n2', 'n3']) expect(statusOf(cluster, id)).toMatchObject({ leader: 'n1', term });
  });

  it('a campaign that no other node answers', () => {
    const cluster = ledByN1();
    cluster.crash('n1');
    cluster.crash('n3');
    cluster.tick(30);
    expect(statusOf(cluster, 'n2').role).not.toBe('leader');
    expect(eventsOf(cluster, 'n2', 'campaignStarted').at(-1)).toMatchObject({ term: 2, preVote: true });
    for (const id of ['n1', 'n3'])
      expect(eventsOf(cluster, id, 'voteAnswered')).not.toContainEqual(
        expect.objectContaining({ candidate: 'n2' }),
      );
  });

  it('that a candidate has an outdated log', () => {
    const cluster = ledByN1();
    cluster.isolate('n3');
    cluster.propose('n1', 'x');
    cluster.deliverAll();
    cluster.crash('n1');
    cluster.heal();
    for (let ticks = 0; ticks < 12; ticks++) cluster.step('n2', { type: 'tick' });
    cluster.cut('n2', 'n3');
    for (let ticks = 0; ticks < 30; ticks++) cluster.step('n3', { type: 'tick' });
    cluster.deliverAll();
    expect(eventsOf(cluster, 'n3', 'campaignStarted').at(-1)).toMatchObject({ term: 2, preVote: true });
    expect(eventsOf(cluster, 'n2', 'voteAnswered').at(-1)).toMatchObject({
      candidate: 'n3',
      term: 2,
      preVote: true,
      granted: false,
      reason: expect.stringMatching(/^its log ends at index 1 of term 1, this node.s log at index 2/),
    });
  });

  it('why a leader stepped down', () => {
    const cluster = ledByN1();
    for (const id of ['n2', 'n3']) cluster.crash(id);
    cluster.tick(30);
    expect(eventsOf(cluster, 'n1', 'roleChanged')).toContainEqual(
      expect.objectContaining({ from: 'leader', term: 1, reason: expect.stringMatching(/\w/) }),
    );
  });

  it('which followers delay the commit of an entry', () => {
    const cluster = ledByN1();
    cluster.propose('n1', 'x');
    const status = statusOf(cluster, 'n1');
    expect(status).toMatchObject({ role: 'leader', commitIndex: 1, lastIndex: 2, durableIndex: 2 });
    expect(status.peers).toContainEqual(expect.objectContaining({ id: 'n2', matchIndex: 1 }));
  });
});
