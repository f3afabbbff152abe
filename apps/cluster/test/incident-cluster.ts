/**
 * A cluster for incidents: three nodes with TLS between them, a gateway, and a client that keeps writing. The gateway
 * does not run the nodes, so it knows nothing about their processes, as in production.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import type { ExplainDocument } from '@synod/telemetry';
import { reservePorts, runCommand, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { Program, readJson } from './cluster-process.js';

/**
 * Whether the tests run in their own namespaces, where they may mount file systems and drop packets:
 * `SYNOD_ISOLATED=1 unshare --net --mount COMMAND`.
 */
export const isIsolated = process.env.SYNOD_ISOLATED !== undefined;

const hooks = [
  new URL('./incident-hooks.mjs', import.meta.url),
  new URL('./stepped-clock.mjs', import.meta.url),
];

/** A running cluster. */
export class IncidentCluster {
  readonly ids = ['n1', 'n2', 'n3'];
  /** The processes of the nodes and of `gateway`. */
  readonly programs = new Map<string, Program>();
  readonly gatewayUrl: string;
  readonly #directory: string;
  readonly #port: number;
  readonly #args: readonly string[];
  readonly #authority = createAuthority({ name: 'incidents', days: 365 });
  #writer: NodeJS.Timeout | undefined;

  private constructor(directory: string, port: number, args: readonly string[]) {
    this.#directory = directory;
    this.#port = port;
    this.#args = args;
    this.gatewayUrl = `http://127.0.0.1:${port}`;
  }

  /** Starts a cluster and waits for a leader. `args` are added to each `synod node`. */
  static async start({
    engine = 'raft',
    args = [],
  }: {
    engine?: string;
    args?: readonly string[];
  } = {}): Promise<IncidentCluster> {
    if (isIsolated) await runCommand('ip', 'link', 'set', 'lo', 'up');
    const cluster = new IncidentCluster(await temporaryDirectory('incident'), await reservePorts(60), [
      '--engine',
      engine,
      ...args,
    ]);
    try {
      await cluster.#open();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** Returns a path in the directory of the cluster. `ID` is the disk of a node, and `ID/data` its data directory. */
  file(name: string): string {
    return path.join(this.#directory, name);
  }

  /** Returns the IP address of a node for its peers. */
  hostOf(id: string): string {
    return isIsolated ? `127.0.0.${11 + this.ids.indexOf(id)}` : '127.0.0.1';
  }

  /** Returns the URL of a node for clients. */
  urlOf(id: string): string {
    return `http://127.0.0.1:${this.#port + 1 + this.ids.indexOf(id)}`;
  }

  /** Returns the diagnosis of the gateway or of a node. */
  async explain(url = this.gatewayUrl): Promise<ExplainDocument> {
    return await readJson(await fetch(`${url}/v1/explain`));
  }

  /** Waits until a node has a role, and returns its id. */
  async nodeWith(role: 'leader' | 'follower'): Promise<string> {
    return await waitFor(
      `a ${role}`,
      async () => (await this.explain()).nodes.find((node) => node.role === role)?.id,
    );
  }

  /** Writes a new certificate for a node. With 0 days it expires at once. */
  async issue(id: string, days: number): Promise<void> {
    const { cert, key } = issueCertificate(this.#authority, { dnsNames: [id], days });
    await fs.writeFile(this.file(`${id}.key`), key, { mode: 0o600 });
    await fs.writeFile(this.file(`${id}.pem`), cert);
  }

  /** Starts a node, after killing its earlier process. `more` adds to its options. */
  async restart(id: string, ...more: readonly string[]): Promise<void> {
    await this.kill(id);
    const options = {
      id,
      cluster: 'orders',
      peers: this.ids.map((each, at) => `${each}=wss://${this.hostOf(each)}:${this.#port + 51 + at}`).join(),
      'client-listen': new URL(this.urlOf(id)).host,
      data: this.file(`${id}/data`),
      'peer-cert': this.file(`${id}.pem`),
      'peer-key': this.file(`${id}.key`),
      'peer-ca': this.file('ca.pem'),
    };
    const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]);
    const program = new Program(['node', ...args, ...this.#args, ...more], {
      env: {
        NODE_OPTIONS: hooks.map((url) => `--import=${url}`).join(' '),
        SYNOD_FAULTS: this.file(id),
        SYNOD_CLOCK: this.file(`${id}.clock`),
        SYNOD_HOST: this.hostOf(id),
      },
    });
    this.programs.set(id, program);
    await program.printed(/clients at/);
  }

  /** Kills a process and waits for its end. */
  async kill(id: string, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    await this.programs.get(id)?.stop(signal);
  }

  /** Kills all processes and unmounts their disks. */
  async stop(): Promise<void> {
    clearInterval(this.#writer);
    await Promise.all([...this.programs.keys()].map((id) => this.kill(id)));
    if (isIsolated) await runCommand('umount', ...this.ids.map((id) => this.file(id)));
  }

  async #open(): Promise<void> {
    await fs.writeFile(this.file('ca.pem'), this.#authority.cert);
    for (const id of this.ids) {
      await fs.mkdir(this.file(id));
      if (isIsolated) await runCommand('mount', '-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', this.file(id));
      await this.issue(id, 90);
    }
    const nodes = this.ids.map((id) => `${id}=${this.urlOf(id)}`).join();
    const gateway = new Program(['gateway', '--nodes', nodes, '--listen', `127.0.0.1:${this.#port}`]);
    this.programs.set('gateway', gateway);
    await Promise.all([gateway.printed(/http:/), ...this.ids.map((id) => this.restart(id))]);
    await this.nodeWith('leader');
    this.#writer = setInterval(() => {
      fetch(`${this.gatewayUrl}/v1/kv/steady`, { method: 'PUT', body: 'x'.repeat(2_000) })
        .then((response) => response.arrayBuffer())
        .catch(() => {});
    }, 200);
  }
}
