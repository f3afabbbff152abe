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
