/** Pending calls that wait until a leader is known or, after a leadership transfer, until another node leads. */
import { type Clock, type NodeId, type Refusal, SynodError } from '@synod/core';
import { refusalError } from '../contracts/errors.js';
import type { Limits } from '../settings/limits.js';
import { type CallOptions, CallTable, endError } from './call-table.js';

interface LeaderCall {
  /** Whether the call waits for a different node to become leader. */
  readonly isTransfer: boolean;
  readonly resolve: (leader: NodeId) => void;
  readonly reject: (error: Error) => void;
}

/** The calls of `waitForLeader` and `transferLeadership` on one node. */
export class LeaderWaits {
  readonly #id: NodeId;
  readonly #calls: CallTable<LeaderCall>;

  constructor(id: NodeId, limits: Limits, tickMs: number, clock: Clock) {
    this.#id = id;
    this.#calls = new CallTable<LeaderCall>(clock, tickMs, limits.callTimeoutMs, {
      errorOf: ({ isTransfer }, end) =>
        isTransfer
          ? unknownTransfer(endError('the leadership transfer', end))
          : endError('the wait for a leader', end),
    });
  }

  get pending(): number {
    return this.#calls.size;
  }

  /**
   * Waits until `changed` reports a leader. With `transfer`, that leader must be a node other than this one.
   *
   * @param transfer - Starts the transfer. Not called if the options are invalid or the signal is already aborted.
   */
  wait(options: CallOptions, transfer?: () => void): Promise<NodeId> {
    return new Promise((resolve, reject) => {
      const call = { isTransfer: transfer !== undefined, resolve, reject };
      if (this.#calls.add(call, options) !== undefined) transfer?.();
    });
  }

  changed(leader: NodeId | undefined): void {
    if (leader === undefined) return;
    for (const call of this.#calls.takeAll(({ isTransfer }) => !isTransfer || leader !== this.#id))
      call.resolve(leader);
  }

  transferRefused(refusal: Refusal): void {
    for (const call of this.#calls.takeAll(({ isTransfer }) => isTransfer))
      call.reject(refusalError(refusal));
  }

  tick(): void {
    this.#calls.tick();
  }

  endAll(error: SynodError): void {
    for (const { isTransfer, reject } of this.#calls.takeAll())
      reject(isTransfer ? unknownTransfer(error) : error);
  }
}

/** Copies the error and sets its `effect` to `unknown`, because a transfer may continue after its call has ended. */
function unknownTransfer({ code, message, retryable, cause }: SynodError): SynodError {
  return new SynodError({ code, message, retryable, cause, effect: 'unknown' });
}
