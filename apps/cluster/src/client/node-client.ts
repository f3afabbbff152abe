/**
 * HTTP client for one node with persistent connections. It distinguishes two kinds of failure. If the request was not
 * sent yet, it definitely had no effect. Otherwise its outcome is unknown.
 */

import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { createSecureContext } from 'node:tls';
import { SynodError } from '@synod/core';
import { describeThrown } from '@synod/core/internal';
import { httpLimits } from '../http/http-limits.js';
import { RestError, readErrorDocument } from '../rest/rest-errors.js';
import type { ClientSecurity } from '../security/security-options.js';
import { tracing } from '../tracing/process-tracing.js';

/** One request to a node. */
export interface NodeRequest {
  /** HTTP method. */
  readonly method: string;
  /** Raw path and query. */
  readonly target: string;
  /** Headers, names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The body. */
  readonly body?: Uint8Array;
  /** Maximum time until the response is complete, in milliseconds. */
  readonly timeoutMs: number;
}

/** The complete response of a node, with any status. */
export interface NodeResponse {
  /** HTTP status. */
  readonly status: number;
  /** Headers, names in lower case. */
  readonly headers: http.IncomingHttpHeaders;
  /** The body. */
  readonly body: Buffer;
}

/** No complete response arrived. `effect` is `none` exactly when no part of the request was sent. */
export class NodeUnreachableError extends SynodError {
  /**
   * @param url - URL of the node.
   * @param wasSent - Whether the request was sent, at least partly.
   * @param reason - What went wrong.
   * @param cause - The system's error.
   */
  constructor(url: string, wasSent: boolean, reason: string, cause?: unknown) {
    const message = `no response from ${url}: ${reason}`;
    super({
      code: 'NODE_UNREACHABLE',
      message,
      effect: wasSent ? 'unknown' : 'none',
      retryable: true,
      cause,
    });
  }
}

const responseBytesMax = 32 * 1024 * 1024;

/** HTTP client for one node. */
export class NodeClient {
  /** Base URL, such as `http://127.0.0.1:8701`. */
  readonly url: string;
  readonly #host: string;
  readonly #port: number;
  readonly #secure: boolean;
  readonly #connectionsMax: number;
  #security: ClientSecurity;
  #agent: http.Agent;
  /**
   * HTTP agents that were replaced when the certificate was renewed. Their connections may still have requests in
   * flight.
   */
  readonly #previousAgents: http.Agent[] = [];

  /**
   * @param url - Base URL of the node's REST interface.
   * @param connectionsMax - Maximum number of connections. Further requests wait. Default 256.
   * @param security - TLS and token settings.
   */
  constructor(url: string, connectionsMax = 256, security: ClientSecurity = {}) {
    const { hostname, port, protocol } = new URL(url);
    this.url = url;
    this.#host = hostname.replace(/^\[|\]$/g, '');
    this.#secure = protocol === 'https:';
    this.#port = port === '' ? (this.#secure ? 443 : 80) : Number(port);
    this.#security = security;
    this.#connectionsMax = connectionsMax;
    this.#agent = this.#newAgent();
  }

  /**
   * Replaces the TLS and token settings. Requests in flight continue on their connections.
   *
   * @param security - TLS and token settings.
   * @throws Error when the certificate cannot be used. In that case nothing is changed.
   */
  renew(security: ClientSecurity): void {
    const { ca, cert, key } = security;
    createSecureContext({ ca, cert, key });
    this.closeUnused();
    this.#previousAgents.push(this.#agent);
    this.#security = security;
    this.#agent = this.#newAgent();
  }

  /**
   * Sends a request and reads the whole response.
   *
   * @throws {@link NodeUnreachableError} when no complete response arrived in time.
   */
  send(request: NodeRequest): Promise<NodeResponse> {
    const traces = tracing();
    if (!traces?.covers(request.target)) return this.#send(request);
    return traces.requestHttp(request.method, this.#host, this.#port, (added) =>
      this.#send({ ...request, headers: { ...request.headers, ...added } }),
    );
  }

