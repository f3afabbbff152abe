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
  /** Number of times that the process was paused or blocked for more than half a second. */
  readonly stalls: number;
  readonly lastStall?: { readonly durationMs: number; readonly ageMs: number } | undefined;
  /** The last jump of the wall clock; positive is forwards. */
  readonly lastClockStep?: { readonly stepMs: number; readonly ageMs: number } | undefined;
  /** How long each current condition has lasted, in milliseconds. */
  readonly lastedMs: Readonly<Partial<Record<Condition, number>>>;
  /** Source ports of recent half-open connections (`SYN_RECV`) to this node's peer port. Linux only. */
  readonly halfOpenPorts: readonly number[];
}

/** A condition that a node can be in. The node measures how long the condition lasts. */
export type Condition =
  | 'noLeader'
  | 'diskFull'
  | 'diskFilling'
  | 'diskSlow'
  | 'diverged'
  | 'commitStuck'
  | 'overloaded';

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
  /** Number of requests in the last 5 to 10 seconds. */
  readonly requests: number;
  /** The three addresses that sent the most requests. */
  readonly clients: readonly { readonly address: string; readonly requests: number }[];
  /**
   * Refusals by code, with the age of the latest refusal. A code is dropped when it has not occurred for five minutes.
   */
  readonly refusals: readonly { readonly code: string; readonly count: number; readonly ageMs: number }[];
}

/** Response to `GET /v1/explain` of a node or gateway. */
export interface ExplainDocument {
  /** Time in milliseconds since 1970, by the clock of the responding process. */
  readonly timeMs: number;
  /** `unavailable`: writes cannot commit. `degraded`: there are findings, but writes commit. */
  readonly verdict: 'healthy' | 'degraded' | 'unavailable';
  /** Text that says whether writes commit and names the cause of the first finding. */
  readonly summary: string;
  /** Causes first, then their consequences. Empty for a healthy cluster. */
  readonly findings: readonly Finding[];
  /** Sentences that answer each question. */
  readonly answers: Readonly<Record<Question, readonly string[]>>;
  readonly nodes: readonly NodeSummary[];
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
