/** State that a host keeps for each other host: whether it is alive, and which groups both consider quiescent. */
import type { GroupId, NodeId, Term } from '@synod/core';
import type { GroupsSummary } from './host-payload.js';

/** Number of ticks between two heartbeats (pulses) of a host. */
export const pulseTicks = 2;

/**
 * Number of ticks without a pulse after which a host is considered unreachable: the default minimum election timeout.
 */
const silentTicksMax = 10;

/**
 * After this many consecutive host heartbeats (pulses) with a mismatched summary, the groups are compared one by one. A
 * shorter mismatch can be caused by messages in flight.
 */
const differencesMax = 4;

/** Summary of a set of quiescent groups, updated as groups are added and removed. */
class RunningSummary implements GroupsSummary {
  count = 0;
  sum = 0;

  add(group: GroupId, term: Term): void {
    this.count++;
    this.sum = (this.sum + digest(group, term)) >>> 0;
  }

  remove(group: GroupId, term: Term): void {
    this.count--;
    this.sum = (this.sum - digest(group, term)) >>> 0;
  }

  equals({ count, sum }: GroupsSummary): boolean {
    return count === this.count && sum === this.sum;
  }
}

/** State of one peer's host. */
export class PeerHost {
  readonly id: NodeId;
  /** Quiescent groups that this node leads and of which the peer is a member. */
  readonly led = new RunningSummary();
  /** Groups that are quiescent here and led by the peer. */
  readonly followed = new RunningSummary();
  /** Whether the transport is connected to the peer. */
  isConnected = false;
  #silentTicks = silentTicksMax;
  #differences = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** Whether the peer is connected and has sent a pulse recently. */
  get isAlive(): boolean {
    return this.isConnected && this.#silentTicks < silentTicksMax;
  }

  /** Records a new connection. The peer counts as alive after its next pulse. */
  connected(): void {
    this.isConnected = true;
    this.#silentTicks = silentTicksMax;
    this.#differences = 0;
  }

  /**
   * Advances the time by one tick.
   *
   * @returns Whether the peer became unreachable with this tick.
   */
  tick(): boolean {
    this.#silentTicks++;
    return this.isConnected && this.#silentTicks === silentTicksMax;
  }

  /**
   * Processes a pulse.
   *
   * @param led - Summary of the quiescent groups that the peer leads.
   * @returns Whether the summaries have differed for so long that the groups must be compared one by one.
   */
  pulse(led: GroupsSummary): boolean {
    this.#silentTicks = 0;
    this.#differences = this.followed.equals(led) ? 0 : this.#differences + 1;
    if (this.#differences < differencesMax) return false;
    this.#differences = 0;
    return true;
  }
}

/** Hashes a group number and a term with the MurmurHash3 finalizer. */
function digest(group: GroupId, term: Term): number {
  let mixed = Math.imul(group, 0x9e3779b1) ^ (term >>> 0) ^ Math.floor(term / 2 ** 32);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
