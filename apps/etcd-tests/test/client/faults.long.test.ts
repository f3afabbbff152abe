/**
 * Checks the guarantees of `@synod/etcd-client` with real processes, while faults hit the servers and the clients. By
 * default each fault is injected once. `SYNOD_FAULT_SECONDS=600` continues for that long, with a fault of servers and one
 * of a client at the same time. The history to compare with is read with another client, `etcd3`.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, requireProgram, waitFor } from '@synod/testing/internal/processes';
import { expect, it } from 'vitest';
import { type EtcdCluster, serverKinds } from '../../src/etcd-cluster.js';
import { grpcClient, postJson } from '../etcd/clients.js';
import { type FaultyCluster, startFaultyCluster } from '../etcd/faulty-cluster.js';
import { type Change, checkAppliedOnce, checkLock, counterPrefix } from '../etcd/observations.js';
import { changeOf } from '../etcd/workload.js';
import { changesUnder, checkMirror, checkTokens, checkWatch, checkWrites, stateAt } from './worker-checks.js';
import { reportsOf, type Worker, Workers } from './workers.js';

const durationMs = 1000 * Number(process.env.SYNOD_FAULT_SECONDS ?? 0);
const lockNames = ['lock', 'election'];

it.for(serverKinds)(
  'locks, elections, watches, mirrors and the registry are correct under faults on %s',
  { timeout: durationMs + 300_000 },
  async (kind, context) => {
    if (kind === 'etcd') requireProgram(context, 'etcd', 'etcd-server');
    const run = new Run(await startFaultyCluster(kind));
    await run.injectFaults();
    const { history, workers, compactions } = run;
    await workers.stop();
    await run.untilRegistryIs([]);

    const data = changesUnder('data/', history);
    // A leader of etcd that was paused can revoke leases that are still being renewed (etcd#15247). Only the guard helps then.
    const lateHolders = lockNames.flatMap((name) => checkTokens(name, workers.all));
    if (durationMs > 0) console.info(kind, { ...run.figures(), lateHolders });
    expect([
      ...lockNames.flatMap((name) => checkLock(name, history)),
      ...(kind === 'etcd' ? [] : lateHolders),
      ...checkAppliedOnce(data),
      ...workers.all.flatMap((worker) => [
        ...checkWrites(worker, data),
        ...checkWatch(worker, data, compactions),
        ...checkMirror(worker, data),
      ]),
    ]).toEqual([]);
    expect(reportsOf('fenced', ...workers.all).length, 'writes that a guard has refused').toBeGreaterThan(0);
  },
);

/** The faults of one test, and the history of its store. */
class Run {
  readonly workers: Workers;
  /** Every change of the store. It is copied between the faults, and before each compaction. */
  readonly history: Change[] = [];
  readonly compactions: number[] = [];
  readonly #cluster: EtcdCluster;
  readonly #serverFaults: FaultyCluster['faults'];
  readonly #counts: Record<string, number> = {};

  constructor({ cluster, faults: { fullDisk: _, ...faults } }: FaultyCluster) {
    this.#cluster = cluster;
    this.#serverFaults = faults;
    this.workers = new Workers(cluster);
  }

