import { startEtcd } from '@synod/etcd-server';
import { Etcd3 } from 'etcd3';
import { expect, test } from 'vitest';

test('a value survives the loss of the leader', async () => {
  await using etcd = await startEtcd({ nodes: 3 });
  const client = new Etcd3({ hosts: etcd.endpoints });

  await client.put('colour').value('green');
  const leader = await etcd.leader();
  await leader.stop();

  expect(await client.get('colour')).toBe('green');
  client.close();
});
