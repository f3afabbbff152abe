/** Types of the JSON documents about a node: status, members, log and events. Absent values are omitted, never `null`. */

import type { EngineKind, EngineStatus, NodeId } from '@synod/core';
import type { WantedVotersStatus } from '@synod/node';
import type { Program } from '@synod/node/internal';
import type { ProblemCode } from './diagnosis-codes.js';
import type { SignalsDocument } from './explain-documents.js';

/** Response to a failed request, with any status. */
export interface ErrorDocument {
  /** The error. */
  readonly error: {
    /** Stable code for programs, such as `NO_LEADER`. */
    readonly code: string;
    /** Text for people: what was wrong and what to do. */
    readonly message: string;
    /** `none`: the operation did not happen and never will. `unknown`: it may have happened or may still happen. */
    readonly effect: 'none' | 'unknown';
    /** Whether the same request can succeed later. */
    readonly retryable: boolean;
  };
}

/**
 * State of a node.
 *
 * - `starting`: opening its storage, or waiting until its peers admit it.
 * - `running`: takes part in the cluster.
 * - `stopping`: shutting down. It transfers its leadership and still responds, but clients should use another node.
 * - `failed`: stopped taking part; the program `synod` exits then.
 * - `closed`: has shut down.
 */
export type NodeState = 'starting' | 'running' | 'stopping' | 'failed' | 'closed';

export type { Program };

/** A problem that limits the service of a node or gateway, or soon will. */
export interface ProblemDocument {
  /** Stable code for programs, such as `STORAGE_FULL`. */
  readonly code: ProblemCode;
  /** The first sentence of `message`, without its period. Absent if `message` has no others. */
  readonly headline?: string;
  /** Text for people: what is wrong and what to do. */
  readonly message: string;
}

/** A certificate. If a file contains several CA certificates, this describes the one that expires last. */
export interface CertificateDocument {
  /** Purpose of the certificate. */
  readonly use: string;
  /** Expiry time in milliseconds since 1970. */
  readonly expiresAtMs: number;
}

/** Response to `GET /v1/status` of a node. */
export interface NodeStatusDocument {
  /** The node. */
  readonly id: NodeId;
  /** Hexadecimal member id, only with `synod etcd`. Other fields, except `founders`, normally use member names. */
  readonly memberId?: NodeId | undefined;
  /** The members, with their peer addresses and the URLs of their REST interfaces where known. */
  readonly members?:
    | readonly {
        readonly id: NodeId;
        readonly peerUrl?: string | undefined;
        readonly clientUrl?: string | undefined;
      }[]
    | undefined;
  /** Whether etcd's authentication is enabled, so that most routes need the token of a user. */
  readonly needsLogin?: boolean | undefined;
  /** Name of the cluster. */
  readonly cluster: string;
  /** Founding members, which distinguish clusters of the same name; absent until the node knows them. */
  readonly founders?: readonly NodeId[];
  /**
   * Whether the nodes listed in the `peers` setting have become the voters and, if not, which nodes the change is
   * waiting for. Absent if `peers` is not set.
   */
  readonly wantedVoters?: WantedVotersStatus;
  /** How the node was started. */
  readonly program?: Program | undefined;
  /** Version of the `synod` program, or of the application's own state machine; `unknown` if there is none. */
  readonly version: string;
  /** Values that should be the same on all nodes, by name: version, digest of the code, epoch and settings. */
  readonly configuration?: Readonly<Record<string, string>> | undefined;
  /** Process id. */
  readonly pid: number;
  /** Time since the process started, in milliseconds. */
  readonly uptimeMs: number;
  /** State of the node. */
  readonly state: NodeState;
  /** Whether the node should get requests: it is a running member, knows a leader, and has caught up since its start. */
  readonly ready?: boolean;
  /** `true` if the node knows that it was removed from the cluster; otherwise absent. */
  readonly removed?: boolean;
  /** Describes how the node is stalled; absent unless it has stopped making progress. */
  readonly stall?: string;
  /** Why the node is not `running`, has no leader, or conflicts with a peer. */
  readonly reason?: string;
  /** Current problems; absent when there are none. */
  readonly problems?: readonly ProblemDocument[];
  /** Certificates in use; empty without TLS. */
  readonly certificates: readonly CertificateDocument[];
  /** Addresses of the node; empty if it has none. */
  readonly addresses: { readonly peer: string; readonly client: string };
  /** The consensus engine; absent until the storage is open. Its memberships leave out `assignments`. */
  readonly engine?: EngineStatus;
  /** Counters of the runtime. */
  readonly replica?: Readonly<Record<string, unknown>>;
  /** Counters of the durable log, and whether its disk is full. */
  readonly storage?: Readonly<Record<string, unknown>>;
  /** Counters of the transport, and the peers that are connected. */
  readonly transport?: Readonly<Record<string, unknown>>;
  /** The client port: open connections, and refused connections and requests by reason. */
  readonly clients: { readonly connections: number; readonly refusals: Readonly<Record<string, number>> };
  /** Recent measurements of links, disk, clock and clients; absent until the storage is open. */
  readonly signals?: SignalsDocument | undefined;
  /** The key-value store. */
  readonly keyValue?: {
    /** Revision of the last change. */
    readonly revision: number;
    /** Number of keys. */
    readonly keys: number;
    /** Bytes of keys and values. */
    readonly bytes: number;
    /**
     * Digest of the whole state, equal on nodes that applied the same commands. Present only with `?hash=true`, because
     * it requires reading every key.
     */
    readonly hash?: string;
  };
}

