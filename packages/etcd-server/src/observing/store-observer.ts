/**
 * Extends a node's observer with the store's status, alarms, metrics and member names. In this file, "the program" is
 * the standalone `synod` server, and "an application" is a process that embeds the node.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { JobsDocument } from '@synod/etcd-client/internal';
import { type InternalNodeOptions, type MemberRequest, ownerOnly } from '@synod/node/internal';
import {
  type FormatOptions,
  formatMetrics,
  type MembersDocument,
  type MetricValues,
  NodeObserver,
  type NodeStatusDocument,
  type ObserverOptions,
  type ProblemDocument,
  type RecordingRange,
  type StatusDetail,
  type StopDocument,
} from '@synod/telemetry';
import { formatAmount, formatBytes, type Occurrences, type RecordingFile } from '@synod/telemetry/internal';
import type { EtcdServer, OpenStore } from '../etcd-server.js';
import { type HttpRequest, readTimeoutMs } from '../http/http-request.js';
import { type AlarmsDocument, operatorRoutes } from '../http/operator-routes.js';
import { startingError } from '../http/rest-errors.js';
import type { HttpHandler, HttpRoute } from '../http/routes.js';
import type { KvStateMachine } from '../kv/index.js';
import type { NamedMember } from '../members/cluster-members.js';
import { MemberNames, namesFile, namesNote } from '../members/member-names.js';
import { frozenMessage, isFrozen } from '../replication/replicated-kv.js';
import { describeCommand } from '../rest/command-summary.js';
import { readJobs } from '../rest/job-queries.js';
import { browsingRoutes, keyRoutes } from '../rest/key-routes.js';
import { callOf } from '../rest/root-login.js';
import { inSlices } from '../slices.js';
import type { ClientProtocols } from '../wire/client-protocols.js';
import { appliedFiles } from './applied-files.js';
import { CallMetrics } from './call-traffic.js';
import { JobMonitor, scheduleRecords } from './job-monitor.js';

/** What the observer reads of the client port. */
interface ObservedPort {
  readonly urls: readonly string[];
  readonly distrustsRemote: boolean;
  readonly web: { readonly connections: number };
  readonly protocols: Pick<ClientProtocols, 'traffic' | 'describeFull'>;
  readonly login: { readonly isStarting: boolean; authorize(request: HttpRequest): Promise<void> };
}

const alarmMessages = {
  NOSPACE: 'the alarm NOSPACE is active, so writes that add data are refused',
  CORRUPT: 'the alarm CORRUPT is active, so all reads and writes of keys are refused',
} as const;

/** Fraction of the quota at which the status starts to report `STORE_NEAR_QUOTA`. */
const nearQuota = 0.9;

