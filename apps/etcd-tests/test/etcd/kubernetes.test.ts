/** A Kubernetes control plane runs on `synod etcd` while members are killed. Part of `npm test -- --all --long`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { cleanUp, eventually, requireKubernetes, waitFor } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { EtcdCluster, restart } from '../../src/etcd-cluster.js';
import { type ControlPlane, type Resource, startControlPlane } from './control-plane.js';

const inDefault = (kind: string) => `/api/v1/namespaces/default/${kind}`;
const maps = inDefault('configmaps');
const secrets = inDefault('secrets');
const versionsOf = (items: readonly Resource[]) =>
  items.map(({ metadata }) => `${metadata.name} ${metadata.resourceVersion}`);

it.runIf(process.env.SYNOD_LONG).for(['raft', 'paxos'] as const)(
  'Kubernetes loses no write and no event with %s (needs --long)',
  { timeout: 600_000 },
  async (engine, context) => {
    requireKubernetes(context);
    const flags = ['--feature-gates=InitialCorruptCheck=true', '--watch-progress-notify-interval=5s'];
    const cluster = await EtcdCluster.start(engine, { flags });
    onTestFinished(() => cluster.stop().then(cleanUp));
    const plane = await startControlPlane(cluster.urls);
    const { call } = plane;
    await call('POST', inDefault('events'), {
      metadata: { name: 'brief' },
      involvedObject: { namespace: 'default' },
    });
    await expectAtomicUpdates(plane);
    await expectListsFromCache(plane);
    const manager = await startControllers(plane);
    await expectPods(plane, 10);

    await expectNoLoss(plane, 'leader', async () => restart(await cluster.leader()));
    // The new process takes over when the lease of the killed one has expired.
    await manager.stop();
    manager.start();
    await call('PATCH', '/apis/apps/v1/namespaces/default/deployments/web', { spec: { replicas: 15 } });
    await expectPods(plane, 15);
    await call('DELETE', '/apis/apps/v1/namespaces/default/deployments/web');
    await expectPods(plane, 0);
    await expectNoLoss(plane, 'all', () => Promise.all(cluster.members.map(restart)));

    // Without the cache, every answer comes from the store.
    const cached = await call('GET', maps);
    await plane.apiServer.stop();
    await plane.startApiServer('--watch-cache=false');
    expect(versionsOf((await call('GET', maps)).items)).toEqual(versionsOf(cached.items));
    await expectPagesOfOneRevision(plane);
    await eventually(() => expect(call('GET', `${inDefault('events')}/brief`)).rejects.toThrow('404'));
    await eventually(() =>
      expect(call('GET', `${maps}?resourceVersion=2&resourceVersionMatch=Exact`)).rejects.toThrow('410'),
    );
  },
);

async function expectAtomicUpdates({ call }: ControlPlane): Promise<void> {
  const created = await call('POST', maps, { metadata: { name: 'counter' } });
  await Promise.all(
    Array.from({ length: 20 }, (_, at) => call('PATCH', `${maps}/counter`, { data: { [at]: '' } })),
  );
  expect(Object.keys((await call('GET', `${maps}/counter`)).data ?? {})).toHaveLength(20);
  await expect(call('PUT', `${maps}/counter`, created)).rejects.toThrow('409');
}

/** kube-apiserver uses both features only if the store reports a recent version, and answers progress requests. */
async function expectListsFromCache({ call, read, watch }: ControlPlane): Promise<void> {
  for (let round = 0; round < 10; round++) {
    // A write to another kind advances the revision without an event for the cache of ConfigMaps.
    await call('POST', secrets, { metadata: { name: `secret-${round}` } });
    expect((await call('GET', maps)).items).toHaveLength(1);
  }
  expect(await read('GET', '/metrics')).toMatch(
    /consistent_read_total.*fallback="false".*configmaps.*success="true"/,
  );
  const query = 'sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan';
  const events = await watch(secrets, query);
  await eventually(() => expect(events[10]?.type).toBe('BOOKMARK'));
}

/** Creates a node and a Deployment. Returns the controller manager. */
async function startControllers({ call, start }: ControlPlane) {
  start('kube-scheduler');
  const capacity = { cpu: '4', memory: '4Gi', pods: '50' };
  await call('POST', '/api/v1/nodes', { metadata: { name: 'node' }, status: { capacity } });
  const labels = { app: 'web' };
  const pod = { terminationGracePeriodSeconds: 0, containers: [{ name: 'web', image: 'web' }] };
  await call('POST', '/apis/apps/v1/namespaces/default/deployments', {
    metadata: { name: 'web' },
    spec: { replicas: 10, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  });
  return start('kube-controller-manager', '--controllers=deployment,replicaset,garbagecollector');
}

async function expectPods({ call }: ControlPlane, count: number): Promise<void> {
  const scheduled = async () =>
    (await call('GET', inDefault('pods'))).items.filter(({ spec }) => spec?.nodeName);
  await waitFor(`${count} scheduled Pods`, async () => (await scheduled()).length === count, 120_000);
}

/** Writes and lists during a fault. No list may lack an acknowledged write, and a watch sees every stored write once. */
async function expectNoLoss(
  { call, watch }: ControlPlane,
  name: string,
  fault: () => Promise<unknown>,
): Promise<void> {
  const selector = `labelSelector=fault=${name}`;
  const list = () => call('GET', `${maps}?${selector}`);
  const events = await watch(maps, `${selector}&resourceVersion=${(await list()).metadata.resourceVersion}`);
  const acknowledged: string[] = [];
  const missing: string[] = [];
  let isRunning = true;
  const clients = Array.from({ length: 4 }, async (_, client) => {
    for (let round = 0; isRunning; round++, await sleep(50)) {
      const metadata = { name: `${name}-${client}-${round}`, labels: { fault: name } };
      const created = await call('POST', maps, { metadata, data: { text: 'x'.repeat(1000) } }).catch(
        () => undefined,
      );
      if (created !== undefined) acknowledged.push(...versionsOf([created]));
      if (round % 5 !== 0) continue;
      const before = [...acknowledged];
      const listed = await list().then(
        ({ items }) => versionsOf(items),
        () => before,
      );
      missing.push(...before.filter((version) => !listed.includes(version)));
    }
  });
  try {
    await waitFor('writes before the fault', () => acknowledged.length >= 50);
    await fault();
    const count = acknowledged.length;
    await waitFor('writes after the fault', () => acknowledged.length >= count + 50);
  } finally {
    isRunning = false;
    await Promise.all(clients);
  }
  expect(missing).toEqual([]);
  await eventually(async () => {
    const stored = versionsOf((await list()).items);
    expect(stored).toEqual(expect.arrayContaining(acknowledged));
    expect(versionsOf(events.map(({ object }) => object)).sort()).toEqual(stored.sort());
  });
}

async function expectPagesOfOneRevision({ call }: ControlPlane): Promise<void> {
  const { items } = await call('GET', maps);
  const first = await call('GET', `${maps}?limit=50`);
  await call('DELETE', `${maps}/${items.at(-1)?.metadata.name}`);
  const rest = await call('GET', `${maps}?limit=100000&continue=${first.metadata.continue}`);
  expect(versionsOf([...first.items, ...rest.items])).toEqual(versionsOf(items));
}
