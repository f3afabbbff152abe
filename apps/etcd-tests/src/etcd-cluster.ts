/** Runs a cluster of processes that serve etcd's API. Synod and etcd itself are started with the same flags. */
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { reserveAddress, Subprocess, waitFor } from '@synod/testing/internal/processes';
import { HttpClient, programFile } from './synod-program.js';

/** The servers that a cluster can run: etcd itself, or `synod etcd` with the Raft or the Multi-Paxos engine. */
export const serverKinds = ['etcd', 'raft', 'paxos'] as const;
/** One of {@link serverKinds}. */
export type ServerKind = (typeof serverKinds)[number];

/** Addresses and files of a member. */
export interface MemberPlace {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** The URL on which the member listens for peers. Needed only if `peerUrl` points to a proxy. */
  readonly peerListenUrl?: string;
  readonly directory: string;
  /** Additional environment variables. */
  readonly env?: NodeJS.ProcessEnv;
}

/** A member and its process, which can be started again after it has ended. */
export interface Member extends MemberPlace {
  readonly process: Subprocess;
}

interface ClusterOptions {
  /** Number of members. Default 3. */
  readonly size?: number;
  /** Path of the `etcd` executable. Default: the one in the PATH. */
  readonly etcd?: string;
  /** Parent of the cluster's temporary directory. Default: the system's temporary directory. */
  readonly data?: string;
  /** Additional flags of all members. */
  readonly flags?: readonly string[];
  /** Prepares or changes the addresses and files of a member before its first start. */
  readonly prepare?: (place: MemberPlace) => Promise<MemberPlace>;
  /** Called after the processes have ended and before their directories are removed. */
  readonly cleanUp?: () => Promise<unknown>;
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

/** Returns the names of the members of a new cluster: n1, n2 and so on. */
export function nodeIds(count: number): readonly string[] {
  return Array.from({ length: count }, (_, position) => `n${position + 1}`);
}

/** A running cluster. */
export class EtcdCluster {
  readonly kind: ServerKind;
  /** A temporary directory that contains the directories of the members. */
  readonly directory: string;
  readonly members: Member[] = [];
  readonly #http = new HttpClient();
  readonly #options: ClusterOptions;

  private constructor(kind: ServerKind, directory: string, options: ClusterOptions) {
    this.#options = options;
    this.kind = kind;
    this.directory = directory;
  }

  /** Starts an empty cluster on free ports, and waits until all members serve clients. */
  static async start(kind: ServerKind, options: ClusterOptions = {}): Promise<EtcdCluster> {
    const { size = 3, flags = [], data = tmpdir(), prepare = async (place) => place } = options;
    const cluster = new EtcdCluster(kind, await fs.mkdtemp(path.join(data, `synod-${kind}-`)), options);
    try {
      const places: MemberPlace[] = [];
      for (const name of nodeIds(size)) places.push(await prepare(await cluster.newPlace(name)));
      for (const place of places) cluster.launch(place, places, flags);
      for (const member of cluster.members) await untilReady(member);
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** The client URLs of all members. */
  get urls(): string[] {
    return this.members.map(({ clientUrl }) => clientUrl);
  }

  /** Chooses ports and a directory for a member. */
  async newPlace(name: string): Promise<MemberPlace> {
    return {
      name,
      clientUrl: `http://${await reserveAddress()}`,
      peerUrl: `http://${await reserveAddress()}`,
      directory: path.join(this.directory, name),
    };
  }

  /** Starts the process of a member, with `initial` as its `--initial-cluster`. */
  launch(place: MemberPlace, initial: readonly MemberPlace[], flags: readonly string[] = []): Member {
    const command = [
      ...(this.kind === 'etcd' ? [this.#options.etcd ?? 'etcd'] : [process.execPath, programFile(), 'etcd']),
      ...['--name', place.name, '--data-dir', place.directory],
      ...['--listen-client-urls', place.clientUrl, '--advertise-client-urls', place.clientUrl],
      ...['--listen-peer-urls', place.peerListenUrl ?? place.peerUrl],
      ...['--initial-advertise-peer-urls', place.peerUrl],
      ...['--initial-cluster', initial.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()],
      ...flags,
    ];
    const env = { SYNOD_ENGINE: this.kind, NODE_EXTRA_CA_CERTS: undefined, ...place.env };
    const member = { ...place, process: new Subprocess(command, { env }) };
    this.members.push(member);
    return member;
  }

  /** Waits until all running members name the same leader, and returns that leader. */
  leader(): Promise<Member> {
    return waitFor(`a leader of the ${this.kind} cluster`, async () => {
      const running = this.members.filter((member) => member.process.isRunning);
      const statuses = await Promise.all(running.map((member) => this.#status(member)));
      const [leader, ...others] = new Set(statuses.map((status) => status?.leader));
      if (leader === undefined || others.length > 0) return undefined;
      return running[statuses.findIndex((status) => status?.header.member_id === leader)];
    });
  }

  /** Kills all processes and removes their data. */
  async stop(): Promise<void> {
    this.#http.close();
    await Promise.all(this.members.map((member) => member.process.stop()));
    await this.#options.cleanUp?.();
    await fs.rm(this.directory, { recursive: true, force: true });
  }

  async #status({ clientUrl }: Member): Promise<Status | undefined> {
    const { status, body } = await this.#http.send('POST', `${clientUrl}/v3/maintenance/status`, '{}');
    return status === 200 ? JSON.parse(body) : undefined;
  }
}

/** Waits until a member reports that it serves clients. */
export async function untilReady(member: Member): Promise<void> {
  await member.process.printed('ready to serve client requests');
}

/** Kills a member if it is running, starts it again, and waits until it serves clients. */
export async function restart(member: Member): Promise<void> {
  await member.process.stop();
  member.process.start();
  await untilReady(member);
}
