/**
 * Keeps the alarm `NOSPACE` active while the memory of this node is exhausted. Every node applies every write, so it is
 * not enough for this node to refuse the writes of its own clients. The alarm is replicated through the log, so all
 * nodes refuse the same writes and their states stay identical.
 */
import type { MemoryGauge } from '@synod/node/internal';
import type { Backend } from './backend.js';

/**
 * While the alarm is active, garbage is collected from time to time to find out whether it can be cleared. A collection
 * blocks the process, so the pause between two of them doubles from `first` to `max`.
 */
const pauseMs = { first: 1000, max: 600_000 };
/** Time between two measurements while there is enough memory and nothing is written, in milliseconds. */
const calmMs = 2000;

/** Raises and clears the alarm of one node. */
export class MemoryAlarm {
  readonly #backend: Backend;
  readonly #memory: MemoryGauge;
  /** Whether this object raised the active alarm. It does not clear alarms for the quota or from before a restart. */
  #isOwn = false;
  #isChanging = false;
  /** Whether the previous tick ran a garbage collection. Its effect shows a tick later, as buffers are freed lazily. */
  #hasCollected = false;
  /**
   * If an operator clears the alarm, the same shortage raises it again only when the store grows beyond this size. This
   * allows one more write. The operator may need it to create a new revision, because deleted keys are fully freed only
   * by a compaction at a revision after their deletion.
   */
  #allowedBytes = 0;
  #pauseMs = pauseMs.first;
  #collectAtMs = 0;
  /** If memory was sufficient at the applied `index`, `tick` skips measuring until `untilMs` or the next log entry. */
  #calm = { index: 0, untilMs: 0 };

  constructor(backend: Backend, memory: MemoryGauge) {
    this.#backend = backend;
    this.#memory = memory;
  }

  tick(nowMs: number): void {
    if (this.#isChanging || this.#backend.kv.node.leader === undefined) return;
    const { node } = this.#backend.kv;
    if (node.appliedIndex === this.#calm.index && nowMs < this.#calm.untilMs) return;
    const shortage = this.#memory.shortage();
    this.#calm = { index: node.appliedIndex, untilMs: shortage === undefined ? nowMs + calmMs : 0 };
    if (shortage !== undefined) node.stayAwake();
    const isExhausted = shortage?.isExhausted === true;
    const isActive = this.#backend.hasAlarm('NOSPACE');
    const hasCollected = this.#hasCollected;
    this.#hasCollected = false;
    if (!isExhausted) {
      if (isActive && this.#isOwn) void this.#setActive(false);
      this.#isOwn &&= isActive;
      this.#allowedBytes = 0;
      return;
    }
    const { totalBytes } = this.#backend.machine.stats();
    if (isActive || totalBytes <= this.#allowedBytes) {
      // If the store has shrunk, the shortage may have ended. Collect garbage soon to find out.
      if (totalBytes < this.#allowedBytes) {
        this.#pauseMs = pauseMs.first;
        this.#collectAtMs = nowMs + pauseMs.first;
      }
      this.#allowedBytes = totalBytes;
      if (nowMs >= this.#collectAtMs) this.#collect(nowMs, Math.min(2 * this.#pauseMs, pauseMs.max));
    } else if (hasCollected) {
      this.#isOwn = true;
      void this.#setActive(true);
    } else this.#collect(nowMs, pauseMs.first);
  }

  /**
   * Forces a garbage collection, so that garbage neither raises the alarm nor keeps it active. V8 rarely collects by
   * itself while writes are refused.
   */
  #collect(nowMs: number, nextPauseMs: number): void {
    this.#memory.collect();
    this.#hasCollected = true;
    this.#pauseMs = nextPauseMs;
    this.#collectAtMs = nowMs + nextPauseMs;
  }

  async #setActive(isActive: boolean): Promise<void> {
    this.#isChanging = true;
    // After a failure, a later tick tries again.
    await this.#backend.setAlarm('NOSPACE', isActive).catch(() => {});
    this.#isChanging = false;
  }
}
