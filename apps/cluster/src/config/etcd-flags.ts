/**
 * Handles the flags of etcd 3.4 to 3.6 that are not simply another name for a Synod setting. Some are translated into
 * settings, and others are not implemented. Flags are listed here without their prefix `experimental-`.
 */
import { InvalidArgumentError } from '@synod/core';
import { parseChoice } from '@synod/core/toolkit';
import type { SettingName } from '@synod/node/internal';
import { type FlagValue, itemsOf, offerValue, parseBoolean, parseDurationMs } from './flag-values.js';

/** Flags that are translated into settings or only checked, with their descriptions. */
export const translatedFlags = {
  'auto-compaction-mode': 'periodic, which is the default, or revision.',
  'auto-compaction-retention': 'History to keep: hours, a duration such as 5m, or revisions. 0 keeps all.',
  'feature-gates': 'Features as NAME=true,…, such as InitialCorruptCheck and LeaseCheckpoint.',
  'corrupt-check-time': "Longest time between comparisons of the members' states, at least 10s.",
  'compact-hash-check-time': 'The same as --corrupt-check-time.',
  logger: 'capnslog for lines of text, or zap for JSON. It sets --log-format.',
  'enable-log-rotation': 'Refused if --log-outputs names a file, because files are not rotated.',
  version: 'Prints the version.',
  help: 'Prints the help.',
};

/** Maps each section of the configuration file to the prefix that turns its keys into flags. */
export const fileSections: ReadonlyMap<string, string> = new Map([
  ['client-transport-security', ''],
  ['peer-transport-security', 'peer-'],
  ['socket-options', 'socket-'],
  ['discovery-config', 'discovery-'],
]);

/** Other names of flags. Some exist only in the configuration file. */
const flagAliases: ReadonlyMap<string, string> = new Map([
  ['h', 'help'],
  ['log-output', 'log-outputs'],
  ['snapshot-catch-up-entries', 'snapshot-catchup-entries'],
  ['skip-client-san-verification', 'peer-skip-client-san-verification'],
]);

/** The feature gates of etcd 3.6, with the setting or flag that each sets. All but `betaGate` are alpha features. */
const featureGates: ReadonlyMap<string, string> = new Map([
  ['InitialCorruptCheck', 'checksAtStart'],
  ['CompactHashCheck', 'compact-hash-check-enabled'],
  ['LeaseCheckpoint', 'checkpointsLeases'],
  ['LeaseCheckpointPersist', 'enable-lease-checkpoint-persist'],
  ['SetMemberLocalAddr', 'set-member-localaddr'],
  ['StopGRPCServiceOnDefrag', 'stop-grpc-service-on-defrag'],
  ['TxnModeWriteWithSharedBuffer', 'txn-mode-write-with-shared-buffer'],
]);
/** The only beta feature. */
const betaGate = 'TxnModeWriteWithSharedBuffer';

/** Flags that Synod does not implement. */
interface UnsupportedFlags {
  readonly reason: string;
  /**
   * Whether the node refuses to start with these flags, because ignoring them would be unsafe or would create a
   * different cluster than intended.
   */
  readonly areRefused?: true;
  /** A value that is accepted despite `areRefused`, such as `off` for `--proxy`. */
  readonly allowed?: string;
  /** Names of the flags that take a value. */
  readonly values?: readonly string[];
  readonly booleans?: readonly string[];
}

const discovery = (end: string): string => `discovery-${end}`;

