/**
 * Types of the JSON documents in the REST interface: status of nodes and cluster, and results of reads and writes.
 * Absent values are omitted, never `null`.
 */
import type { EngineKind, EngineStatus, NodeId } from '@synod/core';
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

/** A key with its value and revisions. `key` and `value` are present only when the bytes are well-formed UTF-8. */
export interface KeyValueDocument {
  /** The key as text. */
  readonly key?: string;
  /** The key's bytes in base64. */
  readonly keyBase64: string;
  /** The value as text. */
  readonly value?: string;
  /** The value's bytes in base64. */
  readonly valueBase64: string;
  /** Revision at which the key was created. */
  readonly createRevision: number;
  /** Revision of its last change. */
  readonly modRevision: number;
  /** Number of changes since the key was created, from 1. */
  readonly version: number;
  /** Id of the key's lease in hexadecimal, if it has one. */
  readonly lease?: string;
}

/** A key without its value and revisions. */
export type KeyName = Pick<KeyValueDocument, 'key' | 'keyBase64'>;

/** A put or a deletion of a key, at the revision `modRevision`. */
export type ChangeDocument =
  | ({ readonly type: 'put' } & KeyValueDocument)
  | ({ readonly type: 'delete'; readonly modRevision: number } & KeyName);

/** Response to `GET /v1/history?key=`. */
export interface HistoryDocument {
  /** The changes of the key, newest first. */
  readonly changes: readonly ChangeDocument[];
  /** Whether the limit excluded older changes. */
  readonly more: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
  /** Revision before which the history was discarded; 0 if the history is complete. */
  readonly compactRevision: number;
}

