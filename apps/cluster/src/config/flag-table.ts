/** The flags of `synod etcd`. Their names are those of etcd 3.4 to 3.6, without the prefix `experimental-`. */
import { recordBytesMaxDefault } from '@synod/telemetry/internal';

/** Flags that have an effect, with their default and description. A default of type boolean marks a boolean flag. */
export const supportedFlags = {
  name: ['default', 'name of this member'],
  'data-dir': ['', 'data directory (default NAME.etcd)'],
  engine: ['', 'consensus engine of a new cluster: raft (default) or paxos; also SYNOD_ENGINE'],
  store: ['memory', 'where values and history are kept: memory, or lmdb for data larger than the memory'],
  record: ['', 'directory for a recording of the most recent steps, for synod replay'],
  'record-bytes-max': [
    String(recordBytesMaxDefault),
    'size of the recording at which its oldest files are deleted',
  ],
  'skip-command': [
    '',
    'log positions INDEX@TERM of commands that stop the store, to leave out on every member',
  ],
  'reported-version': ['', 'version of etcd that clients are told, such as 3.4.23 for old scripts'],
  'feature-gates': ['', 'features as NAME=true,…, such as InitialCorruptCheck and LeaseCheckpoint'],
  'config-file': ['', 'YAML file that is read instead of all flags and variables'],
  'listen-client-urls': ['http://localhost:2379', 'URLs to listen on for clients'],
  'listen-client-http-urls': ['', 'URLs for HTTP and JSON; the client URLs then serve only gRPC'],
  'advertise-client-urls': ['', 'URLs at which clients reach this member (default: the listen URLs)'],
  'listen-peer-urls': ['http://localhost:2380', 'URLs to listen on for other members'],
  'initial-advertise-peer-urls': ['', 'URLs at which other members reach this one'],
  'listen-metrics-urls': ['', 'further URLs that serve only /metrics, /health, /livez and /readyz'],
  'initial-cluster': ['', 'members at the first start, as NAME=URL,… (default: only this one)'],
  'initial-cluster-state': ['new', '"existing" joins a running cluster after "etcdctl member add"'],
  'initial-cluster-token': ['etcd-cluster', 'string from which the ids of a new cluster are derived'],
  'strict-reconfig-check': [true, 'refuse to add a voter while another one is unreachable'],
  'max-learners': ['1', 'maximum number of learners'],
  'heartbeat-interval': ['100', 'milliseconds between heartbeats of the leader'],
  'election-timeout': ['', 'minimum election timeout in milliseconds (default: 4 heartbeats, at least 400)'],
  'snapshot-count': ['10000', 'number of log entries between snapshots'],
  'snapshot-catchup-entries': ['5000', 'entries kept before a snapshot'],
  'quota-backend-bytes': ['0', 'size of the store that raises the NOSPACE alarm; 0: default, negative: none'],
  'max-txn-ops': ['128', 'maximum number of operations in a transaction'],
  'max-request-bytes': ['1572864', 'maximum size of a request, up to 32 MiB'],
  'max-concurrent-streams': ['', 'maximum number of open calls on one connection'],
  'auto-compaction-mode': ['periodic', 'periodic or revision'],
  'auto-compaction-retention': ['0', 'history to keep: hours, a duration such as 5m, or revisions; 0: all'],
  'watch-progress-notify-interval': ['10m', 'time between progress notifications of idle watches'],
  'enable-lease-checkpoint': [
    false,
    'store the remaining time of leases, so that elections do not renew them',
  ],
  'initial-corrupt-check': [false, "compare the data with the other members' before serving clients"],
  'corrupt-check-time': ['0', "longest time between comparisons of the members' states, at least 10s"],
  'compact-hash-check-time': ['0', 'the same as --corrupt-check-time'],
  'enable-grpc-gateway': [true, 'serve the JSON gateway under /v3'],
  'cert-file': ['', 'TLS certificate for the client URLs'],
  'key-file': ['', 'its private key'],
  'trusted-ca-file': ['', "certificate authorities that must have signed the clients' certificates"],
  'client-cert-auth': [false, 'use the common name of a client certificate as the user name'],
  'client-crl-file': ['', 'list of revoked client certificates'],
  'client-cert-allowed-hostname': ['', 'host name that client certificates must be valid for'],
  'client-cert-allowed-cn': ['', 'common name that client certificates must have'],
  'auto-tls': [false, 'generate a certificate for the client URLs'],
  'peer-cert-file': ['', 'certificate for connections between members'],
  'peer-key-file': ['', 'its private key'],
  'peer-trusted-ca-file': ['', "certificate authorities that must have signed the members' certificates"],
  'peer-client-cert-auth': [false, 'require certificates from members; implied by --peer-trusted-ca-file'],
  'peer-crl-file': ['', 'list of revoked member certificates'],
  'peer-cert-allowed-cn': ['', 'common name that member certificates must have'],
  'peer-cert-allowed-hostname': ['', 'host name that member certificates must be valid for'],
  'peer-auto-tls': [false, 'generate a certificate: encrypts, but does not authenticate members'],
  'self-signed-cert-validity': ['1', 'years for which generated certificates are valid'],
  'cipher-suites': ['', 'allowed cipher suites, by their IANA names'],
  'tls-min-version': ['TLS1.2', 'TLS1.2 or TLS1.3'],
  'tls-max-version': ['TLS1.3', 'TLS1.2 or TLS1.3'],
  'host-whitelist': ['*', 'host names that HTTP requests without TLS may use'],
  'auth-token': ['simple', 'simple, or jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m'],
  'auth-token-ttl': ['300', 'seconds for which a simple token is valid'],
  'bcrypt-cost': ['10', 'cost of password hashes, 4 to 31'],
  logger: ['capnslog', 'capnslog for lines of text, zap for JSON'],
  'log-format': ['', 'console for lines of text, or json; has precedence over --logger'],
  'enable-log-rotation': [false, 'refused if --log-outputs names a file, because files are not rotated'],
  'log-level': ['info', 'debug, info, warn, error, panic or fatal'],
  'log-outputs': ['default', 'stderr, stdout or paths of files'],
  debug: [false, 'the same as --log-level debug'],
  version: [false, 'print the version'],
  help: [false, 'print this text'],
} as const;

