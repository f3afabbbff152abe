/** Limits the total memory for buffered requests, or for buffered responses, when clients send or read slowly. */
import { RpcError, status } from '@synod/etcd-client/internal/wire';
import { systemScheduler } from '@synod/node/internal';
import { visitInSlices } from '../slices.js';

/** A call that holds memory. */
export interface Holder {
  /** Aborts the call and frees its buffers. */
  reset(): void;
}

/**
 * The error for a call whose responses exceed the memory budget. etcd's "too many requests" would wrongly tell the
 * client that the request had no effect.
 */
export const tooManyResponses = new RpcError(
  status.unavailable,
  'the memory for unread responses is exhausted: if the call was a write, it may have taken effect',
);

/** A call may always hold this many bytes, so small calls succeed while the budget is exhausted. */
export const freeBytes = 4096;

/**
 * When the budget is exhausted, stalled calls are reset. A call is stalled if it has held its bytes for longer than
 * `graceMs` plus the time needed to transfer them at `bytesPerMsMin`.
 */
const graceMs = 2_000;
const bytesPerMsMin = 8 * 1024;
const evictionIntervalMs = 100;

/** A memory budget that calls share. */
export class BufferBudget {
  readonly #bytesMax: number;
  readonly #held = new Map<Holder, { bytes: number; readonly since: number }>();
  #bytes = 0;
  #nextEviction = 0;

  /** @param bytesMax - No call gets more memory once this many bytes are held. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Sets the number of bytes that a call holds. Returns false if there is no room even after resetting stalled calls.
   */
  hold(holder: Holder, wanted: number): boolean {
    if (wanted <= freeBytes) {
      this.release(holder);
      return true;
    }
    // Charge one call at most half of the budget, so that a huge response does not block all other calls.
    const bytes = Math.min(wanted, this.#bytesMax / 2);
    const entry = this.#held.get(holder) ?? { bytes: 0, since: performance.now() };
    if (bytes > entry.bytes && this.#bytes >= this.#bytesMax) {
      this.#evictStalled(holder);
      if (this.#bytes >= this.#bytesMax) return false;
    }
    this.#bytes += bytes - entry.bytes;
    entry.bytes = bytes;
    this.#held.set(holder, entry);
    return true;
  }

  /** Releases all memory that a call holds. */
  release(holder: Holder): void {
    if (this.#bytes === 0) return;
    this.#bytes -= this.#held.get(holder)?.bytes ?? 0;
    this.#held.delete(holder);
  }

  #evictStalled(except: Holder): void {
    const now = performance.now();
    if (now < this.#nextEviction) return;
    this.#nextEviction = now + evictionIntervalMs;
    const stalled: Holder[] = [];
    for (const [holder, { bytes, since }] of this.#held) {
      if (holder === except || now - since < graceMs + bytes / bytesPerMsMin) continue;
      this.release(holder);
      stalled.push(holder);
    }
    visitInSlices(systemScheduler, stalled, (holder) => holder.reset());
  }
}
