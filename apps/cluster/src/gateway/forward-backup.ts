/** Forwards a backup through the gateway: streams it from a healthy node to the client. */
import type { ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { openDownload } from '../client/download.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import type { HttpReply } from '../http/http-server.js';
import { RestError } from '../rest/rest-errors.js';
import type { KnownNode, NodeDirectory } from './node-directory.js';

const forwardedHeaders = ['content-type', 'cache-control', 'synod-node', 'synod-revision'];

/**
 * Responds to a request for a backup. Followers are asked first because the leader has the highest load. A node that
 * cannot make a backup now is skipped.
 *
 * @param directory - The nodes.
 * @param request - The request.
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
