import { describe, expect, it } from 'vitest';
import { describeWaiting, PeerProblems } from './waiting-report.js';

type Host = Parameters<typeof describeWaiting>[0];
type Replica = NonNullable<Parameters<typeof describeWaiting>[1]>;

const host = { id: 'n2', connected: ['n1'], mismatches: [], admission: { refusedBy: [] } } as unknown as Host;
const replica = (leader?: string) =>
  ({
    state: 'running',
    explanation: 'no leader',
    engine: { kind: 'raft', leader },
  }) as unknown as Replica;

describe('describeWaiting', () => {
  it('reports refused certificates even if there is a leader, but not peers that are down', () => {
    const problems = new PeerProblems();
    problems.update({
      type: 'retrying',
      peer: 'n3',
      reason: 'connect ECONNREFUSED 10.0.0.3:8751',
      delayMs: 1,
    });
    expect(describeWaiting(host, replica('n1'), ['n1', 'n3'], problems)).toBeUndefined();
    problems.update({ type: 'retrying', peer: 'n3', reason: 'certificate has expired', delayMs: 1 });
    expect(describeWaiting(host, replica('n1'), ['n1', 'n3'], problems)).toMatch(
      /n3: certificate has expired/,
    );
  });

  it('names the remedy for nodes that were restored separately', () => {
    const refusedBy = [{ peer: 'n1', refusal: { code: 'INCARNATION_LOST', reason: 'unknown' } }] as const;
    const restored: Host = { ...host, admission: { ...host.admission, admitted: true, refusedBy } };
    expect(describeWaiting(restored, replica(), ['n1'], new PeerProblems())).toMatch(/run it only once/);
  });

  it('reports why incoming connections fail if the peers open the connection', () => {
    const problems = new PeerProblems();
    const isolated: Host = { ...host, connected: [] };
    expect(describeWaiting(isolated, replica(), ['n1'], problems)).toMatch(/n1: .* correct address of n2/);
    problems.update({
      type: 'handshakeFailed',
      remote: '10.0.0.1',
      reason: 'unable to verify the certificate',
    });
    expect(describeWaiting(isolated, replica(), ['n1'], problems)).toMatch(/failed: unable to verify/);
  });
});
