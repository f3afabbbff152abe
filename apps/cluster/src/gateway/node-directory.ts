/**
 * State of the nodes as seen by the gateway: their health, their last status, and the leader. The gateway polls each
 * node. A response makes a node healthy. A node becomes unhealthy after a poll timeout, a failed request, or a silence
 * that is unusually long for this node (phi-accrual failure detector). It stays unhealthy until its next response.
 */

import { PhiAccrualDetector } from '@synod/balancer';
import type { NodeId } from '@synod/core';
import type { NodeAddress } from '../addresses.js';
import { NodeClient } from '../client/node-client.js';
import { readAddress } from '../members/node-addresses.js';
import { readNodeStatus } from '../rest/node-status.js';
import { isServing } from '../rest/operator-notices.js';
import type { LeaderHint, NodeStatusDocument } from '../rest/rest-documents.js';
import { fieldOf } from '../rest/rest-errors.js';
import type { ClientSecurity } from '../security/security-options.js';

/** State of one node. */
export interface KnownNode {
  /** The node. */
  readonly id: NodeId;
  /** HTTP client for the node. */
  readonly client: NodeClient;
  /** Whether the expected node answered the last poll. */
  reachable: boolean;
  /**
   * Whether reads may be sent to the node: it is reachable and running, and no request has failed since its last
   * response.
   */
  healthy: boolean;
  /** Why the node is not healthy. */
  reason: string | undefined;
  /** Time of the last response in milliseconds since 1970. */
  lastAnswerMs: number | undefined;
  /** The last status that the node returned. */
  status: NodeStatusDocument | undefined;
}

/** Options of a {@link NodeDirectory}. */
export interface DirectoryOptions {
  /** Time between polls of a node, in milliseconds. Default 250. */
  readonly pollMs?: number;
  /** Maximum number of connections to each node. Default 256. */
  readonly connectionsMax?: number;
  /** TLS and token settings for connections to the nodes. */
  readonly security?: ClientSecurity;
  /** Called when a node becomes healthy or unhealthy. */
  readonly onHealth?: (node: KnownNode) => void;
  /** Called when an address leads to a node of another cluster. */
  readonly onMismatch?: (node: KnownNode, reason: string) => void;
  /** Called when the known leader changes or is lost. */
  readonly onLeader?: (leader: NodeId | undefined, term: number) => void;
  /** Called with all members, including learners, whenever a leader has reported them. */
  readonly onMembers?: (members: readonly NodeId[]) => void;
  /** Called when a node is added to this directory or removed from it because the membership has changed. */
  readonly onNode?: (node: KnownNode, change: 'added' | 'removed') => void;
}

const pollMsDefault = 250;
const pollTimeoutMs = 1_000;
/** Time between checks for silent nodes, in milliseconds. */
const detectorMs = 50;

/** State of all nodes of a cluster as seen by the gateway. */
export class NodeDirectory {
  readonly #nodes: Map<NodeId, KnownNode>;
  /** Addresses from the configuration. They have precedence over those in the log. */
  readonly #configured: ReadonlyMap<NodeId, string>;
  readonly #identities: NodeIdentities;
  #options: DirectoryOptions;
  readonly #timers = new Map<NodeId, NodeJS.Timeout>();
  readonly #waiting = new Set<() => void>();
  readonly #detector: PhiAccrualDetector;
  #detectorTimer: NodeJS.Timeout | undefined;
  #leader: NodeId | undefined;
  #term = 0;
  #closed = false;

