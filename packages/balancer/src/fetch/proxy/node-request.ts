/** A request of Node's HTTP server as the request of a client. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import type { Socket } from 'node:net';
import { onAbort } from '@synod/core/toolkit';
import type { HeaderRecord } from './answer.js';
import type { ClientRequest } from './forwarded-request.js';
import { writeInformation } from './node-response.js';
import { isHandshake } from './web-sockets.js';

/** What the requests of one connection share. */
type Connection = Pick<ClientRequest, 'protocol' | 'address' | 'signal'>;

/** A signal for each request would be slow. */
const connections = new WeakMap<Socket, Connection>();
let hasLeft: Error | undefined;

function connectionOf(socket: Socket): Connection {
  const known = connections.get(socket);
  if (known !== undefined) return known;
  const controller = new AbortController();
  hasLeft ??= new DOMException('the client has closed its connection', 'AbortError');
  if (isGone(socket)) controller.abort(hasLeft);
  else socket.once('close', () => controller.abort(hasLeft));
  // With one permanent callback, `onAbort` need not add and remove a listener for each request.
  onAbort(controller.signal, () => {});
  const connection = {
    protocol: 'encrypted' in socket ? 'https' : 'http',
    address: socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, ''),
    signal: controller.signal,
  };
  connections.set(socket, connection);
  return connection;
}

/**
 * A TCP socket has no peer once its client has reset it, although Node may not have closed it yet. Its request would be
 * forwarded without `X-Forwarded-For`. A Unix socket never has an address or a port.
 */
function isGone({ destroyed, remoteAddress, localPort, readyState }: Socket): boolean {
  return destroyed || (remoteAddress === undefined && (localPort !== undefined || readyState === 'closed'));
}

/** Reads the parts of an `IncomingMessage` that the proxy needs. */
export class NodeRequest implements ClientRequest {
  readonly method: string;
  readonly target: string;
  readonly originalTarget: string;
  readonly headers: ClientRequest['headers'];
  readonly host: string | undefined;
  readonly protocol: ClientRequest['protocol'];
  readonly address: string | undefined;
  readonly signal: AbortSignal;
  readonly isHandshake: boolean;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  #chunks: AsyncIterator<Uint8Array> | undefined;
  #isDropped = false;

  constructor(request: IncomingMessage, response: ServerResponse) {
    const { method = 'GET', url = '/', headers, socket } = request;
    this.method = method;
    this.target = url;
    // Express, Connect and Fastify set this property when they change `url`.
    this.originalTarget = (request as { originalUrl?: string }).originalUrl ?? url;
    this.isHandshake = isHandshake(request);
    this.headers = headers;
    this.host = asHttp2(request)?.authority ?? headers.host;
    const { protocol, address, signal } = connectionOf(socket);
    this.protocol = protocol;
    this.address = address;
    this.signal = signal;
    this.#request = request;
    this.#response = response;
  }

  openBody(): ReturnType<ClientRequest['openBody']> {
    if (!this.#hasBody()) return 'none';
    // Node and frameworks discard an unread body once other code has answered, or the client has left.
    if (this.#response.writableEnded || this.signal.aborted) return discarded;
    if (this.#request.readableDidRead) return 'used';
    // Destroying the request would close the connection, but the client has to get an early answer such as 413.
    const chunks: AsyncIterator<Uint8Array> = this.#request.iterator({ destroyOnReturn: false });
    this.#chunks = chunks;
    // A server that is still being sent the body must not take the dropping of its rest for its end.
    return () => (this.#isDropped || this.#response.writableEnded ? discarded() : chunks.next());
  }

  inform(status: number, headers: HeaderRecord): void {
    writeInformation(status, headers, this.#response);
  }

  /** Discards what no server has read, so that the connection can carry the next request. */
  dropRest(): void {
    if (this.#chunks === undefined) return;
    this.#isDropped = true;
    const resume = () => void this.#request.resume();
    this.#chunks.return?.().then(resume, resume);
    if (this.#request.complete) return;
    // After its response, Node no longer ends a request with its connection. A read would wait until its time limit.
    const stopListening = onAbort(this.signal, () => this.#request.destroy());
    this.#request.once('close', stopListening);
  }

  #hasBody(): boolean {
    const { 'content-length': length, 'transfer-encoding': coding } = this.headers;
    if (length !== undefined) return Number(length) > 0;
    return coding !== undefined || asHttp2(this.#request)?.stream.endAfterHeaders === false;
  }
}

function asHttp2(request: IncomingMessage): Http2ServerRequest | undefined {
  return request.httpVersionMajor > 1 ? (request as unknown as Http2ServerRequest) : undefined;
}

function discarded(): Promise<never> {
  return Promise.reject(new Error('the response has ended'));
}
