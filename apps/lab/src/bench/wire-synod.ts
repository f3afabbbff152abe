/** `@synod/transport-ws` for the transport benchmark. */
import { Random } from '@synod/core';
import { createWebSocketTransport, type WebSocketTransport } from '@synod/transport-ws';
import type { OnMessage, Wire, WireKind } from './wire.js';

/**
 * Returns `@synod/transport-ws` with its default settings.
 *
 * @param maskFrames - Whether the connecting side masks its frames.
 */
export function synodWire(maskFrames: boolean): WireKind {
  return {
    async listen(onMessage) {
      const transport = await startNode('b', 'a', 'ws://127.0.0.1:1', onMessage, () => {});
      return transport.address?.port ?? 0;
    },
    async dial(port, onMessage) {
      let onUp = (): void => {};
      const up = new Promise<void>((resolve) => {
        onUp = resolve;
      });
      const transport = await startNode('a', 'b', `ws://127.0.0.1:${port}`, onMessage, onUp, maskFrames);
      await up;
      return wireTo(transport, 'b');
    },
  };
}

/**
 * Starts one of two nodes.
 *
 * @param id - Its id.
 * @param peer - Id of the other node.
 * @param address - Address of the other node.
 * @param onMessage - Called with each message of the other node.
 * @param onUp - Called when the other node is connected.
 * @param maskFrames - Whether this node masks its frames when it is the connecting side.
 */
export async function startNode(
  id: string,
  peer: string,
  address: string,
  onMessage: OnMessage,
  onUp: () => void,
  maskFrames = true,
): Promise<WebSocketTransport> {
  const transport = createWebSocketTransport({
    clusterId: 'bench',
    id,
    listen: { port: 0 },
    peers: [{ id: peer, address }],
    random: new Random(id),
    maskFrames,
  });
  const wire = wireTo(transport, peer);
  const handler = {
    admit: () => Promise.resolve(undefined),
    onPeerUp: onUp,
    onPeerDown() {},
    onRefused() {},
    onPayload: (_from: string, _group: number, payload: Uint8Array) => onMessage(payload, wire),
  };
  await transport.start(handler, id.repeat(32));
  return transport;
}

/**
 * Returns the connection to a peer. A refused message is sent again when there is room, so that only delivered messages
 * are counted, as with the other transports.
 */
function wireTo(transport: WebSocketTransport, peer: string): Wire {
  let refused: Uint8Array | undefined;
  return {
    send(message) {
      if (transport.send(peer, 0, message)) return true;
      refused = message;
      return false;
    },
    async room() {
      await transport.ready(peer);
      if (refused === undefined) return;
      transport.send(peer, 0, refused);
      refused = undefined;
    },
  };
}
