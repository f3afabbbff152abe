/** Runs the conformance suite that every transport must pass. */
import type { Peers } from '@synod/core';
import { transportCases } from '@synod/testing/conformance';
import { describe, it } from 'vitest';
import { createWebSocketTransport, type WebSocketTransport } from '../src/index.js';

const cases = transportCases({
  openCluster() {
    const nodes = new Map<string, WebSocketTransport>();
    const peers = (): Peers =>
      Object.fromEntries([...nodes].map(([id, { address }]) => [id, address?.url ?? 'ws://127.0.0.1:1']));
    return {
      async startNode(id, handler, incarnation) {
        const transport = createWebSocketTransport({
          cluster: 'conformance',
          id,
          listen: { port: 0 },
          peers: peers(),
          reconnect: { baseMs: 5, delayMsMax: 50 },
          // Without a listener, failing callbacks cause process warnings.
          onEvent: () => {},
        });
        nodes.set(id, transport);
        await transport.start(handler, incarnation);
        for (const each of nodes.values()) each.updatePeers(peers());
        return transport;
      },
    };
  },
  pause: () => new Promise((resolve) => setTimeout(resolve, 1)),
});

describe('transport conformance: WebSocket', () => {
  for (const { name, run } of cases) it(name, run);
});
