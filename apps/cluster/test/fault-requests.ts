/**
 * Sends single requests and classifies the result. Does not retry: the client decides what to do after a refusal or an
 * unknown outcome.
 */
import type { Random } from '@synod/core';
import { readErrorDocument } from '@synod/etcd-server/internal/http';
import { NodeClient, NodeUnreachableError } from '../src/api/node-client.js';

/** A request to a gateway or node. */
export interface OutgoingRequest {
  /** HTTP method. */
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Path and query. */
  readonly target: string;
  /** The body: bytes of a value as text, or JSON. */
  readonly body?: string;
  /** Additional headers. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** Result of one attempt. */
export type AttemptResult<Document> =
  | { readonly type: 'answered'; readonly source: string; readonly document: Document }
  | { readonly type: 'refused' | 'unknown'; readonly source: string; readonly code: string };

const timeoutMs = 4_000;

/** Sends requests to the gateway, or directly to the nodes. */
export class RequestRouter {
  readonly #nodes: readonly NodeClient[];
  readonly #random: Random;
  #current = 0;

  /**
   * @param urls - Base URLs of the nodes, or of the gateway.
   * @param random - Selects the first node.
   */
  constructor(urls: readonly string[], random: Random) {
    this.#nodes = urls.map((url) => new NodeClient(url));
    this.#random = random;
    this.selectRandom();
  }

  /** Selects a random node for the next request. */
  selectRandom(): void {
    this.#current = this.#random.integer(0, this.#nodes.length);
  }

  /** Sends a request. After a failure, the next request is sent to the next node. */
  async attempt<Document>(request: OutgoingRequest): Promise<AttemptResult<Document>> {
    const node = this.#nodes[this.#current];
    if (node === undefined) throw new Error('at least one URL is required');
    const { method, target, body, headers = {} } = request;
    const source = node.url;
    try {
      const response = await node.send({
        method,
        target,
        headers: { ...headers, 'synod-timeout-ms': String(timeoutMs) },
        timeoutMs: timeoutMs + 500,
        ...(body === undefined ? {} : { body: Buffer.from(body, 'utf8') }),
      });
      const text = response.body.toString('utf8');
      if (response.status === 200) return { type: 'answered', source, document: JSON.parse(text) };
      const error = readErrorDocument(response.status, text);
      if (error === undefined)
        throw new Error(`${source} responded with status ${response.status} and ${text}`);
      this.#selectNext();
      return { type: error.effect === 'none' ? 'refused' : 'unknown', source, code: error.code };
    } catch (error) {
      if (!(error instanceof NodeUnreachableError)) throw error;
      this.#selectNext();
      return { type: error.effect === 'none' ? 'refused' : 'unknown', source, code: error.code };
    }
  }

  /** Closes all connections. */
  close(): void {
    for (const node of this.#nodes) node.close();
  }

  #selectNext(): void {
    this.#current = (this.#current + 1) % this.#nodes.length;
  }
}
