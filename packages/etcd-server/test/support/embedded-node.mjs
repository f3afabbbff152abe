// One process of an application with an embedded store. While it leads, it counts with guarded writes and prints each
// number that was acknowledged. Argument: the options of `embed` as JSON.
import { setTimeout } from 'node:timers/promises';
import { embed } from '@synod/etcd-server';

const store = await embed(JSON.parse(process.argv[2]));
process.once('SIGTERM', () => void store.close());
const { client, id } = store;
const counters = client.keys('counters/');
await client.register('api', { address: `${id}:80` }, { ttlMs: 2000, timeoutMs: 60_000 });
void (async () => {
  for await (const instances of client.discover('api'))
    console.log(`registry ${instances.map(({ address }) => address)}.`);
})();
await client.lead(
  'job',
  async ({ signal, token, guard }) => {
    while (!signal.aborted) {
      const count = ((await counters.get('job'))?.value ?? 0) + 1;
      await counters.put('job', count, { when: [guard] }).then(
        () => console.log(`wrote ${count} with token ${token}`),
        () => undefined,
      );
      await setTimeout(20);
    }
  },
  { ttlMs: 2000 },
);
