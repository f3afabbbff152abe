/** Results of the calls with an idempotency key. They are part of the replicated state. */
import type { Key } from '../state/container.js';
import { plainSize } from '../state/plain-data.js';
import type { StateTree } from '../state/state-tree.js';

interface KeptResult {
  readonly command: string;
  readonly result: unknown;
  /** Cluster uptime (see `Stamp.uptimeMs`) at which the command was executed. */
  readonly atMs: number;
}

/**
 * Prefix added to the idempotency keys of remote clients, so that a client can neither use nor block the keys of the
 * application.
 */
export const clientKeyPrefix = '\0';
/** Time for which a result is kept, in milliseconds. */
const keptMs = 10 * 60_000;
/**
 * Limit for the size of the kept results in bytes, applied separately to calls from clients and calls from nodes. At
 * the limit, calls with new keys are refused: evicting a result early could let its command run twice.
 */
const keptBytesMax = 128 * 1024 * 1024;

/** The results by key, oldest first. */
export class KeptResults {
  readonly #tree: StateTree;
  readonly #results: Map<Key, KeptResult>;
  readonly #bytes = { clients: 0, nodes: 0 };

  /**
   * @param tree - Tree of the replicated state.
   * @param runtime - The subtree that holds the results.
   */
  constructor(tree: StateTree, runtime: Record<string, unknown>) {
    this.#tree = tree;
    runtime.keys ??= new Map();
    this.#results = runtime.keys as Map<Key, KeptResult>;
    for (const [key, kept] of this.#results) this.#count(key, kept, 1);
  }

  /** Returns the result of an earlier call with this key. */
  get(key: string): KeptResult | undefined {
    return this.#results.get(key);
  }

  /** Returns whether the result of a call with this key can be kept. */
  hasRoomFor(key: string): boolean {
    return this.#bytes[ownerOf(key)] < keptBytesMax;
  }

  /** Keeps a result, which must not change afterwards. */
  keep(key: string, kept: KeptResult): void {
    this.#tree.set(this.#results, key, kept);
    this.#count(key, kept, 1);
  }

  /** Deletes expired results. Called when the uptime has advanced. */
  expire(fromMs: number, toMs: number): void {
    // Expire results only once a second. Creating an iterator is costly, because it must first skip all entries that
    // were recently deleted from the Map.
    if (Math.floor(fromMs / 1000) === Math.floor(toMs / 1000)) return;
    for (const [key, kept] of this.#results) {
      if (kept.atMs + keptMs > toMs) return;
      this.#tree.delete(this.#results, key);
      this.#count(key, kept, -1);
    }
  }

  #count(key: Key, kept: KeptResult, sign: 1 | -1): void {
    this.#bytes[ownerOf(key)] += sign * (plainSize(key) + plainSize(kept));
  }
}

function ownerOf(key: Key): 'clients' | 'nodes' {
  return String(key).startsWith(clientKeyPrefix) ? 'clients' : 'nodes';
}