/** The observer of a node that runs the store. `StoreHost` connects it to the store and the port. */
export class StoreObserver extends NodeObserver {
  /** `true` in the program `synod`, where operators log in as etcd users; `false` in an application. */
  readonly isProgram: boolean;
  readonly calls = new CallMetrics(this.traffic);
  /** Callbacks through which etcd's services and an embedded node's client report outcomes and locks in use. */
  readonly callers = {
    failed: (code: string, message: string, address?: string) =>
      this.traffic.refusal(code, address, () => message),
    gaveUp: (waitedMs: number, error: Error) => {
      if (this.#countedTimeouts.has(error)) return;
      if (this.traffic.gaveUp(waitedMs, undefined, () => error.message)) this.#countedTimeouts.add(error);
    },
    work: this.traffic.work,
    followLock: (key: Uint8Array, limit: number) => this.#jobs?.followLock(key, limit),
  };
  port: ObservedPort | undefined;
  /** The client reports a timeout for its request, and again for the operation that has made the request. */
  readonly #countedTimeouts = new WeakSet<Error>();
  #jobs: JobMonitor | undefined;
  readonly #options: ObserverOptions;
  #store: OpenStore | undefined;
  /** Returns the digest of the store's state. `hooksFor` sets it, so it works before the node is open. */
  #digest = (): string => '';
  #names: { readonly metadata?: object; readonly version?: number; readonly names: MemberNames };
  #namesSaved = Promise.resolve();

  /** @param names - Names of the members until the store is open. */
  constructor(options: ObserverOptions, names: readonly NamedMember[] = []) {
    super({ stateHash: () => this.#digest(), describeCommand, ...options });
    this.isProgram = (options.program ?? 'library') !== 'library';
    this.#options = options;
    this.#names = { names: new MemberNames(names) };
  }

  /** Returns the hooks for a node that is about to be opened with `machine`. */
  async hooksFor(
    machine: KvStateMachine,
    { platform, onEvent }: Pick<InternalNodeOptions<unknown>, 'platform' | 'onEvent'>,
  ) {
    this.#digest = () => machine.digest();
    const onSubmit = this.#options.traces ? this.traceWrite.bind(this) : undefined;
    return { ...(await this.hooks(platform, onEvent)), onSubmit };
  }

  /** Follows the store once its node is open. */
  attachStore(store: OpenStore): void {
    this.attach(store.node, store.server.backend.settings);
    this.#store = store;
    this.#jobs = new JobMonitor(store.server.backend);
    store.server.backend.monitor = this.callers;
    if (this.isProgram) this.#saveNames(store);
  }

  /** Returns the routes for operators. They show the names of members instead of ids, unless the parameter `ids` is set. */
  routes(): readonly HttpRoute[] {
    return operatorRoutes(this).map((each) => {
      const handler: HttpHandler = async (request, outgoing) => {
        if (request.flag('ids')) return await each.handler(request, outgoing);
        // The names are read first, because the request may remove a member.
        const names = this.names();
        try {
          const reply = await each.handler(request, outgoing);
          const isJson = typeof reply === 'object' && reply.headers?.['content-type'] === 'application/json';
          return isJson ? { ...reply, body: names.inJson(String(reply.body)) } : reply;
        } catch (error) {
          throw names.inError(error);
        }
      };
      return { ...each, handler };
    });
  }

  /** Returns the routes for keys. The program serves them to its clients, and an application only to its operators. */
  keyRoutes(): readonly HttpRoute[] {
    const open = () => ({ store: this.#opened().server.backend, node: this.names().inText(this.id) });
    return this.isProgram
      ? [...keyRoutes(open, 'client'), ...browsingRoutes(open)]
      : keyRoutes(open, 'operator');
  }

  /** Returns the current names of the members. Only members of `synod etcd` have names that differ from their ids. */
  names(): MemberNames {
    if (!this.isProgram || this.#store === undefined) return this.#names.names;
    const { node, machine, server } = this.#store;
    const { metadata, metadataVersion: version } = machine;
    // Members publish their names in the store's metadata. A resync can replace it without changing its version.
    if (this.#names.version !== version || this.#names.metadata !== metadata) {
      const ids = new Set([this.id, ...node.status().engine.membership.members.map(({ id }) => id)]);
      const names = new MemberNames([...ids].map((id) => server.members.describe(id)));
      this.#names = { metadata, version, names };
    }
    return this.#names.names;
  }

  /** If some callers must log in, the program omits the addresses of clients, because the status needs no login. */
  override status({
    withClients = !this.isProgram || (this.#needsLogin === false && !this.port?.distrustsRemote),
  }: StatusDetail = {}): NodeStatusDocument {
    const base = super.status({ withClients });
    const status = {
      ...base,
      ...(this.isProgram && this.#programStatus(base)),
      clients: { ...base.clients, connections: this.port?.web.connections ?? 0 },
    };
    if (this.#store === undefined) return status;
    const { machine, server } = this.#store;
    const isCorrupt = hasAlarm(machine, 'CORRUPT');
    const problems = [
      ...(status.problems ?? []).map((each) =>
        each.code === 'MEMORY_LOW'
          ? { ...each, message: `${each.message}; ${describeUse(server.backend)}` }
          : each,
      ),
      ...(isCorrupt ? [{ code: 'ALARM_CORRUPT' as const, message: alarmMessages.CORRUPT }] : []),
      ...spaceProblems(this.#store),
      ...watchProblems(server, withClients),
      ...(isFrozen(machine) ? [{ code: 'FROZEN' as const, message: frozenMessage }] : []),
    ];
    return {
      ...status,
      ...(problems.length > 0 && { problems }),
      // As with a full disk, a node stays ready under NOSPACE, because it must get the requests that delete data.
      ...(isCorrupt && { ready: false, reason: alarmMessages.CORRUPT }),
      ...(status.engine && { keyValue: machine.stats() }),
    };
  }

  override async statusWithHash(): Promise<NodeStatusDocument> {
    const { node, machine } = this.#opened();
    const read = () => ({ status: this.status(), hash: machine.hashInSteps() });
    const anyAge = { stalenessMsMax: Number.POSITIVE_INFINITY };
    const { status, hash } = machine.isApplying ? (await node.readBounded(read, anyAge)).value : read();
    if (status.keyValue === undefined) return status;
    const keyValue = {
      ...status.keyValue,
      hash: await inSlices(node.platform.scheduler, hash, { builds: 'read' }),
    };
    return { ...status, keyValue };
  }

  override async metrics(options?: FormatOptions): Promise<string> {
    await this.#jobs?.loadSchedules();
    return await super.metrics(options);
  }

  /** Returns the metrics for a request. They name the schedules only if the caller may read their keys. */
  async metricsFor(
    request: HttpRequest,
    format: FormatOptions = { etcdNames: this.#options.program === 'etcd' },
  ): Promise<string> {
    await this.#jobs?.loadSchedules();
    const access = this.#store?.server.backend.access;
    const mayRead = () =>
      access?.freshness.isOutdated === false &&
      this.port?.login.isStarting !== true &&
      access.follow(callOf(request))((rights) => rights.canRead(scheduleRecords));
    const withNames = request.credentials === 'operator' || (request.credentials === 'client' && mayRead());
    return await formatMetrics(this.metricValues(withNames), format);
  }

  override metricValues(withNames = true): MetricValues {
    if (this.#store === undefined) return super.metricValues();
    const { machine, server } = this.#store;
    const { keys, totalBytes, revision } = machine.stats();
    const { quotaBytes, reportedVersion } = server.backend.settings;
    return {
      ...super.metricValues(),
      ...this.calls.values(),
      synod_kv_keys: keys,
      synod_kv_size_bytes: totalBytes,
      synod_kv_quota_bytes: quotaBytes,
      synod_kv_alarm: Object.keys(alarmMessages).map((name) => [name, hasAlarm(machine, name)]),
      synod_kv_revision: revision,
      synod_kv_compact_revision: machine.compactRevision,
      ...this.#jobs?.scheduleMetrics(Date.now(), withNames),
      synod_client_watches: server.watchService.watches,
      synod_client_watch_streams_behind: server.watchService.slowClients.length,
      etcd_server_version: [[reportedVersion, 1]],
      etcd_cluster_version: [[reportedVersion.replace(/\.\d+$/, ''), 1]],
      etcd_mvcc_put_total: machine.changeCounts.put,
      etcd_mvcc_delete_total: machine.changeCounts.delete,
      etcd_network_client_grpc_received_bytes_total: this.port?.protocols.traffic.receivedBytes,
      etcd_network_client_grpc_sent_bytes_total: this.port?.protocols.traffic.sentBytes,
    };
  }

  /** Returns the locks, schedules and shares (work divided among processes), as far as this node knows them. */
  jobs(): Promise<JobsDocument> {
    const { node, machine } = this.#opened();
    return inSlices(node.platform.scheduler, readJobs(machine), { builds: 'read' });
  }

  /** Returns the active alarms. With `disarm`, also clears them. */
  async alarms(action: 'list' | 'disarm'): Promise<AlarmsDocument> {
    const { node, machine, server } = this.#opened();
    const alarms = await node.read(() => machine.alarms);
    if (action === 'disarm')
      for (const { type, member } of alarms) await server.backend.setAlarm(type, false, member);
    const ids = new Map(
      node.status().engine.membership.members.map(({ id }) => [server.members.idOf(id), id]),
    );
    return {
      alarms: alarms.map(({ type, member }) => ({ node: ids.get(member) ?? member.toString(16), type })),
    };
  }

  /** Discards the history before a revision, or all of it. */
  async compact(revision: number | undefined): Promise<object> {
    const { machine, server } = this.#opened();
    await server.backend.compact(revision);
    return { compactRevision: machine.compactRevision, message: describeUse(server.backend) };
  }

  override sampleMachine(history: Occurrences): boolean {
    const full = this.port?.protocols.describeFull();
    if (full !== undefined) this.callers.failed('TOO_MANY_STREAMS', full);
    const { isReady = false, applied } = this.#store?.node.status() ?? {};
    const hasWaiters = isReady && applied !== undefined && this.#jobs?.sample(history);
    return hasWaiters || full !== undefined;
  }

  override mayStop(id = this.id): Promise<StopDocument> {
    return super.mayStop(this.names().idOf(id));
  }

  override members(request: MemberRequest, timeoutMs: number): Promise<MembersDocument> {
    return super.members(this.names().resolve(request), timeoutMs);
  }

  override async setFrozen(frozen: boolean): Promise<void> {
    await this.#opened().server.backend.kv.setFrozen(frozen);
  }

  /**
   * @param request - In the program, the login of this request is checked again after the node has applied the entries
   * that it knows to be committed, because one of them may enable authentication.
   */
  override async recordedFiles(
    range: RecordingRange,
    request?: HttpRequest,
  ): Promise<readonly RecordingFile[]> {
    const { node } = this.#opened();
    const newest = await super.recordedFiles(range);
    if (!this.isProgram || request === undefined || this.recorder === undefined) return newest;
    const files = await appliedFiles(newest, this.recorder, node, readTimeoutMs(request));
    await this.port?.login.authorize(request);
    return files;
  }

  override async close(): Promise<void> {
    await Promise.all([super.close(), this.#namesSaved]);
  }

  protected override present<Document extends object>(document: Document): Document {
    return this.names().inDocument(document);
  }

  /** Whether authentication is enabled, or was before a restart. `undefined` until the store is open. */
  get #needsLogin(): boolean | undefined {
    const access = this.#store?.server.backend.access;
    return access && (access.accounts.isEnabled || access.freshness.isUnknown);
  }

  #opened(): OpenStore {
    if (this.#store === undefined) throw startingError(this.id);
    return this.#store;
  }

  /** Returns the status fields that are specific to the program, such as the client URLs that operators connect to. */
  #programStatus({ addresses }: NodeStatusDocument): Partial<NodeStatusDocument> {
    const server = this.#store?.server;
    return {
      addresses: { ...addresses, client: addresses.client || (this.port?.urls[0] ?? '') },
      memberId: this.#options.program === 'etcd' ? this.id : undefined,
      members: this.#store?.node.status().engine.membership.members.map(({ id }) => ({
        id,
        peerUrl: this.#store?.node.urlsOf(id).peer,
        clientUrl: server?.members.clientUrlsOf(id).find((url) => url.startsWith('http')),
      })),
      needsLogin: this.#needsLogin,
    };
  }

  /** Saves the members' names now and after each change, for the `synod` commands that read a stopped node's files. */
  #saveNames({ node, machine }: OpenStore): void {
    const file = join(node.platform.directory ?? '', namesFile);
    let saved = '';
    const save = (): void => {
      const text = String(this.names());
      if (text === saved || text === '') return;
      saved = text;
      this.recorder?.setHeading(namesNote + text);
      // A failed write must not affect the node. The commands then show ids.
      this.#namesSaved = this.#namesSaved.then(() =>
        writeFile(file, text, { mode: ownerOnly.file }).catch(() => {}),
      );
    };
    // Deferred, because the store reports a change while the node is still applying it.
    machine.subscribe({ onMetadata: () => queueMicrotask(save), onRestore: () => queueMicrotask(save) });
    save();
  }
}

function hasAlarm(machine: KvStateMachine, name: string): boolean {
  return machine.alarms.some(({ type }) => type === name);
}

function spaceProblems({ machine, server }: OpenStore): readonly ProblemDocument[] {
  const isNear = machine.stats().totalBytes >= nearQuota * server.backend.settings.quotaBytes;
  const use = describeUse(server.backend);
  if (!hasAlarm(machine, 'NOSPACE')) return isNear ? [{ code: 'STORE_NEAR_QUOTA', message: use }] : [];
  const cause = isNear ? '' : '. A member has been short of memory, or the store was at its quota earlier';
  const headline = `${alarmMessages.NOSPACE}: ${use}`;
  return [{ code: 'ALARM_NOSPACE', ...(cause && { headline }), message: headline + cause }];
}

function describeUse({ machine, settings }: EtcdServer['backend']): string {
  const { totalBytes, bytes, keys } = machine.stats();
  return `the store uses ${formatBytes(totalBytes)} of its quota of ${formatBytes(settings.quotaBytes)}; ${formatBytes(bytes)} are current keys and values (${formatAmount(keys, 'key')}), and the rest is history and overhead`;
}

function watchProblems({ watchService }: EtcdServer, withClients: boolean): readonly ProblemDocument[] {
  const clients = watchService.slowClients;
  if (clients.length === 0) return [];
  const addresses = [...new Set(clients)]
    .filter((address) => withClients && address !== undefined)
    .slice(0, 3);
  const whose = addresses.length === 0 ? '' : ` of ${addresses.join(', ')}`;
  const message = `${formatAmount(clients.length, 'watch stream')}${whose} cannot keep up: the client reads its events too slowly or not at all, or the node has too many watches (${watchService.watches})`;
  return [{ code: 'WATCH_SLOW', message }];
}
