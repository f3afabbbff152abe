/**
 * A client for etcd with typed keys, watches, cron jobs, locks, leader election and service discovery.
 *
 * @example
 * ```ts
 * import { connect } from '@synod/etcd-client';
 *
 * const client = connect(['http://10.0.0.1:2379', 'http://10.0.0.2:2379', 'http://10.0.0.3:2379']);
 * await client.lead('scheduler', ({ signal, token }) => runJobs(signal, token));
 * ```
 *
 * @packageDocumentation
 */
export { InvalidArgumentError } from '@synod/core';
export type { Schema, SchemaResult } from '@synod/core/toolkit';
export type { CallOptions, StreamOptions } from './cancellation.js';
export { type Client, connect } from './client.js';
export type { ClientOptions, ConnectOptions, TlsOptions } from './connection/settings.js';
export type { CloseOptions } from './connection/shutdown.js';
export { EtcdError, type EtcdErrorCode } from './errors.js';
export type { JobOptions, Ownership } from './jobs/job.js';
export type * from './jobs/schedule-types.js';
export type { Share } from './jobs/share.js';
export type { KeysOptions } from './keys/formats.js';
export type * from './keys/json-types.js';
export type {
  Change,
  Changes,
  ClearOptions,
  Entry,
  Keys,
  ListOptions,
  PutOptions,
  WatchOptions,
  WriteOptions,
} from './keys/keys.js';
export type { Mirror, MirrorOptions } from './keys/mirror.js';
export type * from './keys/schema-types.js';
export type { Condition, Transaction, TransactionResult, Write } from './keys/transaction.js';
export type { Leader, LeadOptions } from './recipes/election.js';
export type { Lock, LockOptions } from './recipes/lock.js';
export type { DiscoveredInstance, Instance, RegisterOptions, Registration } from './recipes/registry.js';
export type { Session, SessionOptions } from './recipes/session.js';