/** One member in a {@link MembersDocument}. */
export interface MemberDocument {
  /** The node. */
  readonly id: NodeId;
  /** `voter` counts in majorities; `learner` receives the log but has no vote. */
  readonly role: 'voter' | 'learner';
  /** URL for peers, if known. */
  readonly peerUrl?: string;
  /** URL for clients, if known. */
  readonly clientUrl?: string;
}

/** Response to `GET /v1/members` and to every change of members. */
export interface MembersDocument {
  /** The cluster's name. */
  readonly cluster: string;
  /** Its engine. */
  readonly engine: EngineKind;
  /** The initial voters. */
  readonly founders: readonly NodeId[];
  /** The leader, while one is known. */
  readonly leader?: NodeId;
  /** Log index of the current membership. Pass it as `ifIndex` to make a change conditional on this membership. */
  readonly index: number;
  /** The members. */
  readonly members: readonly MemberDocument[];
  /** Why a change is not complete yet. To continue it, send the request again with the new `index`. */
  readonly waitsFor?: string;
}

/** Response to `POST /v1/resync` of a node. */
export interface ResyncDocument {
  /** The node. */
  readonly node: NodeId;
  /** The node has requested a snapshot from the leader or, with `?keep`, has kept its state. */
  readonly requested: true;
}

/** One committed entry in `GET /v1/log`. */
export interface LogEntryDocument {
  /** Its index. */
  readonly index: number;
  /** Its term or ballot; absent when the node does not know it. */
  readonly term?: number;
  /** Kind of the entry. */
  readonly kind: 'command' | 'noop' | 'membership' | 'snapshot';
  /** Summary of the entry in one line. */
  readonly summary: string;
  /** Time at which this node applied it, in milliseconds since 1970. */
  readonly timeMs: number;
}

/** Response to `GET /v1/log?last=N`. */
export interface LogDocument {
  /** The node whose log it is. */
  readonly node: NodeId;
  /** The entries, newest last. */
  readonly entries: readonly LogEntryDocument[];
}

/** One event of `GET /v1/events` (a node) or `GET /v1/cluster/events` (all nodes, through the gateway). */
export interface EventDocument {
  /** Id for `Last-Event-ID`. Ids increase, even across restarts of the process unless its clock was set back. */
  readonly id: number;
  /** Time in milliseconds since 1970, by the clock of the node. */
  readonly timeMs: number;
  /**
   * Time at which the gateway received the event. Present only if the clock of the node seems to be wrong by more than
   * a second.
   */
  readonly gatewayTimeMs?: number;
  /** The node it happened on, or `gateway`. */
  readonly node: NodeId;
  /** The event: `type` and the fields of this type. */
  readonly event: Readonly<Record<string, unknown>> & { readonly type: string };
}

/** The operating system process of a node. Known only to a gateway that runs the nodes itself (`synod demo`). */
export interface ProcessDocument {
  /** State of the process. `starting`: it runs, but its REST interface has not responded yet. */
  readonly state: 'starting' | 'running' | 'stopped';
  /** Process id while the process is running. */
  readonly pid?: number;
  /** Start time in milliseconds since 1970. */
  readonly startedAtMs: number;
  /** Exit code or signal, and a description, when the process is stopped. */
  readonly exit?: { readonly code?: number; readonly signal?: string; readonly message: string };
}
