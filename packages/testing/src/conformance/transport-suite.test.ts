import type { Transport, TransportHandler } from '@synod/core';
import { MemoryNetwork } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import { transportCases } from './transport-suite.js';
import type { TransportUnderTest } from './transport-trial.js';

type Bug = (inner: Transport) => Partial<Transport>;

/** Creates the memory transport with some of its functions or handlers replaced. */
function memory(
  bug: Bug = () => ({}),
  recorded: (handler: TransportHandler) => TransportHandler = (handler) => handler,
  payloadBytesMax?: number,
): TransportUnderTest {
  return {
    openCluster() {
      const network = new MemoryNetwork({ payloadBytesMax });
      return {
        async startNode(id, handler, incarnation) {
          const inner = network.transport(id);
          const transport: Transport = {
            local: inner.local,
            payloadBytesMax: inner.payloadBytesMax,
            start: (...args) => inner.start(...args),
            send: (...args) => inner.send(...args),
            connected: () => inner.connected(),
            close: () => inner.close(),
            ...bug(inner),
          };
          await transport.start(recorded(handler), incarnation);
          return transport;
        },
      };
    },
    pause: () => new Promise((resolve) => setImmediate(resolve)),
  };
}

describe('transport contract: memory network', () => {
  for (const { name, run } of transportCases(memory())) it(name, run);
});

it('the conformance suite accepts a transport with a small payloadBytesMax', async () => {
  for (const { run } of transportCases(memory(undefined, undefined, 60_000))) await run();
});

/** Replaces some functions of a handler. */
function hearing(change: (handler: TransportHandler) => Partial<TransportHandler>) {
  return (handler: TransportHandler): TransportHandler => ({
    admit: (hello) => handler.admit(hello),
    onPeerUp: (peer) => handler.onPeerUp(peer),
    onPeerDown: (peer, reason) => handler.onPeerDown(peer, reason),
    onRefused: (peer, refusal) => handler.onRefused(peer, refusal),
    onPayload: (from, payload) => handler.onPayload(from, payload),
    ...change(handler),
  });
}

const bugs: readonly [string, TransportUnderTest][] = [
  [
    'keeps the sender’s array',
    memory((inner) => ({
      send: (to, payload, lane) => {
        if (payload.length !== 100) return inner.send(to, payload, lane);
        setImmediate(() => inner.send(to, payload, lane));
        return true;
      },
    })),
  ],
  [
    'delivers payloads from before the admission later',
    memory((inner) => ({
      send: (to, payload, lane) => {
        if (!inner.send(to, payload, lane)) setTimeout(() => inner.send(to, payload, lane), 30);
        return true;
      },
    })),
  ],
  [
    'silently drops values that are not payloads',
    memory((inner) => ({
      send: (...args) => {
        try {
          return inner.send(...args);
        } catch {
          return false;
        }
      },
    })),
  ],
  [
    'delivers nothing after a callback threw',
    memory(
      undefined,
      hearing((handler) => {
        let threw = false;
        return {
          onPeerUp: (peer) => {
            try {
              handler.onPeerUp(peer);
            } catch {
              threw = true;
            }
          },
          onPayload: (from, payload) => {
            if (!threw) handler.onPayload(from, payload);
          },
        };
      }),
    ),
  ],
  ['loses all payloads', memory(() => ({ send: () => true }))],
  [
    'truncates long payloads',
    memory((inner) => ({
      send: (to, payload, lane) => inner.send(to, payload.subarray(0, 60_000), lane),
    })),
  ],
  [
    'swaps two fragments of long payloads',
    memory(
      undefined,
      hearing((handler) => ({
        onPayload: (from, payload) => {
          const swapped = new Uint8Array(payload);
          if (payload.length >= 8192) swapped.copyWithin(0, 4096, 8192).set(payload.subarray(0, 4096), 4096);
          handler.onPayload(from, swapped);
        },
      })),
    ),
  ],
  ['has one lane', memory((inner) => ({ send: (to, payload) => inner.send(to, payload, 'snapshot') }))],
  [
    'has no limit',
    memory((inner) => ({
      send: (to, payload, lane) => inner.send(to, payload, lane) || inner.connected().includes(to),
    })),
  ],
  [
    'connects refused nodes',
    memory(
      undefined,
      hearing((handler) => ({
        admit: async (hello) => {
          await handler.admit(hello);
          return undefined;
        },
      })),
    ),
  ],
  [
    'does not wait for admit()',
    memory(
      undefined,
      hearing((handler) => ({
        admit: (hello) => {
          void handler.admit(hello);
          return Promise.resolve(undefined);
        },
      })),
    ),
  ],
  [
    'does not report refusals',
    memory(
      undefined,
      hearing(() => ({ onRefused() {} })),
    ),
  ],
  [
    'reports twice that a peer is up',
    memory(
      undefined,
      hearing((handler) => ({
        onPeerUp: (peer) => {
          handler.onPeerUp(peer);
          handler.onPeerUp(peer);
        },
      })),
    ),
  ],
  [
    'does not report that a peer is down',
    memory(
      undefined,
      hearing(() => ({ onPeerDown() {} })),
    ),
  ],
  [
    'swaps the node ids',
    memory(
      undefined,
      hearing((handler) => ({
        onPayload: (from, payload) => handler.onPayload(from === 'a' ? 'b' : 'a', payload),
      })),
    ),
  ],
  [
    'delivers from within send()',
    memory((inner) => {
      let handler: TransportHandler | undefined;
      return {
        start: (given, incarnation) => {
          handler = given;
          return inner.start(given, incarnation);
        },
        send: (to, payload, lane) => {
          if (to === inner.local) handler?.onPayload(to, payload);
          return inner.send(to, payload, lane);
        },
      };
    }),
  ],
  [
    'delivers each payload to all peers',
    memory((inner) => ({
      send: (to, payload, lane) => {
        if (!inner.send(to, payload, lane)) return false;
        for (const peer of inner.connected()) if (peer !== to) inner.send(peer, payload, lane);
        return true;
      },
    })),
  ],
  [
    'names the peer that connected last as the sender',
    memory(
      undefined,
      hearing((handler) => {
        let last = '';
        return {
          onPeerUp: (peer) => {
            last = peer;
            handler.onPeerUp(peer);
          },
          onPayload: (_from, payload) => handler.onPayload(last, payload),
        };
      }),
    ),
  ],
  [
    'ignores admit() on the node with the smaller id',
    memory(
      undefined,
      hearing((handler) => ({
        admit: async (hello) => {
          const refusal = await handler.admit(hello);
          return hello.id === 'b' ? undefined : refusal;
        },
      })),
    ),
  ],
  ['has no connected peers', memory(() => ({ connected: () => [] }))],
  [
    'can be started twice',
    memory((inner) => {
      let started = false;
      return {
        start: (...args) => {
          if (started) return Promise.resolve();
          started = true;
          return inner.start(...args);
        },
      };
    }),
  ],
  [
    'calls callbacks after close()',
    memory((inner) => ({
      close: () => {
        setImmediate(() => setImmediate(() => void inner.close()));
        return Promise.resolve();
      },
    })),
  ],
];

describe('the conformance suite detects a transport that', () => {
  it.each(bugs)('%s', async (_name, broken) => {
    let failed = 0;
    for (const { run } of transportCases(broken)) {
      await run().catch(() => {
        failed++;
      });
      if (failed > 0) break;
    }
    expect(failed).toBeGreaterThan(0);
  });
});