/** All other flags of etcd, grouped by the reason why they have no effect. */
const unsupportedFlags: readonly UnsupportedFlags[] = [
  {
    reason: 'Synod has its own storage, which is entirely in --data-dir and always durable',
    values: [
      'wal-dir',
      'max-snapshots',
      'max-wals',
      'backend-batch-interval',
      'backend-batch-limit',
      'backend-bbolt-freelist-type',
      'bootstrap-defrag-threshold-megabytes',
      'compaction-batch-limit',
      'compaction-sleep-interval',
      'downgrade-check-time',
    ],
    booleans: ['unsafe-no-fsync', 'stop-grpc-service-on-defrag', 'txn-mode-write-with-shared-buffer'],
  },
  {
    reason: 'elections always use pre-vote and need no tuning',
    booleans: ['pre-vote', 'initial-election-tick-advance'],
  },
  {
    reason: 'members always compare their states while they run',
    booleans: ['compact-hash-check-enabled'],
  },
  { reason: 'lease checkpoints are always stored', booleans: ['enable-lease-checkpoint-persist'] },
  { reason: 'a member never connects to a client URL', values: ['client-cert-file', 'client-key-file'] },
  {
    reason: 'the connection settings are fixed',
    values: [
      'grpc-keepalive-min-time',
      'grpc-keepalive-interval',
      'grpc-keepalive-timeout',
      'raft-read-timeout',
      'raft-write-timeout',
    ],
    booleans: ['socket-reuse-port', 'socket-reuse-address'],
  },
  { reason: 'no CORS headers are sent, so pages of other origins cannot read responses', values: ['cors'] },
  {
    reason: 'the certificate of a member is compared with its peer URL, not with its source address',
    booleans: ['peer-skip-client-san-verification', 'set-member-localaddr'],
  },
  {
    reason: 'Synod has its own diagnostics',
    values: [
      'metrics',
      'log-package-levels',
      'log-rotation-config-json',
      'warning-apply-duration',
      'warning-unary-request-duration',
    ],
    booleans: ['enable-pprof'],
  },
  {
    reason: 'set OTEL_EXPORTER_OTLP_ENDPOINT to send traces',
    values: ['address', 'instance-id', 'sampling-rate', 'service-name'].map(
      (end) => `distributed-tracing-${end}`,
    ),
    booleans: ['enable-distributed-tracing'],
  },
  {
    reason: 'only the v3 API is served',
    values: ['enable-v2v3', 'v2-deprecation'],
    booleans: ['enable-v2'],
  },
  {
    reason: 'there is no proxy and no discovery',
    values: [
      ...['fallback', 'proxy', 'srv-name', 'cacert', 'cert', 'key', 'user', 'password'].map(discovery),
      ...['dial-timeout', 'request-timeout', 'keepalive-time', 'keepalive-timeout'].map(discovery),
      'proxy-failure-wait',
      'proxy-refresh-interval',
      'proxy-dial-timeout',
      'proxy-write-timeout',
      'proxy-read-timeout',
    ],
    booleans: ['insecure-transport', 'insecure-skip-tls-verify'].map(discovery),
  },
  {
    areRefused: true,
    reason: 'list the members in --initial-cluster',
    values: ['discovery', 'discovery-srv', 'discovery-endpoints', 'discovery-token'],
  },
  { areRefused: true, reason: 'connect clients to the members', values: ['proxy'], allowed: 'off' },
  {
    areRefused: true,
    reason: 'use "synod recover-quorum", or restore a snapshot',
    booleans: ['force-new-cluster'],
  },
  {
    areRefused: true,
    reason: 'use one certificate for both directions',
    values: ['peer-client-cert-file', 'peer-client-key-file'],
  },
  {
    areRefused: true,
    reason: 'Node.js cannot lock its memory; turn swap off instead',
    booleans: ['memory-mlock'],
  },
  {
    areRefused: true,
    reason: 'ticks are derived from --election-timeout-ms and --heartbeat-ms',
    values: ['tick-ms', 'election-ticks', 'heartbeat-ticks'],
  },
];

/** Maps the name of each translated or unsupported flag to whether that flag is boolean. */
export const otherFlags: ReadonlyMap<string, boolean> = new Map([
  ...Object.keys(translatedFlags).map((name) => [name, /^(enable-|version|help)/.test(name)] as const),
  ...unsupportedFlags.flatMap(({ values = [], booleans = [] }) =>
    [...values, ...booleans].map((name) => [name, booleans.includes(name)] as const),
  ),
]);

/** Time between two comparisons of the members' states, in milliseconds. */
const stateCheckMs = 10_000;
const logStreams = ['default', 'stderr', 'stdout', 'systemd/journal'];

