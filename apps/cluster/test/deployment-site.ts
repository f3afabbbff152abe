/** A deployment on virtual machines. It plays the supervisor, the name service and the load balancer. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  eventually,
  requireMount,
  requireProgram,
  runCommand,
  type Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { expect, type TestContext } from 'vitest';
import type { Deployment, NodeSetting } from './deployment-files.js';
import { type Machine, repository, terminate, user, VirtualNetwork } from './virtual-network.js';

export interface Running {
  readonly setting: NodeSetting;
  readonly machine: Machine;
  readonly process: Subprocess;
}

const deploy = '/opt/repository/apps/cluster/deploy';
export const founders = ['n1', 'n2', 'n3'].map((id, slot) => ({ id, slot, cluster: 'orders' }));

/** Skips a test unless it is a long run on a machine that can create a {@link Site}. */
export function requireSite(context: TestContext): void {
  if (!process.env.SYNOD_LONG) context.skip('needs --long');
  requireMount(context);
  requireProgram(context, 'ip', 'iproute2');
  requireProgram(context, 'prometheus', 'prometheus');
}

/** Returns the steps in one section of a guide: its code blocks of the type `sh`. Other scripts have the type `bash`. */
export async function stepsOf(guide: string, heading: string): Promise<string[]> {
  const text = await fs.readFile(path.join(repository, `docs/guide/${guide}.md`), 'utf8');
  const section = text.split(/^###? /m).find((each) => each.startsWith(heading)) ?? '';
  const steps = [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, script]) => `set -e\n${script}`);
  expect(steps, heading).not.toEqual([]);
  return steps;
}

/** The machines of one deployment, and that of its operator. */
export class Site {
  readonly deployment: Deployment;
  /** The operator's directory. */
  readonly home: string;
  readonly network: VirtualNetwork;
  readonly #operator: Machine;
  /** The name under which clients reach the gateway or the load balancer. */
  readonly #entry: string;
  #gateway: Subprocess | undefined;

  private constructor(deployment: Deployment, home: string, network: VirtualNetwork, operator: Machine) {
    this.deployment = deployment;
    this.home = home;
    this.network = network;
    this.#operator = operator;
    this.#entry = deployment.isApplication ? 'app' : deployment.gateway ? 'gateway' : 'synod';
  }

  static async create(deployment: Deployment): Promise<Site> {
    const home = await temporaryDirectory('operator');
    await runCommand('chown', user, home);
    const network = await VirtualNetwork.create();
    const site = new Site(
      deployment,
      home,
      network,
      await network.machine('operator', { '/var/lib/synod': home }),
    );
    const hosts = [site.#entry, ...[0, 1, 2, 3].map(deployment.host)].join(',');
    await site.operate(`cp -R ${deploy}/. . && sh create-secrets.sh ${hosts} n1 n2 n3 n4 gateway`);
    return site;
  }

  get #endpoint(): string {
    if (this.deployment.isApplication) return 'http://app:8080/ops';
    return `https://${this.#entry}:${this.deployment.gateway ? 8700 : 8701}`;
  }

  /** One write on a new connection, without retries. */
  get writeCommand(): string {
    if (this.deployment.isApplication) return 'curl -sS -X POST http://app:8080';
    return 'curl -sS --cacert $SYNOD_CACERT --oauth2-bearer $(cat secrets/current.token) -X PUT $SYNOD_ENDPOINT/v1/kv/load';
  }

  volume(slot: number): string {
    return path.join(this.home, `volume-${slot}`);
  }

  /** Runs a script on the operator's machine, and returns its output. */
  operate(script: string): Promise<string> {
    return this.startScript(script).result();
  }

  /** Writes until the file `stop` exists. Prints one line for each write, which ends with its status. */
  write(): Subprocess {
    const once = `${this.writeCommand} -w ' %{http_code}' 2>&1 | tr -d '\\n'`;
    return this.startScript(`until [ -f stop ]; do ${once}; echo; sleep 0.25; done`);
  }

  /** Stops the writers, and returns the number of their writes. */
  async expectNoFailedWrite(writers: readonly Subprocess[]): Promise<number> {
    await this.operate('touch stop');
    const statuses = (await Promise.all(writers.map((writer) => writer.result())))
      .join('')
      .trim()
      .split('\n');
    expect(statuses.filter((line) => !line.endsWith(' 200'))).toEqual([]);
    expect(statuses.length).toBeGreaterThan(20);
    return statuses.length;
  }

