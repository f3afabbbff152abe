/**
 * Downloads through the gateway: a backup is streamed from one healthy node, and the recordings of all nodes that
 * respond are concatenated.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { NodeId } from '@synod/core';
import { bodyOf, openDownload } from '../client/node-client.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import type { HttpReply } from '../http/http-server.js';
import { RestError } from '../rest/rest-errors.js';
import type { KnownNode, NodeDirectory } from './node-directory.js';

const forwardedHeaders = ['content-type', 'cache-control', 'synod-node', 'synod-revision'];

/** Time without data after which a node is skipped. It is shorter than the time after which the client gives up. */
const stallMs = 15_000;

/**
 * Responds to a request for a backup. Followers are asked first because the leader has the highest load. A node that
 * cannot make a backup now is skipped.
 *
 * @param outgoing - The response to write to.
 * @throws {@link RestError} `NO_HEALTHY_NODE`, or the error of the last node, when no node made a backup.
 */
export async function forwardBackup(
  directory: NodeDirectory,
  request: HttpRequest,
  outgoing: ServerResponse,
): Promise<HttpReply> {
  const deadline = performance.now() + readTimeoutMs(request);
  let last: Error | undefined;
  for (const node of followersFirst(directory)) {
    const remainingMs = deadline - performance.now();
    if (remainingMs <= 0) break;
    try {
      const incoming = await openDownload(node.client, request.target, remainingMs);
      const headers = forwardedHeaders.flatMap((name) => {
        const value = incoming.headers[name];
        return typeof value === 'string' ? [[name, value]] : [];
      });
      outgoing.writeHead(200, Object.fromEntries(headers));
      // When either connection closes, the other one is destroyed. The client then gets a backup without a trailer,
      // which it rejects.
      await pipeline(incoming, outgoing).catch(() => undefined);
      return 'streamed';
    } catch (error) {
      last = error instanceof Error ? error : new Error(String(error));
    }
  }
  if (last instanceof RestError) throw last;
  const reason = last === undefined ? 'no node is healthy' : last.message;
  const message = `no node returned a backup in time (${reason}): check the state of the nodes with GET /v1/cluster`;
  throw new RestError({ code: 'NO_HEALTHY_NODE', message, retryable: true, cause: last });
}

function followersFirst(directory: NodeDirectory): readonly KnownNode[] {
  const leader = directory.leader();
  const healthy = directory.nodes().filter((node) => node.healthy);
  return [...healthy.filter((node) => node !== leader), ...healthy.filter((node) => node === leader)];
}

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
