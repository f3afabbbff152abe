/** The rows of the table of settings that only the program `synod` has. settings.ts explains the table. */
import { boolean, choice, integer, list, matching, text } from './setting.js';

const onInEtcd = { defaults: { etcd: true } };
const asInEtcd = { etcd: true } as const;
const ofTls = { ...asInEtcd, needs: ['cert', 'peerCert', 'autoTls', 'peerAutoTls'] };

/** Settings that only the command-line program `synod` takes in this form: addresses, files and logging. */
export const programSettings = {
  /** YAML file whose keys are flags without the dashes. With it, `synod etcd` ignores etcd's flags and variables. */
  configFile: text('FILE', asInEtcd),
  /** Data directory of this node. The default of `synod etcd` is NAME.etcd. */
  directory: text('DIR', { flag: 'data', etcd: 'data-dir', option: 'directory' }),
  /** Id of this node. A node that replaces a lost one needs a new id. Required unless the node has a `--name`, as in etcd. */
  id: text('ID', { option: 'id' }),
  /** With `--id`: name of the cluster, the same on every node. */
  cluster: text('NAME', { option: 'cluster' }),
  /**
   * With `--id`: the voters that the cluster should have. A changed list takes effect once it is configured on every
   * node that it names, and on a majority of the current voters.
   */
  peers: text('ID=ws://HOST:PORT,…', { option: 'peers' }),
  /** With `--id`: client addresses of the nodes, to direct clients to the leader. */
  clientUrls: text('ID=http://HOST:PORT,…'),
  /**
   * With `--id`: address of a node or gateway of the cluster to join. After the first start, it helps to find the
   * members. Replaces `--cluster` and `--peers`.
   */
  join: text('URL', { option: 'join' }),
  /** Host name or address at which other nodes reach this machine. */
  advertise: text('HOST', { option: 'address', needs: ['join'] }),
  /** Certificate authorities to trust when connecting to a client port, in PEM. Used by a gateway and by `--join`. */
  cacert: text('FILE'),
  /** Without `--id`: name of this member. */
  name: text('NAME', { defaults: { etcd: 'default' }, etcd: true }),
  /** Without `--id`: the members at the first start. By default, this node is the only member. */
  initialCluster: list('NAME=URL', asInEtcd),
  /** Without `--id`: `existing` joins a running cluster after `etcdctl member add`. */
  initialClusterState: choice(['new', 'existing'], asInEtcd),
  /** Without `--id`: text from which the ids of a new cluster are derived. */
  initialClusterToken: matching('etcd-cluster', /./, 'TEXT', asInEtcd),
  /**
   * Without `--id`: keeps the history and the revision after `etcdutl snapshot restore`. Use it only if nothing was
   * written after the snapshot.
   */
  keepRevisions: boolean(false),
  /** Without `--id`: URLs at which other members reach this one. */
  initialAdvertisePeerUrls: list('URL', asInEtcd),
  /** URLs at which clients reach this node. The default is the addresses on which it listens. */
  advertiseClientUrls: list('URL', { etcd: true, option: 'serve.url' }),
  /** Addresses to listen on for peers. With `--peers`, the default is this node's address in that list. */
  listen: list('HOST:PORT or URL', {
    defaults: { etcd: ['http://localhost:2380'] },
    etcd: 'listen-peer-urls',
    etcdSyntax: 'urls',
    option: 'listen',
  }),
  /** Addresses to listen on for clients. */
  clientListen: list('HOST:PORT or URL', {
    defaults: { etcd: ['http://localhost:2379'] },
    etcd: 'listen-client-urls',
    etcdSyntax: 'urls',
    option: 'serve.port',
  }),
  /** Addresses for HTTP and JSON. The client addresses then serve only gRPC. */
  listenClientHttpUrls: list('URL', asInEtcd),
  /** Further addresses that serve only `/metrics`, `/health`, `/livez` and `/readyz`. */
  listenMetricsUrls: list('URL', asInEtcd),
  /** Host names that requests without TLS may use, as a protection against DNS rebinding; `*` for all. */
  hostWhitelist: list('HOST', { defaults: { node: ['*'], etcd: ['*'] }, etcd: true }),
  /** Whether the node must catch up after every start before the REST routes serve its local state. */
  catchesUpFirst: boolean(false, onInEtcd),
  /** Tokens, one per line. Clients must send one of them. */
  tokenFile: text('FILE', { option: 'serve.token' }),
  /** Certificate that this node presents to clients, in PEM. */
  cert: text('FILE', { etcd: 'cert-file', option: 'serve.tls.cert' }),
  /** Private key of the certificate that this node presents to clients, in PEM. */
  key: text('FILE', { etcd: 'key-file', option: 'serve.tls.key' }),
  /** Certificate authorities of clients, in PEM. Clients must then present a certificate. */
  clientCa: text('FILE', { etcd: 'trusted-ca-file', option: 'serve.tls.ca' }),
  /** List of revoked client certificates. */
  clientCrlFile: text('FILE', asInEtcd),
  /** A client certificate must be valid for one of these host names. */
  clientCertAllowedHostname: list('HOST', asInEtcd),
  /** A client certificate must have one of these common names. */
  clientCertAllowedCn: list('NAME', asInEtcd),
  /** Generates the certificate that this node presents to clients. */
  autoTls: boolean(false, { etcd: true, excludes: 'cert' }),
  /**
   * Serves clients on other machines without credentials. Anyone who connects can read and change everything.
   */
  insecureAllowAnyClient: boolean(false, { option: 'serve.insecureAllowAnyClient' }),
  /** Secrets that all nodes share, one per line. This node uses the first, and accepts any of them from peers. */
  peerTokenFile: text('FILE', { option: 'token' }),
  /** Certificate for connections between nodes, in PEM. With `--id`, it must have the id as a DNS name. */
  peerCert: text('FILE', { etcd: 'peer-cert-file', option: 'tls.cert' }),
  /** Private key of the certificate for connections between nodes, in PEM. */
  peerKey: text('FILE', { etcd: 'peer-key-file', option: 'tls.key' }),
  /** Certificate authorities of the other nodes, in PEM. */
  peerCa: text('FILE', { etcd: 'peer-trusted-ca-file', option: 'tls.ca' }),
  /** Requires certificates from other nodes. On addresses with TLS, `--peer-ca` already requires them. */
  peerClientCertAuth: boolean(false, asInEtcd),
  /** List of revoked certificates of nodes. */
  peerCrlFile: text('FILE', asInEtcd),
  /** Without `--id`: the certificate of a node must be valid for one of these host names. */
  peerCertAllowedHostname: list('HOST', asInEtcd),
  /** Without `--id`: the certificate of a node must have one of these common names. */
  peerCertAllowedCn: list('NAME', asInEtcd),
  /** Generates a certificate for connections between nodes. It encrypts, but does not authenticate. */
  peerAutoTls: boolean(false, { etcd: true, excludes: 'peerCert' }),
  /**
   * Accepts peers without authentication, at any address. Anyone who connects can join the cluster, read all data and
   * remove all members.
   */
  insecureAllowAnyPeer: boolean(false, { option: 'insecureAllowAnyPeer' }),
  /** Years for which generated certificates are valid. */
  selfSignedCertValidity: integer(1, [1, 100], {
    etcd: true,
    etcdSyntax: 'count',
    needs: ['autoTls', 'peerAutoTls'],
  }),
  /** Allowed cipher suites, by their IANA names. */
  cipherSuites: list('NAME', ofTls),
  /** Lowest version of TLS. */
  tlsMinVersion: choice(['TLS1.2', 'TLS1.3'], ofTls),
  /** Highest version of TLS. */
  tlsMaxVersion: choice(['TLS1.3', 'TLS1.2'], ofTls),
  /** Directory in which the consensus engine's recent inputs are recorded, for `synod replay` and the dashboard. */
  record: text('DIR', { option: 'monitoring.record.directory' }),
  /** Size of a node's recording at which its oldest files are deleted, in bytes. */
  recordBytesMax: integer(256 * 2 ** 20, [4096], {
    option: 'monitoring.record.bytesMax',
    needs: ['record'],
  }),
  /** Lowest level that is logged. etcd's levels `panic` and `fatal` stand for `error`. */
  logLevel: choice(['info', 'debug', 'warn', 'error'], { etcd: true, etcdSyntax: 'word' }),
  /** The same as `--log-level debug`. */
  verbose: boolean(false, { etcd: 'debug' }),
  /** Format of the log. `auto` is text on a terminal, and otherwise JSON. etcd's `console` stands for `text`. */
  logFormat: choice(['auto', 'text', 'json'], { defaults: { etcd: 'text' }, etcd: true, etcdSyntax: 'word' }),
  /** Where the log is written. */
  logOutputs: list('stdout, stderr or FILE', {
    defaults: { node: ['stdout'], etcd: ['stderr'] },
    etcd: true,
  }),
};