  async #send(request: NodeRequest): Promise<NodeResponse> {
    return await new Promise<NodeResponse>((resolve, reject) => {
      let wasSent = false;
      const outgoing = this.open(request);
      const fail = (reason: string, cause?: unknown): void => {
        clearTimeout(deadline);
        reject(new NodeUnreachableError(this.url, wasSent, reason, cause));
        outgoing.destroy();
      };
      const deadline = setTimeout(
        () => fail(`no response within ${request.timeoutMs} ms`),
        request.timeoutMs,
      );
      outgoing.on('socket', (socket) => {
        // With TLS, nothing is sent before the handshake is complete, so a failed handshake has no effect.
        if (!socket.connecting) wasSent = true;
        else socket.once(this.#secure ? 'secureConnect' : 'connect', () => (wasSent = true));
      });
      outgoing.on('error', (error) => {
        // With TLS 1.3, the client can send before the server has verified the client's certificate. If the server
        // refuses the certificate, it has not read the request.
        if (isCertificateAlert(error)) wasSent = false;
        fail(error.message, error);
      });
      outgoing.on('response', (incoming) => {
        collect(incoming, fail, (body) => {
          clearTimeout(deadline);
          resolve({ status: incoming.statusCode ?? 500, headers: incoming.headers, body });
        });
      });
      outgoing.end(request.body);
    });
  }

  /**
   * Sends a request whose response is read by the caller, such as an event stream.
   *
   * @param request - The request. It has no timeout.
   */
  open(request: Omit<NodeRequest, 'timeoutMs'>): http.ClientRequest {
    const length = request.body === undefined ? {} : { 'content-length': String(request.body.length) };
    const { token } = this.#security;
    const authorization = token === undefined ? {} : { authorization: `Bearer ${token}` };
    return (this.#secure ? https : http).request({
      agent: this.#agent,
      host: this.#host,
      port: this.#port,
      method: request.method,
      path: request.target,
      headers: Object.assign({}, request.headers, length, authorization),
    });
  }

  #newAgent(): http.Agent {
    const options = {
      keepAlive: true,
      maxSockets: this.#connectionsMax,
      // Keep all idle connections. Responses arrive in batches, so most connections are idle for a moment even under
      // full load.
      maxFreeSockets: this.#connectionsMax,
      noDelay: true,
      // The client closes idle connections before the server does. Otherwise a request could be sent on a connection
      // that the server is closing.
      timeout: httpLimits.keepAliveMs / 2,
    };
    const { ca, cert, key } = this.#security;
    return this.#secure
      ? new https.Agent({
          ...options,
          minVersion: 'TLSv1.2',
          ...(ca === undefined ? {} : { ca }),
          ...(cert === undefined || key === undefined ? {} : { cert, key }),
        })
      : new http.Agent(options);
  }

  /** Closes idle connections. */
  closeUnused(): void {
    for (const sockets of Object.values(this.#agent.freeSockets)) {
      for (const socket of sockets ?? []) socket.destroy();
    }
  }

  /** Closes each connection as soon as it has no request in flight. */
  closeWhenIdle(): void {
    this.#agent.maxFreeSockets = 0;
    this.closeUnused();
  }

  /** Closes all connections. Requests in flight fail. */
  close(): void {
    for (const agent of [...this.#previousAgents, this.#agent]) agent.destroy();
  }
}

/**
 * Whether the server refused the client's certificate. A server refuses certificates during the handshake, before it
 * reads a request (RFC 8446 §6.2).
 */
function isCertificateAlert(error: Error): boolean {
  return 'code' in error && /^ERR_SSL_.*ALERT.*(CERTIFICATE|_CA$|ACCESS_DENIED)/.test(String(error.code));
}

function collect(
  incoming: http.IncomingMessage,
  fail: (reason: string, cause?: unknown) => void,
  done: (body: Buffer) => void,
): void {
  const chunks: Buffer[] = [];
  let length = 0;
  incoming.on('data', (chunk: Buffer) => {
    length += chunk.length;
    if (length > responseBytesMax) fail(`the response is longer than ${responseBytesMax} bytes`);
    else chunks.push(chunk);
  });
  incoming.on('error', (error) => fail(error.message, error));
  incoming.on('aborted', () => fail('the connection was closed before the response was complete'));
  incoming.on('end', () => {
    if (incoming.complete)
      done(chunks.length === 1 ? (chunks[0] ?? Buffer.alloc(0)) : Buffer.concat(chunks, length));
  });
}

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
      throw new NodeUnreachableError(
        endpoint,
        false,
        `the download was interrupted (${describeThrown(error)})`,
        error,
      );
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
    throw new NodeUnreachableError(client.url, false, describeThrown(error), error);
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
