/**
 * Checks that the node addresses given to a gateway lead to the expected nodes of one cluster. Otherwise a mistyped or
 * reassigned address would make the gateway read from one cluster and write to another.
 */
import type { NodeId } from '@synod/core';
import type { NodeStatusDocument } from '../rest/rest-documents.js';

/** Tracks the cluster of each configured node. The gateway serves the cluster to which most of these nodes belong. */
export class NodeIdentities {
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