  /** Starts nodes and the gateway. The names of the nodes do not resolve yet. */
  async startAll(settings: readonly NodeSetting[]): Promise<Running[]> {
    const nodes = await Promise.all(settings.map((setting) => this.start(setting)));
    if (this.#gateway !== undefined) await terminate(this.#gateway);
    if (this.deployment.gateway === undefined) return nodes;
    const machine = await this.network.machine('gateway', { '/etc/synod': `${this.home}/secrets/gateway` });
    this.#gateway = machine.start(this.deployment.gateway);
    await this.network.publish({ gateway: machine });
    return nodes;
  }

  async start(setting: NodeSetting, mounts: Readonly<Record<string, string>> = {}): Promise<Running> {
    const launch = this.deployment.launch(setting);
    const pod = launch.env?.POD;
    const members = await temporaryDirectory('members');
    if (pod !== undefined) await fs.writeFile(path.join(members, pod), setting.id);
    await fs.mkdir(this.volume(setting.slot), { recursive: true });
    await runCommand('chown', '-R', user, members, this.volume(setting.slot));
    // A container that Compose creates again has a new host name.
    const machine = await this.network.machine(pod ?? path.basename(members), {
      '/var/lib/synod': this.volume(setting.slot),
      '/etc/synod': path.join(this.home, 'secrets', pod === undefined ? setting.id : ''),
      '/etc/members': members,
      ...mounts,
    });
    return { setting, machine, process: machine.start(launch) };
  }

  /** Publishes the names of nodes with a delay. */
  async publish(nodes: readonly Running[]): Promise<void> {
    await sleep(3000);
    for (const { setting, machine } of nodes)
      await this.network.publish({ [this.deployment.host(setting.slot)]: machine });
  }

  /** Publishes the names of nodes, waits until they are ready, and sends clients to one of them. */
  async admit(nodes: readonly Running[]): Promise<void> {
    await this.publish(nodes);
    for (const { setting, machine, process } of nodes) {
      await eventually(
        () => machine.start(this.deployment.probes(setting).ready).result(),
        () => process.isRunning,
      ).catch((cause: unknown) => {
        throw new Error(`${setting.id} is not ready:\n${process.output}`, { cause });
      });
      await this.balanceTo(machine);
    }
    await eventually(() => this.operate('synod member list'));
  }

  /** Replaces one of the nodes by a new process. */
  async restart(nodes: Running[], at: number): Promise<void> {
    const old = nodes[at] as Running;
    await this.stop(old, nodes[(at + 1) % nodes.length]);
    nodes[at] = await this.start(old.setting);
    await this.admit(nodes.slice(at, at + 1));
  }

  /** Stops a node. With `other`, the load balancer first sends the clients there. */
  async stop(node: Running | undefined, other?: Running): Promise<void> {
    if (node === undefined) throw new Error('there is no such node');
    if (other !== undefined) {
      await this.balanceTo(other.machine);
      await sleep(this.deployment.preStopMs);
    }
    await terminate(node.process);
    await node.machine.remove();
    await this.network.publish({ [this.deployment.host(node.setting.slot)]: undefined });
  }

  /** Starts Prometheus with the configuration of the guide, and waits until it has seen that all nodes have a leader. */
  async monitor(): Promise<void> {
    const given = await fs.readFile(path.join(repository, 'apps/cluster/deploy/prometheus.yml'), 'utf8');
    const hostOf = (_: string, number: string) => this.deployment.host(Number(number) - 1);
    const edited = given.replaceAll(/db(\d).example.org/g, hostOf).replaceAll('15s', '1s');
    await fs.writeFile(path.join(this.home, 'prometheus.yml'), edited);
    this.startScript(
      'cp /opt/repository/packages/telemetry/generated/alerts.yml . && exec prometheus --config.file=prometheus.yml --storage.tsdb.path=series',
    );
    await this.expectScraped();
  }

  /** Waits until Prometheus has scraped all three nodes again. */
  async expectScraped(): Promise<void> {
    const query = `sum(synod_server_has_leader and timestamp(synod_server_has_leader) > ${Date.now() / 1000})`;
    const ask = `curl -s localhost:9090/api/v1/query --data-urlencode 'query=${query}'`;
    await expect.poll(() => this.operate(ask), { interval: 500 }).toContain(',"3"]');
  }

  async balanceTo(machine: Machine): Promise<void> {
    if (this.deployment.gateway === undefined) await this.network.publish({ [this.#entry]: machine });
  }

  startScript(script: string): Subprocess {
    const secrets = { SYNOD_CACERT: 'secrets/ca.pem', SYNOD_CLIENT_TOKEN_FILE: 'secrets/clients.token' };
    const env = {
      SYNOD_ENDPOINT: this.#endpoint,
      HOME: '/var/lib/synod',
      PATH: `/opt/bin:${process.env.PATH}`,
      ...secrets,
    };
    return this.#operator.start({ command: ['sh', '-c', script], env, cwd: '/var/lib/synod' });
  }
}
