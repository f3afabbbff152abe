/**
 * Keeps a recovered node and the majority that it has replaced from both serving. The node keeps its incarnation and
 * its address, so the members of its former cluster go on probing it (see `joining/probes.ts`).
 *
 * - Before it first serves at an address, the node waits for these probes. If one comes from a cluster that still has a
 *   leader, the recovery was a mistake, and the node stops.
 * - After the wait, it tells each former member that probes it that its epoch has ended, and that member stops.
 *
 * A recovered node stops nobody by a request of its own. So a drill on a copy, at another address, has no effect.
 */
import type { Epoch, NodeId, NodeStorage, SynodError } from '@synod/core';
import { EpochEndedError, NotReadyError, RecoveryRefusedError } from '../contracts/errors.js';
import type { Probe } from '../contracts/member-request.js';
import type { Marks } from '../storage-faults/marks.js';
import { epochsDiffer, formerEpochsMark } from './epoch.js';
import type { Incarnations } from './incarnations.js';

interface Dependencies {
  readonly id: NodeId;
  readonly tickMs: number;
  /** Time that the members of an existing cluster need to contact this node after it starts, in milliseconds. */
  readonly probedWithinMs: number;
  /** The peer address of this node. */
  readonly address: string;
  readonly storage: NodeStorage;
  readonly marks: Marks;
  readonly incarnations: Incarnations;
  /** Called when the wait is over. */
  readonly onOver: () => void;
}

/** Name of the mark with the address at which the node has completed its wait. */
const servedAtMark = 'recovery-served';

/** The wait is this many times that of a founder, because the old majority may have to elect a leader first. */
const waitFactor = 5;

/** The part that one node has in this. It does nothing unless the node's directory was recovered. */
export class RecoveryGuard {
  /** Whether the node must not start its engine yet. */
  isWaiting: boolean;
  readonly #deps: Dependencies;
  readonly #formerEpochs: readonly Epoch[];
  /** Each tick reduces it, so a pause of the process does not count. */
  #leftMs: number;

  constructor(deps: Dependencies) {
    const { marks, address, probedWithinMs } = deps;
    this.#deps = deps;
    this.#formerEpochs = marks.getList<Epoch>(formerEpochsMark) ?? [];
    this.#leftMs = waitFactor * probedWithinMs;
    this.isWaiting = this.#formerEpochs.length > 0 && this.#leftMs > 0 && marks.get(servedAtMark) !== address;
  }

  /** Says what the node waits for. */
  get waitsFor(): string {
    return `${this.#deps.id} was recovered, and serves in ${Math.max(0, this.#leftMs)} ms, unless its former cluster still has a leader and reaches it`;
  }

  /** Advances the time by one tick. */
  tick(): void {
    const { tickMs, marks, address, incarnations, onOver } = this.#deps;
    if (!this.isWaiting || this.#leftMs <= 0 || incarnations.loss !== undefined) return;
    this.#leftMs -= tickMs;
    if (this.#leftMs > 0) return;
    // The mark comes first, so that a node that has acknowledged writes is not refused at its next start.
    void marks.set(servedAtMark, address).then(() => {
      this.isWaiting = false;
      onOver();
    });
  }

  /** Returns the answer to the probe of a former member, which may stop this node; `undefined` for any other probe. */
  refusal({ id: peer, epoch, hasLeader, receiver }: Probe): SynodError | undefined {
    const { id, storage, incarnations } = this.#deps;
    if (epoch === undefined || this.#formerEpochs.every((former) => epochsDiffer(former, epoch)))
      return undefined;
    if (receiver?.id !== id || receiver.incarnation !== storage.incarnations.own) return undefined;
    if (!this.isWaiting) return new EpochEndedError(peer, id);
    if (hasLeader && this.#leftMs > 0) incarnations.recordLoss('outlived', peer);
    // The sender repeats its probe sooner after a retryable error.
    return incarnations.loss instanceof RecoveryRefusedError
      ? incarnations.loss
      : new NotReadyError(this.waitsFor);
  }
}
