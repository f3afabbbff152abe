/** Shortens the time without a leader: by early elections, and by a transfer of the leadership before a shutdown. */

import {
  type Clock,
  type Defer,
  majority,
  type NodeId,
  type Term,
  type Transport,
  votersOf,
} from '@synod/core';
import type { LocalCalls } from '../loop/local-calls.js';
import type { NodeTiming } from '../node-options.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { Lifecycle } from '../shared-parts/lifecycle.js';
import { sleep } from '../tasks/sleep.js';

interface Dependencies {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly defer: Defer;
  readonly transport: Transport;
  readonly lifecycle: Lifecycle;
  readonly driver: EngineDriver;
  readonly calls: LocalCalls;
}

/** Time for the other voters to notice the same failure, in milliseconds. */
const firstDelayMs = 10;
/** Delay between the campaigns of successive voters, in milliseconds. Voters campaign in turn to avoid a split vote. */
const turnMsMax = 60;
/** Pause after a failed transfer, in milliseconds. */
const pauseMs = 20;

/**
 * Starts an election without waiting for the election timeout when there is evidence that no leader exists: the
 * connection to the leader was closed, which happens when its process dies, or a majority has connected and no leader is
 * heard. If the evidence is wrong, the other voters refuse the pre-vote (Raft dissertation §9.6), and the leader stays.
 */
export class EarlyElections {
  readonly #deps: Dependencies;
  readonly #electionMs: number;
  readonly #heartbeatMs: number;
  readonly #turnMs: number;
  #cancel: (() => void) | undefined;
  /**
   * Set while the first campaign after losing the leader is scheduled, so that a new connection does not postpone it.
   */
  #isFailingOver = false;

  constructor(deps: Dependencies, timing: NodeTiming) {
    this.#deps = deps;
    this.#electionMs = timing.tickMs * timing.electionTicks;
    this.#heartbeatMs = timing.tickMs * timing.heartbeatTicks;
    this.#turnMs = Math.min(turnMsMax, this.#electionMs / 6);
  }

  /** Must be called when a connection was closed. */
  peerDown(peer: NodeId): void {
    if (peer !== this.#deps.driver.leader) return;
    const { term } = this.#deps.driver.status();
    // Deferred, because this runs in an event listener, which must not call the node.
    this.#deps.defer(() => {
      if (!this.#isUnchanged(term)) return;
      this.#deps.driver.step({ type: 'forgetLeader' });
      this.#campaignAfter(firstDelayMs, term, { isFailingOver: true });
    });
  }

  /** May schedule a campaign if no leader is known. Call it when the cluster admits this node or a peer connects. */
  plan(): void {
    this.#deps.defer(() => {
      const { term, membership } = this.#deps.driver.status();
      if (!this.#isUnchanged(term) || this.#deps.driver.leader !== undefined || this.#isFailingOver) return;
      const isAlone = votersOf(membership).length === 1;
      // If there are other voters, wait for more than one heartbeat interval, because one of them may already lead.
      this.#campaignAfter(
        isAlone ? 0 : Math.min(3 * this.#heartbeatMs, Math.max(300, 1.2 * this.#heartbeatMs)),
        term,
      );
    });
  }

  close(): void {
    this.#cancel?.();
  }

  /** Campaigns in this node's turn, and again at growing intervals while the other voters refuse the pre-vote. */
  #campaignAfter(delayMs: number, term: Term, { isFailingOver = false } = {}): void {
    this.#cancel?.();
    this.#isFailingOver = false;
    const voters = votersOf(this.#deps.driver.status().membership);
    const connected = [this.#deps.id, ...this.#deps.transport.connected()];
    const present = voters.filter((id) => connected.includes(id));
    const turn = present.indexOf(this.#deps.id);
    if (turn < 0 || present.length < majority(voters.length) || delayMs > this.#electionMs) return;
    this.#isFailingOver = isFailingOver;
    this.#cancel = this.#deps.clock.after(delayMs + turn * this.#turnMs, () => {
      this.#isFailingOver = false;
      if (!this.#isUnchanged(term) || this.#deps.driver.leader !== undefined) return;
      this.#deps.calls.campaign();
      this.#campaignAfter(2 * Math.max(delayMs, present.length * this.#turnMs), term);
    });
  }

  #isUnchanged(term: Term): boolean {
    const { driver } = this.#deps;
    const { state } = this.#deps.lifecycle;
    return state === 'running' && driver.status().term === term;
  }
}

/**
 * Transfers the leadership before a node shuts down (Raft dissertation §3.10), so that clients need not wait for an
 * election timeout. Does nothing unless this node leads and the other connected voters form a majority.
 *
 * @param timeoutMs - Maximum time to wait for another leader.
 */
export async function handOver(
  deps: Pick<Dependencies, 'id' | 'clock' | 'transport' | 'driver' | 'calls'>,
  timeoutMs: number,
): Promise<void> {
  const { id, clock, transport, driver, calls } = deps;
  const endMs = clock.now() + timeoutMs;
  while (clock.now() < endMs && driver.isLeader && canElectWithout(id, driver, transport.connected())) {
    try {
      await calls.transferLeadership(undefined, { timeoutMs: Math.ceil(endMs - clock.now()) });
    } catch {
      // The target disconnected or an election intervened. The loop checks again who leads.
      await sleep(clock, pauseMs);
    }
  }
}

/** Whether the connected voters are a majority without this node. */
function canElectWithout(own: NodeId, driver: EngineDriver, connected: readonly NodeId[]): boolean {
  const voters = votersOf(driver.status().membership);
  const others = voters.filter((id) => id !== own && connected.includes(id));
  return others.length >= majority(voters.length);
}
