/** Interface of a network between the nodes of a cluster. Each direction of a link can be cut separately. */

/** Addresses and start command of a node. */
export interface Place {
  /** Address on which it listens for other nodes. */
  readonly peerListen: string;
  /** Address on which it listens for clients. */
  readonly clientListen: string;
  /** Addresses at which this node reaches each node, including itself, in the format of `--peers`. */
  readonly peers: string;
  /** Prefix of the command that starts the node, for example to run the node in its namespace. */
  readonly prefix: readonly string[];
}

/** A network whose links can be cut. */
export interface Network {
  /** Description of the network. */
  readonly kind: string;
  /** Returns the addresses and the command prefix of a node. */
  place(id: string): Place;
  /** Drops everything that one node sends to another from now on. */
  cut(from: string, to: string): Promise<void>;
  /** Restores all links. */
  heal(): Promise<void>;
  /** Releases all resources. */
  close(): Promise<void>;
}

/** Returns the ids of a number of nodes: n1, n2 and so on. */
export function nodeIds(count: number): readonly string[] {
  return Array.from({ length: count }, (_, position) => `n${position + 1}`);
}
