/** The stores that the client's suite runs on, and the faults that it puts between a client and a store. */

import { once } from 'node:events';
import { type Client, type ClientOptions, connect } from '@synod/etcd-client';
import { Connection, createClient, openChannels } from '@synod/etcd-client/internal';
import {
  type Channel,
  type ChannelRequest,
  type Exchange,
  type Receiver,
  RpcError,
  status,
} from '@synod/etcd-client/internal/wire';
import { FaultProxy, waitFor } from '@synod/testing/internal/processes';
import type { TestContext } from 'vitest';
import { EtcdCluster, type ServerKind, untilReady } from '../../src/etcd-cluster.js';

/** A running cluster: three members, or one for the quick tests. Its authentication tokens expire after two seconds. */
export interface Target {
  readonly urls: readonly string[];
  /** A client that tests share. That of the embedded store uses no socket, and ends with the first member. */
  readonly client: Client;
  /** Stops a member in an orderly way. */
  stop(member: number): Promise<void>;
  /** Starts stopped members, and waits until they serve clients. */
  start(...members: number[]): Promise<void>;
  close(): Promise<void>;
}

/** Starts processes of etcd, or of `synod etcd` with an engine. */
export async function startProcesses(kind: ServerKind): Promise<Target> {
  const cluster = await EtcdCluster.start(kind, { flags: ['--bcrypt-cost=4', '--auth-token-ttl=2'] });
  const client = connect(cluster.urls, { onWarning: () => {} });
  const membersAt = (places: number[]) => cluster.members.filter((_, at) => places.includes(at));
  return {
    urls: cluster.urls,
    client,
    stop: async (at) => void (await cluster.members[at]?.process.stop('SIGTERM')),
    async start(...places) {
      for (const member of membersAt(places)) member.process.start();
      await Promise.all(membersAt(places).map(untilReady));
    },
    close: () => client.close({ timeoutMs: 0 }).then(() => cluster.stop()),
  };
}

/** Starts a call, possibly with a fault. `channel` leads to the store. */
export type Interceptor = (request: ChannelRequest, receiver: Receiver, channel: Channel) => Exchange;

/** What one test uses. Everything is closed when the test has ended. */
export class Fixture {
  readonly target: Target;
  readonly client: Client;
  /** For the calls that the client's API does not have. */
  readonly admin: Connection;
  /** The warnings of the clients that {@link connect} and {@link intercepted} return. */
  readonly warnings: string[] = [];
  readonly #test: TestContext;

  constructor(target: Target, test: TestContext) {
    this.target = target;
    this.client = target.client;
    this.#test = test;
    this.admin = this.closing(new Connection(openChannels(target.urls)));
  }

  closing<Resource extends { close(): unknown }>(resource: Resource): Resource {
    this.#test.onTestFinished(async () => void (await resource.close()));
    return resource;
  }

  connect(urls: readonly string[] = this.target.urls, options: ClientOptions = {}): Client {
    return this.#closingAtOnce(
      connect(urls, { onWarning: ({ message }) => this.warnings.push(message), ...options }),
    );
  }

  /** Returns a client whose calls pass through a function. */
  intercepted(intercept: Interceptor, options: ClientOptions = {}): Client {
    const channels = openChannels(this.target.urls).map(
      (channel): Channel => ({
        name: channel.name,
        start: (request, receiver) => intercept(request, receiver, channel),
        close: () => channel.close(),
      }),
    );
    return this.#closingAtOnce(
      createClient(channels, { onWarning: ({ message }) => this.warnings.push(message), ...options }),
    );
  }

  /** Does not wait for the locks that a test has left. */
  #closingAtOnce(client: Client): Client {
    this.closing({ close: () => client.close({ timeoutMs: 0 }) });
    return client;
  }

  async proxy(member = 0): Promise<FaultProxy> {
    return this.closing(await FaultProxy.start(this.target.urls[member] ?? ''));
  }

  /** Returns the keys under a prefix, without it, in the order of their creation. */
  async keysUnder(prefix: string): Promise<string[]> {
    const entries = await collect(this.client.keys(prefix, 'bytes').list());
    return entries.sort((left, right) => left.createRevision - right.createRevision).map(({ key }) => key);
  }

  /** Waits until a lock has this many contenders, and returns their leases in hexadecimal. */
  async untilQueued(name: string, length: number): Promise<string[]> {
    return await waitFor(`${length} keys of ${name}`, async () => {
      const keys = await this.keysUnder(`${name}/`);
      return keys.length === length && keys;
    });
  }

  async revoke(hexadecimal: string | undefined): Promise<void> {
    await this.admin.call('LeaseRevoke', { ID: BigInt(`0x${hexadecimal}`) });
  }

  /** Compacts the history on all members. Default: through the current revision. */
  async compact(through?: number): Promise<void> {
    await this.admin.call('Compaction', {
      revision: through ?? (await this.client.keys('').revision()),
      physical: true,
    });
  }
}

/** Returns the first values of an iterable. Default: all. */
export async function collect<Value>(values: AsyncIterable<Value>, count = Infinity): Promise<Value[]> {
  const all: Value[] = [];
  for await (const value of values) if (all.push(value) >= count) break;
  return all;
}

/** Returns an array that receives the values of an iterable in the background, until the test ends. */
export function record<Value>(values: AsyncIterable<Value>, fixture: Fixture): Value[] {
  const all: Value[] = [];
  const iterator = values[Symbol.asyncIterator]();
  const reading = (async () => {
    for (let next = await iterator.next(); !next.done; next = await iterator.next()) all.push(next.value);
  })();
  fixture.closing({ close: () => Promise.all([iterator.return?.(), reading]) });
  return all;
}

/** Resolves when a signal is aborted, with its reason. */
export async function aborted(signal: AbortSignal): Promise<unknown> {
  if (!signal.aborted) await once(signal, 'abort');
  return signal.reason;
}

/** Returns the error of a promise. Unlike `expect().rejects`, it handles a rejection that is only examined later. */
export function errorOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => 'no error',
    (error: unknown) => error,
  );
}

/** Defines a test that gets its own fixture. */
export type Define = (name: string, body: (fixture: Fixture, context: TestContext) => Promise<void>) => void;

/** The error of a connection that a test has broken. */
export const broken = new RpcError(status.unavailable, 'broken by the test');

/** Returns the numbers from 0 to `length - 1`. */
export const range = (length: number) => Array.from({ length }, (_, at) => at);
