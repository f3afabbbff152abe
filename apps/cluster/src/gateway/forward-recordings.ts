/** `GET /v1/recording` of the gateway: concatenates the recordings of all nodes that respond. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { NodeId } from '@synod/core';
import { bodyOf, openDownload } from '../client/download.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import type { HttpReply } from '../http/http-server.js';
import { RestError } from '../rest/rest-errors.js';
import type { NodeDirectory } from './node-directory.js';

/** Time without data after which a node is skipped. It is shorter than the time after which the client gives up. */
const stallMs = 15_000;

/**
 * Streams the recordings. The header `synod-missing-nodes` lists the nodes that did not send one, and the trailer
 * `synod-incomplete-nodes` those that failed while sending. Readers skip a truncated block, so the rest stays usable.
 *
 * @throws {@link RestError} when no node sends a recording. It is a node's own error, or `NO_HEALTHY_NODE`.
 */
export async function forwardRecordings(
  directory: NodeDirectory,
  request: HttpRequest,
  outgoing: ServerResponse,
): Promise<HttpReply> {
  // Allow the nodes only half of the client's timeout, so that the client still gets a response if one node hangs.
  const timeoutMs = readTimeoutMs(request) / 2;
  const nodes = directory.nodes();
  const results = await Promise.allSettled(
    nodes.map(async ({ id, client }) => [id, await openDownload(client, request.target, timeoutMs)] as const),
  );
  const responses = new Map(
    results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])),
  );
  if (responses.size === 0) {
    for (const result of results)
      if (result.status === 'rejected' && result.reason instanceof RestError) throw result.reason;
    const message = 'no node responds: copy the files from the --record directories instead';
    throw new RestError({ code: 'NO_HEALTHY_NODE', message, retryable: true });
  }
  outgoing.writeHead(200, {
    'content-type': 'application/octet-stream',
    'cache-control': 'no-store',
    'synod-missing-nodes': nodes.flatMap(({ id }) => (responses.has(id) ? [] : [id])).join(),
  });
  await pipeline(concatenate(responses, outgoing), outgoing).catch(() => undefined);
  for (const response of responses.values()) response.destroy();
  return 'streamed';
}

async function* concatenate(
  responses: ReadonlyMap<NodeId, IncomingMessage>,
  outgoing: ServerResponse,
): AsyncGenerator<Uint8Array> {
  const incomplete: NodeId[] = [];
  for (const [id, response] of responses) {
    try {
      yield* bodyOf(response, stallMs);
    } catch {
      incomplete.push(id);
    }
  }
  outgoing.addTrailers({ 'synod-incomplete-nodes': incomplete.join() });
}
