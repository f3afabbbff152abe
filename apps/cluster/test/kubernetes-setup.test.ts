/** The setups of the Kubernetes guide: kubeadm's etcd Pod, and a control plane for tests. Part of `npm test -- --all --long`. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  cleanUp,
  eventually,
  requireKubernetes,
  reservePorts,
  runCommand,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterEach, describe, expect, test } from 'vitest';
import { parse } from 'yaml';

const probes = ['startupProbe', 'livenessProbe', 'readinessProbe'] as const;

interface Container
  extends Record<
    (typeof probes)[number],
    { httpGet: { host: string; port: string | number; path: string } }
  > {
  readonly command: readonly string[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
}

const inRepository = (file: string) => fileURLToPath(new URL(`../../../${file}`, import.meta.url));
/** An address for documentation (RFC 5737). It exists only in the network namespace of the test. */
const address = '192.0.2.1';
const network = `ip link set lo up && ip address add ${address}/32 dev lo`;
const inNamespace = ['unshare', '--map-root-user', '--net', 'sh', '-c'];

afterEach(cleanUp);

describe.runIf(process.env.SYNOD_LONG)('Kubernetes (needs --long)', () => {
  test("kubeadm's etcd Pod starts with its exact command line, and passes its probes", async (context) => {
    requireKubernetes(context);
    if (spawnSync('unshare', [...inNamespace.slice(1), network]).status !== 0)
      context.skip('needs a network namespace and the program ip (because the Pod has fixed ports)');
    const directory = await temporaryDirectory('kubeadm');
    const container = await generatePod(directory);
    const programs = await temporaryDirectory('programs');
    await fs.symlink(inRepository('apps/cluster/dist/main.js'), path.join(programs, 'etcd'));
    const pod = new Subprocess([...inNamespace, `${network} && exec "$@"`, 'sh', ...container.command], {
      env: { PATH: `${programs}:${process.env.PATH}` },
    });
    await pod.printed(/Synod .* starts/);
    const inPod = (...command: string[]) =>
      runCommand('nsenter', `--target=${pod.pid}`, '--user', '--net', '--preserve-credentials', ...command);
    for (const probe of probes) {
      const { host, port, path: route } = container[probe].httpGet;
      const number = container.ports?.find(({ name }) => name === port)?.containerPort ?? port;
      expect(
        await eventually(() => inPod('curl', '-fs', '--noproxy', '*', `http://${host}:${number}${route}`)),
      ).toBe('ok\n');
    }
    const put = (...flags: string[]) =>
      inPod(
        'curl',
        '-fs',
        '--noproxy',
        '*',
        `https://${address}:2379/v3/kv/put`,
        '-d',
        '{"key":"YQ=="}',
        '--cacert',
        `${directory}/etcd/ca.crt`,
        ...flags,
      );
    const client = `${directory}/apiserver-etcd-client`;
    expect(await put('--cert', `${client}.crt`, '--key', `${client}.key`)).toContain('"revision":"2"');
    await expect(put(), 'without a certificate').rejects.toThrow();
    expect(pod.output).not.toContain('has no effect');
  });

  test('the script of the guide runs a control plane on a store in memory', async (context) => {
    requireKubernetes(context);
    const command = [
      inRepository('packages/etcd-server/dist/main.js'),
      '--',
      'sh',
      inRepository('docs/test/control-plane.sh'),
    ];
    const env = { API_PORT: String(await reservePorts()) };
    expect(await new Subprocess([process.execPath, ...command], { env }).result()).toMatch(/created\nblue/);
  });
});

/** Lets kubeadm write its certificates and the Pod's manifest to a directory, and returns the Pod's container. */
async function generatePod(directory: string): Promise<Container> {
  const apiVersion = 'kubeadm.k8s.io/v1beta4';
  const documents = [
    {
      kind: 'InitConfiguration',
      localAPIEndpoint: { advertiseAddress: address },
      nodeRegistration: { name: 'node', criSocket: 'unix:///unused.sock' },
    },
    {
      kind: 'ClusterConfiguration',
      // Without a version, kubeadm would look up the latest one on the internet.
      kubernetesVersion: (await runCommand('kubeadm', 'version', '--output=short')).trim(),
      certificatesDir: directory,
      etcd: { local: { dataDir: path.join(directory, 'data') } },
    },
  ];
  const file = path.join(directory, 'kubeadm.yaml');
  await fs.writeFile(file, documents.map((each) => JSON.stringify({ apiVersion, ...each })).join('\n---\n'));
  const phase = (...words: string[]) =>
    new Subprocess(['kubeadm', 'init', 'phase', ...words, `--config=${file}`], {
      env: { KUBEADM_INIT_DRYRUN_DIR: directory },
    }).result();
  for (const name of ['etcd-ca', 'etcd-server', 'etcd-peer', 'apiserver-etcd-client'])
    await phase('certs', name);
  await phase('etcd', 'local', '--dry-run');
  return parse(await fs.readFile(path.join(directory, 'etcd.yaml'), 'utf8')).spec.containers[0];
}
