/** Adds the key-value store to the observer of a node: its status, alarms, metrics and backups. */
import { frozenMessage } from '@synod/etcd-client/wire';
import type { ClusterNode } from '@synod/node';
import { type BackupHeader, takeBackup } from '@synod/node/internal';
import { systemScheduler } from '@synod/node/system';
import {
  type Download,
  type MetricValues,
  NodeObserver,
  type NodeStatusDocument,
  type ObserverOptions,
  type ProblemDocument,
  type StatusDetail,
} from '@synod/telemetry';
import { formatAmount, formatBytes } from '@synod/telemetry/internal';
import type { EtcdServer } from '../etcd-server.js';
import { RestError, startingError } from '../http/rest-errors.js';
import type { KvStateMachine } from '../kv/index.js';
import { isFrozen } from '../replication/replicated-kv.js';
import { inSlices } from '../slices.js';
import { describeCommand } from './command-summary.js';

/** The store of a running node. */
export interface LiveStore {
  readonly node: Pick<ClusterNode<unknown>, 'read' | 'status'>;
  readonly machine: KvStateMachine;
}

const alarmMessages = {
  NOSPACE: 'the alarm NOSPACE is active, so writes that add data are refused',
  CORRUPT: 'the alarm CORRUPT is active, so all reads and writes of keys are refused',
} as const;

/** Share of the quota from which the status lists a problem. */
const nearQuota = 0.9;

/** The observer of a node that runs the store. */
export class StoreObserver extends NodeObserver {
  /** The services; `undefined` until the node is open. */
  server: EtcdServer | undefined;
  readonly #machine: KvStateMachine;

  /** Creates the observer before the node is opened with `machine`. */
  constructor(options: ObserverOptions, machine: KvStateMachine) {
    super({ stateHash: () => machine.digest(), describeCommand, ...options });
    this.#machine = machine;
  }

  /** Follows the services once the node is open. */
  attachServer(server: EtcdServer): void {
    this.server = server;
    server.watchService.onRefusal = (code, address, message) =>
      this.traffic.refusal(code, address, () => `Watch: ${message}`);
  }

  override status(detail: StatusDetail = {}): NodeStatusDocument {
    const status = super.status(detail);
    const alarms = [...new Set(this.#machine.alarms.map(({ type }) => type))];
    const problems = [
      ...(status.problems ?? []).map((each) =>
        each.code === 'MEMORY_LOW' ? { ...each, message: `${each.message}; ${this.#describeUse()}` } : each,
      ),
      ...(alarms.includes('CORRUPT') ? [{ code: 'ALARM_CORRUPT', message: alarmMessages.CORRUPT }] : []),
      ...this.#spaceProblems(alarms.includes('NOSPACE')),
      ...this.#watchProblems(detail),
      ...(isFrozen(this.#machine) ? [{ code: 'FROZEN', message: frozenMessage }] : []),
    ];
    return {
      ...status,
      ...(problems.length > 0 && { problems }),
      // As with a full disk, a node stays ready under NOSPACE, because it must get the requests that delete data.
      ...(alarms.includes('CORRUPT') && { ready: false, reason: alarmMessages.CORRUPT }),
      ...(status.engine && { keyValue: this.#machine.stats() }),
    };
  }

  override async setFrozen(frozen: boolean): Promise<void> {
    if (this.server === undefined) throw startingError(this.id);
    await this.server.setFrozen(frozen);
  }

  override async statusWithHash(): Promise<NodeStatusDocument> {
    const read = () => ({ status: this.status(), hash: this.#machine.hashInSteps() });
    const anyAge = { maxStalenessMs: Number.POSITIVE_INFINITY };
    const { status, hash } = this.#machine.isApplying
      ? (await this.attached().readBounded(read, anyAge)).value
      : read();
    if (status.keyValue === undefined) return status;
    return {
      ...status,
      keyValue: { ...status.keyValue, hash: await inSlices(systemScheduler, hash, { builds: 'read' }) },
    };
  }

  override metricValues(): MetricValues {
    if (this.server === undefined) return super.metricValues();
    const { keys, totalBytes, revision } = this.#machine.stats();
    return {
      ...super.metricValues(),
      synod_kv_keys: keys,
      synod_kv_size_bytes: totalBytes,
      synod_kv_quota_bytes: this.server.settings.quotaBytes,
      synod_kv_alarm: Object.keys(alarmMessages).map((name) => [
        name,
        this.#machine.alarms.some(({ type }) => type === name),
      ]),
      synod_kv_revision: revision,
      synod_kv_compact_revision: this.#machine.compactRevision,
      synod_client_watches: this.server.watches,
      synod_client_watch_streams_behind: this.server.watchService.slowClients.length,
    };
  }

  #spaceProblems(hasAlarm: boolean): readonly ProblemDocument[] {
    const isNear = this.#machine.stats().totalBytes >= nearQuota * this.#quotaBytes;
    if (!hasAlarm) return isNear ? [{ code: 'STORE_NEAR_QUOTA', message: this.#describeUse() }] : [];
    const cause = isNear ? '' : '. A member has been short of memory, or the store was at its quota earlier';
    return [{ code: 'ALARM_NOSPACE', message: `${alarmMessages.NOSPACE}: ${this.#describeUse()}${cause}` }];
  }

  get #quotaBytes(): number {
    return this.server?.settings.quotaBytes ?? Number.POSITIVE_INFINITY;
  }

  #describeUse(): string {
    const { totalBytes, bytes, keys } = this.#machine.stats();
    return `the store uses ${formatBytes(totalBytes)} of its quota of ${formatBytes(this.#quotaBytes)}; ${formatBytes(bytes)} are current keys and values (${formatAmount(keys, 'key')}), and the rest is history and overhead`;
  }

  #watchProblems({ withClients = true }: StatusDetail): readonly ProblemDocument[] {
    const clients = this.server?.watchService.slowClients ?? [];
    if (clients.length === 0) return [];
    const addresses = [...new Set(clients)]
      .filter((address) => withClients && address !== undefined)
      .slice(0, 3);
    const whose = addresses.length === 0 ? '' : ` of ${addresses.join(', ')}`;
    const message = `${formatAmount(clients.length, 'watch stream')}${whose} cannot keep up: the client reads its events too slowly or not at all`;
    return [{ code: 'WATCH_SLOW', message }];
  }
}

/**
 * Takes a backup that contains every write that was acknowledged before this call. The store takes a consistent snapshot
 * without copying keys, and the snapshot is streamed while writes continue.
 */
export async function liveBackup(
  source: Pick<BackupHeader, 'node' | 'cluster' | 'engine'>,
  { node, machine }: LiveStore,
  timeoutMs: number,
): Promise<Download> {
  const capture = () => {
    if (machine.alarms.some(({ type }) => type === 'CORRUPT')) {
      const message =
        'the CORRUPT alarm is active, so a backup could contain wrong data: replace the member whose state differs, and clear the alarm';
      throw new RestError({ code: 'CORRUPT', message });
    }
    const { revision, keys } = machine.stats();
    return { revision, keys, content: machine.snapshot() };
  };
  const { header, body } = await takeBackup(source, node, capture, timeoutMs);
  return { headers: { 'synod-node': source.node, 'synod-revision': String(header.revision) }, body };
}
