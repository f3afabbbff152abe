/** Translates etcd's flags for timing, limits, compaction and tokens. */
import { InvalidArgumentError, timerDelayMsMax } from '@synod/core';
import type { EtcdSettings } from '@synod/etcd-server';
import { widestKvLimits } from '@synod/kv';
import { type NodeTiming, timingDefaults } from '../node/node-options.js';
import { readSecurityFile } from '../security/security-files.js';
import { type EtcdFlags, parseDurationMs } from './etcd-flags.js';

/** Largest value of `--max-request-bytes`. The size limit for a log record is twice this value. */
const requestBytesLimit = 32 * 1024 * 1024;
/** Default election timeout in milliseconds. It can be shorter than etcd's because elections use pre-vote. */
const electionMsDefault = 400;
/** etcd's default election timeout, from which etcd derives request timeouts and the shortest lease. */
const etcdElectionMs = 1_000;
const hourMs = 3_600_000;

/**
 * Returns the timing of the engine.
 *
 * @throws InvalidArgumentError naming the first invalid flag.
 */
export function readTiming(flags: EtcdFlags): NodeTiming {
  const heartbeatMs = flags.integer('heartbeat-interval', 1, 10_000);
  const electionMs = flags.has('election-timeout')
    ? flags.integer('election-timeout', 3 * heartbeatMs, 50_000)
    : Math.max(electionMsDefault, 4 * heartbeatMs);
  const tickMs = Math.max(5, Math.min(timingDefaults.tickMs, heartbeatMs));
  return {
    tickMs,
    heartbeatTicks: Math.max(1, Math.floor(heartbeatMs / tickMs)),
    electionTicks: Math.max(3, Math.ceil(electionMs / tickMs)),
  };
}

/**
 * Returns the settings of the etcd API.
 *
 * @throws InvalidArgumentError naming the first invalid flag.
 */
export function readSettings(flags: EtcdFlags): Partial<EtcdSettings> {
  const quotaBytes = flags.integer('quota-backend-bytes', Number.MIN_SAFE_INTEGER);
  const progressIntervalMs = Math.min(
    flags.durationMs('experimental-watch-progress-notify-interval'),
    timerDelayMsMax,
  );
  return {
    requestBytesMax: flags.integer('max-request-bytes', 64, requestBytesLimit),
    transactionOperationsMax: flags.integer('max-txn-ops', 1, widestKvLimits.operationsMax),
    electionTimeoutMs: flags.has('election-timeout') ? flags.integer('election-timeout', 1) : etcdElectionMs,
    bcryptCost: flags.integer('bcrypt-cost', 4, 31),
    commonNameAuth: flags.has('client-cert-auth'),
    tokens: readTokens(flags),
    ...readCompaction(flags),
    ...(quotaBytes === 0 ? {} : { quotaBytes: quotaBytes < 0 ? Number.MAX_SAFE_INTEGER : quotaBytes }),
    ...(progressIntervalMs === 0 ? {} : { progressIntervalMs }),
  };
}

function readTokens(flags: EtcdFlags): EtcdSettings['tokens'] {
  const [type, ...items] = flags.list('auth-token');
  if (type === 'simple') return { type, ttlSeconds: flags.integer('auth-token-ttl', 1) };
  const options = new Map(
    items
      .map((item) => /^(pub-key|priv-key|sign-method|ttl)=(.+)$/.exec(item))
      .map((match) => [match?.[1], match?.[2]]),
  );
  const [method, privateKey, publicKey] = ['sign-method', 'priv-key', 'pub-key'].map((name) =>
    options.get(name),
  );
  if (type !== 'jwt' || method === undefined || options.has(undefined))
    throw new InvalidArgumentError(
      `--auth-token is "${flags.text('auth-token')}": it must be simple, or jwt,sign-method=METHOD with priv-key=FILE, pub-key=FILE and ttl=DURATION`,
    );
  return {
    type,
    method,
    ttlSeconds: Math.ceil(parseDurationMs(options.get('ttl') ?? '5m', 'ttl in --auth-token') / 1_000),
    ...(privateKey === undefined
      ? {}
      : { privateKey: readSecurityFile(privateKey, 'priv-key in --auth-token') }),
    ...(publicKey === undefined ? {} : { publicKey: readSecurityFile(publicKey, 'pub-key in --auth-token') }),
  };
}

function readCompaction(flags: EtcdFlags): Partial<EtcdSettings> {
  const retention = 'auto-compaction-retention';
  const mode = flags.choice('auto-compaction-mode', ['periodic', 'revision']);
  if (mode === 'revision') {
    const revisions = flags.integer(retention, 0);
    return revisions === 0 ? {} : { autoCompaction: { mode, revisions } };
  }
  const ms = /^\d+$/.test(flags.text(retention))
    ? flags.integer(retention, 0) * hourMs
    : flags.durationMs(retention);
  return ms === 0 ? {} : { autoCompaction: { mode, ms } };
}
