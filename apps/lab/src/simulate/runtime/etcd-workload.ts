/**
 * A simulated workload in which every node runs etcd's services, and clients use keys and leases at random nodes.
 * Checks that the operations on keys are linearizable, and that no lease expires early.
 */
import { decodeUtf8, encodeUtf8, isSynodError } from '@synod/core';
import { decode } from '@synod/etcd-client/internal/wire';
import {
  EtcdServer,
  type EtcdServices,
  encodeTransaction,
  etcdError,
  type KvResult,
  type KvStateMachine,
} from '@synod/etcd-server/internal';
import type { RevisionKeyValueOutput } from '@synod/linearizability';
import type { ClusterNode } from '@synod/node';
import { type InternalNode, internalsOf } from '@synod/node/internal';
import type { ReportFailure } from '@synod/simulator';
import { pick } from '@synod/testing/simulation';
import { type Client, keys, StoreWorkload } from './store-workload.js';

type Call = Parameters<EtcdServices['KV']['Put']>[1];

/** What is known about a lease, in virtual milliseconds. */
interface Lease {
  /** Time until which the cluster has promised to keep it. */
  promisedMs: number;
  /** Time at which it was first seen to have expired. */
  expiredMs: number;
}

const ttlSeconds = 2;
/** Maximum deviation of a node's clock rate from 1. */
const clockDrift = 0.04;
const signal = new AbortController().signal;
const rangeDefaults = decode('RangeRequest', new Uint8Array());
const putDefaults = decode('PutRequest', new Uint8Array());

/** The servers and clients of one run. */
export class EtcdWorkload extends StoreWorkload {
  protected readonly stepsMax = 300_000;
  readonly #services = new WeakMap<object, EtcdServices>();
  readonly #report: ReportFailure;
  readonly #Server: typeof EtcdServer;
  readonly #leases = new Map<bigint, Lease>();
  #written = 0;
  #nowMs = () => 0;

  /** @param Server - The shipped `EtcdServer`, or one with a planted bug. */
  constructor(report: ReportFailure, Server = EtcdServer) {
    super();
    this.#report = report;
    this.#Server = Server;
  }

