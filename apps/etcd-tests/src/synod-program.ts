/** Locates the `synod` executable, and provides an HTTP client for requests to its nodes. */
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import { createRequire } from 'node:module';
import * as path from 'node:path';

/** A response. The status is 0 if no response arrived. */
export interface Answer {
  readonly status: number;
  readonly body: string;
}

/** Returns the path of the built program. */
export function programFile(): string {
  const manifest = createRequire(import.meta.url).resolve('@synod/cluster/package.json');
  const { bin }: { readonly bin: { readonly synod: string } } = JSON.parse(readFileSync(manifest, 'utf8'));
  return path.join(path.dirname(manifest), bin.synod);
}

/** Sends requests over persistent connections. */
export class HttpClient {
  /** Headers of every request. */
  readonly headers: http.OutgoingHttpHeaders = {};
  readonly #agent = new http.Agent({ keepAlive: true, maxFreeSockets: Number.POSITIVE_INFINITY });

  /** Sends a request and reads the whole response. The status is 0 if no response arrived. */
  async send(method: string, url: string, body?: Uint8Array | string, timeoutMs = 10_000): Promise<Answer> {
    return await new Promise((resolve) => {
      const headers =
        body === undefined ? this.headers : { 'content-length': Buffer.byteLength(body), ...this.headers };
      const outgoing = http.request(url, { agent: this.#agent, method, headers, timeout: timeoutMs });
      outgoing.on('error', (error) => resolve({ status: 0, body: error.message }));
      outgoing.on('timeout', () => outgoing.destroy(new Error(`no answer within ${timeoutMs} ms`)));
      outgoing.on('response', (incoming) => {
        let text = '';
        incoming.setEncoding('utf8').on('data', (part: string) => (text += part));
        incoming.on('error', (error) => resolve({ status: 0, body: error.message }));
        incoming.on('end', () => resolve({ status: incoming.statusCode ?? 0, body: text }));
      });
      outgoing.end(body);
    });
  }

  /** Closes all connections. */
  close(): void {
    this.#agent.destroy();
  }
}
