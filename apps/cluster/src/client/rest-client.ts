/** Client of the REST interface, used by the commands `put`, `get`, `del`, `status`, `fault` and `resync`. */
import { InvalidArgumentError } from '@synod/core';
import { isMembers, type MemberRequest } from '../members/member-request.js';
import type { ExplainDocument } from '../rest/explain-documents.js';
import { parseFault } from '../rest/fault-kinds.js';
import { encodeKey } from '../rest/key-encoding.js';
import { isNodeStatus } from '../rest/node-status.js';
import type {
  ActiveFault,
  ClusterDocument,
  DeleteDocument,
  Fault,
  MembersDocument,
  NodeStatusDocument,
  PutDocument,
  ReadDocument,
} from '../rest/rest-documents.js';
import { fieldOf, parseJson, RestError, readErrorDocument } from '../rest/rest-errors.js';
import type { ClientSecurity } from '../security/security-options.js';
import { NodeClient, type NodeResponse } from './node-client.js';

/** A response document and the node that sent it. */
export interface RestResult<Document> {
  /** The document. */
  readonly document: Document;
  /** The node. */
  readonly node: string;
}

/** Client of a gateway or a node. */
export class RestClient {
  readonly #client: NodeClient;
  readonly #timeoutMs: number;

  /**
   * @param endpoint - Base URL, such as `http://127.0.0.1:8700`.
   * @param timeoutMs - Timeout of a request. Default 5000.
   * @param security - TLS and token settings.
   */
  constructor(endpoint: string, timeoutMs = 5_000, security: ClientSecurity = {}) {
    this.#client = new NodeClient(endpoint, undefined, security);
    this.#timeoutMs = timeoutMs;
  }

  /** Sets a key. */
  async put(key: Uint8Array, value: Uint8Array): Promise<RestResult<PutDocument>> {
    const response = await this.#send('PUT', `/v1/kv/${encodeKey(key)}`, value);
    const document = this.#document(response);
    return { document: { revision: this.#number(document, 'revision') }, node: nodeOf(response) };
  }

  /**
   * Reads a key.
   *
   * @param consistency - `linearizable` or `stale`.
   */
  async get(key: Uint8Array, consistency: string): Promise<RestResult<ReadDocument>> {
    const response = await this.#send(
      'GET',
      `/v1/kv/${encodeKey(key)}?consistency=${encodeURIComponent(consistency)}`,
    );
    const document = this.#document(response);
    const number = (name: string): number => this.#number(document, name);
    const key64 = String(fieldOf(document, 'keyBase64'));
    const valueBase64 = String(fieldOf(document, 'valueBase64'));
    const value = fieldOf(document, 'value');
    return {
      document: {
        keyBase64: key64,
        valueBase64,
        ...(typeof value === 'string' ? { value } : {}),
        createRevision: number('createRevision'),
        modRevision: number('modRevision'),
        version: number('version'),
        revision: number('revision'),
      },
      node: nodeOf(response),
    };
  }

  /** Deletes a key. */
  async delete(key: Uint8Array): Promise<RestResult<DeleteDocument>> {
    const response = await this.#send('DELETE', `/v1/kv/${encodeKey(key)}`);
    const document = this.#document(response);
    const counts = {
      revision: this.#number(document, 'revision'),
      deleted: this.#number(document, 'deleted'),
    };
    return { document: counts, node: nodeOf(response) };
  }

  /** Returns the state of all nodes if the endpoint is a gateway, or the endpoint's own state if it is a node. */
  async status(): Promise<ClusterDocument | NodeStatusDocument> {
    const response = await this.#send('GET', '/v1/cluster');
    const document = this.#document(
      response.status === 404 ? await this.#send('GET', '/v1/status') : response,
    );
    if (isCluster(document) || isNodeStatus(document)) return document;
    throw new InvalidArgumentError(
      `${this.#client.url} is neither a Synod gateway nor a Synod node: check --endpoint`,
    );
  }

  /** Kills or restarts a node. */
  async fault(action: 'kill' | 'restart', node: string): Promise<void> {
    this.#document(await this.#send('POST', `/v1/faults/${encodeURIComponent(node)}/${action}`));
  }

