/** The proxy for Node's HTTP server, and for frameworks that expose its request and response. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { InvalidArgumentError } from '@synod/core';
import { deferred, describeValue, onAbort } from '@synod/core/toolkit';
import type { BalancedFetch } from '../balanced-fetch.js';
import type { BodySink } from '../bodies/body-buffer.js';
import { type Answer, ownAnswer } from './answer.js';
import { readClientBody } from './client-body.js';
import { forward } from './forward.js';
import { type ClientRequest, checkProxyOptions, type ProxyOptions } from './forwarded-request.js';

/**
 * Forwards a request to one of the servers, and writes the response. Failures get the same statuses as with `proxy`. If
 * the response's body breaks, so does the client's connection.
 *
 * @param upstream - A result of `balancedFetch`, with the servers and the settings.
 * @returns Resolves when the response has ended or broken, or the client has left.
 * @throws InvalidArgumentError when an argument is not valid, or the body has been read and the options have none.
 * Nothing has been written then.
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 *
 * // Needs a server at one of these addresses.
 * const upstream = balancedFetch(['http://10.0.0.1:8080', 'http://10.0.0.2:8080']);
 * createServer((request, response) => proxyNode(upstream, request, response)).listen(8000);
 * ```
 */
export async function proxyNode(
  upstream: BalancedFetch,
  request: IncomingMessage,
  response: ServerResponse,
  options: ProxyOptions = {},
): Promise<void> {
  checkProxyOptions(options);
  if (typeof request?.socket?.once !== 'function' || typeof response?.writeHead !== 'function')
    throw new InvalidArgumentError(
      `request is ${describeValue(request)} and response is ${describeValue(response)}: they must be those of node:http, such as request.raw and reply.raw in Fastify`,
    );
  const client = new NodeRequest(request);
  try {
    const answer = await forward(upstream, client, options);
    // A middleware may have answered meanwhile, for example after a timeout.
    if (client.signal.aborted || response.headersSent) return answer.body.cancel();
    const streaming = send(answer, response, client.signal);
    if (streaming !== undefined) await streaming;
  } finally {
    client.dropRest();
  }
}

/** What the requests of one connection share. */
type Connection = Pick<ClientRequest, 'protocol' | 'address' | 'signal'>;

/** A signal for each request would be slow, and a pipelined response gets no `close` event. */
const connections = new WeakMap<Socket, Connection>();
let hasLeft: Error | undefined;

function connectionOf(socket: Socket): Connection {
  const known = connections.get(socket);
  if (known !== undefined) return known;
  const controller = new AbortController();
  hasLeft ??= new DOMException('the client has closed its connection', 'AbortError');
  if (socket.destroyed) controller.abort(hasLeft);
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

class NodeRequest implements ClientRequest {
  readonly method: string;
  readonly target: string;
  readonly headers: ClientRequest['headers'];
  readonly host: string | undefined;
  readonly protocol: string;
  readonly address: string | undefined;
  readonly signal: AbortSignal;
  readonly #request: IncomingMessage;
  #chunks: AsyncIterator<Uint8Array> | undefined;
  #isDropped = false;

  constructor(request: IncomingMessage) {
    const { method = 'GET', url = '/', headers, socket } = request;
    this.method = method;
    this.target = url;
    this.headers = headers;
    this.host = headers.host ?? headers[':authority']?.toString();
    const { protocol, address, signal } = connectionOf(socket);
    this.protocol = protocol;
    this.address = address;
    this.signal = signal;
    this.#request = request;
  }

  isBodyUsed(): boolean {
    return this.#hasBody() && this.#request.readableDidRead;
  }

  readBody(): ReturnType<ClientRequest['readBody']> {
    if (!this.#hasBody()) return null;
    // Destroying the request would close the connection, but the client has to get an early answer such as 413.
    const chunks: AsyncIterator<Uint8Array> = this.#request.iterator({ destroyOnReturn: false });
    this.#chunks = chunks;
    // A server that is still being sent the body must not take the dropping of its rest for its end.
    const next = () =>
      this.#isDropped ? Promise.reject(new Error('the response has ended')) : chunks.next();
    return readClientBody(next, this.headers['content-length']);
  }

  /** Discards what no server has read, so that the connection can carry the next request. */
  dropRest(): void {
    if (this.#chunks === undefined) return;
    this.#isDropped = true;
    const resume = () => void this.#request.resume();
    this.#chunks.return?.().then(resume, resume);
  }

  #hasBody(): boolean {
    const { 'content-length': length, 'transfer-encoding': coding } = this.headers;
    if (length !== undefined) return Number(length) > 0;
    return coding !== undefined || (this.#request.httpVersionMajor > 1 && !/^(GET|HEAD)$/.test(this.method));
  }
}

/** Writes an answer. Returns a promise if its body is still arriving. */
function send(answer: Answer, response: ServerResponse, signal: AbortSignal): Promise<void> | undefined {
  const { body } = answer;
  if (!writeHead(answer, response)) {
    body.cancel();
    for (const name in answer.headers) response.removeHeader(name);
    const failure = ownAnswer(502);
    response.writeHead(502, failure.statusText, failure.headers).end(failure.body.whole());
    return undefined;
  }
  const whole = body.whole();
  if (whole !== undefined) return void response.end(whole);
  const { promise, resolve } = deferred();
  const sink: BodySink = {
    write: (chunk) => {
      if (!response.writableEnded) return response.write(chunk);
      leave();
      return false;
    },
    end: () => {
      response.end();
      resolve();
    },
    // Wait for a moment, so that the parts that were written last are still sent.
    fail: () => void setImmediate(() => resolve(breakOff(response, answer))),
  };
  const leave = () => {
    body.cancel();
    resolve();
  };
  response.on('drain', () => body.flow(sink));
  // This sends the headers. `flushHeaders` would change their bytes above 127.
  response.write(new Uint8Array(0));
  body.flow(sink);
  return promise.finally(onAbort(signal, leave));
}

/** Returns `false` if Node refuses the server's headers. */
function writeHead({ status, statusText, headers }: Answer, response: ServerResponse): boolean {
  const cookies = headers['set-cookie'] && response.getHeader('set-cookie');
  if (cookies) headers['set-cookie'] = [cookies, headers['set-cookie']].flat().map(String);
  try {
    if (statusText === '' || response.req?.httpVersionMajor > 1) response.writeHead(status, headers);
    else response.writeHead(status, statusText, headers);
    return true;
  } catch {
    return false;
  }
}

/** Ends a response so that the client sees that it is not complete. */
function breakOff(response: ServerResponse, { headers }: Answer): void {
  try {
    // HTTP/1.0 has no chunks, so a normal close would look like the end of the body.
    if (response.req.httpVersion === '1.0' && headers['content-length'] === undefined)
      response.socket?.resetAndDestroy();
  } catch {
    // Only a TCP socket can be reset.
  }
  // Without an error, HTTP/2 would end the stream normally.
  response.destroy(
    response.req?.httpVersionMajor > 1 ? new Error('the body of the response broke') : undefined,
  );
}
