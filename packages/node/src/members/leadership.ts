/** Shortens the time without a leader: by early elections, and by a transfer of the leadership before a shutdown. */
import { majority, type NodeId, type Term, votersOf } from '@synod/core';
import type { NodeLoop } from '../loop/node-loop.js';
import type { NodeTiming } from '../node-options.js';
import { sleep } from '../tasks/sleep.js';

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
  readonly #loop: NodeLoop;
  readonly #electionMs: number;
  readonly #heartbeatMs: number;
  readonly #turnMs: number;
  #cancel: (() => void) | undefined;
  /** Whether this node waits for its first turn after the leader's death. A peer that connects must not postpone that. */
  #isFailingOver = false;

  constructor(loop: NodeLoop, timing: NodeTiming) {
    this.#loop = loop;
    this.#electionMs = timing.tickMs * timing.electionTicks;
    this.#heartbeatMs = timing.tickMs * timing.heartbeatTicks;
    this.#turnMs = Math.min(turnMsMax, this.#electionMs / 6);
  }

  /** Must be called when a connection was closed. */
  peerDown(peer: NodeId): void {
    if (peer !== this.#loop.leader) return;
    const { term } = this.#loop.engine.status();
    // Deferred, because events are reported in the middle of a step.
    this.#loop.platform.defer(() => {
      if (!this.#isUnchanged(term)) return;
      this.#loop.step({ type: 'forgetLeader' });
      this.#campaignAfter(firstDelayMs, term, { isFailingOver: true });
    });
  }

  /** Must be called when this node was admitted or a peer has connected. */
  plan(): void {
    this.#loop.platform.defer(() => {
      const { term, membership } = this.#loop.engine.status();
      if (!this.#isUnchanged(term) || this.#loop.leader !== undefined || this.#isFailingOver) return;
      const isAlone = votersOf(membership).length === 1;
      // A leader that exists has time to be heard: three heartbeats, or one if they are rare.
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
    const voters = votersOf(this.#loop.engine.status().membership);
    const connected = [this.#loop.id, ...this.#loop.transport.connected()];
    const present = voters.filter((id) => connected.includes(id));
    const turn = present.indexOf(this.#loop.id);
    if (turn < 0 || present.length < majority(voters.length) || delayMs > this.#electionMs) return;
    this.#isFailingOver = isFailingOver;
    this.#cancel = this.#loop.clock.after(delayMs + turn * this.#turnMs, () => {
      this.#isFailingOver = false;
      if (!this.#isUnchanged(term) || this.#loop.leader !== undefined) return;
      this.#loop.campaign();
      this.#campaignAfter(2 * Math.max(delayMs, present.length * this.#turnMs), term);
    });
  }

  #isUnchanged(term: Term): boolean {
    const { state, engine } = this.#loop;
    return state === 'running' && engine.status().term === term;
  }
}

/**
 * Transfers the leadership before a node shuts down (Raft dissertation §3.10), so that clients need not wait for an
 * election timeout. Does nothing unless this node leads and the other connected voters form a majority.
 *
 * @param timeoutMs - Maximum time to wait for another leader.
 */
export async function handOver(loop: NodeLoop, timeoutMs: number): Promise<void> {
  const { clock, transport } = loop;
  const endMs = clock.now() + timeoutMs;
  while (clock.now() < endMs && loop.isLeader && canElectWithout(loop, transport.connected())) {
    try {
      await loop.transferLeadership(undefined, { timeoutMs: Math.ceil(endMs - clock.now()) });
    } catch {
      // The target disconnected or an election intervened. The loop checks again who leads.
      await sleep(clock, pauseMs);
    }
  }
}

/** Whether the connected voters are a majority without this node. */
function canElectWithout(loop: NodeLoop, connected: readonly NodeId[]): boolean {
  const voters = votersOf(loop.engine.status().membership);
  const others = voters.filter((id) => id !== loop.id && connected.includes(id));
  return others.length >= majority(voters.length);
}
