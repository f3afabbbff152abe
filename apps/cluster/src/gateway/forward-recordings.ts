/** `GET /v1/recording` of the gateway: concatenates the recordings of all nodes that respond. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { bodyOf, openDownload } from '../client/download.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import type { HttpReply } from '../http/http-server.js';
import { RestError } from '../rest/rest-errors.js';
import type { NodeDirectory } from './node-directory.js';

/**
 * Streams the recordings. The header `synod-missing-nodes` lists the nodes that did not send one.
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
    nodes.map(({ client }) => openDownload(client, request.target, timeoutMs)),
  );
  const responses = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  if (responses.length === 0) {
    for (const result of results)
      if (result.status === 'rejected' && result.reason instanceof RestError) throw result.reason;
    const message = 'no node responds: copy the files from the --record directories instead';
    throw new RestError({ code: 'NO_HEALTHY_NODE', message, retryable: true });
  }
  outgoing.writeHead(200, {
    'content-type': 'application/octet-stream',
    'cache-control': 'no-store',
    'synod-missing-nodes': nodes
      .flatMap(({ id }, at) => (results[at]?.status === 'rejected' ? [id] : []))
      .join(),
  });
  await pipeline(concatenate(responses), outgoing).catch(() => undefined);
  for (const response of responses) response.destroy();
  return 'streamed';
}

async function* concatenate(responses: readonly IncomingMessage[]): AsyncGenerator<Uint8Array> {
  for (const response of responses) yield* bodyOf(response);
}
