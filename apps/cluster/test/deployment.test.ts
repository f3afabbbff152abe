/**
 * Follows the deployment guide with the exact command lines, environments and probes of the files in `deploy`. The test
 * plays the supervisor, the name service and the load balancer. Part of `npm test -- --long`.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  cleanUp,
  eventually,
  requireMount,
  requireProgram,
  runCommand,
  type Subprocess,
  temporaryDirectory,
} from '@synod/testing/processes';
import { afterEach, describe, expect, test } from 'vitest';
import { compose, type Deployment, kubernetes, type NodeSetting, systemd } from './deployment-files.js';
import { type Machine, repository, terminate, user, VirtualNetwork } from './virtual-network.js';

interface Running {
  readonly setting: NodeSetting;
  readonly machine: Machine;
  readonly process: Subprocess;
}

const deploy = '/opt/repository/apps/cluster/deploy';
const founders = ['n1', 'n2', 'n3'].map((id, slot) => ({ id, slot, cluster: 'orders' }));
const cases = [systemd, compose, kubernetes].flatMap((read) => [
  { name: `the program with ${read.name}`, read: () => read(false) },
  { name: `an application with ${read.name}`, read: () => read(true) },
]);

afterEach(cleanUp);

describe('the deployment guide', () => {
  test.for(cases)('$name', { timeout: 300_000 }, async ({ read }, context) => {
    if (!process.env.SYNOD_LONG) context.skip('needs --long');
    requireMount(context);
    requireProgram(context, 'ip', 'iproute2');
    requireProgram(context, 'prometheus', 'prometheus');
    const site = await Site.create(read());
    const { deployment } = site;

    // Before names resolve, the nodes are alive but not ready.
    let nodes = await site.startAll(founders);
    for (const { setting, machine } of nodes) {
      const { ready, alive } = deployment.probes(setting);
      const port = deployment.isApplication ? 'http://localhost:8080' : 'https://localhost:8701';
      await eventually(() => machine.start({ command: ['curl', '-ksS', `${port}/v1/health`] }).result());
      for (const probe of alive) await eventually(() => machine.start(probe).result());
      await expect(machine.start(ready).result()).rejects.toThrow();
    }
    await site.admit(nodes);
    const writers = [site.write(), site.write()];
    if (!deployment.isApplication) await site.expectScraped(nodes);

    // Each node comes back with another address.
    for (const [at, old] of nodes.entries()) {
      await site.stop(old, nodes[(at + 1) % 3]);
      nodes[at] = await site.start(old.setting);
      await site.admit(nodes.slice(at, at + 1));
    }

    await site.stop(nodes.pop(), nodes[0]);
    await fs.rm(site.volume(2), { recursive: true });
    nodes.push(await site.start({ id: 'n4', slot: deployment.replacementSlot, cluster: 'orders' }));
    await site.admit(nodes.slice(2));
    expect(await site.operate('synod member replace n3 n4')).toMatch(/n1 .*\nn2 .*\nn4 +(voter|leader).*\n$/);
    // A founder's options still name n3, on Kubernetes at the address of n4.
    for (const at of [0, 2]) {
      const old = nodes[at] as Running;
      await site.stop(old, nodes[1]);
      nodes[at] = await site.start(old.setting);
      await site.admit(nodes.slice(at, at + 1));
    }

    await site.operate('touch stop');
    const statuses = (await Promise.all(writers.map((writer) => writer.result())))
      .join('')
      .trim()
      .split('\n');
    expect(statuses.filter((line) => !line.endsWith(' 200'))).toEqual([]);
    expect(statuses.length).toBeGreaterThan(20);

    await site.operate('synod backup monday.backup && synod backup verify monday.backup');
    for (const node of nodes) await site.stop(node);
    await site.operate('synod restore monday.backup --data restored --ids n1,n2,n3 --cluster orders-2');
    for (const { id, slot } of founders) {
      await runCommand(
        'sh',
        '-ec',
        'rm -rf "$1"; mkdir "$1"; cp -R "$0" "$1/data"',
        path.join(site.home, 'restored', id),
        site.volume(slot),
      );
    }
    nodes = await site.startAll(founders.map((founder) => ({ ...founder, cluster: 'orders-2' })));
    await site.admit(nodes);
    // The store's revision starts at 1. Both count every write once.
    const next = await eventually(() => site.operate(`${site.writeCommand} --fail`));
    expect(Number(/\d+/.exec(next)?.[0])).toBe(statuses.length + (deployment.isApplication ? 1 : 2));
  });
});

/** The machines of one deployment, and that of its operator. */
class Site {
  readonly deployment: Deployment;
  /** The operator's directory. */
  readonly home: string;
  readonly #network: VirtualNetwork;
  readonly #operator: Machine;
  /** The name under which clients reach the gateway or the load balancer. */
  readonly #entry: string;
  #gateway: Subprocess | undefined;

  private constructor(deployment: Deployment, home: string, network: VirtualNetwork, operator: Machine) {
    this.deployment = deployment;
    this.home = home;
    this.#network = network;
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
    await site.operate(`sh ${deploy}/create-secrets.sh ${hosts} n1 n2 n3 n4 gateway`);
    return site;
  }

