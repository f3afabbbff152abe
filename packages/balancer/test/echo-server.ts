/** A server whose response depends on the path of the request, for tests that compare two clients. */
import { createHash } from 'node:crypto';
import * as http from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';

/** A request as the server received it. */
export interface ReceivedRequest {
  readonly line: string;
  readonly headers: readonly string[];
  readonly body: string;
}

type Handler = (
  request: http.IncomingMessage,
  response: http.ServerResponse,
  url: URL,
) => void | Promise<void>;

const handlers: Readonly<Record<string, Handler>> = {
  '/text': (_request, response) =>
    void response
      .writeHead(200, 'Fine', {
        'x-a': ['1', '2'],
        'set-cookie': ['a=1', 'b=2'],
        'content-type': 'text/plain',
      })
      .end('some text'),
  '/json': (_request, response) =>
    void response.writeHead(200, { 'content-type': 'application/json' }).end('{"a":1}'),
  '/form': (_request, response) =>
    void response.writeHead(200, { 'content-type': 'application/x-www-form-urlencoded' }).end('a=1&b=2'),
  '/bom': (_request, response) => void response.end('\uFEFFtext'),
  '/gzip': (_request, response) =>
    void response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('decompressed')),
  '/invalid-gzip': (_request, response) =>
    void response.writeHead(200, { 'content-encoding': 'gzip' }).end('not compressed'),
  '/empty': (_request, response) => void response.end(),
  '/status': (_request, response, url) => {
    const status = Number(url.searchParams.get('code'));
    response
      .writeHead(status, { 'x-status': `${status}` })
      .end([204, 205, 304].includes(status) ? undefined : 'body');
  },
  '/redirect': (_request, response, url) => {
    const [code = 302, to = '/text'] = [
      Number(url.searchParams.get('code')),
      url.searchParams.get('to') ?? undefined,
    ];
    response.writeHead(code, { location: to }).end('moved');
  },
  '/loop': (_request, response) => void response.writeHead(302, { location: '/loop' }).end(),
  '/no-location': (_request, response) => void response.writeHead(302).end('nowhere'),
  '/big': (_request, response) => void response.end(Buffer.alloc(3_000_000, 'abc')),
  '/endless': (_request, response) => {
    const timer = setInterval(() => response.write('more'), 5);
    response.on('close', () => clearInterval(timer)).write('first');
  },
  '/slow': async (_request, response) => {
    response.writeHead(200, { 'content-length': '1000' });
    for (let part = 0; part < 5; part++) {
      response.write('0123456789'.repeat(20));
      await sleep(5);
    }
    response.end();
  },
  '/silent': () => {},
  '/reset': (request) => void request.socket.destroy(),
  '/half': (_request, response) => {
    response.writeHead(200, { 'content-length': '100' });
    response.write('half', () => response.destroy());
  },
  '/not-http': (request) => void request.socket.end('this is not HTTP\r\n\r\n'),
  '/early-hints': (_request, response) => {
    response.writeEarlyHints({ link: '</style.css>; rel=preload' });
    response.end('after hints');
  },
};

/** The server. */
export class EchoServer {
  /** Address of the server. */
  url = '';
  /** Complete requests received since the last {@link takeRequests}. */
  #requests: ReceivedRequest[] = [];
  /** Requests whose response has ended or whose connection is closed. */
  closed = 0;
  readonly #server = http.createServer((request, response) => {
    response.on('close', () => this.closed++);
    void this.#respond(request, response);
  });

  /** Listens on a free port. */
  async start(): Promise<void> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Closes all connections and stops listening. */
  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  /** Returns the requests received since the last call. */
  takeRequests(): readonly ReceivedRequest[] {
    const requests = this.#requests;
    this.#requests = [];
    return requests;
  }

  async #respond(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const url = new URL(request.url ?? '', this.url);
    const hash = createHash('sha256');
    let length = 0;
    let text = '';
    try {
      for await (const chunk of request) {
        hash.update(chunk);
        length += chunk.length;
        if (length < 2_000) text += chunk;
      }
    } catch {
      return; // The client aborted the request.
    }
    // The boundaries of multipart forms are random.
    const plain = (value: string) => value.replace(/-+formdata-undici-\d+/g, 'BOUNDARY');
    const body = length < 2_000 ? plain(text) : `${length} bytes, ${hash.digest('hex')}`;
    // A request that never gets a response may be aborted before or after it arrives.
    if (url.pathname !== '/silent')
      this.#requests.push({
        line: `${request.method} ${request.url}`,
        headers: request.rawHeaders.map(plain),
        body,
      });
    const handler = handlers[url.pathname];
    if (handler === undefined) response.end(JSON.stringify({ method: request.method, body }));
    else await handler(request, response, url);
  }
}
