/** A small gRPC client for migrations. It uses one endpoint and does not retry. */
import * as http2 from 'node:http2';
import { unescape as decodePercent } from 'node:querystring';
import type { SecureContextOptions } from 'node:tls';
import { SynodError } from '@synod/core';
import { ByteQueue } from '../wire/byte-queue.js';
import type { Messages } from '../wire/messages.js';
import { type Decoded, decode, encodeFrame, prefixBytes } from '../wire/protobuf.js';
import { RpcError, rpcErrorOf, status } from '../wire/rpc.js';
import { messageType } from '../wire/schema.js';

/** A running etcd. */
export interface EtcdEndpoint {
  /** Client URL of one member, with `http:` or `https:`. */
  readonly url: string;
  /** Certificate authorities of the server, and the certificate and key of the client. */
  readonly tls?: Pick<SecureContextOptions, 'ca' | 'cert' | 'key'> | undefined;
  /** A user with the role `root`, if authentication is enabled. */
  readonly user?: { readonly name: string; readonly password: string } | undefined;
}

const services = {
  Authenticate: 'Auth',
  Range: 'KV',
  Txn: 'KV',
  LeaseGrant: 'Lease',
  Snapshot: 'Maintenance',
};
type Name = keyof typeof services;
type Request<Method extends Name> = Partial<Messages[`${Method}Request`]>;
type Response<Method extends Name> = Decoded<Messages[`${Method}Response`]>;

const stallMs = 60_000;
const responseBytesMax = 16 * 1024 * 1024;

/**
 * Connects, logs in, runs a function, and disconnects.
 *
 * @throws SynodError `ETCD_CALL_FAILED` when a call fails.
 */
export async function withEtcd<Result>(
  { url, tls, user }: EtcdEndpoint,
  use: (etcd: EtcdConnection) => Promise<Result>,
): Promise<Result> {
  // Session errors can be ignored here, because each stream reports them too.
  const session = http2
    .connect(url, { ...tls, settings: { initialWindowSize: 1 << 20 } })
    .on('error', () => {});
  session.once('connect', () => session.destroyed || session.setLocalWindowSize(1 << 20));
  session.setTimeout(stallMs, () => session.destroy(new Error(`no data received for ${stallMs} ms`)));
  try {
    const login = user && (await new EtcdConnection(session).call('Authenticate', user));
    return await use(new EtcdConnection(session, login?.token));
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    throw new SynodError({
      code: 'ETCD_CALL_FAILED',
      message: `a call to ${url} failed: ${error.message}`,
      effect: 'unknown',
    });
  } finally {
    session.destroy();
  }
}

/** Makes calls, which fail with an {@link RpcError}. */
export class EtcdConnection {
  readonly #session: http2.ClientHttp2Session;
  readonly #token: string | undefined;

  constructor(session: http2.ClientHttp2Session, token?: string) {
    this.#session = session;
    this.#token = token;
  }

  /** Makes a unary call. */
  async call<Method extends Name>(method: Method, request: Request<Method>): Promise<Response<Method>> {
    let result: Response<Method> | undefined;
    for await (const response of this.stream(method, request)) result = response;
    if (result === undefined) throw new RpcError(status.internal, 'the response has no message');
    return result;
  }

  /** Makes a call with any number of responses. */
  async *stream<Method extends Name>(
    method: Method,
    request: Request<Method>,
  ): AsyncGenerator<Response<Method>> {
    const received: http2.IncomingHttpHeaders = {};
    try {
      const stream = this.#session.request({
        ':method': 'POST',
        ':path': `/etcdserverpb.${services[method]}/${method}`,
        'content-type': 'application/grpc',
        te: 'trailers',
        token: this.#token,
      });
      for (const event of ['response', 'trailers'])
        stream.on(event, (headers) => Object.assign(received, headers));
      stream.end(encodeFrame(messageType(`${method}Request`), request));
      for await (const frame of framesOf(stream)) yield decode(`${method}Response`, frame, prefixBytes);
    } catch (error) {
      throw rpcErrorOf(error instanceof Error ? (error.cause ?? error) : error, status.unavailable);
    }
    const {
      'grpc-status': code = status.unavailable,
      'grpc-message': message = 'the response has no gRPC status',
    } = received;
    if (code !== '0') throw new RpcError(Number(code), decodePercent(String(message)));
  }
}

async function* framesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const queue = new ByteQueue();
  for await (const chunk of chunks) {
    queue.append(chunk);
    while (queue.bytes.length >= prefixBytes) {
      const length = prefixBytes + queue.bytes.readUInt32BE(1);
      if (length > responseBytesMax)
        throw new RpcError(status.internal, 'the response is not from an etcd server');
      if (length > queue.bytes.length) break;
      yield queue.take(length);
    }
  }
}
