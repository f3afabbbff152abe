/** Two servers with different versions of a file, whose responses break off, and a client that resumes them. */
import type { ServerResponse } from 'node:http';
import type * as Undici from 'undici';
import { onTestFinished } from 'vitest';
import { balance } from '../src/fetch/undici.js';
import { RoundRobin } from '../src/index.js';
import { type RequestHandler, startServers, type TestServer } from './servers.js';

/** Serves a file of three equal letters. Each response breaks off after one letter, so a download needs three. */
export class BreakingFile {
  #unfinished: ServerResponse | undefined;

  /** Creates the handler of one server. It ignores `If-Match`, as many servers do. */
  handler(letter: string, etag?: string): RequestHandler {
    return ({ headers: { range } }, response) => {
      const start = Number(/(\d)-\d?$/.exec(range ?? '0-')?.[1]);
      if (etag !== undefined) response.setHeader('etag', etag);
      if (range !== undefined) response.setHeader('content-range', `bytes ${start}-2/3`);
      response.writeHead(range === undefined ? 200 : 206, { 'content-length': 3 - start });
      response.write(letter);
      if (start === 2) response.end();
      this.#unfinished = start === 2 ? undefined : response;
    };
  }

  /** Reads a body, and breaks the connection after each letter. */
  async read(body: AsyncIterable<unknown>): Promise<string> {
    let text = '';
    for await (const letter of body) {
      text += String(letter);
      this.#unfinished?.destroy();
    }
    return text;
  }
}

/** Starts a download from the server a, and then adds the server b. */
export async function startDownload(
  { Agent, interceptors, request }: typeof Undici,
  options: { etags?: string[]; headers?: Record<string, string> | string[]; path?: string } = {},
) {
  const { etags = [], headers = {}, path = '/file' } = options;
  const [a, b] = (await startServers(2)) as readonly [TestServer, TestServer];
  const file = new BreakingFile();
  const serve = file.handler('a', etags[0]);
  a.handler = (incoming, response, body) => {
    if (incoming.url === '/file') serve(incoming, response, body);
    else response.writeHead(302, { location: '/file' }).end();
  };
  b.handler = file.handler('b', etags[1]);
  const balanced = balance([a.url], { strategy: new RoundRobin(), nowMs: () => 0 });
  const agent = new Agent();
  onTestFinished(async () => void (await Promise.all([agent.destroy(), a.stop(), b.stop()])));
  const retry = interceptors.retry({ minTimeout: 1, maxTimeout: 1 });
  const redirects = path === '/file' ? [] : [interceptors.redirect({ maxRedirections: 1 })];
  const dispatcher = agent.compose(balanced, retry, ...redirects);
  const { body } = await request(`http://service${path}`, { dispatcher, headers });
  balanced.update([a.url, b.url]);
  return { a, b, balanced, finish: () => file.read(body) };
}
