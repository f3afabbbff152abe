/** The two clients of the fault test behind one interface: the package `etcd3` over gRPC, and etcd's JSON over HTTP. */
import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { noop } from 'cockatiel';
import {
  Etcd3,
  type IDeleteRangeRequest,
  type IPutRequest,
  type IRangeRequest,
  type ITxnRequest,
} from 'etcd3';
import { HttpClient } from '../../src/synod-program.js';

/** A key in a response. JSON omits fields with default values. */
interface KeyValue {
  readonly key: Buffer;
  readonly value?: Buffer;
  readonly lease?: string;
  readonly create_revision: string;
  readonly mod_revision: string;
}

/** A change that a watch reports. */
export interface WatchEvent {
  readonly type?: string;
  readonly kv: KeyValue;
}

/** The fields of all responses that the test reads. */
interface Response {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly KeyValue[];
  readonly succeeded?: boolean;
  readonly deleted?: string;
  readonly key?: Buffer;
  readonly ID?: string;
  readonly TTL?: string;
  readonly result?: Response;
}

/** A client of one member. It sends each request once. */
export interface Client {
  readonly name: string;
  range(request: IRangeRequest): Promise<Response>;
  put(request: IPutRequest): Promise<Response>;
  deleteRange(request: IDeleteRangeRequest): Promise<Response>;
  txn(request: ITxnRequest): Promise<Response>;
  /** Grants a lease of {@link ttlSeconds} and returns its id. */
  grant(): Promise<string>;
  /** Renews a lease and returns whether it still existed. */
  renew(id: string): Promise<boolean>;
  /** Reports the changes of all keys from a revision on, until the stream fails or the signal is aborted. */
  watch(revision: number, signal: AbortSignal): AsyncIterable<readonly WatchEvent[]>;
  /** Name of the lock. The clients lock in different ways, so they cannot share one. */
  readonly lockName: string;
  /** Acquires the lock, calls a function with the key and the lease that hold it, and releases it. */
  withLock(use: (key: Buffer, lease: string) => Promise<void>): Promise<void>;
  close(): void;
}

/** The shortest lease that the default settings allow. */
export const ttlSeconds = 2;
const requestTimeoutMs = 2000;
const allKeys = { key: Buffer.of(0), range_end: Buffer.of(0) };
const http = new HttpClient();

/** Creates a client that uses `etcd3`, with that package's own lock. */
export function grpcClient(url: string): Client {
  const limited = () => ({ deadline: Date.now() + requestTimeoutMs });
  const etcd = new Etcd3({
    hosts: url,
    // By default the package repeats a write after an error, which can apply it twice.
    faultHandling: { global: noop, host: () => noop },
    defaultCallOptions: ({ isStream }) => (isStream ? {} : limited()),
  });
  return {
    name: `gRPC client of ${url}`,
    range: (request) => etcd.kv.range(request),
    put: (request) => etcd.kv.put(request),
    deleteRange: (request) => etcd.kv.deleteRange(request),
    txn: (request) => etcd.kv.txn(request),
    grant: async () => (await etcd.leaseClient.leaseGrant({ TTL: ttlSeconds })).ID,
    async renew(ID) {
      const stream = await etcd.leaseClient.leaseKeepAlive(limited());
      stream.write({ ID });
      stream.end();
      return await new Promise((resolve, reject) =>
        stream.on('data', ({ TTL }) => resolve(TTL !== '0')).on('error', reject),
      );
    },
    // The package's Watcher is not used: it skips events if it is disconnected while it catches up.
    async *watch(revision, signal) {
      const stream = await etcd.watchClient.watch();
      const batches = new Readable({ objectMode: true, read() {}, signal });
      stream.on('data', ({ events }) => batches.push(events)).on('error', (error) => batches.destroy(error));
      stream.write({ create_request: { ...allKeys, start_revision: revision } });
      try {
        yield* batches;
      } finally {
        stream.cancel();
      }
    },
    lockName: 'lock/package',
    async withLock(use) {
      const lock = etcd.lock(this.lockName).ttl(ttlSeconds);
      try {
        await lock.acquire();
        await use(Buffer.from(this.lockName), String(await lock.leaseId()));
      } finally {
        await lock.release();
      }
    },
    close: () => etcd.close(),
  };
}

/** Creates a client that uses the JSON gateway, with the server's Lock service. It does not renew the lease of a lock. */
export function jsonClient(url: string): Client {
  return {
    name: `JSON client of ${url}`,
    range: (request) => postJson(url, 'kv/range', request),
    put: (request) => postJson(url, 'kv/put', request),
    deleteRange: (request) => postJson(url, 'kv/deleterange', request),
    txn: (request) => postJson(url, 'kv/txn', request),
    grant: async () => String((await postJson(url, 'lease/grant', { TTL: ttlSeconds })).ID),
    async renew(ID) {
      const { result } = await postJson(url, 'lease/keepalive', { ID });
      if (result === undefined) throw new Error('the stream ended with an error');
      return result.TTL !== undefined;
    },
    async *watch(revision, signal) {
      const body = encode({ create_request: { ...allKeys, start_revision: revision } });
      const outgoing = httpRequest(`${url}/v3/watch`, { method: 'POST', signal }).on('error', () => {});
      const [input] = await once(outgoing.end(body), 'response');
      for await (const line of createInterface({ input }))
        yield JSON.parse(line, decodeBytes).result?.events ?? [];
    },
    lockName: 'lock/service',
    async withLock(use) {
      const lease = await this.grant();
      const { key = Buffer.of() } = await postJson(url, 'lock/lock', {
        name: Buffer.from(this.lockName),
        lease,
      });
      await use(key, lease);
      await postJson(url, 'lock/unlock', { key });
    },
    close: () => {},
  };
}

/** Sends a request in the form that `etcd3` takes to the JSON gateway. Rejects unless it succeeds. */
export async function postJson(
  url: string,
  route: string,
  message: object,
  timeoutMs = requestTimeoutMs,
): Promise<Response> {
  const { status, body } = await http.send('POST', `${url}/v3/${route}`, encode(message), timeoutMs);
  if (status !== 200) throw new Error(body);
  return JSON.parse(body, decodeBytes);
}

function encode(message: object): string {
  return JSON.stringify(message, (name, value) => {
    if (name === 'target' || name === 'result') return value.toUpperCase();
    return value?.type === 'Buffer' ? Buffer.from(value.data).toString('base64') : value;
  });
}

function decodeBytes(name: string, value: unknown): unknown {
  return name === 'key' || name === 'value' ? Buffer.from(String(value), 'base64') : value;
}
