/**
 * The route `GET /v1/explain` of nodes and gateways. A node collects the statuses of all nodes over the peer
 * connections, which needs neither a leader nor a gateway.
 */

import type { NodeId } from '@synod/core';
import type { WebSocketTransport } from '@synod/transport-ws';
import { describeError } from '../exit-codes.js';
import { type HttpRoute, json } from '../http/http-server.js';
import { readNodeStatus } from '../rest/node-status.js';
import type { NodeStatusDocument } from '../rest/rest-documents.js';
import type { Observation, ObservedNode } from './cluster-view.js';

const method = 'status';
const timeoutMs = 1_000;

/**
 * Returns the route. Concurrent requests share one call of `observe`, and the rules are loaded at the first request.
 */
export function explainRoute(observe: () => Observation | Promise<Observation>): HttpRoute {
  let pending: Promise<Observation> | undefined;
  return {
    method: 'GET',
    path: '/v1/explain',
    handler: async () => {
      const { diagnose } = await import('./diagnose.js');
      pending ??= Promise.resolve(observe()).finally(() => {
        pending = undefined;
      });
      return json(diagnose(await pending), 200, { 'cache-control': 'no-store' });
    },
  };
}

/** Responds to status requests from peers. A request for another node's status is forwarded to that node. */
export function answerStatusCalls(
  transport: WebSocketTransport,
  id: NodeId,
  own: () => NodeStatusDocument,
): void {
  transport.handle(method, ({ payload, deadline }) => {
    const wanted = Buffer.from(payload).toString();
    return wanted === id
      ? Buffer.from(JSON.stringify(own()))
      : transport.call(wanted, method, payload, { deadline });
  });
}

/**
 * Asks each peer for its status: directly or, if that fails, through the other peers. Takes at most two seconds.
 *
 * @param transport - The transport; `undefined` while the node opens its storage.
 * @param own - Returns the status of this node.
 */
export async function observeCluster(
  transport: WebSocketTransport | undefined,
  own: () => NodeStatusDocument,
): Promise<Observation> {
  const peers = own().signals?.peers.map(({ peer }) => peer) ?? [];
  const others =
    transport === undefined ? [] : await Promise.all(peers.map((id) => observePeer(transport, id)));
  const status = own();
  const nodes = [{ id: status.id, status }, ...others].sort((left, right) => (left.id < right.id ? -1 : 1));
  return { observer: status.id, timeMs: Date.now(), nodes };
}

async function observePeer(transport: WebSocketTransport, id: NodeId): Promise<ObservedNode> {
  const ask = async (through: NodeId): Promise<ObservedNode> => {
    const answer = await transport.call(through, method, Buffer.from(id), { timeoutMs });
    const status = readNodeStatus(Buffer.from(answer).toString());
    return status?.id === id ? { id, status } : { id, reason: 'its response is not its status' };
  };
  try {
    return await ask(id);
  } catch (error) {
    const others = transport.connected().filter((peer) => peer !== id);
    return await Promise.any(others.map(ask)).catch(() => ({ id, reason: describeError(error) }));
  }
}
