/** Public interface for the members of a cluster. */
import type { NodeId } from '@synod/core';

/** A member of the cluster. */
export interface ClusterMember {
  /** The node. */
  readonly id: NodeId;
  /** `voter` counts in majorities; `learner` has a copy of the state and answers calls, but has no vote. */
  readonly role: 'voter' | 'learner';
  /** Address at which the other nodes reach this member, if the leader knows it. */
  readonly address?: string;
}

/** Options of a change of members. */
export interface MemberOptions {
  /**
   * Time limit in milliseconds. Default 30 000. A new node may need more time to receive a large state. After an error,
   * make the same call again to continue.
   */
  readonly timeoutMs?: number;
}

/**
 * The members of the cluster. The functions work on every node. They resolve to the updated member list when the change
 * is complete, and can be repeated safely.
 */
export interface Members {
  /** Returns the members, as the leader knows them. */
  list(options?: MemberOptions): Promise<readonly ClusterMember[]>;
  /**
   * Adds a node as a learner, or changes the address of a member. Not needed for nodes that are opened with `join`.
   *
   * @param id - The node.
   * @param address - Address at which the other nodes reach it, such as `ws://10.0.0.4:7000`.
   */
  add(id: NodeId, address?: string, options?: MemberOptions): Promise<readonly ClusterMember[]>;
  /**
   * Promotes a learner to voter as soon as it has caught up.
   *
   * @param id - The learner.
   */
  promote(id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]>;
  /**
   * Removes a node. The node need not be running. If it is running, close it after the removal.
   *
   * @param id - The node.
   */
  remove(id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]>;
  /**
   * Replaces a lost node with a new one. The new node takes over the old node's role after catching up.
   *
   * @param lost - The node to remove.
   * @param id - The new node, opened with `join`.
   */
  replace(lost: NodeId, id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]>;
}
