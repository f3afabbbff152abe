/** Reads the command lines, environments and probes from the files in `deploy`, as their supervisors would. */
import { readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';
import type { Launch } from './virtual-network.js';

/** A node as an operator describes it. */
export interface NodeSetting {
  readonly id: string;
  /** Number of its machine, from 0. */
  readonly slot: number;
  readonly cluster: string;
}

export interface Deployment {
  readonly isApplication: boolean;
  /** Slot of the node that replaces the one in slot 2. */
  readonly replacementSlot: number;
  /** Time between the removal from the load balancer and SIGTERM. */
  readonly preStopMs: number;
  /** The gateway through which clients connect. Without one, they use a load balancer. */
  readonly gateway?: Launch | undefined;
  host(slot: number): string;
  launch(node: NodeSetting): Launch;
  /** Commands that succeed on the node's machine if it is ready, and if it is alive. */
  probes(node: NodeSetting): { readonly ready: Launch; readonly alive: readonly Launch[] };
}

interface Probe {
  readonly httpGet: { readonly scheme?: string; readonly port: string; readonly path: string };
}

interface Container extends Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Probe> {
  readonly command: readonly string[];
  readonly workingDir?: string;
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly lifecycle: { readonly preStop: { readonly sleep: { readonly seconds: number } } };
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly configMapKeyRef?: { readonly key: string } };
  }[];
}

const read = (file: string) => readFileSync(new URL(`../deploy/${file}`, import.meta.url), 'utf8');
const folderOf = (isApplication: boolean) => (isApplication ? 'application/' : '');
/** In these files, variables and words have the same meaning for systemd and Compose as for the shell. */
const shell = (...lines: readonly string[]) => ['sh', '-c', `exec ${lines.join(' ')}`];
const get = (url: string): Launch => ({ command: ['curl', '--fail', '--silent', '--insecure', url] });

export function systemd(isApplication: boolean): Deployment {
  const unit = read('synod.service') + (isApplication ? read('application/override.conf') : '');
  const setting = (name: string) =>
    [...unit.replaceAll('\\\n', '').matchAll(new RegExp(`^${name}=(.*)`, 'gm'))].at(-1)?.[1] ?? '';
  const file = read(`${folderOf(isApplication)}synod.env`);
  const host = (slot: number) => `${isApplication ? 'app' : 'db'}${slot + 1}.example.org`;
  const nodes = [0, 1, 2].map((slot) => `n${slot + 1}=https://${host(slot)}:8701`).join(',');
  const gateway = `synod gateway --nodes ${nodes} --listen 0.0.0.0:8700 --cert node.pem --key node.key --cacert ca.pem --token-file clients.token`;
  return {
    ...{ isApplication, host, replacementSlot: 3, preStopMs: 1000 },
    gateway: isApplication ? undefined : { command: shell(gateway), cwd: '/etc/synod' },
    launch: ({ id, slot, cluster }) => {
      const edited = (slot < 3 ? file : file.replace('# MEMBERSHIP', 'MEMBERSHIP')).replace(
        'orders',
        cluster,
      );
      const env = { ...parseEnv(`${setting('Environment')}\n${edited}`), ID: id, HOST: host(slot) };
      return { command: shell(setting('ExecStart')), env, cwd: setting('WorkingDirectory') };
    },
    probes: () => ({
      ready: get(isApplication ? 'http://localhost:8080/ops/v1/health' : 'https://localhost:8701/v1/health'),
      alive: [],
    }),
  };
}

export function compose(isApplication: boolean): Deployment {
  const { services } = parse(read(`${folderOf(isApplication)}compose.yaml`), { merge: true });
  const image = read(`${folderOf(isApplication)}Dockerfile`);
  const entrypoint = JSON.parse(/^(?:ENTRYPOINT|CMD) (.*)/m.exec(image)?.[1] ?? '').join(' ');
  const host = (slot: number) => `${isApplication ? 'app' : 'db'}${slot + 1}`;
  // The application's file has no fourth service, so the operator adds one.
  const added = {
    environment: { ...services.app1?.environment, ID: 'n4', HOST: 'app4', JOIN: 'wss://app1:8751' },
  };
  const serviceOf = (name: string) => services[name] ?? { ...services.app1, ...added };
  const launch = (name: string, cluster = ''): Launch => {
    const service = serviceOf(name);
    const env = { NODE_ENV: 'production', ...service.environment, CLUSTER: cluster };
    return {
      command: shell(service.entrypoint ?? entrypoint, service.command ?? ''),
      env,
      cwd: service.working_dir,
    };
  };
  return {
    ...{ isApplication, host, replacementSlot: 3, preStopMs: 1000 },
    gateway: isApplication ? undefined : launch('gateway'),
    launch: ({ slot, cluster }) => launch(host(slot), cluster),
    probes: ({ slot }) => ({
      ready: { ...launch(host(slot)), command: serviceOf(host(slot)).healthcheck.test.slice(1) },
      alive: [],
    }),
  };
}

export function kubernetes(isApplication: boolean): Deployment {
  const objects = parseAllDocuments(read(`${folderOf(isApplication)}kubernetes.yaml`)).map((each) =>
    each.toJS(),
  );
  const { data } = objects.find(({ kind }) => kind === 'ConfigMap');
  const { metadata, spec } = objects.find(({ kind }) => kind === 'StatefulSet');
  const container: Container = spec.template.spec.containers[0];
  const probe = ({ httpGet: { scheme = 'HTTP', port, path } }: Probe) =>
    get(`${scheme}://localhost:${container.ports.find(({ name }) => name === port)?.containerPort}${path}`);
  return {
    ...{ isApplication, replacementSlot: 2, preStopMs: container.lifecycle.preStop.sleep.seconds * 1000 },
    host: (slot) => `${metadata.name}-${slot}.${spec.serviceName}`,
    launch: ({ slot, cluster }) => {
      const variables = container.env.map(({ name, value, valueFrom }) => {
        const key = valueFrom?.configMapKeyRef?.key;
        return [name, value ?? (key === undefined ? `${metadata.name}-${slot}` : { ...data, cluster }[key])];
      });
      const env = { NODE_ENV: 'production', ...Object.fromEntries(variables) };
      return { command: container.command, env, cwd: container.workingDir };
    },
    probes: () => ({
      ready: probe(container.readinessProbe),
      alive: [probe(container.startupProbe), probe(container.livenessProbe)],
    }),
  };
}
