/** Adds what only the program has to the observer of its node: etcd's members, certificates and clients. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type HttpRequest, readTimeoutMs } from '@synod/etcd-server/http';
import { liveBackup, StoreObserver } from '@synod/etcd-server/internal';
import type { KvStateMachine } from '@synod/etcd-server/kv';
import type { MemberRequest } from '@synod/node';
import { CertificatesInUse } from '@synod/node/internal';
import type {
  MembersDocument,
  MetricValues,
  NodeStatusDocument,
  RecordingRange,
  StatusDetail,
} from '@synod/telemetry';
import type { FeedEvent, RecordingFile } from '@synod/telemetry/internal';
import { tracing } from '../api/process-tracing.js';
import { version } from '../version.js';
import { appliedFiles } from './applied-files.js';
import type { ClientPorts } from './client-ports.js';
import { credentialsOf, type EtcdMember } from './etcd-member.js';
import { namesFile, namesNote } from './member-names.js';
import type { NodeOptions } from './node-options.js';

/** The observer of the program's node. */
export class ProgramObserver extends StoreObserver {
  readonly certificates = new CertificatesInUse((event) => this.publish(event));
  readonly #machine: KvStateMachine;
  readonly #etcd: EtcdMember;
  readonly #data: string;
  #ports: ClientPorts | undefined;
  #namesSaved = Promise.resolve();

  constructor(options: NodeOptions, machine: KvStateMachine, etcd: EtcdMember) {
    const { id, cluster, program, recording } = options;
    const { engine } = options.settings;
    super(
      {
        id,
        cluster,
        version,
        program,
        record: recording,
        traces: tracing() !== undefined,
        backup: (timeoutMs) => {
          const [{ node }, names] = [etcd.opened(), etcd.names()];
          // A restored cluster has new members, so the members in the header are only for people.
          const status = () => {
            const { applied, ...rest } = node.status();
            return { ...rest, applied: applied && names.inDocument(applied) };
          };
          const store = { machine, node: { read: node.read.bind(node), status } };
          return liveBackup({ node: names.inText(id), cluster, engine }, store, timeoutMs);
        },
      },
      machine,
    );
    this.#machine = machine;
    this.#etcd = etcd;
    this.#data = options.data;
  }

  /** Reports the traffic of the client ports. Must be called before the node is attached. */
  follow(ports: ClientPorts): void {
    this.#ports = ports;
    this.traffic = ports.server.traffic;
  }

  /** Saves the names of the members now and after each change, for the offline commands. */
  followNames(): void {
    let saved = '';
    const save = (): void => {
      const text = String(this.#etcd.names());
      if (text === saved || text === '') return;
      saved = text;
      this.recorder?.setHeading(namesNote + text);
      // A failed write must not affect the node. The commands then show ids.
      this.#namesSaved = this.#namesSaved.then(() =>
        writeFile(join(this.#data, namesFile), text).catch(() => {}),
      );
    };
    // Deferred, because the store reports a change while the replica is still applying it.
    this.#machine.subscribe({
      onMetadata: () => queueMicrotask(save),
      onRestore: () => queueMicrotask(save),
    });
    save();
  }

  /**
   * While authentication is enabled, client addresses are omitted by default, because anyone can read the status without
   * logging in as an etcd user.
   */
  override status({
    withClients = this.#etcd.server?.isAuthEnabled === false,
  }: StatusDetail = {}): NodeStatusDocument {
    const status = super.status({ withClients });
    const problems = [...(status.problems ?? []), ...this.certificates.problems()];
    return {
      ...status,
      ...this.#etcd.status(),
      ...(problems.length > 0 && { problems }),
      certificates: this.certificates.certificates(),
      addresses: { ...status.addresses, client: this.#ports?.urls[0] ?? '' },
      clients: { ...status.clients, connections: this.#ports?.server.connections ?? 0 },
    };
  }

  override metricValues(): MetricValues {
    const etcd =
      this.server &&
      this.#ports &&
      this.#etcd.metrics.values(this.#ports.etcdTraffic, this.server.settings.reportedVersion);
    return { ...super.metricValues(), ...etcd };
  }

  override members(request: MemberRequest, timeoutMs: number): Promise<MembersDocument> {
    return super.members(this.#etcd.names().resolve(request), timeoutMs);
  }

  override async recordedFiles(
    range: RecordingRange,
    request?: HttpRequest,
  ): Promise<readonly RecordingFile[]> {
    const node = this.attached();
    const newest = await super.recordedFiles(range);
    if (request === undefined || this.recorder === undefined) return newest;
    const files = await appliedFiles(newest, this.recorder, node, readTimeoutMs(request));
    await this.#etcd.authorizeRoot(credentialsOf(request));
    return files;
  }

  override async close(): Promise<void> {
    this.certificates.close();
    await Promise.all([super.close(), this.#namesSaved]);
  }

  protected override present(event: FeedEvent): FeedEvent {
    return this.#etcd.names().inDocument(event);
  }
}
