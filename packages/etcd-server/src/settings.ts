/** Settings of a server, their defaults and their validation. */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseChoice, parseInteger, parseKnown } from '@synod/core/toolkit';
import { memoryLimit } from '@synod/node/internal';
import { defaultTransportLimits, type TransportLimits } from '@synod/transport-ws';

/** Settings of a server. They may differ between nodes and may change at a restart. */
export interface EtcdSettings {
  /** Maximum size of a write request in bytes, up to 128 MiB. Default 1.5 MiB. */
  readonly requestBytesMax: number;
  /** Maximum length of each list in a transaction, up to 4096. Default 128. */
  readonly transactionOperationsMax: number;
  /**
   * Size of the store, including its history, at which the alarm `NOSPACE` is raised. In bytes; default 2 GiB. For
   * `embed` and the program `synod`, the default is at most a quarter of the memory limit.
   */
  readonly quotaBytes: number;
  /** How much history automatic compaction keeps. Default: no automatic compaction. */
  readonly autoCompaction: AutoCompaction | undefined;
  /** Whether to remove the store's size limit on history, so that only compaction discards history. Default `true`. */
  readonly keepsHistory: boolean;
  /**
   * Election timeout in milliseconds. Default 1000. As in etcd, the minimum lease TTL is 1.5 times this value, and
   * requests time out after twice this value plus 5 seconds.
   */
  readonly electionTimeoutMs: number;
  /** Time between progress notifications of an idle watch, in milliseconds. Default 10 minutes. */
  readonly progressIntervalMs: number;
  /** Whether a diverged replica raises the alarm `CORRUPT`, which stops the whole cluster. Default `true`. */
  readonly corruptAlarm: boolean;
  /** Whether the alarm `NOSPACE` is raised while the process is about to run out of memory. Default `true`. */
  readonly memoryAlarm: boolean;
  /** Cost factor of password hashes, 4 to 31. Default 10. */
  readonly bcryptCost: number;
  /** Kind of authentication tokens. Default: `simple`, with a TTL of 300 seconds. */
  readonly tokens: TokenSettings;
  /** Whether the common name of a client certificate is used as the user name. Default `false`. */
  readonly commonNameAuth: boolean;
  /**
   * Whether the leader stores how much of its TTL each lease has used, so that a new leader does not grant the full TTL
   * again. Default `false`.
   */
  readonly checkpointsLeases: boolean;
  /** Whether a starting member compares its data with the other members' before it serves clients. Default `false`. */
  readonly checksAtStart: boolean;
  /** Maximum number of learners up to which `MemberAdd` adds another. Default 1. */
  readonly learnersMax: number;
  /** The version of etcd that the server reports, from `3.4.0` to `3.6.x`. Default: {@link etcdVersion}. */
  readonly version: string;
}

/** Keeps the latest `revisions` revisions, or the revisions of the latest `ms` milliseconds. */
export type AutoCompaction =
  | { readonly mode: 'revision'; readonly revisions: number }
  | { readonly mode: 'periodic'; readonly ms: number };

/**
 * A `simple` token expires `ttlSeconds` after its last use. A `jwt` token expires `ttlSeconds` after it was issued, and
 * is signed with a `method` such as `RS256`. Keys are in PEM format; for the `HS` methods, `privateKey` is the secret.
 */
export type TokenSettings =
  | { readonly type: 'simple'; readonly ttlSeconds: number }
  | {
      readonly type: 'jwt';
      readonly method: string;
      readonly privateKey?: string | Uint8Array | undefined;
      readonly publicKey?: string | Uint8Array | undefined;
      readonly ttlSeconds: number;
    };

/** Size limits under which every accepted request can be replicated. */
export interface SizeLimits {
  /** Maximum size of a request message, for {@link ClientProtocols}. */
  readonly messageBytesMax: number;
  /** Maximum size of a command, for the replica. */
  readonly commandBytesMax: number;
  /** Limits for the transport. */
  readonly transport: Partial<TransportLimits>;
}

/** The version of etcd whose API the server implements, and reports by default. Clients use it to select features. */
export const etcdVersion = '3.6.6';

const defaults: EtcdSettings = {
  requestBytesMax: 1.5 * 2 ** 20,
  transactionOperationsMax: 128,
  quotaBytes: 2 * 2 ** 30,
  autoCompaction: undefined,
  keepsHistory: true,
  electionTimeoutMs: 1000,
  progressIntervalMs: 600_000,
  corruptAlarm: true,
  memoryAlarm: true,
  bcryptCost: 10,
  tokens: { type: 'simple', ttlSeconds: 300 },
  commonNameAuth: false,
  checkpointsLeases: false,
  checksAtStart: false,
  learnersMax: 1,
  version: etcdVersion,
};

