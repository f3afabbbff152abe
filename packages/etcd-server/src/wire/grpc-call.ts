/** A gRPC call on an HTTP/2 stream ("gRPC over HTTP2" in the gRPC repository). Codes and texts of errors are etcd's. */

import type { Steps } from '@synod/core';
import { shortenToBytes } from '@synod/core/toolkit';
import {
  type Call,
  decode,
  encodeFrame,
  MessageFactory,
  prefixBytes,
  RpcError,
  rpcErrorOf,
  status,
} from '@synod/etcd-client/internal/wire';
import { encodeHeaders } from './hpack.js';
import type { Http2Stream } from './http2-stream.js';
import { borrowCopy, encodeFrameInSteps, type Pieces } from './large-messages.js';
import { type CallHost, type Route, ServerCall } from './server-call.js';

const responseHeaders = { ':status': '200', 'content-type': 'application/grpc' };
const encodedResponseHeaders = encodeHeaders(responseHeaders);
const success = encodeHeaders({ 'grpc-status': '0' });
/** Longer error messages are truncated, because clients limit the size of headers. */
const errorBytesMax = 2048;

/** One gRPC call. */
export class GrpcCall extends ServerCall {
  readonly address: string | undefined;
  readonly commonName: string | undefined;
  readonly isUntrusted: boolean | undefined;
  readonly #stream: Http2Stream;

  constructor(
    host: CallHost,
    route: Route,
    stream: Http2Stream,
    client: Pick<Call, 'address' | 'commonName' | 'isUntrusted'>,
  ) {
    super(host, route, stream);
    this.#stream = stream;
    this.address = client.address;
    this.commonName = client.commonName;
    this.isUntrusted = client.isUntrusted;
  }

  metadata(name: string): string | undefined {
    return this.#stream.headers.get(name);
  }

  protected get isDisconnected(): boolean {
    return this.#stream.isClosed;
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
      const factory = new MessageFactory();
      const request = decode(this.route.request.name, frame, prefixBytes, factory);
      this.decodedBytes = this.requestBytes + factory.bytes;
      return request;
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
    return encodeFrame(this.route.response, response, borrowCopy);
  }

  protected encodeInSteps(response: object, pieces: Pieces): Steps<void> {
    return encodeFrameInSteps(this.route.response, response, pieces);
  }

  protected sendHeaders(): void {
    if (!this.#stream.headersSent) this.#stream.respond(encodedResponseHeaders);
  }

  protected finish(error: RpcError | undefined, body?: Buffer | string): void {
    const stream = this.#stream;
    if (error !== undefined && !stream.headersSent) return refuse(stream, error);
    this.sendHeaders();
    if (body !== undefined) stream.write(body);
    stream.end(error === undefined ? success : encodeHeaders(trailersOf(error)));
  }
}

/** Answers with an error and without messages. */
export function refuse(stream: Http2Stream, error: RpcError): void {
  stream.end(encodeHeaders({ ...responseHeaders, 'grpc-accept-encoding': 'identity', ...trailersOf(error) }));
}

function trailersOf({ code, message }: RpcError): Record<string, string> {
  const encoded = Buffer.from(shortenToBytes(message, errorBytesMax))
    .toString('latin1')
    .replace(/[^ -$&-~]|^ | $/g, (byte) => `%${Buffer.from(byte, 'latin1').toString('hex').toUpperCase()}`);
  return { 'grpc-status': String(code), 'grpc-message': encoded };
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