  get #endpoint(): string {
    if (this.deployment.isApplication) return 'http://app:8080/ops';
    return `https://${this.#entry}:${this.deployment.gateway ? 8700 : 8701}`;
  }

  /** One write on a new connection, without retries. */
  get writeCommand(): string {
    if (this.deployment.isApplication) return 'curl -sS -X POST http://app:8080';
    return 'curl -sS --cacert $SYNOD_CACERT --oauth2-bearer $(cat $SYNOD_CLIENT_TOKEN_FILE) -X PUT $SYNOD_ENDPOINT/v1/kv/load';
  }

  volume(slot: number): string {
    return path.join(this.home, `volume-${slot}`);
  }

  /** Runs a script on the operator's machine, and returns its output. */
  operate(script: string): Promise<string> {
    return this.#startScript(script).result();
  }

  /** Writes until the file `stop` exists. Prints one line for each write, which ends with its status. */
  write(): Subprocess {
    const once = `${this.writeCommand} -w ' %{http_code}' 2>&1 | tr -d '\\n'`;
    return this.#startScript(`until [ -f stop ]; do ${once}; echo; sleep 0.25; done`);
  }

  /** Starts nodes and the gateway. The names of the nodes do not resolve yet. */
  async startAll(settings: readonly NodeSetting[]): Promise<Running[]> {
    const nodes = await Promise.all(settings.map((setting) => this.start(setting)));
    if (this.#gateway !== undefined) await terminate(this.#gateway);
    if (this.deployment.gateway === undefined) return nodes;
    const machine = await this.#network.machine('gateway', { '/etc/synod': `${this.home}/secrets/gateway` });
    this.#gateway = machine.start(this.deployment.gateway);
    await this.#network.publish({ gateway: machine });
    return nodes;
  }

  async start(setting: NodeSetting): Promise<Running> {
    const launch = this.deployment.launch(setting);
    const pod = launch.env?.POD;
    const members = await temporaryDirectory('members');
    if (pod !== undefined) await fs.writeFile(path.join(members, pod), setting.id);
    await fs.mkdir(this.volume(setting.slot), { recursive: true });
    await runCommand('chown', '-R', user, members, this.volume(setting.slot));
    // A container that Compose creates again has a new host name.
    const machine = await this.#network.machine(pod ?? path.basename(members), {
      '/var/lib/synod': this.volume(setting.slot),
      '/etc/synod': path.join(this.home, 'secrets', pod === undefined ? setting.id : ''),
      '/etc/members': members,
    });
    return { setting, machine, process: machine.start(launch) };
  }

  /** Publishes the names of nodes with a delay, waits until they are ready, and sends clients to one of them. */
  async admit(nodes: readonly Running[]): Promise<void> {
    await sleep(3000);
    for (const { setting, machine } of nodes)
      await this.#network.publish({ [this.deployment.host(setting.slot)]: machine });
    for (const { setting, machine, process } of nodes) {
      await eventually(
        () => machine.start(this.deployment.probes(setting).ready).result(),
        () => process.isRunning,
      ).catch((cause: unknown) => {
        throw new Error(`${setting.id} is not ready:\n${process.output}`, { cause });
      });
      await this.#balanceTo(machine);
    }
    await eventually(() => this.operate('synod member list'));
  }

  /** Stops a node. With `other`, the load balancer first sends the clients there. */
  async stop(node: Running | undefined, other?: Running): Promise<void> {
    if (node === undefined) throw new Error('there is no such node');
    if (other !== undefined) {
      await this.#balanceTo(other.machine);
      await sleep(this.deployment.preStopMs);
    }
    await terminate(node.process);
    await node.machine.remove();
    await this.#network.publish({ [this.deployment.host(node.setting.slot)]: undefined });
  }

  /** Runs Prometheus with the configuration of the guide, until it has seen that all nodes have a leader. */
  async expectScraped(nodes: readonly Running[]): Promise<void> {
    const given = await fs.readFile(path.join(repository, 'apps/cluster/deploy/prometheus.yml'), 'utf8');
    const hostOf = (_: string, number: string) => this.deployment.host(Number(number) - 1);
    const edited = given.replaceAll(/db(\d).example.org/g, hostOf).replaceAll('15s', '1s');
    await fs.writeFile(path.join(this.home, 'prometheus.yml'), edited);
    const prometheus = this.#startScript(
      'cp /opt/repository/packages/telemetry/generated/alerts.yml . && exec prometheus --config.file=prometheus.yml --storage.tsdb.path=series',
    );
    const query = "curl -s 'localhost:9090/api/v1/query?query=sum(synod_server_has_leader)'";
    await expect.poll(() => this.operate(query), { interval: 500 }).toContain(`,"${nodes.length}"]`);
    await terminate(prometheus);
  }

  async #balanceTo(machine: Machine): Promise<void> {
    if (this.deployment.gateway === undefined) await this.#network.publish({ [this.#entry]: machine });
  }

  #startScript(script: string): Subprocess {
    const secrets = { SYNOD_CACERT: 'secrets/ca.pem', SYNOD_CLIENT_TOKEN_FILE: 'secrets/clients.token' };
    const env = { SYNOD_ENDPOINT: this.#endpoint, ...secrets };
    return this.#operator.start({ command: ['sh', '-c', script], env, cwd: '/var/lib/synod' });
  }
}