  serve(node: ClusterNode<KvResult>, machine: KvStateMachine): EtcdServer {
    const server = new this.#Server({
      node: internalsOf(node),
      machine,
      settings: { electionTimeoutMs: 500 },
    });
    this.#services.set(node, server.services);
    return server;
  }

  leases(machine: KvStateMachine): readonly bigint[] {
    return [...machine.leaseIds()];
  }

  /** Creates the store, and subscribes to it to record when leases expire. */
  override createMachine(): KvStateMachine {
    const store = super.createMachine();
    store.subscribe({
      onLease: (id, ttl) => {
        if (ttl === undefined) this.#observe(id, { expiredMs: this.#nowMs() });
      },
    });
    return store;
  }

  async operate(client: Client): Promise<void> {
    this.#nowMs = client.nowMs;
    await (client.number < 2 ? this.#holdLease(client) : this.#useKey(client));
    // The pause limits the number of concurrent writes with unknown outcomes, which make the history check slow.
    await client.pause(client.random.integer(0, 300));
  }

  async #useKey(client: Client): Promise<void> {
    const { random, nowMs } = client;
    const key = pick(random, keys);
    const value = `${++this.#written}`;
    // Each error of a node has an `effect`, which says whether the write may have been applied. etcd's services could
    // hide a wrong `effect`, so the type `submit` bypasses them and sends a put directly to the node.
    const type = pick(random, ['get', 'get', 'put', 'put', client.phase === 'healthy' ? 'put' : 'submit']);
    const input = type === 'get' ? ({ type, key } as const) : ({ type: 'put', key, value } as const);
    const entry = this.history.invoke(client.number, input, nowMs());
    const outcome = await this.#call(client, async ({ KV }, call, node): Promise<RevisionKeyValueOutput> => {
      if (type === 'submit') {
        await node.retry(() => node.submit(encodeTransaction({ success: [{ type: 'put', key, value }] })), {
          timeoutMs: call.timeoutMs ?? 5000,
        });
        return {};
      }
      if (type === 'put') {
        const { header } = await KV.Put(
          { ...putDefaults, key: encodeUtf8(key), value: encodeUtf8(value) },
          call,
        );
        return { revision: header?.revision ?? 0 };
      }
      const { header, kvs: [found] = [] } = await KV.Range({ ...rangeDefaults, key: encodeUtf8(key) }, call);
      return {
        revision: header?.revision ?? 0,
        value: found?.value === undefined ? null : decodeUtf8(found.value),
      };
    });
    if (typeof outcome !== 'string') this.history.ok(entry, outcome, nowMs());
    else if (outcome === 'none' || type === 'get') this.history.fail(entry);
    else this.history.info(entry);
  }

  /** Gets a lease, renews it a few times, sometimes too late, and then abandons it. */
  async #holdLease(client: Client): Promise<void> {
    const { random, nowMs } = client;
    const ID = BigInt(this.#leases.size + 1);
    this.#leases.set(ID, { promisedMs: 0, expiredMs: Number.POSITIVE_INFINITY });
    const steps = random.integer(1, 10);
    for (let step = 0; step < steps && client.phase !== 'over'; step++) {
      const sentMs = nowMs();
      const ttl = await this.#call(client, async (services, call) => {
        if (step > 0) return await renew(services, ID, call);
        return (await services.Lease.LeaseGrant({ ID, TTL: ttlSeconds }, call)).TTL ?? 0;
      });
      if (ttl === 0) return this.#observe(ID, { expiredMs: nowMs() });
      if (typeof ttl === 'number')
        this.#observe(ID, { promisedMs: sentMs + (1000 * ttl) / (1 + clockDrift) });
      else if (step === 0) return;
      await client.pause(random.integer(0, 1100 * ttlSeconds));
    }
  }

  #observe(id: bigint, { promisedMs = 0, expiredMs = Number.POSITIVE_INFINITY }: Partial<Lease>): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.promisedMs = Math.max(lease.promisedMs, promisedMs);
    lease.expiredMs = Math.min(lease.expiredMs, expiredMs);
    if (lease.expiredMs < lease.promisedMs)
      this.#report(
        'leases',
        `lease ${id} was promised until ${lease.promisedMs} ms, but expired at ${lease.expiredMs} ms`,
      );
  }

  /**
   * Calls a random member and returns its answer. If the call fails, returns `'none'` if it had no effect, and
   * `'unknown'` if it may have had one.
   */
  async #call<Value>(
    { random, nodes, phase, call }: Client,
    run: (services: EtcdServices, call: Call, node: InternalNode<KvResult>) => Promise<Value>,
  ): Promise<Value | 'none' | 'unknown'> {
    const timeoutMs = phase === 'healthy' ? 10_000 : pick(random, [300, 2000, 10_000]);
    const context = {
      metadata: () => undefined,
      commonName: undefined,
      timeoutMs,
      requestBytes: 100,
      signal,
    };
    try {
      const value = await call(pick(random, nodes), async (node) => {
        const services = this.#services.get(node);
        if (services === undefined) throw new Error(`${node.id} runs no server`);
        return await run(services, context, internalsOf(node));
      });
      this.answers++;
      return value;
    } catch (error) {
      if (isSynodError(error)) return error.effect;
      // Checks the message instead of using `instanceof`: a server with a planted bug has its own copy of RpcError.
      if (!(error instanceof Error) || !error.message.startsWith('etcdserver: ')) throw error;
      return error.message === etcdError('timeout').message ? 'unknown' : 'none';
    }
  }
}

/** Renews a lease once. Returns its TTL in seconds; 0 if it has expired. */
function renew({ Lease }: EtcdServices, ID: bigint, call: Call): Promise<number> {
  return new Promise((resolve, reject) => {
    const stream = Lease.LeaseKeepAlive(
      {
        write: ({ TTL = 0 }) => {
          resolve(TTL);
          return true;
        },
        end: (error) => {
          stream.onClose?.();
          if (error !== undefined) reject(error);
        },
      },
      call,
    );
    void stream.onMessage({ ID });
    stream.onHalfClose?.();
  });
}