/** Applies the defaults. Throws an InvalidArgumentError for an unknown setting or a value out of range. */
export function resolveSettings(given: Partial<EtcdSettings> = {}): EtcdSettings {
  const settings = { ...defaults, ...parseKnown(given, 'settings', Object.keys(defaults)) };
  const { autoCompaction, tokens } = settings;
  parseInteger(settings.requestBytesMax, 'requestBytesMax', 1, 2 ** 27);
  parseInteger(settings.transactionOperationsMax, 'transactionOperationsMax', 1, 4096);
  parseInteger(settings.quotaBytes, 'quotaBytes', 1);
  parseInteger(settings.electionTimeoutMs, 'electionTimeoutMs', 1, 2 ** 29);
  parseInteger(settings.progressIntervalMs, 'progressIntervalMs', 1);
  parseInteger(settings.bcryptCost, 'bcryptCost', 4, 31);
  parseInteger(settings.learnersMax, 'learnersMax', 0);
  parseVersion(settings.version, 'version');
  for (const name of [
    'keepsHistory',
    'corruptAlarm',
    'memoryAlarm',
    'commonNameAuth',
    'checkpointsLeases',
    'checksAtStart',
  ] as const)
    parseChoice(settings[name], name, [true, false]);
  parseChoice(tokens?.type, 'tokens.type', ['simple', 'jwt']);
  parseInteger(tokens.ttlSeconds, 'tokens.ttlSeconds', 1);
  if (autoCompaction === undefined) return settings;
  parseChoice(autoCompaction?.mode, 'autoCompaction.mode', ['revision', 'periodic']);
  if (autoCompaction.mode === 'periodic') parseInteger(autoCompaction.ms, 'autoCompaction.ms', 1);
  else parseInteger(autoCompaction.revisions, 'autoCompaction.revisions', 1);
  return settings;
}

/**
 * Returns the quota for a store in the memory of this process. The log can grow to half the size of the store, and a
 * node that restores a snapshot holds the store twice.
 *
 * @param given - The configured quota. `Number.MAX_SAFE_INTEGER` stands for none.
 * @param warn - Called if a store of that size cannot fit.
 */
export function fitQuota(given: number | undefined, warn: (message: string) => void): number {
  const limit = memoryLimit();
  const fitting = Math.floor(limit / 4);
  if (given !== undefined && given > limit / 2 && given < Number.MAX_SAFE_INTEGER)
    warn(
      `the quota is ${given} bytes, but a store of that size does not fit into the memory limit of ${limit} bytes: lower the quota to ${fitting}, or raise the limit to four times the quota`,
    );
  return given ?? Math.min(defaults.quotaBytes, fitting);
}

/**
 * Checks a version that the server is to report.
 *
 * @param subject - Name of the value, for the error.
 * @throws InvalidArgumentError unless it is a version of etcd 3.4, 3.5 or 3.6.
 */
export function parseVersion(version: string, subject: string): string {
  if (/^3\.[4-6]\.\d+$/.test(version)) return version;
  throw new InvalidArgumentError(
    `${subject} is ${describeValue(version)}: it must be a version of etcd 3.4, 3.5 or 3.6, such as 3.5.24`,
  );
}

/** Returns whether a version of etcd 3 has at least a minor version. */
export function isAtLeast(version: string, minor: number): boolean {
  return Number(version.split('.')[1]) >= minor;
}

/**
 * Derives the limits of the other components from the server's request size limit.
 *
 * @param requestBytesMax - See {@link EtcdSettings.requestBytesMax}.
 */
export function sizeLimits(requestBytesMax = defaults.requestBytesMax): SizeLimits {
  // A gRPC message may exceed the maximum request size by this margin, as in etcd.
  const overheadBytes = 512 * 1024;
  const commandBytesMax = Math.max(requestBytesMax, defaults.requestBytesMax) + overheadBytes;
  const frameBytesMax = Math.max(commandBytesMax + overheadBytes, defaultTransportLimits.frameBytesMax);
  return {
    messageBytesMax: requestBytesMax + overheadBytes,
    commandBytesMax,
    transport: {
      frameBytesMax,
      protocolLaneBytesMax: 4 * frameBytesMax,
      snapshotLaneBytesMax: frameBytesMax,
      callBytesMax: 4 * frameBytesMax,
      callLaneBytesMax: 2 * frameBytesMax,
    },
  };
}
