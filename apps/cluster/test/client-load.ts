/** Load for tests of restarts and upgrades. */
import { patientHeaders } from './cluster-process.js';

/** Clients that write and read without pauses and record all errors. */
export class Load {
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
      // The gateway may send a write again only when it certainly had no effect.
      if (!(await this.#request(url, { method: 'PUT', body: value }))) continue;
      this.acknowledged.set(url, value);
      const read = await this.#request(url);
      if (read !== undefined && read.value !== value) this.problems.push(`read ${read.value} after ${value}`);
    }
  }

  async #request(url: string, init: RequestInit = {}): Promise<{ readonly value?: string } | undefined> {
    this.requests += 1;
    const response = await fetch(url, { ...init, headers: patientHeaders });
    const text = await response.text();
    if (response.ok) return JSON.parse(text);
    this.problems.push(`${init.method ?? 'GET'}: ${response.status} ${text}`);
    return undefined;
  }
}
