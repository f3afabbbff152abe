/** Clients that use keys and leases at any node, and the rules for what they observe. */
import { decodeUtf8, encodeUtf8, isSynodError, type Random } from '@synod/core';
import { type EtcdServices, etcdError } from '@synod/etcd-server';
import { encodePut } from '@synod/kv';
import { checkHistory, History, type RevisionKeyValueOutput, revisionKeyValue } from '@synod/linearizability';
import { NoAnswerError } from '@synod/simulator';
import { pick } from '@synod/testing/simulation';
import type { NodeCluster } from './node-cluster.js';
import { clockDrift, type Running } from './simulated-node.js';

type Call = Parameters<EtcdServices['KV']['Put']>[1];

/** What is known about a lease, in virtual milliseconds. */
interface Lease {
  /** Time until which the cluster has promised to keep it. */
  promisedMs: number;
  /** Time at which it was first seen to have expired. */
  expiredMs: number;
}

const keys = ['a', 'b', 'c'];
const ttlSeconds = 2;
/** Maximum number of search steps of the history check. */
const stepsMax = 300_000;
const signal = new AbortController().signal;
const rangeDefaults = {
  rangeEnd: new Uint8Array(),
  limit: 0,
  revision: 0,
  sortOrder: 0,
  sortTarget: 0,
  serializable: false,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};
const putDefaults = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };

/** The clients of one run. */
export class EtcdClients {
  answered = 0;
  /** Number of clients that have not ended. */
  active = 0;
  /** `healthy`: at most one node ends, so that calls at the others must succeed. `over`: clients end. */
  phase: 'faults' | 'healthy' | 'over' = 'faults';
  readonly #cluster: NodeCluster;
  readonly #model = revisionKeyValue();
  readonly #history = History.for(this.#model);
  readonly #leases = new Map<bigint, Lease>();
  #written = 0;

  constructor(cluster: NodeCluster) {
    this.#cluster = cluster;
    cluster.onStore = (store) =>
      void store.subscribe({
        onLease: (id, ttl) => {
          if (ttl === undefined) this.#observe(id, { expiredMs: cluster.world.nowMs });
        },
      });
  }

  /** Starts clients, which run until the phase is `over`. */
  start(phase: 'faults' | 'healthy'): void {
    this.phase = phase;
    const random = this.#cluster.random.fork(`clients: ${phase}`);
    const thinkMs = pick(random, [100, 300, 1000]);
    const count = random.integer(3, 7);
    const run = async (number: number, own: Random) => {
      this.active++;
      while (this.#isRunning) {
        await (number < 2 ? this.#holdLease(own) : this.#useKey(number, own));
        await this.#cluster.world.pause(own.integer(0, thinkMs));
      }
      this.active--;
    };
    for (let number = 0; number <= count; number++)
      this.#cluster.spawn(run(number, random.fork(`${number}`)));
  }

  /** Checks linearizability. Every write raises the revision, so one that is applied twice, or after it failed, shows. */
  checkHistory(): void {
    const { world } = this.#cluster;
    const { verdict, failure } = checkHistory(this.#model, this.#history.operations(), { stepsMax });
    world.reach(`history ${verdict}`);
    if (verdict !== 'linearizable' && verdict !== 'unknown')
      world.fail('history', `no order explains ${JSON.stringify(failure?.operation)}`);
  }

  get #isRunning(): boolean {
    return this.phase !== 'over';
  }

  async #useKey(client: number, random: Random): Promise<void> {
    const { world } = this.#cluster;
    const [key, value] = [pick(random, keys), `${++this.#written}`];
    // Commands are also submitted directly, because etcd's write path would hide a wrong `effect` of the node.
    const type = pick(random, ['get', 'get', 'put', 'put', this.phase === 'healthy' ? 'put' : 'submit']);
    const input = type === 'get' ? ({ type, key } as const) : ({ type: 'put', key, value } as const);
    const entry = this.#history.invoke(client, input, world.nowMs);
    const outcome = await this.#call(
      random,
      async ({ node, server }, call): Promise<RevisionKeyValueOutput> => {
        const { KV } = server.services;
        if (type === 'submit') {
          await node.retry(() => node.submit(encodePut({ key, value })), {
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
        const { header, kvs: [found] = [] } = await KV.Range(
          { ...rangeDefaults, key: encodeUtf8(key) },
          call,
        );
        return {
          revision: header?.revision ?? 0,
          value: found?.value === undefined ? null : decodeUtf8(found.value),
        };
      },
    );
    world.log(`c${client}`, () => `${type} ${key} ${value}: ${JSON.stringify(outcome)}`);
    if (typeof outcome !== 'string') this.#history.ok(entry, outcome, world.nowMs);
    else if (outcome === 'none' || type === 'get') this.#history.fail(entry);
    else this.#history.info(entry);
  }

  /** Gets a lease, renews it a few times, sometimes too late, and then abandons it. */
  async #holdLease(random: Random): Promise<void> {
    const { world } = this.#cluster;
    const ID = BigInt(this.#leases.size + 1);
    this.#leases.set(ID, { promisedMs: 0, expiredMs: Number.POSITIVE_INFINITY });
    const steps = random.integer(1, 10);
    for (let step = 0; step < steps && this.#isRunning; step++) {
      const sentMs = world.nowMs;
      const ttl = await this.#call(random, async ({ server: { services } }, call) => {
        if (step > 0) return await renew(services, ID, call);
        return (await services.Lease.LeaseGrant({ ID, TTL: ttlSeconds }, call)).TTL ?? 0;
      });
      world.log('', () => `lease ${ID}, step ${step}: ${ttl}`);
      if (ttl === 0) return this.#observe(ID, { expiredMs: world.nowMs });
      if (typeof ttl === 'number')
        this.#observe(ID, { promisedMs: sentMs + (1000 * ttl) / (1 + clockDrift) });
      else if (step === 0) return;
      await world.pause(random.integer(0, 1100 * ttlSeconds));
    }
  }

  #observe(id: bigint, { promisedMs = 0, expiredMs = Number.POSITIVE_INFINITY }: Partial<Lease>): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.promisedMs = Math.max(lease.promisedMs, promisedMs);
    lease.expiredMs = Math.min(lease.expiredMs, expiredMs);
    if (lease.expiredMs < lease.promisedMs)
      this.#cluster.world.fail(
        'leases',
        `lease ${id} was promised until ${lease.promisedMs} ms, but expired at ${lease.expiredMs} ms`,
      );
  }

  /** Calls a random member. Returns the answer, or the effect of the failed call. */
  async #call<Value>(
    random: Random,
    run: (running: Running, call: Call) => Promise<Value>,
  ): Promise<Value | 'none' | 'unknown'> {
    const { world, members } = this.#cluster;
    const node = pick(random, members);
    const isHealthy = this.phase === 'healthy';
    const timeoutMs = isHealthy ? 10_000 : pick(random, [300, 2000, 10_000]);
    const call = { metadata: () => undefined, commonName: undefined, timeoutMs, requestBytes: 100, signal };
    try {
      const value = await node.call((running) => run(running, call));
      this.answered++;
      return value;
    } catch (error) {
      if (isHealthy && node.state === 'up' && !(error instanceof NoAnswerError))
        world.fail('smooth failover', `a call at ${node.id} failed: ${String(error)}`);
      if (isSynodError(error)) return error.effect;
      // Recognized by its text, because a server with a planted bug has its own copy of RpcError.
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
