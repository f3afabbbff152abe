/** The gRPC server. Names in snake case are cases of gRPC's "Interoperability Test Case Descriptions", with etcd's messages. */
import { once } from 'node:events';
import * as https from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import * as grpc from '@grpc/grpc-js';
import { loadFileDescriptorSetFromBuffer, type ServiceDefinition } from '@grpc/proto-loader';
import { type Call, encode, RpcError, status } from '@synod/etcd-client/internal/wire';
import { eventually } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { describe, expect, test, vi } from 'vitest';
import { codecOf, echo, framed, grpcClient, rawClient, type Stubs, serve, statusOf } from './stub-server.js';

const requestSizes = [27182, 8, 1828, 45904];
const responseSizes = [31415, 9, 2653, 58979];

async function clientOf(stubs: Stubs, options?: grpc.ClientOptions) {
  return grpcClient((await serve(stubs)).port, options);
}

describe('interoperability', () => {
  test('empty_unary and large_unary', async () => {
    const client = await clientOf(echo);
    expect(await client.unary('Maintenance/Status')).toEqual({});
    const value = Buffer.alloc(271828, 'synod');
    const response = await client.unary('KV/Put', { value });
    expect(value.equals(Reflect.get(Object(response?.prevKv), 'value'))).toBe(true);
  });

  test('concurrent_large_unary, with responses that reuse buffers', async () => {
    const client = await clientOf(echo);
    const callers = Array.from({ length: 8 }, async (_, caller) => {
      for (const size of [5000, 9000, 300_000, 9000, 300_000, 5000]) {
        const value = Buffer.alloc(size, `${caller} ${size}`);
        const response = await client.unary('KV/Put', { value });
        expect(value.equals(Reflect.get(Object(response?.prevKv), 'value'))).toBe(true);
      }
    });
    await Promise.all(callers);
  });

  test('client_streaming and empty_stream', async () => {
    const client = await clientOf({
      Watch: {
        Watch(sink) {
          let sum = 0;
          return {
            onMessage({ createRequest }) {
              sum += createRequest?.key.length ?? 0;
            },
            onHalfClose() {
              if (sum > 0) sink.write({ compactRevision: sum });
              sink.end();
            },
          };
        },
      },
    });
    const stream = client.stream('Watch/Watch');
    for (const size of requestSizes) stream.write({ createRequest: { key: Buffer.alloc(size) } });
    expect(await stream.end().toArray()).toEqual([{ compactRevision: '74922' }]);
    expect(await client.stream('Watch/Watch').end().toArray()).toEqual([]);
  });

  test('server_streaming', async () => {
    const client = await clientOf({
      Maintenance: {
        Snapshot: (sink) => ({
          onMessage() {
            for (const size of responseSizes) sink.write({ blob: Buffer.alloc(size) });
            sink.end();
          },
        }),
      },
    });
    const responses = await client.stream('Maintenance/Snapshot').end({}).toArray();
    expect(responses.map(({ blob }) => blob.length)).toEqual(responseSizes);
  });

  test('ping_pong', async () => {
    const stream = (await clientOf(echo)).stream('Lease/LeaseKeepAlive');
    for (const ID of ['1', '-1', '9223372036854775807', '-9223372036854775808']) {
      stream.write({ ID });
      expect(await once(stream, 'data')).toEqual([{ ID }]);
    }
    expect(await once(stream.end(), 'status')).toMatchObject([{ code: status.ok }]);
  });

  test('custom_metadata, of requests', async () => {
    const client = await clientOf({
      Auth: { Authenticate: (_, call) => ({ token: call.metadata('token') }) },
    });
    const metadata = grpc.Metadata.fromHttp2Headers({ token: 'secret' });
    expect(await client.unary('Auth/Authenticate', {}, metadata)).toEqual({ token: 'secret' });
  });

  test.each([
    ['status_code_and_message', 'test status message'],
    ['special_status_message', '\t\nwhitespace\r\n100% ☺ and 😈\t\n '],
  ])('%s', async (_, details) => {
    const fail = () => Promise.reject(new RpcError(status.aborted, details));
    const client = await clientOf({
      KV: { Put: fail },
      Watch: {
        Watch(sink) {
          sink.write({});
          return { onMessage: fail };
        },
      },
    });
    const expected = { code: status.aborted, details };
    await expect(client.unary('KV/Put')).rejects.toMatchObject(expected);
    await expect(client.stream('Watch/Watch').end({}).toArray()).rejects.toMatchObject(expected);
  });

  test('unimplemented_method, unimplemented_service, and compression as in etcd', async () => {
    const { url, port } = await serve({});
    for (const name of ['KV/Other', 'Other/Put'])
      expect(await rawClient(url).call(name, framed())).toBe(status.unimplemented);
    const compressing = grpcClient(port, {
      'grpc.default_compression_algorithm': grpc.compressionAlgorithms.gzip,
    });
    await expect(compressing.unary('KV/Put')).rejects.toMatchObject({ code: status.unimplemented });
  });

  test.each(['cancel_after_begin', 'cancel_after_first_response'])('%s', async (name) => {
    const onClose = vi.fn();
    let signal: AbortSignal | undefined;
    const client = await clientOf({
      Watch: {
        Watch(sink, call) {
          signal = call.signal;
          return { onMessage: () => void sink.write({}), onClose };
        },
      },
    });
    const stream = client.stream('Watch/Watch').on('error', () => {});
    await eventually(() => expect(signal).toBeDefined());
    if (name !== 'cancel_after_begin') await once(stream.end({}), 'data');
    stream.cancel();
    await eventually(() => expect(onClose).toHaveBeenCalledOnce());
    expect(signal?.reason).toMatchObject({ code: status.canceled });
  });

  test('timeout_on_sleeping_server', async () => {
    const { url } = await serve({ KV: { Put: (_, call) => once(call.signal, 'abort').then(() => ({})) } });
    const client = rawClient(url);
    expect(await client.call('KV/Put', framed(), { 'grpc-timeout': '1m' })).toBe(status.deadlineExceeded);
    expect(await statusOf(client.open('Watch/Watch', { 'grpc-timeout': '900u' }))).toBe(
      status.deadlineExceeded,
    );
  });
});