  /** @param options - Timing and callbacks. */
  constructor(addresses: readonly NodeAddress[], options: DirectoryOptions = {}) {
    this.#options = options;
    const { pollMs = pollMsDefault } = options;
    this.#detector = new PhiAccrualDetector({
      firstEstimateMs: pollMs,
      acceptablePauseMs: pollMs,
      // A node becomes healthy at its next response. The balancer, not the detector, takes past failures into account.
      minUpTimeMs: 0,
      verdictsEveryMs: 2 * detectorMs,
    });
    this.#configured = new Map(addresses.map(({ id, url }) => [id, url]));
    this.#identities = new NodeIdentities(new Set(this.#configured.keys()));
    this.#nodes = new Map(addresses.map(({ id, url }) => [id, unknownNode(id, url, options)]));
  }

  /** Starts polling. */
  start(): void {
    for (const node of this.#nodes.values()) void this.#poll(node);
    this.#detectorTimer = setInterval(() => this.#checkDetector(), detectorMs);
  }

  /**
   * Replaces the TLS and token settings for connections to all nodes.
   *
   * @param security - TLS and token settings.
   * @throws Error when the certificate cannot be used.
   */
  renew(security: ClientSecurity): void {
    this.#options = { ...this.#options, security };
    for (const { client } of this.#nodes.values()) client.renew(security);
  }

  /** Stops polling and closes all connections. */
  close(): void {
    this.#closed = true;
    clearInterval(this.#detectorTimer);
    for (const timer of this.#timers.values()) clearTimeout(timer);
    for (const node of this.#nodes.values()) node.client.close();
    this.#wake();
  }

  /** Returns all nodes, in the order in which they were added. */
  nodes(): readonly KnownNode[] {
    return [...this.#nodes.values()];
  }

  /** Returns one node. */
  node(id: NodeId): KnownNode | undefined {
    return this.#nodes.get(id);
  }

  /** Returns the leader of the highest known term, if it is reachable. */
  leader(): KnownNode | undefined {
    return this.#leader === undefined ? undefined : this.#nodes.get(this.#leader);
  }

  /** Returns the highest known term. */
  get term(): number {
    return this.#term;
  }

  /**
   * Updates the leader from a hint in a node's response.
   *
   * @param hint - The leader; `undefined` when the node knows none.
   * @param from - The node that sent the hint.
   */
  hint(hint: LeaderHint | undefined, from: NodeId): void {
    if (hint !== undefined && hint.id !== from && this.#nodes.get(hint.id)?.reachable === true)
      this.#setLeader(hint.id);
    else if (this.#leader === from) this.#setLeader(undefined);
  }

  /**
   * Records that a request to a node failed.
   *
   * @param reason - What went wrong.
   */
  failed(id: NodeId, reason: string): void {
    const node = this.#nodes.get(id);
    if (node === undefined) return;
    this.#markUnreachable(node, reason);
    this.#pollSoon(node);
  }

  /**
   * Waits until the leader or the health of a node changes.
   *
   * @param timeoutMs - Maximum time to wait.
   */
  async changed(timeoutMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(done);
        resolve();
      };
      const timer = setTimeout(done, timeoutMs);
      this.#waiting.add(done);
    });
  }

  async #poll(node: KnownNode): Promise<void> {
    try {
      const response = await node.client.send({
        method: 'GET',
        target: '/v1/status',
        timeoutMs: pollTimeoutMs,
      });
      this.#handleStatus(node, readNodeStatus(response.body.toString('utf8')));
    } catch (error) {
      if (this.#closed || this.#nodes.get(node.id) !== node) return;
      this.#identities.polled(node.id, undefined);
      this.#markUnreachable(node, error instanceof Error ? error.message : String(error));
    }
    if (this.#closed || this.#nodes.get(node.id) !== node) return;
    const { pollMs = pollMsDefault } = this.#options;
    // Writes are blocked while no leader is known, so poll more often to find the new leader quickly.
    this.#pollAfter(node, this.#leader === undefined ? Math.min(pollMs, 50) : pollMs);
  }

  #handleStatus(node: KnownNode, status: NodeStatusDocument | undefined): void {
    if (this.#closed || this.#nodes.get(node.id) !== node) return;
    this.#identities.polled(node.id, status);
    // The gateway serves the cluster to which most nodes belong. This response may have changed which cluster that is,
    // so recheck the other nodes.
    for (const other of this.#nodes.values())
      if (other !== node && other.reachable && other.status !== undefined) this.#accepts(other, other.status);
    if (status?.id !== node.id) {
      this.#markUnreachable(
        node,
        status === undefined
          ? 'its response is not the status of a node'
          : `${status.id} responds at its address`,
      );
      return;
    }
    if (!this.#accepts(node, status)) return;
    node.reachable = true;
    node.status = status;
    node.lastAnswerMs = Date.now();
    this.#detector.heartbeat(node.id, performance.now());
    const running = isServing(status);
    // A stopping node waits until its clients have disconnected. The gateway closes the idle connections, because only
    // the client's side can do so without losing a request.
    if (status.state === 'stopping') node.client.closeUnused();
    this.#setHealth(node, running, running ? undefined : (status.reason ?? `it is ${status.state}`));
    this.#updateLeader();
  }

  /** Returns whether a status is from the cluster that this gateway serves. If not, the node is no longer used. */
  #accepts(node: KnownNode, status: NodeStatusDocument): boolean {
    const mismatch = this.#identities.mismatchOf(node.id, status);
    if (mismatch === undefined) return true;
    if (this.#identities.isDecided && node.reason !== mismatch) this.#options.onMismatch?.(node, mismatch);
    node.status = undefined;
    this.#markUnreachable(node, mismatch);
    return false;
  }

  /**
   * A node that hangs keeps its connections open, so no error occurs and only the failure detector notices the hang.
   */
  #checkDetector(): void {
    for (const event of this.#detector.verdicts(performance.now())) {
      const node = this.#nodes.get(event.peer);
      if (event.type === 'suspected' && node?.reachable === true) this.#markUnreachable(node, event.reason);
    }
  }

  /**
   * Marks a node as unreachable. If it were only marked as unhealthy, the outdated status of a follower could make the
   * gateway treat it as the leader again.
   */
  #markUnreachable(node: KnownNode, reason: string): void {
    node.reachable = false;
    this.#setHealth(node, false, reason);
    if (this.#leader === node.id) this.#setLeader(undefined);
  }

  /**
   * Determines the leader from all known statuses. The highest term wins; within a term, the leader's own status takes
   * precedence over a follower's.
   */
  #updateLeader(): void {
    let best: { leader: NodeId; term: number; own: boolean } | undefined;
    for (const { reachable, status } of this.#nodes.values()) {
      if (!reachable || status?.engine === undefined) continue;
      const { term, role, id } = status.engine;
      const leader = role === 'leader' ? id : status.engine.leader;
      this.#term = Math.max(this.#term, term);
      if (leader === undefined || this.#nodes.get(leader)?.reachable !== true) continue;
      const own = role === 'leader';
      if (best === undefined || term > best.term || (term === best.term && own && !best.own))
        best = { leader, term, own };
    }
    this.#setLeader(best?.leader);
    if (best?.own === true) this.#updateMembers(best.leader);
    else this.#findMembers();
  }

  /**
   * Updates the set of nodes from the membership that the leader reports. The addresses of new nodes come from that
   * membership.
   */
  #updateMembers(leader: NodeId): void {
    const members = membersIn(this.#nodes.get(leader)?.status?.engine);
    if (members.length === 0) return;
    for (const member of members) this.#add(member);
    // A leader that removes itself still leads until the change is committed.
    for (const node of this.nodes()) {
      if (node.id !== leader && !members.some(({ id }) => id === node.id)) this.#remove(node);
    }
    this.#options.onMembers?.(members.map(({ id }) => id));
  }

  /**
   * Finds the newest membership that any follower reports, and adds its nodes, because the leader may be among them.
   */
  #findMembers(): void {
    const [newest] = this.nodes()
      .flatMap(({ reachable, status }) => (reachable ? (status?.engine ?? []) : []))
      .sort((left, right) => (right.membershipIndex ?? 0) - (left.membershipIndex ?? 0));
    for (const member of membersIn(newest))
      if (this.#nodes.get(member.id)?.reachable !== true) this.#add(member);
  }

  /** Adds a member, or changes its address. */
  #add({ id, url: logged }: NodeAddress): void {
    const url = this.#configured.get(id) ?? logged;
    const known = this.#nodes.get(id);
    if (url === '' || known?.client.url === url) return;
    if (known !== undefined) this.#remove(known);
    const node = unknownNode(id, url, this.#options);
    this.#nodes.set(id, node);
    this.#options.onNode?.(node, 'added');
    void this.#poll(node);
  }

  #remove(node: KnownNode): void {
    this.#nodes.delete(node.id);
    clearTimeout(this.#timers.get(node.id));
    this.#timers.delete(node.id);
    node.client.closeWhenIdle();
    this.#detector.forget(node.id);
    this.#options.onNode?.(node, 'removed');
  }

  #setLeader(leader: NodeId | undefined): void {
    if (this.#leader === leader) return;
    this.#leader = leader;
    this.#options.onLeader?.(leader, this.#term);
    if (leader === undefined) for (const node of this.#nodes.values()) this.#pollSoon(node);
    this.#wake();
  }

  #setHealth(node: KnownNode, healthy: boolean, reason: string | undefined): void {
    node.reason = reason;
    if (node.healthy === healthy) return;
    node.healthy = healthy;
    this.#options.onHealth?.(node);
    this.#wake();
  }

  /** Polls a node soon. Does nothing while a poll is in progress. */
  #pollSoon(node: KnownNode): void {
    if (this.#timers.has(node.id)) this.#pollAfter(node, 20);
  }

  #pollAfter(node: KnownNode, delayMs: number): void {
    clearTimeout(this.#timers.get(node.id));
    if (this.#closed) return;
    const timer = setTimeout(() => {
      this.#timers.delete(node.id);
      void this.#poll(node);
    }, delayMs);
    this.#timers.set(node.id, timer);
  }

  #wake(): void {
    for (const done of [...this.#waiting]) done();
  }
}

function unknownNode(id: NodeId, url: string, { connectionsMax, security }: DirectoryOptions): KnownNode {
  return {
    id,
    client: new NodeClient(url, connectionsMax, security),
    reachable: false,
    healthy: false,
    reason: 'it has not been polled yet',
    lastAnswerMs: undefined,
    status: undefined,
  };
}

/** Returns the members in a node's status with their client addresses; an address is empty if the log has none. */
function membersIn(engine: unknown): readonly NodeAddress[] {
  const members = fieldOf(fieldOf(engine, 'membership'), 'members');
  if (!Array.isArray(members)) return [];
  return members.map((member) => {
    const address = fieldOf(member, 'address');
    const { client = '' } = readAddress(typeof address === 'string' ? address : undefined);
    return { id: String(fieldOf(member, 'id')), url: client };
  });
}

/**
 * Checks that the node addresses given to a gateway lead to the expected nodes of one cluster. Otherwise a mistyped or
 * reassigned address would make the gateway read from one cluster and write to another. The gateway serves the cluster
 * to which most of the configured nodes belong.
 */
class NodeIdentities {
  readonly #configured: ReadonlySet<NodeId>;
  /**
   * Last known cluster of each configured node that was polled; `undefined` if the node has not reported its cluster.
   */
  readonly #clusters = new Map<NodeId, string | undefined>();
  #served: string | undefined;

  /** @param configured - The nodes in the options of the gateway. */
  constructor(configured: ReadonlySet<NodeId>) {
    this.#configured = configured;
  }

  /** Whether enough nodes have been polled to decide which cluster the gateway serves, or that it serves none. */
  get isDecided(): boolean {
    return this.#served !== undefined || this.#clusters.size === this.#configured.size;
  }

  /**
   * Records the result of a poll.
   *
   * @param id - The expected node.
   * @param status - The response; `undefined` if there was none.
   */
  polled(id: NodeId, status: NodeStatusDocument | undefined): void {
    if (!this.#configured.has(id)) return;
    this.#clusters.set(id, (status?.id === id ? clusterOf(status) : undefined) ?? this.#clusters.get(id));
    const counts = new Map<string, number>();
    for (const cluster of this.#clusters.values())
      if (cluster !== undefined) counts.set(cluster, (counts.get(cluster) ?? 0) + 1);
    const [first, second] = [...counts].sort(([, left], [, right]) => right - left);
    const unpolled = this.#configured.size - this.#clusters.size;
    if (first !== undefined && first[1] > (second?.[1] ?? 0) + unpolled) this.#served = first[0];
  }

  /**
   * Returns why a node must not be used; `undefined` if the node may be used.
   *
   * @param id - The expected node.
   * @param status - The last response from its address.
   */
  mismatchOf(id: NodeId, status: NodeStatusDocument): string | undefined {
    const cluster = clusterOf(status);
    if (cluster === undefined || cluster === this.#served) return undefined;
    if (!this.isDecided) return 'the other nodes have not been polled yet';
    const others = this.#served === undefined ? 'other nodes do not' : `the gateway serves ${this.#served}`;
    return `${id} belongs to ${cluster}, but ${others}: list the nodes of one cluster in --nodes`;
  }
}

/** Returns `undefined` for a node that is still opening its storage. */
function clusterOf({ cluster, founders, engine }: NodeStatusDocument): string | undefined {
  return engine === undefined ? undefined : `cluster ${cluster} founded by ${String(founders)}`;
}