  async injectFaults(): Promise<void> {
    for (let count = 0; count < 3; count++) await this.workers.start();
    await this.#untilRecovered();
    const endMs = performance.now() + durationMs;
    const serverFaults = Object.keys(this.#serverFaults);
    const workerFaults = Object.keys(this.workers.faults) as (keyof Workers['faults'])[];
    for (const name of serverFaults) await this.#during(this.#hitServers(name, 'leader'), () => sleep(1500));
    // Three pauses, because a single one can miss the time between a holder's read and its write.
    for (const name of [...workerFaults, 'pause', 'pause'] as const) {
      const victim = await this.#nextHolder();
      const others = [...this.workers.alive].filter((worker) => worker !== victim);
      await this.#during(this.#hitWorker(name, victim), async () => {
        if (name === 'clockStep') return await sleep(1500);
        await this.untilRegistryIs(others);
        if (name === 'partition') await this.#compact();
      });
    }
    while (performance.now() < endMs) {
      const victim = randomInt(2) === 0 ? await this.#nextHolder() : anyOf([...this.workers.alive]);
      await this.#during(this.#hitWorker(anyOf(workerFaults), victim), async () => {
        await sleep(randomInt(1000));
        const whom = anyOf(['leader', 'leader', 'any', 'all'] as const);
        const end = await this.#hitServers(anyOf(serverFaults), whom);
        await sleep(randomInt(100, 5000));
        await end();
        if (randomInt(5) === 0) await this.#compact();
      });
    }
  }

  /** Waits until the store lists exactly these workers. */
  async untilRegistryIs(workers: readonly Worker[]): Promise<void> {
    await eventually(async () => {
      await sleep(300);
      await this.#copyHistory();
      const listed = stateAt(Number.POSITIVE_INFINITY, changesUnder('api/', this.history));
      expect(Object.keys(listed).sort(), 'the registry').toEqual(addressesOf(workers));
    });
  }

  figures() {
    const reports: Record<string, number> = {};
    for (const report of this.workers.all.flatMap((worker) => worker.reports)) {
      const name = 'code' in report ? `${report.type} ${report.code}` : report.type;
      reports[name] = (reports[name] ?? 0) + 1;
    }
    return {
      faults: this.#counts,
      compactions: this.compactions.length,
      revisions: this.history.at(-1)?.revision,
      guardedWrites: changesUnder(counterPrefix, this.history).length,
      tokens: new Set(reportsOf('held', ...this.workers.all).map(({ token }) => token)).size,
      removedInstances: changesUnder('api/', this.history).filter(({ value }) => value === null).length,
      reports,
    };
  }

  async #during(fault: Promise<() => unknown>, wait: () => Promise<unknown>): Promise<void> {
    const end = await fault;
    await wait();
    await end();
    await this.#untilRecovered();
  }

  async #hitServers(name: string, whom: 'leader' | 'any' | 'all'): Promise<() => unknown> {
    const { members } = this.#cluster;
    const victims = { leader: [await this.#cluster.leader()], any: [anyOf(members)], all: members }[whom];
    this.#count(`server ${name}`);
    return (await this.#serverFaults[name]?.(victims)) ?? (() => {});
  }

  #hitWorker(name: keyof Workers['faults'], victim: Worker): Promise<() => unknown> {
    this.#count(`client ${name}`);
    return this.workers.faults[name](victim);
  }

  #count(fault: string): void {
    this.#counts[fault] = (this.#counts[fault] ?? 0) + 1;
  }

  /** Returns a worker that has just read a counter under a lock, and is about to write it. */
  #nextHolder(): Promise<Worker> {
    const before = new Map([...this.workers.alive].map((worker) => [worker, worker.reports.length]));
    return waitFor('a holder', () =>
      [...before.keys()].find((worker) =>
        worker.reports.slice(before.get(worker)).some(({ type }) => type === 'held'),
      ),
    );
  }

  /** Waits until both locks are in use again, and the watch, mirror and discovery of each worker have caught up. */
  async #untilRecovered(): Promise<void> {
    const alive = [...this.workers.alive];
    const sinceMs = Number(process.hrtime.bigint()) / 1e6;
    await this.untilRegistryIs(alive);
    const revision = this.history.at(-1)?.revision ?? 0;
    await eventually(() => {
      for (const worker of alive) {
        const { address } = worker;
        for (const type of ['change', 'mirror'] as const)
          expect(reportsOf(type, worker).at(-1)?.revision, `${type} of ${address}`).toBeGreaterThan(revision);
        const { addresses } = reportsOf('instances', worker).at(-1) ?? {};
        expect(addresses?.toSorted(), `instances of ${address}`).toEqual(addressesOf(alive));
      }
      const held = reportsOf('held', ...alive).filter(({ atMs }) => atMs > sinceMs);
      expect(new Set(held.map(({ lockName }) => lockName))).toEqual(new Set(lockNames));
    });
  }

  /** Writes a key, and reads all changes up to that write. */
  async #copyHistory(): Promise<void> {
    for (const { process } of [...this.#cluster.members, ...this.workers.alive])
      expect(process.isRunning, process.output.slice(-4000)).toBe(true);
    const client = grpcClient(anyOf(this.#cluster.urls));
    try {
      const last = Number((await client.put({ key: Buffer.from('copied') })).header.revision);
      const next = (this.history.at(-1)?.revision ?? 0) + 1;
      for await (const events of client.watch(next, AbortSignal.timeout(10_000))) {
        this.history.push(...events.map(changeOf));
        if ((this.history.at(-1)?.revision ?? 0) >= last) return;
      }
      throw new Error('the watch has ended');
    } finally {
      client.close();
    }
  }

  async #compact(): Promise<void> {
    await eventually(async () => {
      await this.#copyHistory();
      const revision = this.history.at(-1)?.revision ?? 0;
      this.compactions.push(revision);
      await postJson(anyOf(this.#cluster.urls), 'kv/compaction', { revision });
    });
  }
}

function addressesOf(workers: readonly Worker[]): string[] {
  return workers.map(({ address }) => address).sort();
}

function anyOf<Value>(values: readonly Value[]): Value {
  return values[randomInt(values.length)] as Value;
}
