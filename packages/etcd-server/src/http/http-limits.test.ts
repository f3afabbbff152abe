import { describe, expect, it } from 'vitest';
import { gatewayConnections, nodeConnections } from './http-limits.js';

describe('connections', () => {
  it('have their default limits if there are enough descriptors', () => {
    expect(nodeConnections(2, 65_536)).toEqual({ clients: 1024, unauthenticated: 64 });
    expect(gatewayConnections(3, Number.POSITIVE_INFINITY)).toEqual({ clients: 1024, perNode: 256 });
  });

  it('leave descriptors for the log and the peers with any limit', () => {
    for (let limit = 100; limit < 2_000; limit++) {
      const node = nodeConnections(4, limit);
      expect(limit - node.clients - node.unauthenticated).toBeGreaterThanOrEqual(60);
      expect(Math.min(node.clients, node.unauthenticated)).toBeGreaterThan(0);
      const gateway = gatewayConnections(5, limit);
      expect(limit - gateway.clients - 5 * gateway.perNode).toBeGreaterThanOrEqual(40);
    }
  });

  it('cannot be configured if the descriptor limit is too low', () => {
    expect(() => nodeConnections(2, 64)).toThrow(/limit of 64 open files, .* at least \d+: raise the limit/);
    expect(() => gatewayConnections(3, 40)).toThrow(/a gateway needs at least/);
  });
});
