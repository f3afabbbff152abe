/**
 * Types of the JSON documents for troubleshooting: the signals that a node measures, and the findings that follow from
 * them. Signals contain ages, measured on a monotonic clock, instead of timestamps, because the wall clock may be
 * wrong.
 */
import type { NodeId } from '@synod/core';

/** Recent measurements of a node: `signals` in its status. */
export interface SignalsDocument {
  readonly peers: readonly PeerSignals[];
  readonly disk: DiskSignals;
  readonly traffic: TrafficSignals;
  /** Absent in the first seconds. */
  readonly process?: ProcessSignals | undefined;
  /** The configured heartbeat interval and election timeout. */
  readonly timing: { readonly heartbeatMs: number; readonly electionMs: number };
  /**
   * What happened in the last five minutes. The kinds are `leaderChanged`, `campaigned`, `steppedDown`, `disconnected`,
   * `restarted`, `refusedNode`, `otherEpoch`, `stalled`, `slowSync`, and the codes of the node's findings that have ended.
   */
  readonly history: readonly Occurrence[];
  /** Number of times that the process was paused or blocked for more than half a second. */
  readonly stalls: number;
  /** What accounts for the stall that `history` describes. */
  readonly lastStall?: Delay | undefined;
  /** The last jump of the wall clock; positive is forwards. */
  readonly lastClockStep?: { readonly stepMs: number; readonly ageMs: number } | undefined;
  /** How long each current condition has lasted: `noLeader`, `commitStuck`, and the node's own findings by code. */
  readonly lastedMs: Readonly<Partial<Record<string, number>>>;
  /** Source ports of recent half-open connections (`SYN_RECV`) to this node's peer port. Linux only. */
  readonly halfOpenPorts: readonly number[];
}

/** Something that has happened at least once in the last five minutes. */
export interface Occurrence {
  readonly kind: string;
  /** The peer that it concerns. */
  readonly peer?: NodeId | undefined;
  /** How often it has happened, without a pause of five minutes. */
  readonly count: number;
  /** Time since the last and since the first of these occurrences. */
  readonly ageMs: number;
  readonly firstAgeMs: number;
  /** Whether it keeps happening, so that another occurrence is to be expected. */
  readonly recurs: boolean;
  /** The particulars of a recent occurrence, such as the message of an error. */
  readonly detail: string;
}

/**
 * Why a timer was late. The process was `busy`, was `starved` of CPU time by others, was `throttled` by its CPU limit,
 * waited for memory pages (`paging`), or was `stopped`: it neither ran nor waited for a CPU.
 */
export type Delay = 'busy' | 'starved' | 'throttled' | 'paging' | 'stopped';

/** The process in the last ten seconds. Shares are from 0 to 1. */
export interface ProcessSignals {
  /** Mean delay of a timer, and what accounts for most of it. */
  readonly lateMs: number;
  readonly delay: Delay;
  /** CPU time of all threads, as a share of one core. It can exceed 1. */
  readonly cpu: number;
  /** Shares of the time in which the node's thread ran, and in which it waited for a CPU. */
  readonly running: number;
  readonly waiting: number;
  /** Share of the scheduler's periods in which the control group used up its CPU limit. */
  readonly throttled: number;
  /** Number of memory pages that had to be read from a disk. */
  readonly pageFaults: number;
  /** Share of the TCP segments of its machine or container that were sent again. */
  readonly retransmitted: number;
  /** Whether opening a file fails for lack of file descriptors. */
  readonly lacksDescriptors: boolean;
}

/** The link to one peer. Each node pings each peer once a second. */
export interface PeerSignals {
  readonly peer: NodeId;
  /** The URL of the peer's transport; empty in memory. */
  readonly address: string;
  readonly connected: boolean;
  /** Time since the peer last answered a ping or connected. */
  readonly silentMs: number;
  /** Time since the last ping from the peer arrived. */
  readonly pingAgeMs?: number | undefined;
  /** Median round trip of the last ten pings. */
  readonly roundTripMs?: number | undefined;
  /** Lowest such median since the start. */
  readonly bestRoundTripMs?: number | undefined;
  /** Share of the last ten pings that took more than 150 ms, from 0 to 1. */
  readonly slowPings: number;
  /** Whether bytes from the peer arrived in the last two seconds, and their rate. Absent in memory. */
  readonly isReceiving?: boolean | undefined;
  readonly receivedBytesPerSecond?: number | undefined;
  /** Bytes for the peer that the operating system has not accepted yet. */
  readonly queuedBytes?: number | undefined;
  /** Whether a recent test connection carried a small request, but not a large one. */
  readonly dropsLargePackets?: boolean | undefined;
  /** The problem that the peer reported with its last ping, such as the error with which it failed. */
  readonly lastReport?: string | undefined;
  /** Share of the last ten pings without an answer within a second, from 0 to 1. */
  readonly loss: number;
  /** How far the peer's wall clock is ahead of this node's. The possible measurement error is subtracted. */
  readonly clockOffsetMs?: number | undefined;
  /** Why the last connection or attempt ended; absent while connected. */
  readonly failure?: string | undefined;
  /** The last refused handshake since the peer was last connected. */
  readonly refusal?:
    | { readonly by: 'us' | 'peer'; readonly code: string; readonly reason: string; readonly ageMs: number }
    | undefined;
  /** The last test of the peer's port; present only while the peer is silent. */
  readonly probe?: PortProbe | undefined;
}

