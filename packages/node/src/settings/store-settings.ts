/** The rows of the table of settings that apply to the key-value store. settings.ts explains the table. */
import { timerDelayMsMax } from '@synod/core/toolkit';
import { type BaseSettings, boolean, integer, jwt, matching } from './setting.js';

const mebibyte = 2 ** 20;
/**
 * Default of `failoverMs` in `synod node` and `synod etcd`: the configured election timeout, or else etcd's 1000 ms.
 * The shortest lease and the request timeout thus match etcd's, although Synod's default election timeout is shorter.
 */
const failoverOfEtcd = ({ given }: BaseSettings) => given.electionTimeoutMs ?? 1000;
const offExceptInEtcd = { defaults: { library: false, node: false } };
const ofClientPort = { needs: ['clientListen'] };

/** Settings of the key-value store. They may differ between nodes, and change at a restart. */
export const storeSettings = {
  /**
   * Size of the store, including its history, at which the alarm `NOSPACE` is raised, in bytes. 0 means 2 GiB. The
   * data must also fit in memory, so this default is capped at a quarter of the process's memory limit (an eighth if
   * the limit is below 1 GiB).
   * @defaultValue `0`
   */
  quotaBytes: integer(0, [0], { etcd: 'quota-backend-bytes', etcdSyntax: 'quota' }),
  /**
   * Maximum size of a write request in bytes.
   * @defaultValue `1572864`
   */
  requestBytesMax: integer(1.5 * mebibyte, [64, 32 * mebibyte], { etcd: 'max-request-bytes' }),
  /**
   * Maximum length of each list of comparisons or operations in a transaction.
   * @defaultValue `128`
   */
  transactionOperationsMax: integer(128, [1, 4096], { etcd: 'max-txn-ops' }),
  /**
   * Whether history is kept until it is compacted. If off, only the latest 16 MiB are kept. Once a node has switched it
   * on, it stays on for the whole cluster.
   * @defaultValue `false` in `embed`; otherwise `true`
   */
  keepsHistory: boolean(true, offExceptInEtcd),
  /**
   * Compacts the history that is older than this many milliseconds; 0 for never.
   * @defaultValue `0`
   */
  autoCompactionMs: integer(0, [0]),
  /**
   * Compacts the history automatically, keeping this many recent revisions; 0 for never.
   * @defaultValue `0`
   */
  autoCompactionRevisions: integer(0, [0]),
  /**
   * Time that the store allows for an election, in milliseconds. As in etcd, the shortest lease is 1.5 times this value,
   * and requests time out after twice this value plus 5 seconds. If you set only the election timeout, that value is
   * used here too.
   * @defaultValue `2000` in `embed`; otherwise `500`
   */
  failoverMs: integer(({ electionTimeoutMs }) => electionTimeoutMs, [1, 600_000], {
    defaults: { node: failoverOfEtcd, etcd: failoverOfEtcd },
  }),
  /**
   * Time between progress notifications of an idle watch, in milliseconds.
   * @defaultValue `1000` in `embed`; otherwise `600000`
   */
  progressIntervalMs: integer(600_000, [1, timerDelayMsMax], {
    // `embed` keeps only a short history. An interrupted watch resumes from the revision of its last notification, so
    // notifications must be frequent enough for that revision to still be in the history.
    defaults: { library: 1000 },
    etcd: 'watch-progress-notify-interval',
    etcdSyntax: 'duration',
  }),
  /**
   * Whether the leader stores how much of its TTL each lease has used, so that an election does not reset the TTL.
   * @defaultValue `true`
   */
  checkpointsLeases: boolean(true, { etcd: 'enable-lease-checkpoint' }),
  /**
   * Whether the alarm `CORRUPT` is raised when a node's state differs from that of the others. The alarm stops the
   * whole cluster. If off, only that node stops serving.
   * @defaultValue `false` in `embed`; otherwise `true`
   */
  corruptAlarm: boolean(true, offExceptInEtcd),
  /**
   * Whether the alarm `NOSPACE` is raised while the process is about to run out of memory. `startEtcd` does not support
   * it.
   * @defaultValue `false` in `embed`; otherwise `true`
   */
  memoryAlarm: boolean(true, {
    // Off in `embed`, where the application itself may be using up the memory. The alarm would then stop the writes of
    // the whole cluster because of one process.
    defaults: { library: false },
  }),
  /**
   * Whether the alarm `NOSPACE` ends by itself when there is space again. Otherwise it must be disarmed, as in etcd.
   * @defaultValue `true` in `embed`; otherwise `false`
   */
  autoDisarm: boolean(false, { defaults: { library: true, node: true } }),
  /**
   * Whether a starting member compares its data with the other members' before it serves clients.
   * @defaultValue `false`
   */
  checksAtStart: boolean(false, { etcd: 'initial-corrupt-check' }),
  /**
   * Whether `MemberAdd` refuses to add a voter while another voter is disconnected.
   * @defaultValue `true`
   */
  strictReconfigCheck: boolean(true, { etcd: true }),
  /**
   * Maximum number of learners. At this limit, `MemberAdd` refuses to add another.
   * @defaultValue `1`
   */
  learnersMax: integer(1, [0], { etcd: 'max-learners' }),
  /**
   * Maximum number of client connections.
   * @defaultValue `1000` in `embed`; otherwise `16384`
   */
  connectionsMax: integer(16_384, [1], {
    ...ofClientPort,
    // The general default is high, because each etcd client and each JSON watch keeps a connection open.
    defaults: { library: 1000, node: 1024 },
  }),
  /**
   * Maximum number of open calls on one client connection.
   * @defaultValue `4294967295`
   */
  streamsMax: integer(2 ** 32 - 1, [1, 2 ** 32 - 1], {
    ...ofClientPort,
    etcd: 'max-concurrent-streams',
    etcdSyntax: 'count',
  }),
  /**
   * Whether etcd's JSON gateway is served under `/v3`.
   * @defaultValue `true`
   */
  servesJson: boolean(true, { ...ofClientPort, etcd: 'enable-grpc-gateway' }),
  /**
   * The version of etcd that the server reports. Clients use it to select features.
   * @defaultValue `3.6.6`
   */
  reportedVersion: matching('3.6.6', /^3\.[4-6]\.\d+$/, 'a version of etcd 3.4, 3.5 or 3.6, such as 3.5.24'),
  /**
   * Cost factor of password hashes.
   * @defaultValue `10`
   */
  bcryptCost: integer(10, [4, 31], { etcd: true, etcdSyntax: 'cost' }),
  /**
   * Time from the last use of a user's token to its expiry, in seconds.
   * @defaultValue `300`
   */
  authTokenTtlSeconds: integer(300, [1], { etcd: 'auth-token-ttl', etcdSyntax: 'count', excludes: 'jwt' }),
  /**
   * Signs the tokens of users with your own keys. The tokens then expire at a fixed time after the login.
   * @defaultValue none
   */
  jwt: jwt({ etcd: 'auth-token' }),
  /**
   * Whether the common name of a client certificate is used as the user name.
   * @defaultValue `false`
   */
  commonNameAuth: boolean(false, { etcd: 'client-cert-auth', needs: ['clientCa'] }),
};
