/** Limits of the resources that clients can use on a server: memory, connections, file descriptors and time. */

import { InvalidArgumentError } from '@synod/core';
import { descriptorLimit, memoryShare } from '@synod/node/internal';

/**
 * Returns the size limits for one request body and for all bodies in flight. They leave room for a message of
 * `messageBytesMax` bytes sent as JSON, where base64 needs 4 characters for 3 bytes.
 */
export function bodyLimits(messageBytesMax: number): { bodyBytesMax: number; bodiesBytesMax: number } {
  const bodyBytesMax = Math.ceil((messageBytesMax * 4) / 3);
  const budget = memoryShare(1 / 32, 64 * 2 ** 20);
  return { bodyBytesMax, bodiesBytesMax: Math.max(budget, 2 * bodyBytesMax) };
}

/** Maximum size of the headers of a request, in bytes. */
export const headerBytesMax = 16 * 1024;

/** Default limits of the resources that clients can use. */
export const httpLimits = {
  ...bodyLimits(2 * 2 ** 20),
  /** Memory for the responses with keys and values that clients have not read yet. */
  responsesBytesMax: memoryShare(1 / 8, 512 * 2 ** 20),
  connectionsMax: 1024,
  /** Maximum time until the headers of a request are complete. */
  headersTimeoutMs: 10_000,
  /** Maximum time until a whole request has arrived. */
  requestTimeoutMs: 30_000,
  /** Time after which an idle connection is closed. */
  keepAliveMs: 60_000,
  /** How long the server keeps reading and discarding a refused body, so that the client can receive the error. */
  discardMs: 5_000,
};

/** Limits of one server. */
export type HttpLimits = Readonly<typeof httpLimits>;

// Divides the available file descriptors between the log, peer connections and client connections. The log needs a
// descriptor for each new segment or snapshot, and the node must stop if it gets none. So descriptors are reserved for
// the log and the peers first, and other connections may use only the rest.

/** Descriptors used by Node.js itself and the console. */
const platformDescriptors = 32;
/**
 * Maximum number of descriptors that the log uses: segments, snapshots being written and read, directory syncs, the
 * lock file, and four for its thread.
 */
const logDescriptors = 24;
/**
 * Descriptors reserved per peer. A peer normally needs one connection, but more while that connection is being
 * replaced.
 */
const descriptorsPerPeer = 3;
/** Number of descriptors that client connections leave free, whatever else the process has opened. */
export const freeDescriptorsMin = logDescriptors + 8;
/** Minimum number of client connections. With fewer, the process refuses to start. */
export const clientsMin = 16;
/**
 * Limits for unauthenticated connections on the peer port: an absolute maximum, and a maximum fraction of the
 * unreserved descriptors.
 */
const unauthenticatedMax = 64;
const unauthenticatedShare = 1 / 8;
/** Maximum number of connections from a gateway to one node. */
const connectionsPerNodeMax = 256;

/** Maximum numbers of connections that a node accepts. */
export interface NodeConnections {
  readonly clients: number;
  /** Connections on the peer port that are not authenticated yet. */
  readonly unauthenticated: number;
}

/** Maximum numbers of connections of a gateway. */
export interface GatewayConnections {
  readonly clients: number;
  /** Connections to each node. */
  readonly perNode: number;
}

/**
 * Divides the file descriptors of a node.
 *
 * @param peers - Number of other nodes.
 * @param limit - Maximum number of descriptors of the process.
 * @param clientsMax - Maximum number of client connections, even if there are enough descriptors for more.
 * @throws {@link InvalidArgumentError} when the limit is too low for a node.
 */
export function nodeConnections(
  peers: number,
  limit = descriptorLimit(),
  clientsMax = httpLimits.connectionsMax,
): NodeConnections {
  const reserved = platformDescriptors + logDescriptors + peers * descriptorsPerPeer;
  const left = limit - reserved;
  checkRemaining(left, limit, reserved, 'a node');
  const unauthenticated = Math.min(unauthenticatedMax, Math.floor(left * unauthenticatedShare));
  return { clients: Math.min(clientsMax, left - unauthenticated), unauthenticated };
}

/**
 * Divides the file descriptors of a gateway. Each client request also needs a connection to a node.
 *
 * @param limit - Maximum number of descriptors of the process.
 * @throws {@link InvalidArgumentError} when the limit is too low for a gateway.
 */
export function gatewayConnections(nodes: number, limit = descriptorLimit()): GatewayConnections {
  // Reserve descriptors for each node: the pipes to its process under `synod demo`, and the connections for its events
  // and its status.
  const reserved = platformDescriptors + nodes * 6;
  const left = limit - reserved;
  checkRemaining(left, limit, reserved, 'a gateway');
  return {
    clients: Math.min(httpLimits.connectionsMax, Math.floor(left / 2)),
    perNode: Math.min(connectionsPerNodeMax, Math.max(4, Math.floor(left / 2 / Math.max(1, nodes)))),
  };
}

function checkRemaining(left: number, limit: number, reserved: number, what: string): void {
  if (left >= clientsMin) return;
  throw new InvalidArgumentError(
    `this process has a limit of ${limit} open files, but ${what} needs at least ${reserved + clientsMin}: raise the limit, for example with ulimit -n 1024`,
  );
}
