/** Types of the transport conformance suite. */
import type { Incarnation, NodeId, Transport, TransportHandler } from '@synod/core';

/** A cluster of nodes that know each other. Clusters of different cases are not connected. */
export interface TransportClusterUnderTest {
  /**
   * Creates and starts the transport of one node. All nodes of the cluster must find each other, including nodes that
   * start later or restart.
   *
   * @param id - The node.
   * @param handler - Handler of the transport.
   * @param incarnation - Incarnation of the node's storage.
   */
  startNode(id: NodeId, handler: TransportHandler, incarnation: Incarnation): Promise<Transport>;
}

/** The transport under test. */
export interface TransportUnderTest {
  /** Creates an empty cluster. */
  openCluster(): TransportClusterUnderTest;
  /** Waits a moment, so that pending I/O can progress: one millisecond on a real network, a microtask in memory. */
  pause(): Promise<void>;
}

/** One test case for a transport. */
export interface TransportCase {
  /** The tested requirement, as a phrase that completes the sentence "The transport ...". */
  readonly name: string;
  /**
   * Runs the case; rejects with a {@link ConformanceError} that describes the failure. Closes everything that it opened.
   */
  readonly run: () => Promise<void>;
}
