/** Client of the REST interface, for the commands. */
import type { IncomingMessage } from 'node:http';
import { describeThrown } from '@synod/core/toolkit';
import type { MemberRequest } from '@synod/node';
import type { MembersDocument } from '@synod/telemetry';
import { fieldOf, parseJson, RestError, readErrorDocument } from '@synod/telemetry/internal';
import type { ClientSecurity } from '../security/security-options.js';
import { encodeKey } from './key-encoding.js';
import {
  bodyOf,
  NodeClient,
  type NodeRequest,
  type NodeResponse,
  NodeUnreachableError,
} from './node-client.js';
import type { PutDocument, ReadDocument } from './rest-documents.js';

/** A response document and the node that sent it. */
export interface RestResult<Document> {
  readonly document: Document;
  readonly node: string;
}

/** Time without any data after which a download counts as lost, in milliseconds. */
const stallMs = 40_000;

/**
 * Client of a gateway or a node. Its methods throw a {@link RestError} when the request is refused, and a
 * {@link NodeUnreachableError} when there is no response.
 */
export class RestClient {
  readonly url: string;
  readonly #client: NodeClient;
  readonly #timeoutMs: number;
  readonly #headers: Readonly<Record<string, string>>;

  /**
   * @param endpoint - Base URL, such as `http://127.0.0.1:8700`.
   * @param timeoutMs - Timeout of a request. Default 5000.
   * @param user - `name:password` of a user of etcd's authentication. Only the routes for diagnosis accept it.
   */
  constructor(endpoint: string, timeoutMs = 5_000, security: ClientSecurity = {}, user?: string) {
    this.url = endpoint;
    this.#client = new NodeClient(endpoint, undefined, security);
    this.#timeoutMs = timeoutMs;
    // The header `authorization` is left to the token of the port.
    const login = user && { 'grpc-metadata-token': `Basic ${Buffer.from(user).toString('base64')}` };
    this.#headers = { 'synod-timeout-ms': String(timeoutMs), ...login };
  }

  /**
   * Sends a request, and returns the JSON document of its response.
   *
   * @param target - Raw path and query.
   * @param field - A field that the document must have. Without it, the endpoint is not a Synod server.
   * @param body - Bytes, or a value to send as JSON.
   */
  async request<Document>(
    method: string,
    target: string,
    field: keyof Document & string,
    body?: object,
  ): Promise<RestResult<Document>> {
    const bytes = body === undefined || body instanceof Uint8Array ? body : Buffer.from(JSON.stringify(body));
    const response = await this.#send({ method, target, body: bytes });
    const document = parseJson(response.body.toString('utf8'));
    if (fieldOf(document, field) === undefined) throw this.#unexpected(response);
    return { document: document as Document, node: String(response.headers['synod-node'] ?? 'unknown') };
  }

  /** Sets a key. */
  put(key: Uint8Array, value: Uint8Array): Promise<RestResult<PutDocument>> {
    return this.request<PutDocument>('PUT', `/v1/kv/${encodeKey(key)}`, 'revision', value);
  }

  /** Reads a key. */
  get(key: Uint8Array, consistency: 'linearizable' | 'stale'): Promise<RestResult<ReadDocument>> {
    return this.request<ReadDocument>(
      'GET',
      `/v1/kv/${encodeKey(key)}?consistency=${consistency}`,
      'valueBase64',
    );
  }

  /**
   * Shows or changes the members.
   *
   * @param ids - Whether the response has the ids of etcd members instead of their names.
   */
  async members(request: MemberRequest, ids = false): Promise<MembersDocument> {
    const query = new URLSearchParams(ids ? { ids: 'true' } : {});
    const send = async (method: string, path: string, body?: object) =>
      (
        await this.request<MembersDocument>(
          method,
          query.size === 0 ? path : `${path}?${query}`,
          'members',
          body,
        )
      ).document;
    if (request.type === 'list') return await send('GET', '/v1/members');
    if (request.type === 'transfer') {
      if (request.to !== undefined) query.set('to', request.to);
      return await send('POST', '/v1/transfer-leadership');
    }
    const { type, id, ...rest } = request;
    if (type === 'set') return await send('PUT', `/v1/members/${id}`, rest);
    if (request.ifIndex !== undefined) query.set('ifIndex', String(request.ifIndex));
    return await send('DELETE', `/v1/members/${id}`);
  }

  /**
   * Streams the response to a GET request, and then closes this client.
   *
   * @param onEnd - Called after a streamed body, when the response has its trailers.
   */
  async *download(target: string, onEnd?: (response: IncomingMessage) => void): AsyncGenerator<Uint8Array> {
    try {
      const response = await this.#send({ method: 'GET', target, allowsStream: true });
      yield* bodyOf(response, stallMs);
      if (response.stream !== undefined) onEnd?.(response.stream);
    } catch (error) {
      if (error instanceof RestError) throw error;
      // A download changes nothing, so its effect is `none`.
      const reason = `the download failed (${describeThrown(error)})`;
      throw new NodeUnreachableError(this.url, false, reason);
    } finally {
      this.close();
    }
  }

  /** Closes the connections. */
  close(): void {
    this.#client.close();
  }

  async #send(request: NodeRequest): Promise<NodeResponse> {
    const timeoutMs = this.#timeoutMs + 1_000;
    const response = await this.#client.send({ headers: this.#headers, timeoutMs, ...request });
    if (response.status < 300) return response;
    throw readErrorDocument(response.status, response.body.toString('utf8')) ?? this.#unexpected(response);
  }

  #unexpected({ status }: NodeResponse): RestError {
    const message = `${this.url} sent status ${status} with an unexpected body, so it may not be a Synod server: check --endpoint`;
    return new RestError({ status, code: 'MALFORMED_RESPONSE', message, effect: 'unknown' });
  }
}
