import { describe, expect, it } from 'vitest';
import type { LoopStatus } from './node-status.js';
import { describeWaiting, PeerProblems } from './waiting-report.js';

const base = {
  state: 'running',
  explanation: 'no leader',
  connected: ['n1'],
  mismatches: [],
  admission: { refusedBy: [] },
};
const status = (changed: object, leader?: string) =>
  ({
    ...base,
    ...changed,
    engine: { id: 'n2', leader, membership: { members: [{ id: 'n2' }] } },
  }) as unknown as LoopStatus;

describe('describeWaiting', () => {
  it('reports refused certificates even if there is a leader, but not peers that are down', () => {
    const problems = new PeerProblems();
    problems.update({
      type: 'retrying',
      peer: 'n3',
      reason: 'getaddrinfo ENOTFOUND n3.tls.example',
      delayMs: 1,
    });
    expect(describeWaiting(status({}, 'n1'), false, ['n1', 'n3'], problems)).toBeUndefined();
    problems.update({
      type: 'retrying',
      peer: 'n3',
      reason: 'certificate has expired',
      code: 'TLS_FAILED',
      delayMs: 1,
    });
    expect(describeWaiting(status({}, 'n1'), false, ['n1', 'n3'], problems)).toMatch(
      /n3: certificate has expired/,
    );
  });

  it('names the remedy for nodes that were restored separately', () => {
    const refusedBy = [{ peer: 'n1', refusal: { code: 'WRONG_EPOCH', reason: 'unknown' } }] as const;
    const restored = { epoch: '1-0123456789abcdef', admission: { admitted: true, refusedBy } };
    expect(describeWaiting(status(restored), false, ['n1'], new PeerProblems())).toMatch(/run it only once/);
  });

  it('reports why incoming connections fail if the peers open the connection', () => {
    const problems = new PeerProblems();
    const isolated = { connected: [] };
    expect(describeWaiting(status(isolated), false, ['n1'], problems)).toMatch(
      /n1: .* correct address of n2/,
    );
    problems.update({
      type: 'handshakeFailed',
      remote: '10.0.0.1',
      reason: 'unable to verify the certificate',
    });
    expect(describeWaiting(status(isolated), false, ['n1'], problems)).toMatch(/failed: unable to verify/);
  });
});

describe('PeerProblems', () => {
  const refusal = { code: 'WRONG_CLUSTER', reason: 'another cluster' } as const;
  const refused = (peer: string) =>
    ({ type: 'refused', by: 'us', peer, remote: '10.0.0.1', refusal }) as const;
  const known = [{ id: 'n1' }];

  it('keeps the refusals of known peers only', () => {
    const problems = new PeerProblems();
    const ids = ['n1', ...Array.from({ length: 100 }, (_, serial) => `unknown-${serial}`)];
    for (const id of ids) problems.update(refused(id), known);
    expect(ids.filter((id) => problems.of(id) !== undefined)).toEqual(['n1']);
  });

  it('does not explain the loss of a peer with a client that was refused while the peer was connected', () => {
    const problems = new PeerProblems();
    problems.update(refused('n1'), known);
    problems.update({ type: 'down', peer: 'n1', reason: 'the connection broke' }, known);
    expect(problems.explain('n2', 'n1')).toMatch(/^it is not connected/);
  });
});
