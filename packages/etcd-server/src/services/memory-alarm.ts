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
/** The call that asks a member whether its memory is full. All refused writes share its answer for `reuseMs`. */
const question = { method: 'isMemoryFull', timeoutMs: 500, reuseMs: 1000 };

/** Raises and clears the alarm of one node. */
export class MemoryAlarm {
  /** Stops answering the other members. */
  readonly close: () => void;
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
  #fullMember: { readonly name: Promise<string | undefined>; readonly untilMs: number } | undefined;

  constructor(backend: Backend, memory: MemoryGauge) {
    this.#backend = backend;
    this.#memory = memory;
    this.close = backend.kv.node.peers.handleOwn(question.method, () =>
      Uint8Array.of(memory.shortage()?.isExhausted ? 1 : 0),
    );
    backend.findFullMember = () => this.#findFullMember();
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

  /** Asks the members that have an alarm, because the alarm, like that of etcd, does not record its cause. */
  #findFullMember(): Promise<string | undefined> {
    const { kv, members } = this.#backend;
    const nowMs = kv.node.platform.clock.now();
    if (this.#fullMember !== undefined && nowMs < this.#fullMember.untilMs) return this.#fullMember.name;
    const names = kv.node
      .status()
      .engine.membership.members.filter(({ id }) => this.#backend.hasAlarm('NOSPACE', members.idOf(id)))
      .map(({ id }) =>
        kv.node.peers.call(id, question.method, new Uint8Array(0), question.timeoutMs).then(
          ([isFull]) => (isFull ? members.describe(id).name : undefined),
          () => undefined,
        ),
      );
    const name = Promise.all(names).then((answers) => answers.find(Boolean));
    this.#fullMember = { name, untilMs: nowMs + question.reuseMs };
    return name;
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
