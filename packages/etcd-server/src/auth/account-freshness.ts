/** Decides whether a node's own copy of the accounts is recent enough to check a request without asking the leader. */
import { type LogIndex, SynodError } from '@synod/core';
import { storedMark, storeMark } from '@synod/node/internal';
import type { ReplicatedKv } from '../replication/replicated-kv.js';

/** Name of the mark (a durable note in the storage) that a node keeps while authentication is enabled. */
export const authMark = 'auth-enabled';

/** Time for which a node trusts its accounts after its last read barrier, in milliseconds. */
const trustMs = 60_000;

/** What one node knows about the age of its accounts. */
export class AccountFreshness {
  /** Highest index at which the log that this node has recovered may enable authentication. */
  enablingIndex: LogIndex = 0;
  readonly #kv: ReplicatedKv;
  readonly #isEnabled: () => boolean;
  /** Whether the storage has the mark, or is getting it. */
  #isMarked: boolean;
  #marking = Promise.resolve();
  #isRemoved = false;

  /** @param isEnabled - Returns whether authentication is enabled in this node's copy of the store. */
  constructor(kv: ReplicatedKv, isEnabled: () => boolean) {
    this.#kv = kv;
    this.#isEnabled = isEnabled;
    this.#isMarked = storedMark(kv.node.platform.storage, authMark) !== undefined;
    // Deferred, because the store reports a change while the node is still applying it.
    kv.machine.subscribe({ onMetadata: () => queueMicrotask(() => this.#updateMark()) });
  }

  /** Whether this node has restarted, and has yet to apply the entry with which authentication was enabled. */
  get isUnknown(): boolean {
    const { node } = this.#kv;
    if (node.hasCaughtUp || this.#isEnabled()) return false;
    return this.#isMarked || node.appliedIndex < this.enablingIndex;
  }

  /**
   * Whether this node may have missed a withdrawal for too long to serve its own copy of the keys. A removed node learns
   * of no change, not even that authentication has been enabled.
   */
  get isOutdated(): boolean {
    const { node } = this.#kv;
    return this.#isRemoved || (this.#isEnabled() && node.platform.clock.now() - node.freshMs > trustMs);
  }

  /** Resolves when the accounts are not outdated. Rejects at once if that needs a leader, and none is known. */
  async confirm(timeoutMs: number | undefined): Promise<void> {
    if (!this.isOutdated) return;
    const { node } = this.#kv;
    if (node.leader !== undefined) return await this.#kv.barrier(timeoutMs);
    const cause = this.#isRemoved ? 'was removed from the cluster' : 'has had no leader for a minute';
    const message = `${node.id} ${cause}, so it cannot tell who may read its data: use another node`;
    throw new SynodError({ code: 'NO_LEADER', message, retryable: true });
  }

  /** Notices a removal, and keeps the mark up to date. Call it periodically. */
  tick(): void {
    this.#isRemoved = this.#kv.node.isRemoved;
    this.#updateMark();
  }

  /** Resolves when the storage says durably whether authentication is enabled. */
  record(): Promise<void> {
    const needsMark = this.#needsMark;
    if (needsMark === this.#isMarked) return this.#marking;
    this.#isMarked = needsMark;
    this.#marking = this.#writeMark(needsMark).catch((error: unknown) => {
      this.#isMarked = !needsMark;
      throw error;
    });
    return this.#marking;
  }

  #updateMark(): void {
    // After a failure, such as a full disk, the next tick tries again.
    if (this.#isMarked !== this.#needsMark) this.record().catch(() => {});
  }

  get #needsMark(): boolean {
    return this.#isEnabled() || (this.#isMarked && !this.#kv.node.hasCaughtUp);
  }

  async #writeMark(isSet: boolean): Promise<void> {
    await storeMark(this.#kv.node.platform.storage, authMark, isSet ? 'true' : undefined);
  }
}
