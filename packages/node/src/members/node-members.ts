/** The calls with which a user lists and changes the members. */
import type { NodeId } from '@synod/core';
import type { ClusterMember } from '../contracts/member-request.js';

/** Options of a change of members. */
export interface MemberOptions {
  /**
   * Time limit in milliseconds. Default 30 000. A new node may need more time to receive a large state. After an error,
   * make the same call again to continue.
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait. Steps of the change that have begun may still complete. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The members of the cluster. The methods work on every node. They resolve when the change is complete: the requested
 * state then holds, and the result shows it. Repeating a call changes nothing more.
 */
export interface NodeMembers {
  /** Returns the members, as the leader knows them. First waits for any change that is being committed. */
  list(options?: MemberOptions): Promise<readonly ClusterMember[]>;

  /**
   * Adds a node as a learner, or changes the address of a member. Not needed for nodes that are opened with `join`.
   *
   * @param address - Address at which the other nodes reach it, such as `ws://10.0.0.4:7000`.
   */
  add(id: NodeId, address?: string, options?: MemberOptions): Promise<readonly ClusterMember[]>;

  /** Promotes a learner to voter as soon as it has caught up. */
  promote(id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]>;

  /**
   * Removes a node, unless it was removed before. The node need not be running. If it is running, close it after the
   * removal. The last voter whose state has not diverged cannot be removed: see `ClusterNode.keepState`.
   */
  remove(id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]>;

  /**
   * Replaces a lost node with a new one. The new node takes over the old node's role after catching up.
   *
   * @param lost - The node to remove.
   * @param id - The new node, opened with `join`.
   */
  replace(lost: NodeId, id: NodeId, options?: MemberOptions): Promise<readonly ClusterMember[]>;

  /**
   * Transfers the leadership, and returns the new leader.
   *
   * @param to - The new leader. Default: the most suitable voter.
   */
  transferLeadership(to?: NodeId, options?: MemberOptions): Promise<NodeId>;
}
