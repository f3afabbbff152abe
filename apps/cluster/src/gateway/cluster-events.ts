/**
 * Merges the events of all nodes into one stream. The gateway reads the event stream of each node, resumes where it
 * stopped after a disconnect, and publishes each event once.
 */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import {
  EventStreamDecoder,
  eventStreamLimits,
  fieldOf,
  type HttpRequest,
  parseJson,
  streamEvents,
} from '@synod/etcd-server/internal/http';
import type { EventDocument } from '@synod/telemetry';
import { EventFeed, logLineOf } from '@synod/telemetry/internal';
import { bodyOf } from '../api/node-client.js';
import type { KnownNode, NodeDirectory } from './node-directory.js';
import { withoutLocal } from './proxy.js';

/** Time between checks for nodes without an open stream, in milliseconds. */
const reconnectMs = 500;
const clockErrorMsMax = 1_000;
/** Time after connecting during which a node is assumed to be replaying its past events, in milliseconds. */
const replayMs = 1_000;
/** Time without data after which a connection counts as dead, in milliseconds. Longer than a stream's heartbeat. */
const idleTimeoutMs = 40_000;

/**
 * Streams the events of the gateway and of all nodes to a client, normally from the feed `shared`. While etcd's
 * authentication is enabled, a client gets only the gateway's events from `shared`, which may still hold earlier events
 * of the nodes. A client that sends credentials also gets its own streams from the nodes, which check them.
 */
export function streamClusterEvents(
  directory: NodeDirectory,
  shared: EventFeed,
  request: HttpRequest,
  outgoing: ServerResponse,
): void {
  const hasCredentials = 'grpc-metadata-token' in request.headers || 'authorization' in request.headers;
  if (!directory.nodes().some(({ status }) => status?.needsLogin))
    return streamEvents(shared, request, outgoing);
  const own = new EventFeed(Date.now());
  const { readersMax } = eventStreamLimits;
  streamEvents(own, request, outgoing, {
    ...eventStreamLimits,
    readersMax: shared.readers < readersMax ? 1 : 0,
  });
  const copy = ({ node, timeMs, event }: EventDocument) =>
    node === 'gateway' && own.publish({ node, timeMs, event });
  const { 'last-event-id': _, ...headers } = withoutLocal(request.headers);
  outgoing.once('close', shared.follow(copy));
  if (hasCredentials) outgoing.once('close', followNodes(directory, own, headers));
}

/**
 * Publishes the events of all reachable nodes to a feed.
 *
 * @param credentials - Headers of a client. Without them, nodes that need a login are left out.
 * @returns A function that stops reading.
 */
export function followNodes(
  directory: NodeDirectory,
  feed: EventFeed,
  credentials?: OutgoingHttpHeaders,
): () => void {
  const lastIds = new WeakMap<KnownNode, number>();
  const refusing = new WeakSet<KnownNode>();
  const open = new Map<KnownNode, AbortController>();
  const follow = async (node: KnownNode): Promise<void> => {
    const stopping = new AbortController();
    open.set(node, stopping);
    const target = `/v1/events?since=${lastIds.get(node) ?? 0}`;
    const response = await node.monitor.send({
      method: 'GET',
      target,
      headers: credentials ?? {},
      timeoutMs: idleTimeoutMs,
      allowsStream: true,
      signal: stopping.signal,
    });
    if (response.status === 401 && credentials !== undefined) refusing.add(node);
    const connectedMs = performance.now();
    const text = new TextDecoder();
    const decoder = new EventStreamDecoder();
    for await (const chunk of bodyOf(response, idleTimeoutMs)) {
      for (const { id, timeMs, event } of decoder
        .push(text.decode(chunk, { stream: true }))
        .map(parseJson)
        .filter(isEvent)) {
        // Store the id even if it is smaller than the last one. A node's event ids start from its clock, so they can
        // decrease if it restarts with the clock set back.
        lastIds.set(node, id);
        const gatewayTimeMs = Date.now();
        const aheadMs = timeMs - gatewayTimeMs;
        const errorMs = performance.now() - connectedMs < replayMs ? aheadMs : Math.abs(aheadMs);
        feed.publish({
          node: node.id,
          timeMs,
          event: withLine(event),
          ...(errorMs > clockErrorMsMax && { gatewayTimeMs }),
        });
      }
    }
  };
  const connect = (): void => {
    for (const node of directory.nodes()) {
      if (
        open.has(node) ||
        !node.reachable ||
        (credentials === undefined ? node.status?.needsLogin : refusing.has(node))
      )
        continue;
      const ended = () => open.delete(node);
      follow(node).then(ended, ended);
    }
  };
  const timer = setInterval(connect, reconnectMs);
  connect();
  return () => {
    clearInterval(timer);
    for (const stopping of open.values()) stopping.abort();
  };
}

/** Adds the log level and message to a non-debug event, so that the dashboard can show events of any type. */
export function withLine(event: EventDocument['event']): EventDocument['event'] {
  const line = logLineOf({ ...event, repeats: undefined });
  return line.level === 'debug' ? event : { ...event, line };
}

function isEvent(document: unknown): document is EventDocument {
  return (
    typeof fieldOf(document, 'id') === 'number' &&
    typeof fieldOf(document, 'timeMs') === 'number' &&
    typeof fieldOf(fieldOf(document, 'event'), 'type') === 'string'
  );
}