describe('standard services', () => {
  test('health follows the server', async () => {
    let isServing = true;
    const client = grpcClient((await serve({}, { isServing: () => isServing })).port);
    expect(await client.unary('Health/Check')).toEqual({ status: 1 });
    await expect(client.unary('Health/Check', { service: 'x' })).rejects.toMatchObject({
      code: status.notFound,
    });
    const stream = client.stream('Health/Watch').on('error', () => {});
    expect(await once(stream.end({}), 'data')).toEqual([{ status: 1 }]);
    isServing = false;
    expect(await once(stream, 'data')).toEqual([{ status: 2 }]);
  });

  test('reflection returns a schema that encodes like the .proto files', async () => {
    const stream = (await clientOf({})).stream('ServerReflection/ServerReflectionInfo');
    stream.write({ listServices: '' });
    stream.write({ fileContainingSymbol: 'etcdserverpb.KV.Txn' });
    const [list, found, missing] = await stream.end({ fileByFilename: 'x' }).toArray();
    expect(list.listServicesResponse.service).toContainEqual({ name: 'v3lockpb.Lock' });
    expect(missing.errorResponse.errorCode).toBe(status.notFound);
    // The response has the same encoding as a FileDescriptorSet.
    const loaded = loadFileDescriptorSetFromBuffer(
      encode('FileDescriptorResponse', found.fileDescriptorResponse),
    );
    const request = { compare: [{ result: 'LESS', key: Buffer.from('a'), lease: -5 }] };
    expect((loaded['etcdserverpb.KV'] as ServiceDefinition).Txn?.requestSerialize(request)).toEqual(
      codecOf('KV/Txn')[1](request),
    );
  });
});

