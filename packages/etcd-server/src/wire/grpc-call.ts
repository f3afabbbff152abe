/** A gRPC call on an HTTP/2 stream ("gRPC over HTTP2" in the gRPC repository). Codes and texts of errors are etcd's. */
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { decode, encodeFrame, prefixBytes } from './protobuf.js';
import { RpcError, rpcErrorOf, status } from './rpc.js';
import { type CallHost, type Route, ServerCall } from './server-call.js';

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' };
const withTrailers = { endStream: false, waitForTrailers: true, sendDate: false };
const withoutBody = { endStream: true, sendDate: false };
const success = { 'grpc-status': '0' };
/** Longer messages are cut, because clients limit the size of headers. */
const errorBytesMax = 2048;

/** One gRPC call. */
export class GrpcCall extends ServerCall {
  readonly commonName: string | undefined;
  readonly #stream: ServerHttp2Stream;
  readonly #headers: IncomingHttpHeaders;

  constructor(
    host: CallHost,
    route: Route,
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    commonName: string | undefined,
  ) {
    super(host, route, stream);
    this.#stream = stream;
    this.#headers = headers;
    this.commonName = commonName;
  }

  metadata(name: string): string | undefined {
    return this.#headers[name]?.toString();
  }

  protected get isDisconnected(): boolean {
    return this.#stream.closed || this.#stream.destroyed;
  }

  protected frameLength(bytes: Buffer): number {
    if (bytes.length < prefixBytes) return 0;
    const length = bytes.readUInt32BE(1);
    this.checkSize(length);
    return bytes.length < prefixBytes + length ? 0 : prefixBytes + length;
  }

  protected decode(frame: Buffer): object {
    if (frame[0] !== 0) throw unsupportedFormat(frame[0], this.metadata('grpc-encoding'));
    this.requestBytes = frame.length - prefixBytes;
    try {
      return decode(this.route.request.name, frame, prefixBytes);
    } catch (error) {
      if (error instanceof RpcError) throw error;
      throw new RpcError(status.internal, `grpc: error unmarshalling request: ${rpcErrorOf(error).message}`);
    }
  }

  protected decodeRest(rest: Buffer): undefined {
    if (rest.length > 0) throw new RpcError(status.unknown, 'unexpected EOF');
    if (this.route.kind !== 'bidirectional') throw new RpcError(status.unknown, 'EOF');
  }

  protected encode(response: object): Buffer {
    return encodeFrame(this.route.response, response);
  }

  protected sendHeaders(): void {
    if (!this.#stream.headersSent) this.#stream.respond(responseHeaders, withTrailers);
  }

  protected finish(error: RpcError | undefined, body?: Buffer | string): void {
    const stream = this.#stream;
    if (error !== undefined && !stream.headersSent) return refuse(stream, error);
    this.sendHeaders();
    stream.on('wantTrailers', () => stream.sendTrailers(error === undefined ? success : trailersOf(error)));
    stream.end(body);
  }
}

/** Answers with an error and without messages. */
export function refuse(stream: ServerHttp2Stream, error: RpcError): void {
  stream.respond(
    { ...responseHeaders, 'grpc-accept-encoding': 'identity', ...trailersOf(error) },
    withoutBody,
  );
  stream.resume();
}

function trailersOf({ code, message }: RpcError): OutgoingHttpHeaders {
  const encoded = Buffer.from(message)
    .toString('latin1', 0, errorBytesMax)
    .replace(/[^ -$&-~]|^ | $/g, (byte) => `%${Buffer.from(byte, 'latin1').toString('hex').toUpperCase()}`);
  return { 'grpc-status': code, 'grpc-message': encoded };
}

/** Like etcd, the server accepts no compressed messages. */
function unsupportedFormat(flag: number | undefined, encoding = 'identity'): RpcError {
  if (flag !== 1) return new RpcError(status.internal, `grpc: received unexpected payload format ${flag}`);
  if (encoding === 'identity')
    return new RpcError(status.internal, 'grpc: compressed flag set with identity or empty encoding');
  return new RpcError(
    status.unimplemented,
    `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`,
  );
}
