/**
 * Describes in one sentence why a node is not taking part in the cluster yet. The sentence appears on the console, in
 * the status and in a metric. Without it, a node that is waiting for other nodes would appear to be working.
 */
import type { Clock, NodeId } from '@synod/core';
import type { PlatformEvent } from './platform.js';
import type { HostStatus, ReplicaStatus } from './replica/index.js';

/** The node has been waiting for some seconds, its reason has changed, or it no longer waits. */
export type WaitingEvent = {
  /** Whether the node still waits. */
  readonly type: 'waiting' | 'waitingEnded';
  /** The reason, as a line for a log. */
  readonly message: string;
};

/**
 * Time for which a node must wait before the reason is reported, in milliseconds. Normal elections and restarts finish
 * sooner, so they are not reported.
 */
const reportAfterMs = 3_000;
const checkMs = 500;

const restoredSeparately =
  'If "synod restore" was run on each machine, each run created a different cluster: ' +
  'run it only once, and move the directory of each node to its machine';

/** Keeps the last problem with the connection to each peer. */
export class PeerProblems {
  readonly #problems = new Map<NodeId, string>();
  #incoming: string | undefined;

  /** Updates the problems from a transport event. */
  update(event: PlatformEvent): void {
    if (event.type === 'up') {
      this.#problems.delete(event.peer);
      if (!event.dialed) this.#incoming = undefined;
    } else if (event.type === 'handshakeFailed') this.#incoming = event.reason;
    else if (event.type === 'retrying') this.#setUnlessRefused(event.peer, event.reason);
    else if (event.type === 'refused' && event.peer !== undefined) {
      const by = event.by === 'us' ? 'this node refused it' : 'it refused this node';
      this.#problems.set(event.peer, `${by} (${event.refusal.code}): ${event.refusal.reason}`);
    }
  }

  /** Returns the last problem with a peer. */
  of(peer: NodeId): string | undefined {
    return this.#problems.get(peer);
  }

  /**
   * Returns why the last connection from an unidentified sender failed; `undefined` once an incoming connection has
   * succeeded.
   */
  get incoming(): string | undefined {
    return this.#incoming;
  }

  /** Records a problem, unless a refusal is already recorded. The refusal explains why the connection then closed. */
  #setUnlessRefused(peer: NodeId, reason: string): void {
    const known = this.#problems.get(peer);
    if (known === undefined || !known.includes('refused')) this.#problems.set(peer, reason);
  }
}

/**
 * Returns what a node is waiting for, as text.
 *
 * @param peers - All other nodes that it knows.
 * @param problems - Problems with their connections.
 * @returns The text; `undefined` when the node takes part, knows a leader, and has no conflict with a peer.
 */
export function describeWaiting(
  { host, replica, isRemoved }: { host: HostStatus; replica: ReplicaStatus; isRemoved: boolean },
  peers: readonly NodeId[],
  problems: PeerProblems,
): string | undefined {
  const problemByPeer = new Map<NodeId, string>();
  for (const { peer, refusal } of host.admission.refusedBy)
    problemByPeer.set(peer, `it refused this node (${refusal.code}): ${refusal.reason}`);
  for (const { peer, refusal } of host.mismatches) problemByPeer.set(peer, refusal.reason);
  if (replica.diverged) return replica.explanation;
  if (isRemoved) {
    return (
      `${host.id} is not a member of the cluster, because it was removed. Stop it, or add ` +
      `it again with "synod member add ${host.id}=URL", where URL is its peer address`
    );
  }
  const hasLeader = replica.state === 'running' && replica.engine.leader !== undefined;
  for (const peer of peers) {
    if (problemByPeer.has(peer) || host.connected.includes(peer)) continue;
    const problem = problems.of(peer);
    // While there is a leader, a peer that is down is not reported. A refused certificate is reported, because an
    // operator must fix it.
    if (!hasLeader) problemByPeer.set(peer, problem ?? notConnected(host.id, peer, problems.incoming));
    else if (problem !== undefined && /certificate|\b(ssl|tls)\b/i.test(problem))
      problemByPeer.set(peer, problem);
  }
  const isMember = replica.engine.membership.members.some(({ id }) => id === host.id);
  if (hasLeader && problemByPeer.size === 0)
    return isMember ? undefined : `${host.id} has not received the log since it joined`;
  const state = hasLeader
    ? `${host.id} is running, but has problems with some peers`
    : `${host.id} has no leader: ${replica.explanation}`;
  const text = [state, ...[...problemByPeer].map(([peer, reason]) => `${peer}: ${reason}`)].join('; ');
  // This node was admitted, so it has not lost its disk. If a peer still reports `INCARNATION_LOST`, the two data
  // directories may have been restored separately, as two different clusters.
  const mayBeRestored = !hasLeader && host.admission.admitted && text.includes('INCARNATION_LOST');
  return mayBeRestored ? `${text}. ${restoredSeparately}` : text;
}

/**
 * Explains a missing connection. Of two nodes, the one with the smaller id opens the connection, so the node with the
 * greater id may never see a failed attempt.
 */
function notConnected(own: NodeId, peer: NodeId, incoming: string | undefined): string {
  if (own < peer) return 'not connected yet';
  if (incoming !== undefined)
    return `it is not connected to this node; the last incoming connection failed: ${incoming}`;
  return `it is not connected to this node: check that it runs, its console output, and that its list of peers has the correct address of ${own}`;
}

/**
 * Reports why the node is waiting: first after a few seconds, again whenever the reason changes, and once more when it
 * is resolved.
 */
export class WaitingReport {
  readonly #clock: Clock;
  readonly #reason: () => string | undefined;
  readonly #emit: (event: WaitingEvent) => void;
  #reported: string | undefined;
  #sinceMs: number | undefined;
  #cancel: () => void;

  /** @param reason - Returns what the node is waiting for now. */
  constructor(clock: Clock, reason: () => string | undefined, emit: (event: WaitingEvent) => void) {
    this.#clock = clock;
    this.#reason = reason;
    this.#emit = emit;
    this.#cancel = clock.after(checkMs, () => this.#check());
  }

  close(): void {
    this.#cancel();
  }

  #check(): void {
    this.#cancel = this.#clock.after(checkMs, () => this.#check());
    const reason = this.#reason();
    if (reason === undefined) {
      if (this.#reported !== undefined)
        this.#emit({ type: 'waitingEnded', message: 'no longer waiting: the node is running' });
      this.#reported = undefined;
      this.#sinceMs = undefined;
      return;
    }
    const nowMs = this.#clock.now();
    this.#sinceMs ??= nowMs;
    // Numbers are ignored in the comparison: tick counts and ports change each time, but the reason is the same.
    const withoutNumbers = reason.replaceAll(/\d+/g, '#');
    if (nowMs - this.#sinceMs < reportAfterMs || withoutNumbers === this.#reported) return;
    this.#reported = withoutNumbers;
    this.#emit({ type: 'waiting', message: `waiting: ${reason}` });
  }
}
