import type { InternalNode } from '@synod/node/internal';
import { expect, it, vi } from 'vitest';
import type { NodeStatusDocument } from '../documents/status-documents.js';
import { observeCluster } from './observe-cluster.js';

vi.mock('../signals/link-monitor.js', () => ({ probePort: async () => ({ result: 'closed' }) }));

const node = {
  knownPeers: () => [{ id: 'n2', address: 'ws://db2:7001' }],
  peers: { call: () => Promise.reject(new Error('no answer')) },
  platform: { transport: { connected: () => [] } },
} as unknown as InternalNode<unknown>;

it.each([
  ['the host of the peer', 'http://db2:8701', true],
  ['a port that serves only its own machine', 'http://127.0.0.1:8701', false],
  ['a Unix domain socket', 'http://db2:0', false],
  ['a node without a client port', undefined, false],
])('probes a client port only if it should be open: %s', async (_, url, isProbed) => {
  const own = () => ({ id: 'n1' }) as NodeStatusDocument;
  const { nodes } = await observeCluster(node, own, () => url);
  expect(nodes[1]?.clientPort !== undefined).toBe(isProbed);
});
