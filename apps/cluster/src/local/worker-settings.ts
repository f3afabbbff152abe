/** What the demo and its workers agree on. */
import type { ConnectOptions } from '@synod/etcd-client';

/** The service in the registry, the election, the schedule and the share. */
export const demoNames = {
  service: 'api',
  election: 'coordinator',
  schedule: 'report',
  share: 'mailboxes',
} as const;

/** Passed to a worker as JSON in the environment variable `SYNOD_WORKER`, because arguments are visible to other users. */
export interface WorkerSettings {
  readonly id: string;
  /** Client URLs of the nodes. */
  readonly endpoints: readonly string[];
  readonly access: Pick<ConnectOptions, 'tls' | 'token'>;
}
