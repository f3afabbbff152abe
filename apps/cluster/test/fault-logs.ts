/**
 * Checks that the logs of all nodes agree. While the cluster runs, the committed entries from the REST interface are
 * compared, which includes entries that are discarded later (State Machine Safety, Raft §5.4.3). After it has stopped, the
 * logs on disk are compared byte by byte (Log Matching, Raft §5.3).
 */
import * as path from 'node:path';
import type { Entry } from '@synod/core';
import { openWalDirectory } from '@synod/storage-wal';
import type { LogDocument } from '@synod/telemetry';

interface KnownEntry {
  readonly node: string;
  readonly entry: string;
}

const pollMs = 400;
const entriesPolled = 1_000;

/** Compares the committed entries of running nodes, from start to stop. */
export class LogWatch {
  readonly #urls: readonly string[];
  readonly #entries = new Map<number, KnownEntry>();
  readonly #terms = new Set<number>();
  readonly #violations: string[] = [];
  readonly #stopping = new AbortController();
  #polling: readonly Promise<void>[] = [];

  /** @param urls - URLs of the nodes. */
  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /** Number of indexes compared so far. */
  get entries(): number {
    return this.#entries.size;
  }

  /** Number of terms with committed entries. */
  get terms(): number {
    return this.#terms.size;
  }

  /** Entries that differed. */
  get violations(): readonly string[] {
    return this.#violations;
  }

  /** Starts polling all nodes. */
  start(): void {
    this.#polling = this.#urls.map((url) => this.#pollRepeatedly(url));
  }

  /** Polls all nodes once. Throws if one of them does not respond. */
  async pollOnce(): Promise<void> {
    for (const url of this.#urls) await this.#compare(url);
  }

  /** Stops polling. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#polling);
  }

  async #pollRepeatedly(url: string): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      // Nodes that are down are skipped.
      await this.#compare(url).catch(() => undefined);
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
  }

  async #compare(url: string): Promise<void> {
    const signal = AbortSignal.timeout(5_000);
    const response = await fetch(`${url}/v1/log?last=${entriesPolled}`, { signal });
    if (!response.ok) throw new Error(`${url} responded with status ${response.status}`);
    const { node, entries }: LogDocument = JSON.parse(await response.text());
    for (const { index, term, kind, summary } of entries) {
      if (kind === 'snapshot') continue;
      const entry = `${kind} of term ${term}: ${summary}`;
      const known = this.#entries.get(index);
      if (known === undefined) this.#entries.set(index, { node, entry });
      else if (known.entry !== entry)
        this.#violations.push(`index ${index} is ${known.entry} on ${known.node}, but ${entry} on ${node}`);
      if (term !== undefined) this.#terms.add(term);
    }
  }
}

/** Result of comparing the logs on disk. */
export interface LogComparison {
  /** Number of entries that at least two logs contain. */
  readonly compared: number;
  /** All differences. */
  readonly violations: readonly string[];
}

/**
 * Compares the logs of stopped nodes.
 *
 * @param data - Data directory of the cluster.
 * @param commitIndex - Index up to which all nodes know entries to be committed.
 */
export async function compareLogs(
  data: string,
  ids: readonly string[],
  commitIndex: number,
): Promise<LogComparison> {
  const violations: string[] = [];
  const first = new Map<number, { readonly id: string; readonly entry: Entry }>();
  const shared = new Set<number>();
  for (const id of ids) {
    const { entries, discarded } = await readLog(path.join(data, id));
    for (const [position, entry] of entries.entries()) {
      if (entry.index !== discarded + 1 + position)
        violations.push(
          `${id} has index ${entry.index} at position ${position} after the discarded index ${discarded}`,
        );
      const other = first.get(entry.index);
      if (other === undefined) {
        first.set(entry.index, { id, entry });
        continue;
      }
      shared.add(entry.index);
      const difference = differenceOf(other.entry, entry, entry.index <= commitIndex);
      if (difference !== undefined)
        violations.push(`${other.id} and ${id} differ at index ${entry.index}: ${difference}`);
    }
    const last = entries.at(-1)?.index ?? discarded;
    if (last < commitIndex) violations.push(`${id} ends at ${last}, but ${commitIndex} is committed`);
  }
  return { compared: shared.size, violations };
}

async function readLog(
  directory: string,
): Promise<{ readonly entries: readonly Entry[]; readonly discarded: number }> {
  const storage = await openWalDirectory(directory);
  const { entries, discarded } = storage.recover();
  await storage.close();
  return { entries, discarded: discarded.index };
}

/** Entries with the same index and term must be equal, and committed entries with the same index must have the same term. */
function differenceOf(left: Entry, right: Entry, committed: boolean): string | undefined {
  if (left.term !== right.term) return committed ? `terms ${left.term} and ${right.term}` : undefined;
  if (left.kind !== right.kind) return `kinds ${left.kind} and ${right.kind}`;
  if (!Buffer.from(left.data).equals(right.data)) return `other bytes in term ${left.term}`;
  return undefined;
}
