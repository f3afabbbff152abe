import { describe, expect, it } from 'vitest';
import { describeWaiting, PeerProblems } from './waiting-report.js';

type Host = Parameters<typeof describeWaiting>[0]['host'];
type Replica = Parameters<typeof describeWaiting>[0]['replica'];

const host = { id: 'n2', connected: ['n1'], mismatches: [], admission: { refusedBy: [] } } as unknown as Host;
const status = (host: Host, leader?: string) => ({
  host,
  isRemoved: false,
  replica: {
    state: 'running',
    explanation: 'no leader',
    engine: { kind: 'raft', leader, membership: { members: [{ id: 'n2' }] } },
  } as unknown as Replica,
});

describe('describeWaiting', () => {
  it('reports refused certificates even if there is a leader, but not peers that are down', () => {
    const problems = new PeerProblems();
    problems.update({
      type: 'retrying',
      peer: 'n3',
      reason: 'connect ECONNREFUSED 10.0.0.3:8751',
      delayMs: 1,
    });
    expect(describeWaiting(status(host, 'n1'), ['n1', 'n3'], problems)).toBeUndefined();
    problems.update({ type: 'retrying', peer: 'n3', reason: 'certificate has expired', delayMs: 1 });
    expect(describeWaiting(status(host, 'n1'), ['n1', 'n3'], problems)).toMatch(
      /n3: certificate has expired/,
    );
  });

  it('names the remedy for nodes that were restored separately', () => {
    const refusedBy = [{ peer: 'n1', refusal: { code: 'INCARNATION_LOST', reason: 'unknown' } }] as const;
    const restored: Host = { ...host, admission: { ...host.admission, admitted: true, refusedBy } };
    expect(describeWaiting(status(restored), ['n1'], new PeerProblems())).toMatch(/run it only once/);
  });

  it('reports why incoming connections fail if the peers open the connection', () => {
    const problems = new PeerProblems();
    const isolated: Host = { ...host, connected: [] };
    expect(describeWaiting(status(isolated), ['n1'], problems)).toMatch(/n1: .* correct address of n2/);
    problems.update({
      type: 'handshakeFailed',
      remote: '10.0.0.1',
      reason: 'unable to verify the certificate',
    });
    expect(describeWaiting(status(isolated), ['n1'], problems)).toMatch(/failed: unable to verify/);
  });
});