/** Resolves aliases and strips `experimental-`. etcd 3.6 accepts most such flags with or without that prefix. */
export function canonicalFlag(name: string): string {
  const stable = name.replace(/^experimental-/, '');
  return flagAliases.get(stable) ?? stable;
}

/**
 * Translates the flags of this file into settings, and adds these to `values`. Each setting inherits the precedence
 * (`rank`) of its flag. Adds a warning to `notes` for each unsupported flag that is ignored.
 *
 * @param values - The given values, by setting or flag.
 * @throws InvalidArgumentError for a flag that the node can neither honour nor safely ignore.
 */
export function translateOtherFlags(values: Map<string, FlagValue>, notes: string[]): void {
  const set = (name: SettingName, from: FlagValue, text: string) =>
    offerValue(values, name, { ...from, text });
  const gates = values.get('feature-gates');
  if (gates !== undefined) for (const [name, value] of readGates(gates)) offerValue(values, name, value);
  const logger = values.get('logger');
  const isJson = logger && parseChoice(logger.text, logger.subject, ['capnslog', 'zap']) === 'zap';
  if (logger !== undefined) set('logFormat', logger, isJson ? 'json' : 'text');
  const retention = values.get('auto-compaction-retention');
  const mode = values.get('auto-compaction-mode');
  const isByRevision = mode && parseChoice(mode.text, mode.subject, ['periodic', 'revision']) === 'revision';
  if (retention !== undefined && isByRevision) set('autoCompactionRevisions', retention, retention.text);
  else if (retention !== undefined) {
    const text = retention.text.replace(/^\+?\d+$/, '$&h');
    set('autoCompactionMs', retention, String(parseDurationMs({ ...retention, text })));
  }
  checkPromises(values);
  for (const { reason, areRefused, allowed, values: others = [], booleans = [] } of unsupportedFlags) {
    for (const name of [...others, ...booleans]) {
      const value = values.get(name);
      if (value === undefined) continue;
      if (!areRefused) notes.push(`--${name} has no effect: ${reason}`);
      else if (booleans.includes(name) ? parseBoolean(value) : value.text !== allowed)
        throw new InvalidArgumentError(`--${name} is not supported: ${reason}`);
    }
  }
}

function checkPromises(values: ReadonlyMap<string, FlagValue>): void {
  for (const value of [values.get('corrupt-check-time'), values.get('compact-hash-check-time')])
    if (value !== undefined && parseDurationMs(value) > 0 && parseDurationMs(value) < stateCheckMs)
      throw new InvalidArgumentError(
        `${value.subject} is ${value.text}, but members compare their states every 10s: use at least that`,
      );
  const rotation = values.get('enable-log-rotation');
  const hasFile = itemsOf(values.get('logOutputs')?.text ?? '').some((name) => !logStreams.includes(name));
  if (rotation !== undefined && parseBoolean(rotation) && hasFile)
    throw new InvalidArgumentError(
      '--enable-log-rotation is not supported: log to stderr, or use logrotate with its option copytruncate',
    );
}

/** Yields the settings and flags that `--feature-gates` sets. An explicit gate overrides `AllAlpha` and `AllBeta`. */
function* readGates(list: FlagValue): Generator<[string, FlagValue]> {
  const given = new Map<string, string>();
  for (const item of itemsOf(list.text)) {
    const [gate = '', value = ''] = item.split('=').map((part) => part.trim());
    const known = [...featureGates.keys(), 'AllAlpha', 'AllBeta'];
    if (!known.includes(gate) || !/^(1|t|true|0|f|false)$/i.test(value))
      throw new InvalidArgumentError(
        `${list.subject} contains "${item}": write NAME=true or NAME=false, with one of ${known.join(', ')}`,
      );
    given.set(gate, value);
  }
  for (const [gate, name] of featureGates) {
    const text = given.get(gate) ?? given.get(gate === betaGate ? 'AllBeta' : 'AllAlpha');
    if (text !== undefined) yield [name, { ...list, text }];
  }
}
