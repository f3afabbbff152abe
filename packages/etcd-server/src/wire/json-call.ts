/**
 * A call through the JSON gateway. A stream is a sequence of JSON objects. Each response is written on its own line.
 */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import { decodeJson, encodeJson, JsonScanner } from './json.js';
import { encodedSize } from './protobuf.js';
import { type RpcError, rpcErrorOf, status } from './rpc.js';
import { type CallHost, type Route, ServerCall } from './server-call.js';

/** HTTP status by gRPC status code, as in etcd 3.4. */
const httpStatuses = [200, 408, 500, 400, 504, 404, 409, 403, 429, 412, 409, 400, 501, 500, 503, 500, 401];

/** Metadata keys that are sent as plain HTTP headers, without the prefix `Grpc-Metadata-`. */
const plainHeaders = ['grpc-timeout', 'traceparent', 'tracestate'];

/** One call with JSON messages. */
export class JsonCall extends ServerCall {
  readonly commonName = undefined;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #scanner = new JsonScanner();
  protected isDisconnected = false;

  constructor(host: CallHost, route: Route, request: IncomingMessage, response: ServerResponse) {
    super(host, route, response);
    this.#request = request;
    this.#response = response;
  }

  metadata(name: string): string | undefined {
    const { headers } = this.#request;
    if (plainHeaders.includes(name)) return headers[name]?.toString();
    const isToken = name === 'token' || name === 'authorization';
    return headers[`grpc-metadata-${name}`]?.toString() ?? (isToken ? headers.authorization : undefined);
  }

  override closed(): void {
    this.isDisconnected = true;
    super.closed();
  }

  protected frameLength(bytes: Buffer): number {
    const length = this.#scanner.objectLength(bytes);
    // A JSON message may be larger than the protobuf limit, to allow for base64 and field names.
    this.checkSize(length || bytes.length, 2 * this.host.messageBytesMax);
    return length;
  }

  protected decode(frame: Buffer): object {
    try {
      const request = decodeJson(this.route.request, frame.toString());
      // As in etcd, the size limits and the quota apply to the protobuf encoding, not to the JSON text.
      this.requestBytes = encodedSize(this.route.request.name, request);
      this.checkSize(this.requestBytes);
      return request;
    } catch (error) {
      throw rpcErrorOf(error, this.route.kind === 'bidirectional' ? status.unknown : status.invalidArgument);
    }
  }

  protected decodeRest(rest: Buffer): object | undefined {
    if (rest.toString().trim() !== '') return this.decode(rest);
    return this.route.kind === 'bidirectional' ? undefined : decodeJson(this.route.request, '{}');
  }

  protected encode(response: object): Buffer | string {
    const { kind, response: type } = this.route;
    return kind === 'unary' ? encodeJson(type, response) : encodeJson(type, response, '{"result":', '}\n');
  }

  protected sendHeaders(): void {
    if (!this.#response.headersSent) this.#response.writeHead(200, { 'content-type': 'application/json' });
  }

  protected finish(error: RpcError | undefined, body: Buffer | string = ''): void {
    if (error === undefined) return this.#send(200, body);
    const { code, message } = error;
    const httpCode = httpStatuses[code] ?? 500;
    if (!this.#response.headersSent)
      return this.#send(httpCode, JSON.stringify({ error: message, message, code }));
    const details = { grpc_code: code, http_code: httpCode, message, http_status: STATUS_CODES[httpCode] };
    this.#response.end(`${JSON.stringify({ error: details })}\n`);
  }

  #send(httpCode: number, body: Buffer | string): void {
    const response = this.#response;
    if (this.host.isDraining) response.shouldKeepAlive = false;
    if (!response.headersSent)
      response.writeHead(httpCode, {
        'content-type': 'application/json',
        'content-length': Buffer.byteLength(body),
      });
    response.end(body);
  }
}
