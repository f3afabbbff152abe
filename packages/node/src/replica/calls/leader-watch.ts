/** Tracks the known leader, and the callers that are waiting for a leader change. */
import type { NodeId, Refusal, SynodError } from '@synod/core';
import { AbortedError, refusalError, TimedOutError } from '../errors.js';
import type { CallOptions } from '../group/replica.js';
import type { ReplicaSettings } from '../limits.js';
import { type CallEnd, CallTable } from './call-table.js';

interface LeaderCall {
  readonly what: string;
  /** Whether the call waits for a different node to become leader. */
  readonly isTransfer: boolean;
  readonly resolve: (leader: NodeId) => void;
  readonly reject: (error: Error) => void;
}

/** Tracks the leader of one group. */
export class LeaderWatch {
  readonly #id: NodeId;
  readonly #calls: CallTable<LeaderCall>;
  #leader: NodeId | undefined;

  constructor(id: NodeId, settings: ReplicaSettings, tickMs: number) {
    this.#id = id;
    this.#calls = new CallTable(tickMs, settings.callTimeoutMs, { errorOf: endError });
  }

  get leader(): NodeId | undefined {
    return this.#leader;
  }

  wait(options: CallOptions): Promise<NodeId> {
    if (this.#leader !== undefined) return Promise.resolve(this.#leader);
    return this.#wait('the wait for a leader', false, options, () => undefined);
  }

  /** Requests a transfer and waits until another node leads. */
  transfer(options: CallOptions, ask: () => void): Promise<NodeId> {
    return this.#wait('the leadership transfer', true, options, ask);
  }

  changed(leader: NodeId | undefined): void {
    this.#leader = leader;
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
    for (const { reject } of this.#calls.takeAll()) reject(error);
  }

  #wait(what: string, isTransfer: boolean, options: CallOptions, begin: () => void): Promise<NodeId> {
    return new Promise((resolve, reject) => {
      if (this.#calls.add({ what, isTransfer, resolve, reject }, options) !== undefined) begin();
    });
  }
}

function endError({ what }: LeaderCall, end: CallEnd): SynodError {
  return end.type === 'timeout' ? new TimedOutError(`${what} timed out`) : new AbortedError(what, end.reason);
}
