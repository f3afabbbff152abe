/** What the demo and its workers agree on. */
import type { ConnectOptions } from '@synod/etcd-client';

/** The service in the registry, the election, the schedule and the share. */
export const demoNames = {
  service: 'api',
  election: 'coordinator',
  schedule: 'report',
  share: 'mailboxes',
} as const;

/** Time that a worker takes for a request. It only waits, so requests overlap at no cost. */
export const workMs = 100;

/** Sent to a worker over the IPC channel whenever the injected faults change. */
export interface WorkerFaults {
  /** Added to the time of each request. */
  readonly delayMs: number;
}

/** What a worker holds. It gives up all of it when it cannot renew its lease. */
export interface WorkerHoldings {
  /** Its fencing token, while it leads. */
  readonly token: number | undefined;
  /** Number of the share's parts. */
  readonly parts: number;
}

/** Passed to a worker as JSON in the environment variable `SYNOD_WORKER`, because arguments are visible to other users. */
export interface WorkerSettings {
  readonly id: string;
  /** Client URLs of the nodes. */
  readonly endpoints: readonly string[];
  readonly access: Pick<ConnectOptions, 'tls' | 'token'>;
  /** UDP port on 127.0.0.1 that receives this worker's results. */
  readonly resultPort: number;
}

/** The response of a worker that has accepted a request. The result follows over UDP. */
export interface WorkerReceipt {
  readonly id: string;
  readonly sender: SenderReport;
}

/** What a worker reports about its current stream of results. */
export interface SenderReport {
  /** Identifies the stream. */
  readonly epoch: number;
  /** When the stream was opened, on a monotonic clock that all processes share. */
  readonly openedAt: number;
  readonly results: number;
  readonly retransmitted: number;
}
