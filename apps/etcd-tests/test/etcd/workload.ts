/** Clients that use keys, watches, leases and locks at a limited rate, and record what they observe. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { History, type KeyValueInput, type KeyValueOutput } from '@synod/linearizability';
import { waitFor } from '@synod/testing/internal/processes';
import { type Client, ttlSeconds, type WatchEvent } from './clients.js';
import { type Change, counterPrefix, type LeaseTimes } from './observations.js';

/** Keys are replaced at this interval, because many writes with unknown outcome on one key make the check slow. */
const keyLifetimeMs = 3000;
const ttlMs = ttlSeconds * 1000;

/** A running workload. */
export class Workload {
  readonly history = new History<KeyValueInput, KeyValueOutput>();
  readonly acknowledged: Change[] = [];
  /** The changes that each client's watch reported. */
  readonly watches: Change[][] = [];
  /** Leases by their key. */
  readonly leases = new Map<string, LeaseTimes>();
  /** Number of writes that were refused because their client had lost its lock. */
  fencedWrites = 0;
  readonly #clients: readonly Client[];
  readonly #writing = new AbortController();
  readonly #watching = new AbortController();
  readonly #writers: Promise<void>[] = [];
  readonly #lastValues = new Map<string, string | null>();
  #values = 0;

  constructor(clients: readonly Client[]) {
    this.#clients = clients;
    for (const client of clients) {
      const changes: Change[] = [];
      this.watches.push(changes);
      void repeat(this.#watching.signal, 200, () => this.#watch(client, changes));
      this.#writers.push(
        repeat(this.#writing.signal, 200, () => this.#useKey(client)),
        repeat(this.#writing.signal, 500, () => this.#useLease(client)),
        repeat(this.#writing.signal, 1000, () =>
          client.withLock((key, lease) => this.#increment(client, key, lease)),
        ),
      );
    }
  }

  /** Stops writing, and waits until all leases have expired and all watches have caught up. The checks report if not. */
  async finish(): Promise<void> {
    this.#writing.abort();
    await Promise.all(this.#writers);
    const revision = this.acknowledged.reduce((last, write) => Math.max(last, write.revision), 0);
    await waitFor('leases and watches', async () => {
      const [last = 0, ...others] = new Set(this.watches.map((changes) => changes.at(-1)?.revision));
      const haveExpired = [...this.leases.values()].every(({ expiredAtMs }) => expiredAtMs !== undefined);
      return (haveExpired && last >= revision && others.length === 0) || undefined;
    }).catch(() => {});
    this.close();
  }

  /** Stops and closes all clients. */
  close(): void {
    this.#writing.abort();
    this.#watching.abort();
    for (const client of this.#clients) client.close();
  }

  /** An operation that fails stays open in the history, which means that its outcome is unknown. */
  async #useKey(client: Client): Promise<void> {
    const key = `key/${Math.floor(performance.now() / keyLifetimeMs)}/${randomInt(2)}`;
    const value = String(++this.#values);
    const writes: KeyValueInput[] = [
      { type: 'put', key, value },
      { type: 'compareAndSet', key, from: this.#lastValues.get(key) ?? null, to: value },
      { type: 'delete', key },
    ];
    const input = writes[randomInt(2 * writes.length)] ?? { type: 'get', key };
    const call = this.history.invoke(client.name, input, performance.now());
    const [output, revision] = await execute(client, input);
    this.history.ok(call, output, performance.now());
    if (input.type === 'get' || output === false) return;
    const change = { revision: Number(revision), key, value: input.type === 'delete' ? null : value };
    this.acknowledged.push(change);
    this.#lastValues.set(key, change.value);
  }

  async #watch(client: Client, changes: Change[]): Promise<void> {
    for await (const events of client.watch((changes.at(-1)?.revision ?? 0) + 1, this.#watching.signal)) {
      for (const change of events.map(changeOf)) {
        changes.push(change);
        const lease = this.leases.get(change.key);
        if (lease !== undefined && change.value === null) lease.expiredAtMs ??= performance.now();
      }
    }
  }

  /** Grants a lease, attaches a key, renews it a few times, and lets it expire. */
  async #useLease(client: Client): Promise<void> {
    const times: LeaseTimes = { promisedUntilMs: performance.now() + ttlMs };
    const lease = await client.grant();
    const key = `lease/${lease}`;
    this.leases.set(key, times);
    try {
      await client.put({ key: Buffer.from(key), lease });
    } catch (error) {
      if (String(error).includes('lease not found')) times.expiredAtMs = performance.now();
      else this.leases.delete(key);
      return;
    }
    for (let renewals = randomInt(8); renewals > 0; renewals--) {
      await sleep(randomInt(ttlMs / 2), undefined, { signal: this.#writing.signal });
      const sentMs = performance.now();
      if (await client.renew(lease)) times.promisedUntilMs = sentMs + ttlMs;
      else times.expiredAtMs ??= performance.now();
    }
  }

  /** Reads and writes a counter in separate requests. The revision that created the lock's key is the fencing token. */
  async #increment(client: Client, key: Buffer, lease: string): Promise<void> {
    const [held] = (await client.range({ key })).kvs ?? [];
    if (held?.lease !== lease) return;
    const counter = Buffer.from(counterPrefix + client.lockName);
    const count = Number.parseInt(String((await client.range({ key: counter })).kvs?.[0]?.value ?? 0), 10);
    // Some holders stall for longer than their lease.
    await sleep(randomInt(20) === 0 ? 1.5 * ttlMs : 50, undefined, { signal: this.#writing.signal });
    const { succeeded } = await client.txn({
      compare: [{ key, target: 'Create', result: 'Equal', create_revision: held.create_revision }],
      success: [
        { request_put: { key: counter, value: Buffer.from(`${count + 1} ${held.create_revision}`) } },
      ],
    });
    if (!succeeded) this.fencedWrites++;
  }
}

/** Repeats an action with random pauses. Its errors are expected under faults. */
async function repeat(signal: AbortSignal, pauseMsMax: number, action: () => Promise<void>): Promise<void> {
  while (!signal.aborted) {
    await action().catch(() => {});
    await sleep(randomInt(pauseMsMax));
  }
}

async function execute(
  client: Client,
  input: KeyValueInput,
): Promise<[KeyValueOutput | undefined, revision: string]> {
  const key = Buffer.from(input.key);
  if (input.type === 'put')
    return [undefined, (await client.put({ key, value: Buffer.from(input.value) })).header.revision];
  if (input.type === 'delete') {
    const { header, deleted } = await client.deleteRange({ key });
    return [deleted === '1', header.revision];
  }
  if (input.type === 'compareAndSet') {
    const { header, succeeded = false } = await client.txn({
      compare: [
        input.from === null
          ? { key, target: 'Version', result: 'Equal', version: 0 }
          : { key, target: 'Value', result: 'Equal', value: Buffer.from(input.from) },
      ],
      success: [{ request_put: { key, value: Buffer.from(input.to) } }],
    });
    return [succeeded, header.revision];
  }
  const { header, kvs } = await client.range({ key });
  return [kvs?.[0]?.value?.toString() ?? null, header.revision];
}

/** Converts an event of a watch. */
export function changeOf({ type, kv }: WatchEvent): Change {
  const value = type?.toUpperCase() === 'DELETE' ? null : String(kv.value ?? '');
  return { revision: Number(kv.mod_revision), key: String(kv.key), value };
}
