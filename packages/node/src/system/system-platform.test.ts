import { join } from 'node:path';
import { cleanUp, temporaryDirectory } from '@synod/testing/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { type NodeOptions, openNode } from '../index.js';
import { describeCluster, openSystemPlatform, type SystemPlatformOptions } from '../system.js';

const root = await temporaryDirectory('node');
afterAll(cleanUp);
const token = 'a secret of the cluster';
let directories = 0;

function platformOf(id: string, options: Partial<SystemPlatformOptions>) {
  const directory = join(root, String(++directories));
  return openSystemPlatform({ id, cluster: 'test', directory, listen: { port: 0 }, ...options });
}

async function start(
  id: string,
  security: Partial<SystemPlatformOptions>,
  options?: Partial<NodeOptions<void>>,
) {
  const machine = {
    apply: () => {},
    snapshot: () => [],
    restore: () => ({ write: () => {}, finish: () => {} }),
  };
  const node = await openNode({ id, machine, platform: await platformOf(id, security), ...options });
  onTestFinished(() => node.stop());
  await node.ready();
  return { node, address: node.urlsOf(id).peer ?? '' };
}

it.each<Partial<SystemPlatformOptions>>([
  { listen: { host: '0.0.0.0', port: 0 } },
  { listen: { port: 0, additional: [{ host: '::', port: 0 }] } },
  { address: 'wss://proxy.example/synod' },
])('needs credentials or an opt-out with %j', async (exposed) => {
  await expect(platformOf('n1', exposed)).rejects.toMatchObject({ code: 'UNPROTECTED' });
  for (const option of [{ token }, { insecureAllowAnyPeer: true }])
    await (await platformOf('n1', { ...exposed, ...option })).storage.close();
});

it('neither describes the cluster to a node without the token nor adds it', async () => {
  const { node, address } = await start('n1', { token });
  for (const credentials of [{}, { token: 'another secret, long enough' }]) {
    await expect(describeCluster(address, credentials)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    await expect(start('n2', credentials, { join: address })).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
    });
  }
  expect(await describeCluster(address, { token })).toMatchObject({
    cluster: 'test',
    members: [{ id: 'n1' }],
  });
  expect(await node.members.list()).toHaveLength(1);
});

it('adds no node by its own request if joining needs a prior addition', async () => {
  const { node, address } = await start('n1', {}, { joinNeedsAdd: true });
  await expect(start('n2', {}, { join: address })).rejects.toThrow('member add');
  expect(await node.members.list()).toHaveLength(1);
});