  /**
   * Lists the faults (`GET`), injects `fault` (`POST`), or heals all faults or the one with `id` (`DELETE`).
   *
   * @returns The faults that are active afterwards.
   */
  async faults(
    method: 'GET' | 'POST' | 'DELETE',
    { id, fault }: { readonly id?: string | undefined; readonly fault?: Fault } = {},
  ): Promise<readonly ActiveFault[]> {
    const target = id === undefined ? '/v1/faults' : `/v1/faults/${encodeURIComponent(id)}`;
    const response = await this.#send(method, target, fault && Buffer.from(JSON.stringify(fault)));
    const faults = fieldOf(this.#document(response), 'faults');
    if (Array.isArray(faults)) return faults.map(parseFault);
    throw this.#unexpectedResponse(200);
  }

  /**
   * Replaces the state of the connected node with a snapshot from the leader.
   *
   * @returns Id of the node.
   */
  async resync(): Promise<string> {
    const response = await this.#send('POST', '/v1/resync');
    this.#document(response);
    return nodeOf(response);
  }

  /**
   * Shows or changes the members.
   *
   * @param request - What to do.
   */
  async members(request: MemberRequest): Promise<MembersDocument> {
    const document = this.#document(await this.#sendMemberRequest(request));
    if (isMembers(document)) return document;
    throw this.#unexpectedResponse(200);
  }

  /** Returns the diagnosis of the cluster. */
  async explain(): Promise<ExplainDocument> {
    const document = this.#document(await this.#send('GET', '/v1/explain'));
    if (isExplanation(document)) return document;
    throw this.#unexpectedResponse(200);
  }

  /** Returns the log level of the connected node. If a level is given, sets that level first. */
  async logLevel(level: string | undefined): Promise<string> {
    const body = level === undefined ? undefined : Buffer.from(JSON.stringify({ level }));
    const response = await this.#send(body === undefined ? 'GET' : 'PUT', '/v1/log-level', body);
    if (response.status === 404)
      throw new InvalidArgumentError(
        `${this.#client.url} has no log level: --endpoint must be the URL of a node`,
      );
    return String(fieldOf(this.#document(response), 'level'));
  }

  /** Closes the connections. */
  close(): void {
    this.#client.close();
  }

  async #sendMemberRequest(request: MemberRequest): Promise<NodeResponse> {
    if (request.type === 'list') return await this.#send('GET', '/v1/members');
    if (request.type === 'transfer') {
      const query = request.to === undefined ? '' : `?to=${encodeURIComponent(request.to)}`;
      return await this.#send('POST', `/v1/transfer-leadership${query}`);
    }
    const { type, id, ...rest } = request;
    const target = `/v1/members/${encodeURIComponent(id)}`;
    if (type === 'set') return await this.#send('PUT', target, Buffer.from(JSON.stringify(rest)));
    const { ifIndex } = request;
    return await this.#send('DELETE', ifIndex === undefined ? target : `${target}?ifIndex=${ifIndex}`);
  }

  async #send(method: string, target: string, body?: Uint8Array): Promise<NodeResponse> {
    const headers = { 'synod-timeout-ms': String(this.#timeoutMs) };
    const request = { method, target, headers, timeoutMs: this.#timeoutMs + 1_000 };
    return await this.#client.send(body === undefined ? request : { ...request, body });
  }

  #document(response: NodeResponse): unknown {
    const text = response.body.toString('utf8');
    if (response.status < 400) return parseJson(text);
    throw readErrorDocument(response.status, text) ?? this.#unexpectedResponse(response.status);
  }

  #number(document: unknown, name: string): number {
    const value = fieldOf(document, name);
    if (typeof value === 'number') return value;
    throw this.#unexpectedResponse(200);
  }

  #unexpectedResponse(status: number): RestError {
    const message = `${this.#client.url} sent status ${status} with an unexpected body, so it may not be a Synod server: check --endpoint`;
    return new RestError({ code: 'MALFORMED_RESPONSE', message, effect: 'unknown' });
  }
}

function nodeOf(response: NodeResponse): string {
  const node = response.headers['synod-node'];
  return typeof node === 'string' ? node : 'unknown';
}

function isExplanation(document: unknown): document is ExplainDocument {
  return Array.isArray(fieldOf(document, 'findings')) && Array.isArray(fieldOf(document, 'nodes'));
}

function isCluster(document: unknown): document is ClusterDocument {
  return Array.isArray(fieldOf(document, 'nodes')) && typeof fieldOf(document, 'gateway') === 'object';
}
