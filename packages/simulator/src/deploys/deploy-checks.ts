/**
 * Checks a cluster while an operator deploys new lists of voters (`peers`), in several rounds. No second cluster may
 * form, and no second disk may be admitted for an id. A list may take effect only if all its nodes and a majority of
 * the old voters were started with it.
 */
import { type Incarnation, majority, type NodeId, type NodeIdentity, votersOf } from '@synod/core';
import type { RuntimeCluster } from '../runtime-cluster.js';

/** Returns the sorted ids as one string, so that lists can be compared. */
export function textOf(ids: readonly NodeId[]): string {
  return [...ids].sort().join(' ');
}

/** The checks of one run. */
export class DeployChecks {
  readonly founders: readonly NodeId[];
  /** The voters of the latest committed membership. */
  voters: readonly NodeId[];
  /** The incarnation of each node whose storage has recorded that it was admitted to the cluster. */
  readonly admitted = new Map<NodeId, Incarnation>();
  /**
   * Whether the operator makes requests whose outcomes it does not learn. Any change of the voters may then come from
   * such a request, so none can be attributed to a list.
   */
  hasOpenRequests = false;
  readonly #cluster: RuntimeCluster;
  /** For each list, the nodes that have run with it in this round. */
  readonly #stated = new Map<string, Set<NodeId>>();
  /** The list that took effect last. */
  #lastList: string;
  /** The voters that the operator has requested through the API instead of deploying a list. */
  #requested: string | undefined;
  #first: NodeIdentity | undefined;

  constructor(cluster: RuntimeCluster, founders: readonly NodeId[]) {
    this.#cluster = cluster;
    this.founders = founders;
    this.voters = founders;
    this.#lastList = textOf(founders);
  }

  /** Whether the operator has changed the voters since the last list took effect. */
  get isOverridden(): boolean {
    return textOf(this.voters) !== this.#lastList;
  }

  /** Forgets the lists that no node has any more. */
  beginRound(): void {
    this.#stated.clear();
    for (const { id, peers } of this.#cluster.nodes) this.noteList(id, peers ?? []);
  }

  /** Records the list with which a node is started. */
  noteList(id: NodeId, list: readonly NodeId[]): void {
    const key = textOf(list);
    this.#stated.set(key, (this.#stated.get(key) ?? new Set<NodeId>()).add(id));
  }

  /** Records that the operator asks for these voters through the API, so that the checks accept this change. */
  noteRequest(voters: readonly NodeId[]): void {
    this.#requested = textOf(voters);
  }

  /** Checks the current state of all nodes. */
  check(): void {
    this.#checkIdentities();
    this.#checkVoters();
  }

  #checkIdentities(): void {
    const { nodes, world } = this.#cluster;
    for (const { id, machine } of nodes) {
      const { identity, own } = machine.disk.incarnations ?? {};
      if (identity === undefined || own === undefined) continue;
      const earlier = this.admitted.get(id) ?? own;
      if (earlier !== own)
        world.fail('one disk', `${id} is admitted with ${own}, and before with ${earlier}`);
      this.admitted.set(id, own);
      const first = this.#first ?? identity;
      // Nodes of one cluster share an id, the epoch. A node may at first know only the beginning of this id, so
      // two epochs match if one starts with the other.
      const [short = '', long = ''] = [first.epoch, identity.epoch].sort();
      this.#first = long === first.epoch ? first : identity;
      if (textOf(identity.founders) !== textOf(first.founders) || !long.startsWith(short))
        world.fail(
          'one cluster',
          `${id} is in another cluster than ${first.id}: ${JSON.stringify([identity, first])}`,
        );
    }
  }

  #checkVoters(): void {
    const { world } = this.#cluster;
    const membership = this.#cluster.committedMembership();
    const before = this.voters;
    const voters = membership === undefined ? before : votersOf(membership);
    const list = textOf(voters);
    if (list === textOf(before)) return;
    this.voters = voters;
    const isRequested = list === this.#requested;
    this.#requested = undefined;
    // This excuses one change, and only to exactly the voters that the operator requested.
    if (isRequested || this.hasOpenRequests) return;
    const stating = this.#stated.get(list) ?? new Set();
    const change = `the voters ${textOf(before)} became ${list}`;
    const hasMajority = before.filter((id) => stating.has(id)).length >= majority(before.length);
    if (!hasMajority || !voters.every((id) => stating.has(id)))
      world.fail('agreed voters', `${change}, which only ${textOf([...stating])} have listed`);
    if (list === this.#lastList)
      world.fail('lists apply once', `${change}, which undoes the operator's change`);
    this.#lastList = list;
    world.reach(`${before.length} voters became ${voters.length}`);
  }
}
