/** Streams large responses, such as backups and recordings. */
import { once } from 'node:events';
import type * as http from 'node:http';
import { RestError, readErrorDocument } from '../rest/rest-errors.js';
import type { ClientSecurity } from '../security/security-options.js';
import { NodeClient, NodeUnreachableError } from './node-client.js';

/** Time without any data after which a response counts as lost, in milliseconds. */
const stallMs = 40_000;

const errorBytesMax = 65_536;

/**
 * Sends a GET request to a gateway or a node.
 *
 * @param endpoint - Base URL.
 * @param target - Raw path and query.
 * @param timeoutMs - Maximum time until the response begins.
 * @param security - TLS and token settings.
 * @param onEnd - Called after the body, when the response has its trailers.
 * @returns The body. The stream may end early, so the caller must check that the content is complete.
 * @throws {@link RestError} when the request is refused.
 * @throws {@link NodeUnreachableError} when there is no response, or the server stops sending.
 */
export async function* download(
  endpoint: string,
  target: string,
  timeoutMs: number,
  security: ClientSecurity = {},
  onEnd?: (response: http.IncomingMessage) => void,
): AsyncGenerator<Uint8Array> {
  const client = new NodeClient(endpoint, undefined, security);
  try {
    const incoming = await openDownload(client, target, timeoutMs);
    try {
      yield* bodyOf(incoming);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new NodeUnreachableError(endpoint, false, `the download was interrupted (${reason})`, error);
    }
    onEnd?.(incoming);
  } finally {
    client.close();
  }
}

/**
 * Sends a GET request and waits until the response begins.
 *
 * @param client - Client of the node or gateway.
 * @param target - Raw path and query.
 * @param timeoutMs - Maximum time until the response begins.
 * @throws {@link NodeUnreachableError} when the response does not begin in time. The request changes nothing, so the
 * effect is `none`.
 * @throws {@link RestError} when the request is refused.
 */
export async function openDownload(
  client: NodeClient,
  target: string,
  timeoutMs: number,
): Promise<http.IncomingMessage> {
  const headers = { 'synod-timeout-ms': String(Math.max(1, Math.round(timeoutMs))) };
  const outgoing = client.open({ method: 'GET', target, headers });
  // Once the response has begun, its body reports errors. The request emits them too, which must not end the process.
  outgoing.on('error', () => {});
  const timer = setTimeout(
    () => outgoing.destroy(new Error(`no response within ${timeoutMs} ms`)),
    timeoutMs + 1_000,
  );
  try {
    outgoing.end();
    const [incoming]: http.IncomingMessage[] = await once(outgoing, 'response');
    if (incoming === undefined) throw new Error('there was no response');
    if (incoming.statusCode !== 200) throw await errorOf(incoming, client.url);
    return incoming;
  } catch (error) {
    if (error instanceof RestError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw new NodeUnreachableError(client.url, false, reason, error);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the body of a response. Fails if the server sends nothing for `timeoutMs`. */
export function bodyOf(incoming: http.IncomingMessage, timeoutMs = stallMs): AsyncIterable<Uint8Array> {
  return incoming.setTimeout(timeoutMs, () =>
    incoming.destroy(new Error(`no data received for ${timeoutMs} ms`)),
  );
}

/**
 * Reads the error from a response.
 *
 * @param incoming - A response with an error status.
 * @param url - URL of the server that sent it.
 */
async function errorOf(incoming: http.IncomingMessage, url: string): Promise<RestError> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of incoming) {
    if (!(chunk instanceof Uint8Array) || length > errorBytesMax) break;
    chunks.push(chunk);
    length += chunk.length;
  }
  const status = incoming.statusCode ?? 500;
  const message = `${url} sent status ${status} with an unexpected body, so it may not be a Synod server: check --endpoint`;
  return (
    readErrorDocument(status, Buffer.concat(chunks).toString('utf8')) ??
    new RestError({ code: 'MALFORMED_RESPONSE', message })
  );
}