/** Response to `GET /v1/changes?since=`. */
export interface ChangesDocument {
  /** The changes, oldest first. */
  readonly changes: readonly ChangeDocument[];
  /** Value of `since` for the next request. */
  readonly next: number;
  /** Whether a single revision exceeded the limit, so that its remaining changes were left out. */
  readonly truncated: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** Response to `GET /v1/leases`. Lease ids are hexadecimal. */
export interface LeasesDocument {
  /** The oldest leases, with their granted time to live and up to 10 keys. */
  readonly leases: readonly {
    readonly id: string;
    readonly ttlSeconds: number;
    readonly keys: readonly KeyName[];
    readonly moreKeys: boolean;
  }[];
  /** Whether the limit excluded some leases. */
  readonly more: boolean;
  /**
   * The locks and elections that the listed keys belong to. Each has its name, the lease and revision of its holder,
   * and the number of other contenders.
   */
  readonly locks: readonly (KeyName & {
    readonly lease: string;
    readonly createRevision: number;
    readonly waiting: number;
  })[];
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** Response to `GET /v1/kv/{key}`. */
export interface ReadDocument extends KeyValueDocument {
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/** Response to `PUT /v1/kv/{key}`. */
export interface PutDocument {
  /** Revision of this write. */
  readonly revision: number;
  /** The previous value. */
  readonly previous?: KeyValueDocument;
}

/** Response to `DELETE /v1/kv/{key}`. */
export interface DeleteDocument {
  /** Revision of the store after the deletion. */
  readonly revision: number;
  /** Number of keys deleted: 0 or 1. */
  readonly deleted: number;
}

/** Response to `POST /v1/kv/{key}/compare-and-set`. */
export interface CompareAndSetDocument {
  /** Whether the condition was true and the value was set. */
  readonly succeeded: boolean;
  /** Revision of the store after the operation. */
  readonly revision: number;
  /** The current value, when the condition was false and the key exists. */
  readonly current?: KeyValueDocument;
}

/** Response to `GET /v1/kv?prefix=`. */
export interface RangeDocument {
  /** The keys in byte order. */
  readonly keys: readonly (KeyValueDocument | Omit<KeyValueDocument, 'value' | 'valueBase64'>)[];
  /** Number of keys with this prefix, ignoring the limit. */
  readonly count: number;
  /** Whether the limit excluded some keys. */
  readonly more: boolean;
  /** Revision of the store when it was read. */
  readonly revision: number;
}

/**
 * State of a node.
 *
 * - `starting`: opening its storage, or waiting until its peers admit it.
 * - `running`: takes part in the cluster.
 * - `stopping`: shutting down. It transfers its leadership and still responds, but clients should use another node.
 * - `failed`: stopped taking part; the process is exiting.
 */
export type NodeState = 'starting' | 'running' | 'stopping' | 'failed';

/** A problem that limits the service of a node or gateway, or soon will. */
export interface ProblemDocument {
  /** Stable code for programs, such as `STORAGE_FULL`. */
  readonly code: string;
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
  /** Hexadecimal id of a member of `synod etcd`. All other fields, except for `founders`, use its name. */
  readonly memberId?: NodeId | undefined;
  /** The members, with the URLs of their REST interfaces where known. */
  readonly members?: readonly { readonly id: NodeId; readonly clientUrl?: string | undefined }[] | undefined;
  /** Whether etcd's authentication is enabled, so that most routes need the token of a user. */
  readonly needsLogin?: boolean | undefined;
  /** Name of the cluster. */
  readonly cluster: string;
  /** Founding members, which distinguish clusters of the same name; absent until the node knows them. */
  readonly founders?: readonly NodeId[];
  /** Version of the program. */
  readonly version: string;
  /** Process id. */
  readonly pid: number;
  /** Time since the process started, in milliseconds. */
  readonly uptimeMs: number;
  /** State of the node. */
  readonly state: NodeState;
  /** Why the node is not `running`, has no leader, or conflicts with a peer. */
  readonly reason?: string;
  /** Current problems; absent when there are none. */
  readonly problems?: readonly ProblemDocument[];
  /** Certificates in use; empty without TLS. */
  readonly certificates: readonly CertificateDocument[];
  /** Addresses that the node listens on. */
  readonly addresses: { readonly peer: string; readonly client: string };
  /** The consensus engine; absent until the storage is open. */
  readonly engine?: EngineStatus;
  /** Counters of the runtime. */
  readonly replica?: Readonly<Record<string, unknown>>;
  /** Counters of the durable log, and whether its disk is full. */
  readonly storage?: Readonly<Record<string, unknown>>;
  /** Counters of the transport, and the peers that are connected. */
  readonly transport?: Readonly<Record<string, unknown>>;
  /** The client port: open connections, and refused connections and requests by reason. */
  readonly clients: { readonly connections: number; readonly refusals: Readonly<Record<string, number>> };
  /** Recent measurements of links, disk, clock and clients; absent in older releases. */
  readonly signals?: SignalsDocument | undefined;
  /** The key-value store. */
  readonly keyValue?: {
    /** Revision of the last change. */
    readonly revision: number;
    /** Number of keys. */
    readonly keys: number;
    /** Bytes of keys and values. */
    readonly bytes: number;
    /** Open sessions. */
    readonly sessions: number;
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
  /** The node has requested a snapshot from the leader. */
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

/** The operating system process of a node. Known only to a gateway that runs the nodes itself (`synod up`). */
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

/** State of one node as seen by the gateway. */
export interface NodeViewDocument {
  /** The node. */
  readonly id: NodeId;
  /** URL of its REST interface. */
  readonly url: string;
  /** Whether its last status poll was answered. */
  readonly reachable: boolean;
  /** Whether requests are sent to it. */
  readonly healthy: boolean;
  /** Why it is not reachable or not healthy. */
  readonly reason?: string | undefined;
  /** Time of its last response in milliseconds since 1970. */
  readonly lastAnswerMs?: number;
  /** Number of requests that the gateway has sent to it. */
  readonly picks: number;
  /** Number of these requests that are in flight. */
  readonly inFlight: number;
  /** State of the node in the gateway's balancer, and its share of the reads. Absent while it is not a member. */
  readonly balance?:
    | {
        readonly state: 'fit' | 'starting' | 'trial' | 'ejected' | 'unhealthy';
        readonly share: number;
      }
    | undefined;
  /** Its process, if the gateway runs it. */
  readonly process?: ProcessDocument | undefined;
  /** Last status that the node returned. Outdated when the node is not reachable. */
  readonly status?: NodeStatusDocument | undefined;
}

/**
 * One sample, covering one second, in the response to `GET /v1/cluster/samples`. Reads, failures and latencies cover
 * only requests through this gateway.
 */
export interface SampleDocument {
  /** End of the sampled interval, in milliseconds since 1970. Jumps of the wall clock do not affect it. */
  readonly timeMs: number;
  readonly commitsPerSecond: number;
  readonly readsPerSecond: number;
  readonly failuresPerSecond: number;
  /** Requests and connections that the gateway itself refused. */
  readonly refusalsPerSecond: number;
  /** Median latency of reads; absent if there were no reads. */
  readonly readMs?: number | undefined;
  /** Median latency of writes; absent if there were no writes. */
  readonly writeMs?: number | undefined;
  readonly writeP99Ms?: number | undefined;
  readonly nodes: readonly {
    readonly id: NodeId;
    /** Number of reads that the node answered. */
    readonly reads: number;
    /** Requests and connections that the node refused, including those of its direct clients. */
    readonly refusalsPerSecond: number;
    /** Median time that the node's disk recently took to make a write durable. */
    readonly syncMs?: number | undefined;
    /** Number of committed entries that the node lacks; absent without a leader. */
    readonly lagEntries?: number | undefined;
  }[];
}

/** Response to `GET /v1/cluster` of the gateway. */
export interface ClusterDocument {
  /** Name of the cluster; absent until a node has reported it. */
  readonly cluster?: string | undefined;
  /** The leader of the highest known term; absent when none is known. */
  readonly leader?: NodeId | undefined;
  /** The highest known term. */
  readonly term: number;
  /**
   * The members whose addresses are known. Until a leader has reported the members, this lists the configured nodes.
   */
  readonly nodes: readonly NodeViewDocument[];
  /** The gateway itself. */
  readonly gateway: {
    readonly version: string;
    readonly pid: number;
    readonly uptimeMs: number;
    /** Strategy by which reads are balanced; `POST /v1/balancer` changes it. */
    readonly strategy: string;
    /** Available strategies. */
    readonly strategies: readonly string[];
    /** Certificates in use, on the gateway's port and for connections to nodes; empty without TLS. */
    readonly certificates: readonly CertificateDocument[];
    /** Whether `/v1/faults` is enabled. */
    readonly faultsEnabled: boolean;
    /** The injected faults that have not been healed. */
    readonly faults?: readonly ActiveFault[] | undefined;
    /** Refused connections and requests of clients by reason. */
    readonly refusals: Readonly<Record<string, number>>;
    /** Requests from clients, retries, and requests that ended with an error of the gateway itself. */
    readonly requests: {
      readonly reads: number;
      readonly writes: number;
      readonly retries: number;
      readonly failed: number;
    };
  };
}

/** Body of `POST /v1/faults`. */
export interface Fault {
  readonly type: FaultType;
  /** The node, the two ends of a link (sender first), or one side of a partition. */
  readonly nodes: readonly NodeId[];
  /** Size of the fault: a percentage for `loss`, otherwise milliseconds. Absent if the fault type has no amount. */
  readonly amount?: number | undefined;
}

/** A fault that lasts until it is healed. */
export interface ActiveFault extends Fault {
  /** Id for `DELETE /v1/faults/{id}`, such as `delay-n1-n2`. A new fault replaces one with the same id. */
  readonly id: string;
  /** Text for people. */
  readonly description: string;
}

/** Kind of a fault. */
export type FaultType =
  | 'pause'
  | 'partition'
  | 'cut'
  | 'cut-one-way'
  | 'delay'
  | 'loss'
  | 'slow-disk'
  | 'full-disk'
  | 'clock';
