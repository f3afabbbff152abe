/** The npm client `etcd3`, unmodified. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '@synod/testing/internal/processes';
import { Etcd3 } from 'etcd3';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { followerOf, started } from './support/clients.js';

function connect(hosts: string | string[]): Etcd3 {
  const client = new Etcd3({ hosts });
  onTestFinished(() => client.close());
  return client;
}

describe.each(['raft', 'paxos'] as const)('%s', (engine) => {
  test('keys, namespaces, locks, elections and software transactions work on any node', async () => {
    const client = connect((await started({ nodes: 3, engine })).endpoints);
    await client.namespace('app/').put('colour').value('green');
    expect(await client.getAll().prefix('app/').strings()).toEqual({ 'app/colour': 'green' });

    await client
      .lock('job')
      .do(() => expect(client.lock('job').acquire()).rejects.toThrow('Failed to acquire'));
    expect(await client.lock('job').do(() => 'free')).toBe('free');

    const election = client.election('primary');
    const leader = () =>
      client
        .getAll()
        .prefix('election/primary/')
        .sort('Create', 'Ascend')
        .limit(1)
        .strings()
        .then(Object.values);
    const first = await election.campaign('first').wait();
    const second = election.campaign('second');
    const elected = second.wait();
    expect(await leader()).toEqual(['first']);
    await first.resign();
    await elected;
    expect(await leader()).toEqual(['second']);
    await second.resign();

    const increment = () =>
      client
        .stm({ retries: 50 })
        .transact(async (tx) => tx.put('n').value(((await tx.get('n').number()) ?? 0) + 1));
    await Promise.all(Array.from({ length: 5 }, increment));
    expect(await client.get('n').number()).toBe(5);
  });

  test('writes, a lease and a watch survive the loss of the leader without loss or duplicates', async () => {
    const etcd = await started({ nodes: 3, engine });
    const leader = await etcd.leader();
    const writer = connect((await followerOf(etcd)).endpoint);
    const versions: number[] = [];
    const watcher = await connect(leader.endpoint).watch().key('n').create();
    watcher.on('put', ({ version }) => versions.push(Number(version)));
    const lease = writer.lease(10);
    const onLost = vi.fn();
    await lease.on('lost', onLost).put('alive').value('yes');

    const writes = Array.from({ length: 4 }, async () => {
      for (let round = 0; round < 25; round++) await writer.put('n').value('x');
    });
    while (versions.length < 10) await sleep(1);
    await leader.stop();
    await Promise.all(writes);
    expect((await lease.keepaliveOnce()).TTL).toBe('10');
    await leader.start();

    expect((await writer.get('n').exec()).kvs[0]?.version).toBe('100');
    await eventually(() => expect(versions).toEqual(Array.from({ length: 100 }, (_, at) => at + 1)));
    expect(onLost).not.toHaveBeenCalled();
    await Promise.all([lease.revoke(), watcher.cancel()]);
    expect(await writer.get('alive')).toBeNull();
  });
});