/** Result of a test connection to a port. */
export interface PortProbe {
  /**
   * `closed`: no process listens. `unreachable`: no TCP connection. `silent`: the operating system accepts the
   * connection, but the process does not respond. `responds`: the process runs.
   */
  readonly result: 'closed' | 'unreachable' | 'silent' | 'responds';
  /** Code of the system's error, such as `ENOTFOUND`. */
  readonly error?: string | undefined;
  /** Source ports of the latest connection attempts, if these attempts timed out. */
  readonly sourcePorts?: readonly number[] | undefined;
  /** Expiry time of the certificate on that port, in milliseconds since 1970. */
  readonly certificateExpiresAtMs?: number | undefined;
}

/** The disk of the data directory. */
export interface DiskSignals {
  /** Median sync time of up to 15 writes in the last 30 s; absent if there were fewer than three. */
  readonly syncMs?: number | undefined;
  /** Time for which writes have been in flight without any of them becoming durable. */
  readonly blockedMs: number;
  readonly freeBytes?: number | undefined;
  readonly totalBytes?: number | undefined;
}

/** Requests on a client port. */
export interface TrafficSignals {
  /** Length of the period that `requests`, `clients` and `loads` cover: the last 5 to 10 seconds. */
  readonly periodMs: number;
  /** Number of requests that arrived. */
  readonly requests: number;
  /** The three addresses that sent the most requests. */
  readonly clients: readonly { readonly address: string; readonly requests: number }[];
  readonly loads: readonly Load[];
  /** Refused and failed requests of the last five minutes. The kind is the error's code. */
  readonly refusals: readonly Occurrence[];
}

/** The responses of one kind, such as `Range`. Each message of a stream counts as one. */
export interface Load {
  readonly kind: string;
  readonly count: number;
  /** Number of those that took more than 250 ms. */
  readonly slow: number;
  readonly totalMs: number;
  readonly longestMs: number;
  /** Sizes of request and response together: the sum, and the largest. */
  readonly bytes: number;
  readonly largestBytes: number;
  /** Address of the client that causes most of this load, if one does. */
  readonly client?: string | undefined;
}

/** Response to `GET /v1/explain` of a node or gateway. */
export interface ExplainDocument {
  /** Time in milliseconds since 1970, by the clock of the responding process. */
  readonly timeMs: number;
  /**
   * `unavailable`: writes cannot commit. `degraded`: there are findings, but writes commit. `recovered`: there is no
   * finding, but requests failed in the last two minutes. `healthy`: none of these.
   */
  readonly verdict: 'healthy' | 'recovered' | 'degraded' | 'unavailable';
  /** Text that says whether writes commit, names the cause of the first finding, and says how clients are affected. */
  readonly summary: string;
  /** Causes first, then their consequences. Empty for a healthy cluster. */
  readonly findings: readonly Finding[];
  /** Elections, restarts, lost connections, stalls, refusals and past findings of the last five minutes, oldest first. */
  readonly history: readonly PastEvent[];
  /** Sentences that answer each question. */
  readonly answers: Readonly<Record<Question, readonly string[]>>;
  readonly nodes: readonly NodeSummary[];
}

/** Something that a node has observed once or several times. */
export interface PastEvent {
  /** When it first happened, in milliseconds since 1970, on the same clock as `timeMs`. */
  readonly sinceMs: number;
  readonly node: NodeId;
  readonly fact: string;
}

/** The main figures of a node. A figure is absent if it is unknown. */
export interface NodeSummary {
  readonly id: NodeId;
  /** Its role, or its state while it is not running; absent when it did not answer. */
  readonly role?: string | undefined;
  readonly uptimeMs?: number | undefined;
  readonly commitIndex?: number | undefined;
  /** Committed entries that it has not stored or applied. */
  readonly lag?: number | undefined;
  readonly syncMs?: number | undefined;
  readonly freeBytes?: number | undefined;
  /** Number of peers that answer its pings, and the round trip to the slowest of them. */
  readonly links?: number | undefined;
  readonly roundTripMs?: number | undefined;
}

/** Why is there no leader, why do writes wait, why is a node behind, why were requests refused? */
export type Question = 'leader' | 'writes' | 'behind' | 'refused';

/** One thing that is wrong. */
export interface Finding {
  /** Stable code for programs, such as `DISK_FULL`. The troubleshooting guide lists all codes. */
  readonly code: string;
  readonly severity: 'critical' | 'warning';
  /**
   * The nodes that the finding is about. They may differ from the nodes that reported the problem. For a link: sender,
   * then receiver.
   */
  readonly nodes: readonly NodeId[];
  /** When the problem began, in milliseconds since 1970, on the same clock as `timeMs`. Absent when unknown. */
  readonly sinceMs?: number | undefined;
  /** What is wrong, in one sentence. */
  readonly cause: string;
  /** The consequence of the problem, in one sentence. */
  readonly effect: string;
  /** The measurements that support the finding, each with the node that measured it. */
  readonly evidence: readonly { readonly node: NodeId; readonly fact: string }[];
  /** What to do or run next. */
  readonly next: string;
}