/** Name of a flag that has an effect. */
export type FlagName = keyof typeof supportedFlags;

/** Other names of flags. Some exist only in the configuration file. */
export const flagAliases: ReadonlyMap<string, string> = new Map([
  ['h', 'help'],
  ['log-output', 'log-outputs'],
  ['snapshot-catch-up-entries', 'snapshot-catchup-entries'],
  ['skip-client-san-verification', 'peer-skip-client-san-verification'],
]);

/** The feature gates of etcd 3.6, with the flag that each sets. All but `betaGate` are alpha features. */
export const featureGates: ReadonlyMap<string, string> = new Map([
  ['InitialCorruptCheck', 'initial-corrupt-check'],
  ['CompactHashCheck', 'compact-hash-check-enabled'],
  ['LeaseCheckpoint', 'enable-lease-checkpoint'],
  ['LeaseCheckpointPersist', 'enable-lease-checkpoint-persist'],
  ['SetMemberLocalAddr', 'set-member-localaddr'],
  ['StopGRPCServiceOnDefrag', 'stop-grpc-service-on-defrag'],
  ['TxnModeWriteWithSharedBuffer', 'txn-mode-write-with-shared-buffer'],
]);
/** The only beta feature. */
export const betaGate = 'TxnModeWriteWithSharedBuffer';

/** Flags that Synod does not implement. */
interface UnsupportedFlags {
  readonly reason: string;
  /**
   * Whether the node refuses to start with these flags, because ignoring them would be unsafe or would create a
   * different cluster than intended.
   */
  readonly areRefused?: true;
  /** The one value with which such a flag is still accepted. */
  readonly allowed?: string;
  /** Names of the flags that take a value. */
  readonly values?: readonly string[];
  readonly booleans?: readonly string[];
}

const discovery = (end: string): string => `discovery-${end}`;

/** All other flags of etcd, grouped by the reason why they have no effect. */
export const unsupportedFlags: readonly UnsupportedFlags[] = [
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
    reason: 'use "synod recover-quorum" (Raft), or restore a snapshot',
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
];

/** Returns whether a command-line argument is a flag of `synod etcd` but not of `synod`. */
export function isFlagOfEtcd(word: string): boolean {
  const [, name = ''] = /^--?([^=]+)/.exec(word) ?? [];
  return Object.hasOwn(supportedFlags, name) && !['help', 'version', 'engine'].includes(name);
}

/** Returns the text of `--help`. */
export function helpText(): string {
  const flags = Object.entries(supportedFlags).map(([name, [fallback, description]]) => {
    const suffix = fallback === '' || fallback === false ? '' : ` (default: ${JSON.stringify(fallback)})`;
    return `  --${name}${typeof fallback === 'boolean' ? '' : ' VALUE'}\n      ${description}${suffix}`;
  });
  return [
    'Usage: synod etcd [flags]\n',
    "Runs one member with etcd's flags. Each flag is also a variable: ETCD_DATA_DIR sets --data-dir.\n",
    ...flags,
    '\nExample:\n  $ synod etcd\n  $ etcdctl put color green        (in another terminal)',
  ].join('\n');
}
