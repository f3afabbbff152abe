/** Copies data from and to a running etcd. */

import * as fs from 'node:fs/promises';
import * as http2 from 'node:http2';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { unescape as decodePercent } from 'node:querystring';
import type { SecureContextOptions } from 'node:tls';
import { InvalidArgumentError, SynodError } from '@synod/core';
import { parseObject } from '@synod/core/internal';
import {
  ByteQueue,
  type Decoded,
  decode,
  encodeFrame,
  messageType,
  prefixBytes,
  RpcError,
  rpcErrorOf,
  status,
  type Wire,
} from '@synod/etcd-client/wire';
import type { KeyValue, KvStateMachine } from '@synod/kv';
import { readEtcdSnapshot } from './etcd-snapshot.js';

const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** Maximum size of a batch, chosen to stay within etcd's default limits for a transaction. */
const batchMax = { keys: 128, bytes: 1024 * 1024 };

/**
 * Loads the data of a running etcd into a new store, through a snapshot in the temporary directory. The store contains
 * every write that was acknowledged before the call.
 *
 * @throws SynodError `ETCD_CALL_FAILED` when etcd is unreachable or refuses.
 */
export async function copyFromEtcd(endpoint: EtcdEndpoint): Promise<KvStateMachine> {
  parseObject(endpoint, 'endpoint');
  const directory = await fs.mkdtemp(path.join(tmpdir(), 'synod-import-'));
  try {
    const file = path.join(directory, 'snapshot.db');
    await withEtcd(endpoint, (etcd) => fs.writeFile(file, download(etcd)));
    return await readEtcdSnapshot(file);
  } finally {
    await fs.rm(directory, { recursive: true, force: true });
  }
}

async function* download(etcd: EtcdConnection): AsyncGenerator<Uint8Array> {
  // A snapshot contains only what this member has applied. A linearizable read waits for it to catch up.
  await etcd.call('Range', { key: allKeys.key, countOnly: true });
  for await (const { blob } of etcd.stream('Snapshot', {})) yield blob;
}

/**
 * Writes the current keys and the leases of a store to a running etcd that has no keys. The keys get new revisions.
 * History, users and roles are not copied. After a failure, etcd keeps what it has received.
 *
 * @param machine - The store. It must not change meanwhile.
 * @throws InvalidArgumentError when etcd has keys.
 * @throws SynodError `ETCD_CALL_FAILED` when etcd is unreachable or refuses.
 */
export function copyToEtcd(machine: KvStateMachine, endpoint: EtcdEndpoint): Promise<void> {
  parseObject(machine, 'machine');
  parseObject(endpoint, 'endpoint');
  return withEtcd(endpoint, async (etcd) => {
    const { count } = await etcd.call('Range', { ...allKeys, countOnly: true });
    if (count > 0)
      throw new InvalidArgumentError(
        `${endpoint.url} already has keys (${count}): use an empty etcd, so that no data is overwritten`,
      );
    for (const batch of batchesWithoutLease(machine)) await put(etcd, batch);
    // Leases are copied last, because their TTL starts when they are granted.
    await copyLeases(machine, etcd);
  });
}

function* batchesWithoutLease(machine: KvStateMachine): Generator<KeyValue[]> {
  let batch: KeyValue[] = [];
  let bytes = 0;
  for (const kv of machine.versions()) {
    if (kv.version === 0 || kv.lease !== 0n || machine.get(kv.key)?.modRevision !== kv.modRevision) continue;
    const size = kv.key.length + kv.value.length;
    if (batch.length === batchMax.keys || bytes + size > batchMax.bytes) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(kv);
    bytes += size;
  }
  yield batch;
}

/** Locks and elections rank their keys by create revision, so each key gets its own revision, in the original order. */
async function copyLeases(machine: KvStateMachine, etcd: EtcdConnection): Promise<void> {
  const ungranted = new Set(machine.leaseIds());
  const keys = [...ungranted].flatMap((id) => machine.leaseKeys(id)).flatMap((key) => machine.get(key) ?? []);
  // The lease may already exist, left over from an earlier copy that failed.
  const grant = (ID: bigint) =>
    etcd
      .call('LeaseGrant', { ID, TTL: machine.leaseTtl(ID) ?? 0 })
      .catch(ignoring(status.failedPrecondition));
  for (const kv of keys.sort((left, right) => left.createRevision - right.createRevision)) {
    if (ungranted.delete(kv.lease)) await grant(kv.lease);
    // Skip the key if its lease has expired meanwhile, because the expiry would have deleted the key anyway.
    await put(etcd, [kv]).catch(ignoring(status.notFound));
  }
  for (const id of ungranted) await grant(id);
}

function put(etcd: EtcdConnection, kvs: readonly KeyValue[]): Promise<unknown> {
  const success = kvs.map(({ key, value, lease }) => ({
    requestPut: { key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false },
  }));
  return etcd.call('Txn', { success });
}

function ignoring(code: number): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof RpcError) || error.code !== code) throw error;
  };
}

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
type Request<Method extends Name> = Partial<Wire<`${Method}Request`>>;
type Response<Method extends Name> = Decoded<Wire<`${Method}Response`>>;

const stallMs = 60_000;
const responseBytesMax = 16 * 1024 * 1024;

/**
 * Connects, logs in, runs a function, and disconnects.
 *
 * @throws SynodError `ETCD_CALL_FAILED` when a call fails.
 */
async function withEtcd<Result>(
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

/** A small gRPC client that uses one endpoint and does not retry. Calls fail with an {@link RpcError}. */
class EtcdConnection {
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
