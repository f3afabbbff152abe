/**
 * Clients that write continuously, like those of the simulator. Each writes increasing numbers to its own key, and
 * switches to another node after a failure.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeProcesses } from './node-processes.js';

/** A write that was acknowledged. Times are those of `performance.now()`. */
export interface Acknowledged {
  /** Number of the client. */
  readonly writer: number;
  /** The written value. */
  readonly value: number;
  /** Time of the request. */
  readonly askedAt: number;
  /** Time of the response. */
  readonly answeredAt: number;
  /** Revision that the write created. */
  readonly revision: number;
}

const writers = 10;
const thinkMs = 50;
const timeoutMs = 100;

/** Clients that write until they are stopped. */
export class Writers {
  /** All acknowledged writes, in the order of their responses. */
  readonly acknowledged: Acknowledged[] = [];
  readonly #nodes: NodeProcesses;
  readonly #asked: number[] = new Array(writers).fill(0);
  #isStopped = false;
  #running: Promise<unknown> = Promise.resolve();

  constructor(nodes: NodeProcesses) {
    this.#nodes = nodes;
  }

  /** Starts or resumes writing. */
  start(): void {
    this.#isStopped = false;
    this.#running = Promise.all(this.#asked.map((_, writer) => this.#write(writer)));
  }

  /** Stops writing. Resolves after the last responses. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /**
   * Returns inconsistencies between the acknowledged writes and the current data: lost writes, two writes with the same
   * revision, and writes with a lower revision than the same client's previous write.
   */
  async faults(): Promise<readonly string[]> {
    const found: string[] = [];
    const revisions = new Map<number, Acknowledged>();
    const last = new Map<number, Acknowledged>();
    for (const write of this.acknowledged) {
      const other = revisions.get(write.revision);
      if (other !== undefined) found.push(`${describe(write)} and ${describe(other)} have the same revision`);
      revisions.set(write.revision, write);
      const before = last.get(write.writer);
      if (before !== undefined && before.revision >= write.revision)
        found.push(`${describe(write)} has a lower revision than the earlier ${describe(before)}`);
      last.set(write.writer, write);
    }
    for (const [writer, write] of last) {
      const value = await this.#read(writer);
      if (value < write.value || value > (this.#asked[writer] ?? 0))
        found.push(`${describe(write)} was acknowledged, but the current value is ${value}`);
    }
    return found;
  }

  async #write(writer: number): Promise<void> {
    const { ids, http } = this.#nodes;
    const any = () => ids[Math.floor(Math.random() * ids.length)] ?? '';
    let node = any();
    while (!this.#isStopped) {
      const value = (this.#asked[writer] ?? 0) + 1;
      this.#asked[writer] = value;
      const askedAt = performance.now();
      const { status, body } = await http.send(
        'PUT',
        `${this.#nodes.url(node)}/v1/kv/writer-${writer}`,
        String(value),
        timeoutMs,
      );
      if (status === 200) {
        const { revision }: { readonly revision: number } = JSON.parse(body);
        this.acknowledged.push({ writer, value, askedAt, answeredAt: performance.now(), revision });
      } else node = any();
      await sleep(thinkMs);
    }
  }

  async #read(writer: number): Promise<number> {
    const node = await this.#nodes.settled();
    const { status, body } = await this.#nodes.http.send(
      'GET',
      `${this.#nodes.url(node)}/v1/kv/writer-${writer}`,
      undefined,
      10_000,
    );
    if (status !== 200) throw new Error(`reading the key of writer ${writer} returned ${status}: ${body}`);
    const { value }: { readonly value: string } = JSON.parse(body);
    return Number(value);
  }
}

function describe({ writer, value, revision }: Acknowledged): string {
  return `value ${value} of writer ${writer} (revision ${revision})`;
}