describe('connections', () => {
  test('one port serves both versions of HTTP, also if the first bytes arrive one by one', async () => {
    const { url, port } = await serve({});
    await expect(text(rawClient(url).session.request({ ':path': '/' }))).rejects.toThrow('HTTP_1_1_REQUIRED');
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    for (const byte of 'PUT / HTTP/1.0\r\n\r\n') await setImmediate(socket.write(byte));
    expect(await text(socket)).toMatch(/HTTP\/1.0$/);
  });

  test('with TLS, gRPC sees the common name of a verified certificate only', async () => {
    const authority = createAuthority({ name: 'test', days: 1 });
    const ca = authority.cert;
    const { url, port } = await serve(
      { Auth: { Authenticate: (_, call) => ({ token: call.commonName }) } },
      {},
      {
        ...issueCertificate(authority, { dnsNames: ['server'], ipAddresses: ['127.0.0.1'], days: 1 }),
        ca,
        requestCert: true,
        rejectUnauthorized: false,
      },
    );
    for (const [issuer, token] of [
      [authority, 'alice'],
      [createAuthority({ name: 'other', days: 1 }), undefined],
    ] as const) {
      const { key, cert } = issueCertificate(issuer, { dnsNames: ['client'], commonName: 'alice', days: 1 });
      const credentials = grpc.credentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert));
      const client = grpcClient(port, { 'grpc.ssl_target_name_override': 'server' }, credentials);
      expect(await client.unary('Auth/Authenticate')).toEqual({ token });
    }
    const [response] = await once(https.get(url, { ca, agent: false }), 'response');
    expect(await text(response)).toBe('HTTP/1.1');
    expect(await rawClient(url, { ca }).call('KV/Put', framed())).toBe(status.ok);
  });

  test('a disconnect cancels the calls and ends the activity', async () => {
    const onIdle = vi.fn();
    const onCall = vi.fn();
    const calls: Call[] = [];
    const { url, port } = await serve(
      { KV: { Put: (_, call) => new Promise(() => calls.push(call)) } },
      { onActivity: () => onIdle, onCall },
    );
    const socket = connect(port, '127.0.0.1');
    const client = rawClient(url, { createConnection: () => socket });
    client.open('KV/Put').end(framed());
    await client.call('KV/Range', framed());
    expect(onIdle).not.toHaveBeenCalled();
    socket.end();
    await eventually(() => expect(onIdle).toHaveBeenCalledOnce());
    expect(calls[0]?.signal.aborted).toBe(true);
    expect(onCall.mock.calls).toMatchObject([
      [{ method: 'Range' }, status.ok, undefined, { address: '127.0.0.1' }],
      [{ method: 'Put' }, status.canceled, 'context canceled', { responseBytes: 0 }],
    ]);
  });

  test('authorize refuses calls', async () => {
    const authorize = (): never => {
      throw new RpcError(status.unauthenticated, 'no token');
    };
    expect(await rawClient((await serve({}, { authorize })).url).call('KV/Put', framed())).toBe(
      status.unauthenticated,
    );
  });

  test('draining completes unary calls and ends streams; closing fails calls so that clients retry', async () => {
    const pending: ((response: object) => void)[] = [];
    const { protocols, port } = await serve({
      KV: { Put: () => new Promise((resolve) => pending.push(resolve)) },
    });
    const client = grpcClient(port);
    const watch = client.stream('Watch/Watch').toArray();
    const first = client.unary('KV/Put');
    const second = client.unary('KV/Put');
    await eventually(() => expect(pending).toHaveLength(2));
    protocols.drain();
    await expect(watch).rejects.toMatchObject({ code: status.unavailable });
    pending[0]?.({});
    expect(await first).toEqual({});
    protocols.close();
    await expect(second).rejects.toMatchObject({ code: status.unavailable });
  });
});
