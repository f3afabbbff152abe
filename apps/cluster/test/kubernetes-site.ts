/** A real control plane on the operator's machine of a site. This file plays the scheduler, the kubelet and the Service. */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import * as http from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { runCommand } from '@synod/testing/internal/processes';
import type { Running, Site } from './deployment-site.js';
import { user } from './virtual-network.js';

type Strings = Readonly<Record<string, string>>;

/** The fields that are used, of all kinds of objects. */
interface Resource {
  readonly metadata: { name: string; uid?: string; deletionTimestamp?: string; labels: Strings };
  readonly items: readonly Resource[];
  readonly data?: Strings;
  readonly spec: {
    readonly selector: Strings;
    readonly dnsNames: readonly string[];
    readonly secretName: string;
    readonly containers: readonly { image: string }[];
    readonly volumes: readonly {
      projected?: { sources: { secret: { name: string; items?: { key: string; path: string }[] } }[] };
    }[];
  };
}

const controlPlane = `set -e
  echo secret,admin,admin,system:masters > tokens.csv
  openssl genrsa -out accounts.key 2048
  env -i PATH="$PATH" synod etcd > store.log 2>&1 &
  kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=. --token-auth-file=tokens.csv --advertise-address=192.0.2.1 \
    --service-cluster-ip-range=10.0.0.0/24 --service-account-issuer=https://test.invalid \
    --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key > api.log 2>&1 &
  kubectl config set-cluster test --server=https://127.0.0.1:6443 --insecure-skip-tls-verify
  kubectl config set-credentials admin --token=secret
  kubectl config set-context test --cluster=test --user=admin && kubectl config use-context test
  until kubectl label namespace default pod-security.kubernetes.io/enforce=restricted; do sleep 2; done
  kube-controller-manager --kubeconfig=.kube/config --leader-elect=false --secure-port=0 \
    --controllers=statefulset,disruption,pvc-protection,serviceaccount > controllers.log 2>&1 &
  exec kubectl proxy --unix-socket=api.socket`;

/** Runs the Pods of the StatefulSet `synod` as real nodes. */
export class KubernetesSite {
  /** Names of Pods and images whose containers do not run. */
  readonly broken = new Set<string>();
  /** The Pods that were deleted, in order. */
  readonly deleted: string[] = [];
  readonly nodes = new Map<string, Running>();
  readonly ready = new Set<string>();
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Runs the control plane and the Pods until `use` has finished. */
  async run(use: () => Promise<void>): Promise<void> {
    await this.#site.startScript(controlPlane).printed('Starting to serve');
    let isRunning = true;
    const loop = async () => {
      for (; isRunning; await sleep(1000)) {
        const { items } = await this.request('GET', 'pods');
        await this.#route(items);
        for (const pod of items) await this.#synchronize(pod);
      }
    };
    const end = () => {
      isRunning = false;
    };
    await Promise.all([loop(), use().finally(end)]);
  }

  /** Calls the API server. For a missing object, the result has no `uid` and no `data`. */
  async request(method: string, target: string, body?: object, group = 'api/v1'): Promise<Resource> {
    const request = http.request({
      method,
      socketPath: `${this.#site.home}/api.socket`,
      path: `/${group}/namespaces/default/${target}`,
      headers: { 'content-type': `application/${method === 'PATCH' ? 'merge-patch+' : ''}json` },
    });
    const [response] = await once(request.end(JSON.stringify(body)), 'response');
    return (await json(response)) as Resource;
  }

  /** Sends the clients to the last Pod that the Service would use. */
  async #route(pods: readonly Resource[]): Promise<void> {
    if (pods.length === 0) return;
    const selector = Object.entries((await this.request('GET', 'services/synod')).spec.selector);
    const usable = pods
      .map(({ metadata }) => metadata)
      .filter(({ labels }) => selector.every(([key, value]) => labels[key] === value))
      .filter(
        ({ name, deletionTimestamp }) => this.ready.has(name) && !this.broken.has(name) && !deletionTimestamp,
      );
    await this.#site.network.publish({ synod: this.nodes.get(usable.at(-1)?.name ?? '')?.machine });
  }

  async #synchronize(pod: Resource): Promise<void> {
    const { name, deletionTimestamp } = pod.metadata;
    const mayRun =
      !deletionTimestamp && !this.broken.has(name) && !this.broken.has(pod.spec.containers[0]?.image ?? '');
    const node = this.nodes.get(name);
    await this.#projectSecrets(pod);
    if (node !== undefined && !mayRun) {
      await sleep(this.#site.deployment.preStopMs);
      await (node.process.isRunning ? this.#site.stop(node) : node.machine.remove());
      this.nodes.delete(name);
    }
    const probe = mayRun ? node?.machine.start(this.#site.deployment.probes(node.setting).ready) : undefined;
    const isReady = (await probe?.ended)?.code === 0;
    this.ready[isReady ? 'add' : 'delete'](name);
    if (deletionTimestamp) {
      this.deleted.push(name);
      return void (await this.request('DELETE', `pods/${name}?gracePeriodSeconds=0`));
    }
    if (node === undefined) {
      const claim = (await this.request('GET', `persistentvolumeclaims/data-${name}`)).metadata;
      if (claim.uid === undefined || claim.deletionTimestamp) return;
      await this.request('POST', `pods/${name}/binding`, { metadata: { name }, target: { name: 'worker' } });
      if (mayRun) await this.#start(name, `${this.#site.home}/${claim.uid}`);
    }
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
    await this.request('PATCH', `pods/${name}/status`, { status: { phase: 'Running', conditions } });
  }

  async #start(name: string, volume: string): Promise<void> {
    const site = this.#site;
    const { data } = await this.request('GET', 'configmaps/synod');
    const setting = { id: data?.[name] ?? '', slot: Number(name.at(-1)), cluster: data?.cluster ?? '' };
    await runCommand('sh', '-c', `mkdir -p "$0" && chown ${user} "$0"`, volume);
    const node = await site.start(setting, {
      '/var/lib/synod': volume,
      '/etc/synod': `${site.home}/${name}`,
    });
    this.nodes.set(name, node);
    await site.network.publish({ [site.deployment.host(setting.slot)]: node.machine });
  }

  async #projectSecrets({ metadata, spec }: Resource): Promise<void> {
    const directory = `${this.#site.home}/${metadata.name}`;
    await fs.mkdir(directory, { recursive: true });
    for (const { secret } of spec.volumes.flatMap(({ projected }) => projected?.sources ?? [])) {
      const { data } = await this.request('GET', `secrets/${secret.name}`);
      for (const [key, content] of Object.entries(data ?? {})) {
        const file = `${directory}/${secret.items?.find((item) => item.key === key)?.path ?? key}`;
        if ((await fs.readFile(file, 'base64').catch(() => '')) !== content)
          await fs.writeFile(file, content, 'base64');
      }
    }
  }
}
