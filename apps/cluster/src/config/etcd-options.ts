/** Translates etcd's flags into the options of a node. */

import { InvalidArgumentError } from '@synod/core';
import { timerDelayMsMax } from '@synod/core/toolkit';
import { type EtcdUrl, parseEtcdUrl } from '@synod/etcd-server';
import type { ListenAddress } from '@synod/etcd-server/http';
import { kvLimits } from '@synod/etcd-server/kv';
import { parseSettings, type SettingOptions, type StoreSettings } from '@synod/node';
import type { NodeOptions } from '../node/node-options.js';
import { readSecurityFile } from '../security/security-files.js';
import { type EtcdFlags, parseDurationMs } from './etcd-flags.js';
import { readEtcdTls } from './etcd-tls.js';
import type { FlagName } from './flag-table.js';
import { readMemberRecord } from './member-record.js';
import { parseEngineKind, parseSkipCommands, parseStoreKind } from './node-flags.js';

/** Time between two comparisons of the members' states, in milliseconds. */
const stateCheckMs = 10_000;
const logStreams = ['default', 'stderr', 'stdout', 'systemd/journal'];
const hourMs = 3_600_000;

/** Returns the data directory. */
export function dataDirectoryOf(flags: EtcdFlags): string {
  return flags.text('data-dir') || `${flags.text('name')}.etcd`;
}

/** Returns the version of etcd that the member reports. */
export function versionOf(flags: EtcdFlags): string {
  return parseSettings({ reportedVersion: flags.text('reported-version') || undefined }, 'store', {
    program: 'etcd',
  }).reportedVersion;
}

/**
 * Returns the options of the node. At the first start this may generate certificates and contact the running cluster.
 *
 * @param flags - The flags. Warnings are added to their notes.
 * @throws SynodError naming the first invalid flag, or when the cluster cannot be joined.
 */
export async function readEtcdOptions(flags: EtcdFlags): Promise<NodeOptions> {
  checkSafetyFlags(flags);
  const data = dataDirectoryOf(flags);
  const settings = parseSettings(readSettings(flags), 'store', { program: 'etcd' });
  const ports = await readPorts(flags, data);
  const { id, cluster, engine, founders, names, ...known } = await readMemberRecord(
    flags,
    data,
    ports.peerSecurity,
  );
  if (flags.has('engine') && parseEngineKind(flags.text('engine')) !== engine)
    flags.notes.push(`--engine has no effect: the cluster was created with ${engine}`);
  const directory = flags.text('record');
  const clientURLs = flags.list('advertise-client-urls');
  for (const url of clientURLs) parseEtcdUrl(url, '--advertise-client-urls');
  return {
    program: 'etcd',
    id,
    cluster,
    data,
    settings: { ...settings, engine },
    names,
    ...ports,
    // Left empty, because addresses given here would override those set by "etcdctl member update".
    peers: [],
    founders,
    joinNeedsAdd: true,
    initialMembers: known,
    clientUrls: new Map(clientURLs.filter((url) => url.startsWith('http')).map((url) => [id, url])),
    recording:
      directory === '' ? undefined : { directory, bytesMax: flags.integer('record-bytes-max', 4_096) },
  };
}

/** Refuses the values with which a flag promises more than the member does. */
function checkSafetyFlags(flags: EtcdFlags): void {
  for (const name of ['corrupt-check-time', 'compact-hash-check-time'] as const)
    if (flags.durationMs(name) > 0 && flags.durationMs(name) < stateCheckMs)
      throw new InvalidArgumentError(
        `--${name} is ${flags.text(name)}, but members compare their states every 10s: use at least that`,
      );
  if (
    flags.has('enable-log-rotation') &&
    flags.list('log-outputs').some((name) => !logStreams.includes(name))
  )
    throw new InvalidArgumentError(
      '--enable-log-rotation is not supported: log to stderr, or use logrotate with its option copytruncate',
    );
}

type Ports = Pick<NodeOptions, 'client' | 'peer' | 'additional' | 'clientSecurity' | 'peerSecurity'>;

