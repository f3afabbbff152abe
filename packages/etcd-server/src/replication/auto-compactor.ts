/**
 * Automatic compaction. Every node tracks the revision up to which the history should be compacted, and the leader
 * proposes the compaction.
 */
import { encodeCompact } from '@synod/kv';
import type { AutoCompaction } from '../settings.js';
import type { ReplicatedKv } from './replicated-kv.js';

/** Time between compactions in the mode `revision`, in milliseconds. */
const revisionIntervalMs = 1000;
/** Number of compactions per retention time in the mode `periodic`. */
const samplesPerPeriod = 10;

/** Compacts the history at intervals. */
export class AutoCompactor {
  readonly #kv: ReplicatedKv;
  readonly #policy: AutoCompaction;
  /** Recent samples of the store's revision, one per interval, oldest first. */
  readonly #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #nextMs = 0;

  constructor(kv: ReplicatedKv, policy: AutoCompaction) {
    this.#kv = kv;
    this.#policy = policy;
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    const { machine, replica } = this.#kv;
    const policy = this.#policy;
    const isPeriodic = policy.mode === 'periodic';
    this.#nextMs = nowMs + (isPeriodic ? policy.ms / samplesPerPeriod : revisionIntervalMs);
    this.#samples.push({ atMs: nowMs, revision: machine.revision });
    // In the mode `revision`, use the revision of one interval ago, so that watches have time to catch up after a burst
    // of writes.
    const untilMs = nowMs - (isPeriodic ? policy.ms : revisionIntervalMs);
    const due = this.#samples
      .splice(
        0,
        this.#samples.findIndex(({ atMs }) => atMs > untilMs),
      )
      .at(-1);
    const revision = (due?.revision ?? 0) - (isPeriodic ? 0 : policy.revisions);
    if (!replica.isLeader || revision <= machine.compactRevision) return;
    // If the compaction fails, it is retried in the next interval.
    this.#kv.write(() => encodeCompact(revision), { freesSpace: true }).catch(() => {});
  }
}
