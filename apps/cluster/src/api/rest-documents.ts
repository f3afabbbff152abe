/**
 * Types of the JSON documents in the REST interface: the gateway's view of the
 * cluster. Absent values are omitted, never `null`. The documents that every node has come from `@synod/telemetry`.
 */
import type { NodeId } from '@synod/core';
import type { CertificateDocument, NodeStatusDocument, ProcessDocument } from '@synod/telemetry';

/** The part of the response to `GET /v1/jobs` that is shown to people. The fields of a row are its columns. */
export interface JobsDocument {
  readonly tables: readonly {
    readonly title: string;
    readonly rows: readonly Readonly<Record<string, string>>[];
  }[];
  readonly more: boolean;
}

/** State of one node as seen by the gateway. */
export interface NodeViewDocument {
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
  /** Number of requests for which the gateway has chosen it. Requests with `?node=` do not count. */
  readonly picks: number;
  /** Number of requests to it that are in flight. */
  readonly inFlight: number;
  /** State of the node in the gateway's balancer, and its share of the reads. Absent while it is not a member. */
  readonly balance?:
    | {
        readonly state: 'fit' | 'starting' | 'trial' | 'ejected' | 'unhealthy';
        readonly share: number;
        /** A sentence that explains the node's share of the reads. */
        readonly reason: string | undefined;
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
  /** The workers of `synod demo`. */
  readonly workers?: WorkersDocument | undefined;
  /** The gateway itself. */
  readonly gateway: {
    readonly version: string;
    readonly pid: number;
    readonly uptimeMs: number;
    /** Strategy by which reads are balanced; `POST /v1/balancer` changes it. */
    readonly strategy: string;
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

/** The workers of `synod demo`, as a client of the store sees them. */
export interface WorkersDocument {
  /**
   * The names that the workers use for their registered service, their leader election, their cron schedule and their
   * share. A share is a set of work items (parts) that is divided among the workers.
   */
  readonly service: string;
  readonly election: string;
  readonly schedule: string;
  readonly share: string;
  readonly workers: readonly WorkerDocument[];
  /** The worker that leads, with its fencing token. Absent if it is down, or its lease has expired. */
  readonly leader?: { readonly id: string; readonly token: number } | undefined;
  /** How often the schedule has run. */
  readonly runs: number;
  readonly balancing: BalancingDocument;
  /** Number of recent requests through the balancer. */
  readonly requests: number;
  /** Number of requests since the start that no worker has answered. */
  readonly failures: number;
}

/** How requests are distributed over the workers. `POST /v1/workers` changes it. */
export interface BalancingDocument {
  readonly strategy: WorkerStrategy;
  /** Weight of each worker by its id, 0 to 100. A worker with weight 0 gets no requests. */
  readonly weights: Readonly<Record<string, number>>;
}

/** A strategy of `@synod/balancer`. Its default is `adaptive`. */
export type WorkerStrategy = 'adaptive' | 'round-robin' | 'smooth-weighted-round-robin' | 'least-request';

/** One worker of `synod demo`. */
export interface WorkerDocument {
  readonly id: string;
  readonly process: ProcessDocument;
  /** The address of its latest process, if that is in the service registry. The address of a killed process stays until its lease expires. */
  readonly addresses: readonly string[];
  /** Number of parts (work items) that the worker holds; 0 if it is down or its lease has expired. */
  readonly parts: number;
  /** Number of the recent requests that it has answered. */
  readonly requests: number;
  /** Mean latency of these requests; absent if there are none. */
  readonly latencyMs?: number | undefined;
  /** A sentence that explains the worker's share of the requests; absent while the balancer has no address for it. */
  readonly reason?: string | undefined;
  readonly results: ResultsDocument;
}

/** One worker's delivery statistics since the demo started. A worker sends the results of its requests over UDP. */
export interface ResultsDocument {
  readonly delivered: number;
  /** Delivered results that were not the next in order. Anything but 0 is a bug. */
  readonly misdelivered: number;
  /** Results that the running worker has not delivered yet. */
  readonly waiting: number;
  /** Results that were still waiting when their process ended or their stream failed. */
  readonly lost: number;
  /** Packets that injected faults have dropped, including acknowledgements. */
  readonly dropped: number;
  /** Packets in which injected faults have flipped a bit. */
  readonly corrupted: number;
  /** Packets that the receiver has refused as damaged. */
  readonly caught: number;
  readonly sentAgain: number;
  /** Results that arrived again, and were discarded. */
  readonly duplicates: number;
  /** The worker's latest packets, oldest first. */
  readonly recent: readonly PacketOutcome[];
}

/** What happened to a packet of a worker. */
export type PacketOutcome = 'accepted' | 'dropped' | 'caught' | 'duplicate';

/** Body of `POST /v1/faults`. */
export interface Fault {
  readonly type: FaultType;
  /**
   * The target of the fault: a node or worker, the two ends of a link (sender first), or one side of a partition. Empty
   * for `drop-results` and `corrupt-results`.
   */
  readonly nodes: readonly NodeId[];
  /** Size of the fault: a percentage of the packets, or milliseconds. Absent if the fault type has no amount. */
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
  | 'clock'
  | 'slow-worker'
  | 'drop-results'
  | 'corrupt-results';
