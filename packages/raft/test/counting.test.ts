/** Which answers a candidate and a leader count (Raft §5.2, §5.3, §8; dissertation §9.6). */
import { expect, it } from 'vitest';
import { TestCluster } from './test-cluster.js';

const toN1 = { from: 'n2', to: 'n1' } as const;

function grant(cluster: TestCluster, term: number, preVote: boolean): void {
  cluster.receive([{ type: 'vote', ...toN1, term, preVote, granted: true }]);
}

it('a candidate counts neither a pre-vote nor a vote of its earlier campaign', () => {
  const cluster = new TestCluster();
  for (const term of [1, 2]) {
    cluster.step('n1', { type: 'campaign' });
    grant(cluster, term - 1, false);
    expect(cluster.node('n1').role).toBe('pre-candidate');
    grant(cluster, term, true);
  }
  grant(cluster, 1, false);
  for (const term of [2, 3]) grant(cluster, term, true);
  expect(cluster.node('n1').role).toBe('candidate');
});

it('a leader ignores an acknowledgement that is late, or beyond its log', () => {
  const cluster = new TestCluster();
  cluster.elect('n1');
  for (const matchIndex of [2, 0]) {
    cluster.receive([{ type: 'appendAccepted', ...toN1, term: 1, matchIndex }]);
    expect(cluster.node('n1').engine.status().peers[0]).toMatchObject({ id: 'n2', matchIndex: 1 });
  }
});

it('a read request confirms no leader before an entry of its term is committed, and none of a later term', () => {
  const cluster = new TestCluster({ preVote: false });
  cluster.step('n1', { type: 'campaign' });
  grant(cluster, 1, false);
  cluster.network = [];
  for (const term of [0, 1])
    cluster.receive([{ type: 'readRequest', ...toN1, term, startNumber: 1, request: term }]);
  expect(cluster.network).toMatchObject([{ type: 'readAnswer', request: 0, index: undefined }]);
});
