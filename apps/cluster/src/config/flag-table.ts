/** The flags of `synod etcd`. Their names are those of etcd 3.4 and 3.5 (`etcd --help`). */
import { recordBytesMaxDefault } from '@synod/telemetry/internal';
import { storeHelp } from '../node/store-choice.js';

/** Flags that have an effect, with their default and description. A default of type boolean marks a boolean flag. */
export const supportedFlags = {
  name: ['default', 'name of this member'],
  'data-dir': ['', 'data directory (default NAME.etcd)'],
  engine: ['', 'consensus engine of a new cluster: raft (default) or paxos; also SYNOD_ENGINE'],
  store: ['memory', storeHelp],
  record: ['', 'directory for a recording of the most recent steps, for synod replay'],
  'record-bytes-max': [
    String(recordBytesMaxDefault),
    'size of the recording at which its oldest files are deleted',
  ],
  'skip-command': [
    '',
    'log positions INDEX@TERM of commands that stop the store, to leave out on every member',
  ],
  'config-file': ['', 'YAML file that is read instead of all flags and variables'],
  'listen-client-urls': ['http://localhost:2379', 'URLs to listen on for clients'],
  'advertise-client-urls': ['', 'URLs at which clients reach this member (default: the listen URLs)'],
  'listen-peer-urls': ['http://localhost:2380', 'URLs to listen on for other members'],
  'initial-advertise-peer-urls': ['', 'URLs at which other members reach this one'],
  'listen-metrics-urls': ['', 'further URLs that serve only /metrics and /health'],
  'initial-cluster': ['', 'members at the first start, as NAME=URL,… (default: only this one)'],
  'initial-cluster-state': ['new', '"existing" joins a running cluster after "etcdctl member add"'],
  'initial-cluster-token': ['etcd-cluster', 'string from which the ids of a new cluster are derived'],
  'strict-reconfig-check': [true, 'refuse to add a voter while another one is unreachable'],
  'heartbeat-interval': ['100', 'milliseconds between heartbeats of the leader'],
  'election-timeout': ['', 'minimum election timeout in milliseconds (default: 4 heartbeats, at least 400)'],
  'snapshot-count': ['10000', 'number of log entries between snapshots'],
  'quota-backend-bytes': ['0', 'size of the store that raises the NOSPACE alarm; 0: default, negative: none'],
  'max-txn-ops': ['128', 'maximum number of operations in a transaction'],
  'max-request-bytes': ['1572864', 'maximum size of a request, up to 32 MiB'],
  'max-concurrent-streams': ['', 'maximum number of open calls on one connection'],
  'auto-compaction-mode': ['periodic', 'periodic or revision'],
  'auto-compaction-retention': ['0', 'history to keep: hours, a duration such as 5m, or revisions; 0: all'],
  'experimental-watch-progress-notify-interval': [
    '10m',
    'time between progress notifications of idle watches',
  ],
  'enable-grpc-gateway': [true, 'serve the JSON gateway under /v3'],
  'cert-file': ['', 'TLS certificate for the client URLs'],
  'key-file': ['', 'its private key'],
  'trusted-ca-file': ['', "certificate authorities that must have signed the clients' certificates"],
  'client-cert-auth': [false, 'use the common name of a client certificate as the user name'],
  'client-crl-file': ['', 'list of revoked client certificates'],
  'client-cert-allowed-hostname': ['', 'host name that client certificates must be valid for'],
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
  'host-whitelist': ['*', 'host names that HTTP requests without TLS may use'],
  'auth-token': ['simple', 'simple, or jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m'],
  'auth-token-ttl': ['300', 'seconds for which a simple token is valid'],
  'bcrypt-cost': ['10', 'cost of password hashes, 4 to 31'],
  logger: ['capnslog', 'capnslog for lines of text, zap for JSON'],
  'log-level': ['info', 'debug, info, warn, error, panic or fatal'],
  'log-outputs': ['default', 'stderr, stdout or paths of files'],
  debug: [false, 'the same as --log-level debug'],
  version: [false, 'print the version'],
  help: [false, 'print this text'],
} as const;

/** Name of a flag that has an effect. */
export type FlagName = keyof typeof supportedFlags;

/** Other names of supported flags. */
export const flagAliases: ReadonlyMap<string, FlagName> = new Map([
  ['h', 'help'],
  ['log-output', 'log-outputs'],
  ['watch-progress-notify-interval', 'experimental-watch-progress-notify-interval'],
]);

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
      'experimental-backend-bbolt-freelist-type',
      'experimental-compaction-batch-limit',
    ],
    booleans: ['unsafe-no-fsync'],
  },
  {
    reason: 'elections always use pre-vote and need no tuning',
    booleans: ['pre-vote', 'initial-election-tick-advance'],
  },
  {
    reason: 'members always compare their states while they run',
    values: ['experimental-corrupt-check-time'],
    booleans: ['experimental-initial-corrupt-check', 'experimental-compact-hash-check-enabled'],
  },
  {
    reason: 'a new leader renews all leases',
    booleans: ['experimental-enable-lease-checkpoint', 'experimental-enable-lease-checkpoint-persist'],
  },
  {
    reason: 'the connection settings are fixed',
    values: ['grpc-keepalive-min-time', 'grpc-keepalive-interval', 'grpc-keepalive-timeout'],
    booleans: ['socket-reuse-port', 'socket-reuse-address'],
  },
  { reason: 'no CORS headers are sent, so pages of other origins cannot read responses', values: ['cors'] },
  {
    reason: 'the certificate of a member is compared with its peer URL, not with its source address',
    booleans: ['experimental-peer-skip-client-san-verification'],
  },
  {
    reason: 'Synod has its own diagnostics',
    values: ['metrics', 'log-package-levels', 'log-format', 'experimental-warning-apply-duration'],
    booleans: ['enable-pprof'],
  },
  {
    reason: 'only the v3 API is served',
    values: ['experimental-enable-v2v3', 'v2-deprecation'],
    booleans: ['enable-v2'],
  },
  {
    reason: 'there is no proxy and no discovery',
    values: [
      'discovery-fallback',
      'discovery-proxy',
      'discovery-srv-name',
      'proxy-failure-wait',
      'proxy-refresh-interval',
      'proxy-dial-timeout',
      'proxy-write-timeout',
      'proxy-read-timeout',
    ],
  },
  {
    areRefused: true,
    reason: 'list the members in --initial-cluster',
    values: ['discovery', 'discovery-srv'],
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
  { areRefused: true, reason: 'TLS 1.3 is always enabled', values: ['tls-max-version'], allowed: 'TLS1.3' },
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