async function readPorts(flags: EtcdFlags, data: string): Promise<Ports> {
  const urlsIn = (name: FlagName) => flags.list(name).map((url) => parseEtcdUrl(url, `--${name}`));
  const clientUrls = urlsIn('listen-client-urls');
  const httpUrls = urlsIn('listen-client-http-urls');
  const metricsUrls = urlsIn('listen-metrics-urls');
  const peerUrls = urlsIn('listen-peer-urls');
  const [client, ...clients] = listenAddresses(clientUrls);
  const [peer, ...peers] = listenAddresses(peerUrls);
  if (client === undefined || peer === undefined)
    throw new InvalidArgumentError('--listen-client-urls and --listen-peer-urls must each contain a URL');
  if (new Set(peerUrls.map(({ isSecure }) => isSecure)).size > 1)
    throw new InvalidArgumentError('--listen-peer-urls mixes URLs with and without TLS: use one scheme');
  if (peerUrls.some(({ path }) => path !== undefined))
    flags.notes.push('members cannot connect through Unix sockets: a free port of 127.0.0.1 is used instead');
  const hosts = flags.list('host-whitelist');
  const clientTls = await readEtcdTls(
    flags,
    'client',
    [...clientUrls, ...httpUrls, ...metricsUrls.filter(({ isSecure }) => isSecure)],
    data,
  );
  return {
    client,
    peer,
    additional: { clients, peers, http: listenAddresses(httpUrls), metrics: listenAddresses(metricsUrls) },
    clientSecurity: hosts.includes('*') ? clientTls : { ...clientTls, hosts },
    // As in etcd, credentials are optional. The node warns if other machines can reach it without them.
    peerSecurity: { ...(await readEtcdTls(flags, 'peer', peerUrls, data)), allowsAnyPeer: true },
  };
}

/** Combines URLs that differ only in their scheme. As in Go, `localhost` stands for the IPv4 loopback address. */
function listenAddresses(urls: readonly EtcdUrl[]): readonly ListenAddress[] {
  const addresses = new Map<string, ListenAddress>();
  for (const { isSecure, ...address } of urls) {
    const host = address.host === 'localhost' ? '127.0.0.1' : address.host;
    const key = address.path ?? `${host} ${address.port}`;
    const schemes = new Set(addresses.get(key)?.schemes).add(isSecure ? 'https' : 'http');
    addresses.set(key, { ...address, host, schemes: [...schemes] });
  }
  return [...addresses.values()];
}

/**
 * Returns the settings of the etcd API.
 *
 * @throws InvalidArgumentError naming the first invalid flag.
 */
function readSettings(flags: EtcdFlags): SettingOptions<StoreSettings> {
  const quotaBytes = flags.integer('quota-backend-bytes', Number.MIN_SAFE_INTEGER);
  const progressIntervalMs = Math.min(flags.durationMs('watch-progress-notify-interval'), timerDelayMsMax);
  return {
    requestBytesMax: flags.integer('max-request-bytes', 64),
    transactionOperationsMax: flags.integer('max-txn-ops', 1, kvLimits.operationsMax),
    electionTimeoutMs: flags.has('election-timeout') ? flags.integer('election-timeout', 1) : undefined,
    heartbeatMs: flags.integer('heartbeat-interval', 1),
    retainedEntries: flags.integer('snapshot-catchup-entries', 0),
    snapshotEntries: flags.integer('snapshot-count', 0) || undefined,
    store: parseStoreKind(flags.text('store')),
    skipCommands: parseSkipCommands(flags.text('skip-command') || undefined),
    strictReconfigCheck: flags.has('strict-reconfig-check'),
    servesJson: flags.has('enable-grpc-gateway'),
    streamsMax: flags.has('max-concurrent-streams') ? flags.integer('max-concurrent-streams', 1) : undefined,
    bcryptCost: flags.integer('bcrypt-cost', 4, 31),
    commonNameAuth: flags.has('client-cert-auth'),
    jwt: readTokens(flags),
    authTokenTtlSeconds: flags.integer('auth-token-ttl', 1),
    learnersMax: flags.integer('max-learners', 0),
    reportedVersion: versionOf(flags),
    checkpointsLeases: flags.has('enable-lease-checkpoint'),
    checksAtStart: flags.has('initial-corrupt-check'),
    ...readCompaction(flags),
    ...(quotaBytes === 0 ? {} : { quotaBytes: quotaBytes < 0 ? Number.MAX_SAFE_INTEGER : quotaBytes }),
    ...(progressIntervalMs === 0 ? {} : { progressIntervalMs }),
  };
}

function readTokens(flags: EtcdFlags): StoreSettings['jwt'] {
  const [type, ...items] = flags.list('auth-token');
  if (type === 'simple') return undefined;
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
    method,
    ttlSeconds: Math.ceil(parseDurationMs(options.get('ttl') ?? '5m', 'ttl in --auth-token') / 1_000),
    ...(privateKey === undefined
      ? {}
      : { privateKey: readSecurityFile(privateKey, 'priv-key in --auth-token') }),
    ...(publicKey === undefined ? {} : { publicKey: readSecurityFile(publicKey, 'pub-key in --auth-token') }),
  };
}

function readCompaction(flags: EtcdFlags): SettingOptions<StoreSettings> {
  const retention = 'auto-compaction-retention';
  const mode = flags.choice('auto-compaction-mode', ['periodic', 'revision']);
  if (mode === 'revision') {
    const revisions = flags.integer(retention, 0);
    return { autoCompactionRevisions: revisions };
  }
  const ms = /^\d+$/.test(flags.text(retention))
    ? flags.integer(retention, 0) * hourMs
    : flags.durationMs(retention);
  return { autoCompactionMs: ms };
}
