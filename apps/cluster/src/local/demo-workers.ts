/**
 * Runs the worker processes of `synod demo`, and acts as their client: it sends them requests through the balancer, and
 * receives the results over UDP. The workers use the cluster's key-value store to register their addresses, elect a
 * leader, and divide work among themselves. This file finds them through that store, as an application would.
 *
 * Without a quorum, the store cannot report that a worker's lease has expired. Each worker therefore also reports
 * directly whether it leads and how much work it owns (`holdings`). The dashboard shows a worker as a leader or an
 * owner only while that report confirms it.
 */
import { fileURLToPath } from 'node:url';
import { type Client, connect, type DiscoveredInstance, type Leader } from '@synod/etcd-client';
import type { BalancingDocument, Fault, WorkersDocument } from '../api/rest-documents.js';
import type { ClientSecurity } from '../security/security-options.js';
import { type NodeOutput, NodeProcess } from './node-process.js';
import { ResultReceiver } from './result-receiver.js';
import { demoNames, type WorkerSettings } from './worker-settings.js';
import { WorkerTraffic } from './worker-traffic.js';

/** The build writes `demo-worker.js` to the same directory as the bundle that contains this code. */
const workerFile = fileURLToPath(new URL('./demo-worker.js', import.meta.url));

/** Manages the workers. They run from {@link DemoWorkers.start} until {@link DemoWorkers.stop}. */
export class DemoWorkers {
  readonly all = new Map<string, { readonly process: NodeProcess; readonly results: ResultReceiver }>();
  readonly #store: Pick<WorkerSettings, 'endpoints' | 'access'>;
  readonly #client: Client;
  readonly #traffic: WorkerTraffic;
  #faults: readonly Fault[] = [];
  #instances: readonly DiscoveredInstance[] = [];
  #leader: Leader | undefined;
  #runs = 0;

  /** @param endpoints - Client URLs of the nodes. */
  constructor(ids: readonly string[], endpoints: readonly string[], security: ClientSecurity) {
    const [ca, cert, key] = [security.ca, security.cert, security.key].map((pem) => pem?.toString());
    const access = {
      token: security.token,
      ...(endpoints[0]?.startsWith('https') && { tls: { ca, cert, key } }),
    };
    // Ignore the client's warnings, because the dashboard already shows outages of the store.
    this.#client = connect(endpoints, { ...access, onWarning: () => {} });
    this.#store = { endpoints, access };
    this.#traffic = new WorkerTraffic(ids, ({ id, sender }) => this.all.get(id)?.results.report(sender));
  }

  /** Adds a worker, and opens the port for its results. */
  async add(id: string, output: NodeOutput): Promise<void> {
    const results = new ResultReceiver();
    const settings: WorkerSettings = { id, resultPort: await results.listen(), ...this.#store };
    const env = { SYNOD_WORKER: JSON.stringify(settings) };
    this.all.set(id, { process: new NodeProcess(id, [workerFile], output, env), results });
  }

  /** Starts the processes and the requests. */
  start(): void {
    for (const worker of this.all.values()) worker.process.start();
    this.setFaults(this.#faults);
    const { service, election, schedule } = demoNames;
    void follow(this.#client.discover(service), (instances) => {
      this.#instances = instances;
      // If the registry is empty, keep sending to the previous addresses. After an outage of the store, all leases can
      // expire although the workers still answer.
      if (instances.length === 0) return;
      this.#traffic.update(instances.map(({ url, metadata }) => ({ id: String(metadata?.id), url })));
    });
    void follow(this.#client.leader(election), (leader) => {
      this.#leader = leader;
    });
    void follow(this.#client.keys(`${schedule}/`).watch(), ({ changes: [change] }) => {
      if (change?.type === 'put') this.#runs = Number(change.value);
    });
  }

  /** Replaces the faults that apply to the workers and their packets. Call it again after the restart of a worker. */
  setFaults(faults: readonly Fault[]): void {
    this.#faults = faults;
    for (const [id, { process, results }] of this.all) {
      const slowness = faults.find(({ type, nodes }) => type === 'slow-worker' && nodes.includes(id));
      process.send({ delayMs: slowness?.amount ?? 0 });
      results.faults = faults;
    }
  }

  /** Changes the balancer's strategy or weights (see {@link WorkerTraffic.balance}), and returns the new settings. */
  balance(change: Readonly<Record<string, unknown>>): BalancingDocument {
    this.#traffic.balance(change);
    return this.#traffic.balancing;
  }

  /** Returns what the dashboard shows. */
  document(): WorkersDocument {
    for (const { process, results } of this.all.values())
      if (process.document().state !== 'running') results.workerEnded();
    const workers = [...this.all].map(([id, worker]) => ({
      id,
      process: worker.process.document(),
      results: worker.results.document(),
      addresses: this.#addressesOf(id),
      ...this.#traffic.recentOf(id),
      parts: this.#addressesOf(id).length === 0 ? 0 : (worker.process.holdings?.parts ?? 0),
      reason: this.#traffic.reasonAt(worker.process.address),
    }));
    return {
      ...demoNames,
      workers,
      leader: this.#confirmedLeader(),
      runs: this.#runs,
      balancing: this.#traffic.balancing,
      requests: this.#traffic.requests,
      failures: this.#traffic.failures,
    };
  }

  /** Resolves when all processes have exited. */
  async stop(): Promise<void> {
    this.#traffic.stop();
    await Promise.all([this.#client.close(), ...[...this.all.values()].map(({ process }) => process.stop())]);
    for (const { results } of this.all.values()) results.close();
  }

  /** Leaves out the worker's earlier processes, which stay in the registry until their leases expire. */
  #addressesOf(id: string): readonly string[] {
    const own = this.all.get(id)?.process.address;
    return this.#instances.map(({ address }) => address).filter((address) => address === own);
  }

  #confirmedLeader(): WorkersDocument['leader'] {
    if (this.#leader === undefined) return undefined;
    const { value: id, token } = this.#leader;
    return this.all.get(id)?.process.holdings?.token === token ? { id, token } : undefined;
  }
}

async function follow<Value>(values: AsyncIterable<Value>, use: (value: Value) => void): Promise<void> {
  try {
    for await (const value of values) use(value);
  } catch {
    // The watch can fail if somebody enables authentication or overwrites the demo's keys. Ignore the error, so that
    // the demo keeps running. The dashboard then shows the last value that was received.
  }
}
