import { connect } from '@synod/etcd-client';

// In production, STORE_URLS lists all members, separated by commas, so that the client can fail over.
const client = connect(process.env.STORE_URLS ?? 'http://127.0.0.1:2379');

// An ephemeral node in ZooKeeper, a key with a session in Consul, a key with a lease in etcd3.
const members = client.keys('members/', 'text');
const session = await client.session({ ttlMs: 10_000 });
await members.put('alice', 'online', { session });
console.log((await members.get('alice'))?.value);
await session.close();
console.log(await members.get('alice'));

// Curator's InterProcessMutex, `consul lock`, `redlock.using()`, etcd3's `lock().do()`.
await client.withLock('invoices', async ({ guard }) => {
  await client.keys('counters/').update('invoice', (last = 0) => last + 1, { when: [guard] });
});

await client.close();
