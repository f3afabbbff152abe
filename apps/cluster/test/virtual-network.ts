/**
 * Machines for tests of deployments, made of Linux namespaces. Each has its own address, host name and process ids, a
 * read-only root directory, and no privileges. Names resolve only when a test publishes them. Needs root.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runCommand, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';

/** The user of the images. */
export const user = '1000:1000';
export const repository = fileURLToPath(new URL('../../..', import.meta.url));

/** Some builds of Node.js need the libraries beside their directory `bin`. */
const nodeInstallation = path.dirname(path.dirname(process.execPath));
const asUser = 'setpriv --reuid=1000 --regid=1000 --clear-groups --bounding-set=-all --no-new-privs';
const searchPath = 'PATH=/opt/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** A command with its surroundings. */
export interface Launch {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly cwd?: string | undefined;
}

/** A bridge with machines. The program `synod` and the example application are installed on all of them. */
export class VirtualNetwork {
  readonly #directory: string;
  readonly #bridge: Subprocess;
  readonly #names = new Map([['localhost', '127.0.0.1']]);
  #machines = 0;

  private constructor(directory: string, bridge: Subprocess) {
    this.#directory = directory;
    this.#bridge = bridge;
  }

  static async create(): Promise<VirtualNetwork> {
    const directory = await temporaryDirectory('network');
    const script = `
      mkdir -p etc/synod etc/members lib/synod opt/bin opt/node opt/repository opt/app/node_modules
      echo 'hosts: files' > etc/nsswitch.conf
      ln -s '/opt/node/${path.relative(nodeInstallation, process.execPath)}' opt/bin/node
      ln -s /opt/repository/apps/cluster/dist/main.js opt/bin/synod
      ln -s /opt/repository/packages/synod opt/app/node_modules/synod
      cp "$0/apps/cluster/deploy/application/server.mjs" opt/app
      ip link add name bridge0 up type bridge
      echo ready; exec sleep infinity`;
    const bridge = new Subprocess(['unshare', '--net', 'sh', '-ec', script, repository], { cwd: directory });
    await bridge.printed('ready');
    const network = new VirtualNetwork(directory, bridge);
    await network.publish({});
    return network;
  }

  /**
   * Creates a machine with a new address.
   *
   * @param mounts - Directories by their path on the machine. Only `/var/lib/synod` is writable.
   */
  async machine(name: string, mounts: Readonly<Record<string, string>>): Promise<Machine> {
    const number = ++this.#machines;
    const address = `192.0.2.${number}`;
    const binds = Object.entries(mounts).map(
      ([to, from]) => `mount --bind ${to === '/var/lib/synod' ? '' : '-o ro'} '${from}' ${to}`,
    );
    const script = `
      hostname ${name}
      ip link set lo up
      ip link add name eth0 up type veth peer name port${number} netns ${this.#bridge.pid}
      ip address add ${address}/24 dev eth0
      nsenter --target=${this.#bridge.pid} --net ip link set port${number} master bridge0 up
      mount --bind -o ro '${repository}' opt/repository
      mount --bind -o ro '${nodeInstallation}' opt/node
      mount --rbind opt /opt; mount --bind etc /etc; mount --bind lib /var/lib
      ${binds.join('\n')}
      for each in / /opt /etc /var/lib; do mount -o remount,bind,ro $each; done
      echo ready; exec sleep infinity`;
    const holder = new Subprocess(['unshare', '--net', '--mount', '--uts', 'sh', '-ec', script], {
      cwd: this.#directory,
    });
    await holder.printed('ready');
    return new Machine(name, address, holder);
  }

  /** Lets names resolve to machines, or with `undefined` to nothing. */
  async publish(names: Readonly<Record<string, Machine | undefined>>): Promise<void> {
    for (const [name, machine] of Object.entries(names))
      if (machine === undefined) this.#names.delete(name);
      else this.#names.set(name, machine.address);
    const file = path.join(this.#directory, 'etc', 'hosts');
    await fs.writeFile(`${file}.new`, [...this.#names].map(([name, to]) => `${to} ${name}\n`).join(''));
    await fs.rename(`${file}.new`, file);
  }
}

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly #holder: Subprocess;

  constructor(name: string, address: string, holder: Subprocess) {
    this.name = name;
    this.address = address;
    this.#holder = holder;
  }

  /** Starts a command as process 1, with only the given environment. */
  start({ command, env = {}, cwd = '/' }: Launch): Subprocess {
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    return new Subprocess([
      ...['nsenter', `--target=${this.#holder.pid}`, '--net', '--mount', '--uts'],
      ...['unshare', '--pid', '--fork', '--mount-proc', ...asUser.split(' ')],
      ...['env', '--ignore-environment', `--chdir=${cwd}`, searchPath, ...variables, ...command],
    ]);
  }

  /** Takes the machine off the network. Its commands must have ended. */
  async remove(): Promise<void> {
    await this.#holder.stop();
  }
}

/** Sends SIGTERM to process 1 of {@link Machine.start}, and rejects unless it then exits with 0. */
export async function terminate(started: Subprocess): Promise<string> {
  const child = await runCommand('pgrep', '--parent', String(started.pid));
  process.kill(Number(child), 'SIGTERM');
  return await started.result();
}
