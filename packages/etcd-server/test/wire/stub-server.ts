/** A server whose handlers the test supplies, and clients for it. Everything is closed at the end of the test. */
import { once } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import * as grpc from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import {
  afterReading,
  type EtcdServices,
  files,
  type Message,
  methods,
} from '@synod/etcd-client/internal/wire';
import { onTestFinished } from 'vitest';
import { ClientProtocols, type ClientProtocolsOptions } from '../../src/wire/client-protocols.js';

export type Stubs = { [Service in keyof EtcdServices]?: Partial<EtcdServices[Service]> };

/** The schema as an independent implementation reads it. */
export const definitions = loadSync(
  files.map(({ name }) => name),
  {
    includeDirs: [fileURLToPath(new URL('../../../etcd-client/proto', import.meta.url))],
    longs: String,
  },
);

/** Handlers that return what they receive. */
export const echo = {
  KV: { Put: ({ key, value, lease }) => ({ prevKv: { key, value, lease } }) },
  Lease: {
    LeaseKeepAlive: (sink) => ({
      onMessage: async ({ ID }) => void sink.write({ ID }),
      onHalfClose: () => sink.end(),
    }),
  },
} satisfies Stubs;

export async function serve(
  stubs: Stubs,
  options: Partial<ClientProtocolsOptions> = {},
  tls?: https.ServerOptions,
) {
  const services: Record<string, object> = { ...stubs };
  for (const { group, method } of methods) services[group] = { [method]: () => ({}), ...services[group] };
  const protocols = new ClientProtocols({
    services: services as unknown as EtcdServices,
    isServing: () => true,
    ...options,
  });
  const server: http.Server = tls === undefined ? http.createServer() : https.createServer(tls);
  server.on('request', (request, response) => {
    if (!protocols.handleHttp(request, response)) response.end(`HTTP/${request.httpVersion}`);
  });
  protocols.attach(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(async () => {
    protocols.close();
    server.closeAllConnections();
    await once(server.close(), 'close');
  });
  const { port } = server.address() as AddressInfo;
  return { protocols, server, port, url: `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}` };
}

/** Returns a client of grpc-js. Methods are named like `KV/Put`. */
export function grpcClient(
  port: number,
  options: grpc.ClientOptions = {},
  credentials = grpc.credentials.createInsecure(),
) {
  const client = new grpc.Client(`127.0.0.1:${port}`, credentials, {
    'grpc.enable_http_proxy': 0,
    'grpc.max_receive_message_length': -1,
    ...options,
  });
  onTestFinished(() => client.close());
  return {
    unary: (name: string, request: object = {}, metadata = new grpc.Metadata()) =>
      new Promise<Message | undefined>((resolve, reject) => {
        client.makeUnaryRequest(...codecOf(name), request, metadata, (error, response) =>
          error ? reject(error) : resolve(response),
        );
      }),
    stream: (name: string) => client.makeBidiStreamRequest(...codecOf(name)),
  };
}

export function codecOf(name: string) {
  const { service = '', method = '' } = methods.find((each) => `${each.group}/${each.method}` === name) ?? {};
  const found = (definitions[service] as ServiceDefinition)[method];
  if (found === undefined) throw new Error(`no method ${name}`);
  return [
    found.path,
    found.requestSerialize,
    found.responseDeserialize as (bytes: Buffer) => Message,
  ] as const;
}

/** Returns a client that sends arbitrary bytes to the services of `etcdserverpb`. */
export function rawClient(url: string, options?: http2.SecureClientSessionOptions) {
  const session = http2.connect(url, options).on('error', () => {});
  onTestFinished(() => afterReading(() => session.destroy()));
  const open = (name: string, headers: http2.OutgoingHttpHeaders = {}) =>
    session
      .request({
        ':method': 'POST',
        ':path': `/etcdserverpb.${name}`,
        'content-type': 'application/grpc',
        ...headers,
      })
      .on('error', () => {});
  const call = (name: string, body: Buffer, headers?: http2.OutgoingHttpHeaders) =>
    statusOf(open(name, headers).end(body));
  return { session, open, call };
}

/** Reads a response and returns its gRPC status, or undefined if the stream closes without one. */
export function statusOf(stream: http2.ClientHttp2Stream): Promise<number | undefined> {
  return new Promise((resolve) => {
    const onHeaders = (headers: http2.IncomingHttpHeaders): void => {
      if ('grpc-status' in headers) resolve(Number(headers['grpc-status']));
    };
    stream
      .on('response', onHeaders)
      .on('trailers', onHeaders)
      .on('close', () => resolve(undefined))
      .resume();
  });
}

export function framed(message: Uint8Array = Buffer.alloc(0)): Buffer {
  const frame = Buffer.concat([Buffer.alloc(5), message]);
  frame.writeUInt32BE(message.length, 1);
  return frame;
}

/** Returns a frame of HTTP/2. */
export function frame(type: number, flags: number, id: number, payload: Iterable<number> = []): Buffer {
  const bytes = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, 0, ...payload]);
  bytes.writeUIntBE(bytes.length - 9, 0, 3);
  bytes.writeUInt32BE(id, 5);
  return bytes;
}

/** The start of an HTTP/2 connection, with empty settings. */
export const preface = Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(4, 0, 0)]);
