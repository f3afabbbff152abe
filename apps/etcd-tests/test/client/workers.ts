/** The client processes of the fault test, their faults, and what they report. */
import { randomInt } from 'node:crypto';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { FaultProxy, Subprocess } from '@synod/testing/internal/processes';
import { onTestFinished } from 'vitest';
import type { EtcdCluster } from '../../src/etcd-cluster.js';
import { steppedClock } from '../etcd/faulty-cluster.js';
import type { Change } from '../etcd/observations.js';

/** An observation of a worker. A write without a revision has failed with the effect `none`. */
export type Report =
  | { readonly type: 'held'; readonly lockName: string; readonly token: number; readonly atMs: number }
  | { readonly type: 'fenced' }
  | { readonly type: 'started'; readonly atMs: number }
  | { readonly type: 'owned'; readonly parts: readonly string[] }
  | { readonly type: 'written'; readonly value: string; readonly revision?: number }
  | { readonly type: 'watching'; readonly from: number }
  | ({ readonly type: 'change' } & Change)
  | { readonly type: 'watchFailed'; readonly code: string }
  | { readonly type: 'mirror'; readonly revision: number; readonly values: Record<string, string> }
  | { readonly type: 'instances'; readonly addresses: readonly string[] }
  | { readonly type: 'error'; readonly code: string };

/** A process of worker-process.mjs or job-process.mjs. It reaches each member through a proxy of its own. */
export interface Worker {
  /** Its address in the registry. No other worker ever has it. */
  readonly address: string;
  readonly process: Subprocess;
  readonly proxies: readonly FaultProxy[];
  readonly clockFile: string;
  readonly reports: Report[];
}

/** Starts a fault of a worker, and returns the function that ends it. */
export type WorkerFault = (victim: Worker) => Promise<() => unknown>;

const dayMs = 86_400_000;

/** The workers of one test. */
export class Workers {
  /** Includes those that were killed. */
  readonly all: Worker[] = [];
  readonly alive = new Set<Worker>();
  readonly #cluster: EtcdCluster;
  readonly #program: string;

  readonly faults = {
    kill: async (victim) => {
      this.alive.delete(victim);
      await stop(victim);
      return () => this.start();
    },
    pause: async (victim) => {
      victim.process.signal('SIGSTOP');
      return () => victim.process.signal('SIGCONT');
    },
    partition: async (victim) => drop('both', victim),
    lostReplies: async (victim) => drop('fromServer', victim),
    clockStep: async ({ clockFile }) => {
      await fs.writeFile(clockFile, String(randomInt(-dayMs, dayMs)));
      return () => fs.writeFile(clockFile, '0');
    },
  } satisfies Record<string, WorkerFault>;

  constructor(cluster: EtcdCluster, program = 'worker-process.mjs') {
    this.#program = fileURLToPath(new URL(program, import.meta.url));
    this.#cluster = cluster;
    onTestFinished(() => this.stop());
  }

  /** Starts another worker. Each prefers a different member than the one before. */
  async start(clockOffsetMs = 0): Promise<void> {
    const { urls, directory } = this.#cluster;
    const name = `worker${this.all.length}`;
    const preferred = urls.splice(this.all.length % urls.length);
    const proxies = await Promise.all([...preferred, ...urls].map((url) => FaultProxy.start(url)));
    const clockFile = path.join(directory, `${name}.clock`);
    await fs.writeFile(clockFile, String(clockOffsetMs));
    const endpoints = proxies.map(({ url }) => url).join();
    const child = new Subprocess(
      [process.execPath, '--import', steppedClock.href, this.#program, name, endpoints],
      {
        env: { SYNOD_CLOCK: clockFile },
      },
    );
    const worker: Worker = { address: `${name}:80`, process: child, proxies, clockFile, reports: [] };
    createInterface({ input: child.child.stdout }).on('line', (line) =>
      worker.reports.push(JSON.parse(line)),
    );
    this.all.push(worker);
    this.alive.add(worker);
  }

  async stop(): Promise<void> {
    this.alive.clear();
    await Promise.all(this.all.map(stop));
  }
}

/** Returns the reports of one type, worker by worker. */
export function reportsOf<Type extends Report['type']>(type: Type, ...workers: readonly Worker[]) {
  return workers.flatMap(({ reports }) =>
    reports.filter((report): report is Extract<Report, { type: Type }> => report.type === type),
  );
}

async function stop(worker: Worker): Promise<void> {
  await worker.process.stop();
  for (const proxy of worker.proxies) proxy.close();
}

function drop(direction: 'fromServer' | 'both', { proxies }: Worker): () => void {
  for (const proxy of proxies) proxy.dropUntilReset(direction);
  return () => {
    for (const proxy of proxies) proxy.reset();
  };
}
