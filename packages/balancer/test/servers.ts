/** HTTP servers whose responses are set by the test. */
import * as http from 'node:http';
import { reservePorts } from '@synod/testing/internal/processes';

/** Handles a request of a {@link TestServer}. */
export type RequestHandler = (
  request: http.IncomingMessage,
  response: http.ServerResponse,
  body: string,
) => void;

/** A server on the loopback interface. */
export class TestServer {
  /** Address of the server. */
  url = '';
  /** Requests received so far, such as `GET /a`. */
  readonly requests: string[] = [];
  /** Handles requests. Default: responds with the name of the server. */
  handler: RequestHandler = (_request, response) => void response.end(this.name);
  readonly name: string;
  readonly #server: http.Server;

  constructor(name: string) {
    this.name = name;
    this.#server = http.createServer((request, response) => {
      this.requests.push(`${request.method} ${request.url}`);
      let body = '';
      request.setEncoding('utf8').on('data', (part: string) => (body += part));
      request.on('end', () => this.handler(request, response, body));
    });
  }

  /** Starts to listen. After a restart, the port is the same as before. */
  async start(): Promise<void> {
    const port = this.url === '' ? await reservePorts() : Number(new URL(this.url).port);
    await new Promise<void>((resolve) => this.#server.listen(port, '127.0.0.1', resolve));
    this.url = `http://127.0.0.1:${port}`;
  }

  /** Closes all connections and stops listening. */
  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/** Starts servers with the names a, b, c and so on. */
export async function startServers(count: number): Promise<readonly TestServer[]> {
  const servers = Array.from({ length: count }, (_, at) => new TestServer(String.fromCharCode(97 + at)));
  for (const server of servers) await server.start();
  return servers;
}

/** Creates a handler that responds with a status. */
export function status(code: number): RequestHandler {
  return (_request, response) => void response.writeHead(code).end(`status ${code}`);
}
