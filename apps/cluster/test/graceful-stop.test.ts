/** Restarts all nodes one after the other while clients write and read through the gateway. */
import { cleanUp } from '@synod/testing/processes';
import { afterEach, describe, expect, it } from 'vitest';
import { ClusterProcess } from './cluster-process.js';

const rounds = Number(process.env.ROUNDS ?? 1);

let load: Load | undefined;

afterEach(async () => {
  await load?.stop();
  await cleanUp();
});

/** Clients that write and read without pauses and record all errors. */
class Load {
  readonly problems: string[] = [];
  /** The last value of each key that was acknowledged. */
  readonly acknowledged = new Map<string, string>();
  requests = 0;
  #isStopped = false;
  readonly #clients: readonly Promise<void>[];

  constructor(url: string, clients: number) {
    this.#clients = Array.from({ length: clients }, (_, client) =>
      this.#run(`${url}/v1/kv/client-${client}`),
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  async #run(url: string): Promise<void> {
    for (let count = 1; !this.#isStopped; count++) {
      const value = String(count);
      // A write outside a session: the gateway may send it again only when it certainly had no effect.
      if (!(await this.#request(url, { method: 'PUT', body: value }))) continue;
      this.acknowledged.set(url, value);
      const read = await this.#request(url);
      if (read !== undefined && read.value !== value) this.problems.push(`read ${read.value} after ${value}`);
    }
  }

  async #request(url: string, init: RequestInit = {}): Promise<{ readonly value?: string } | undefined> {
    this.requests += 1;
    const response = await fetch(url, init);
    const text = await response.text();
    if (response.ok) return JSON.parse(text);
    this.problems.push(`${init.method ?? 'GET'}: ${response.status} ${text}`);
    return undefined;
  }
}

describe('a rolling restart', () => {
  it('causes no errors for clients of the gateway and loses no writes', async () => {
    const cluster = await ClusterProcess.start();
    load = new Load(cluster.gatewayUrl, 8);
    for (let round = 0; round < rounds; round++) {
      const leader = await cluster.leader();
      const others = ['n1', 'n2', 'n3'].filter((id) => id !== leader);
      for (const id of [leader, ...others]) {
        const pid = (await cluster.node(id)).process?.pid ?? 0;
        process.kill(pid, 'SIGTERM');
        expect(await cluster.exitOf(id)).toMatchObject({ code: 0 });
        await cluster.restart(id);
      }
    }
    await load.stop();
    expect(load.problems).toEqual([]);
    expect(load.requests).toBeGreaterThan(100);
    for (const [url, value] of load.acknowledged)
      expect(await (await fetch(url)).json()).toMatchObject({ value });
  });
});
