import { setInterval } from 'node:timers/promises';
import * as synod from 'synod';

const { ID: id = 'n1', DATA = 'data/move', PEERS = '{}', PORT = '0', OPS_TOKEN } = process.env;
const serve = { port: Number(PORT), operatorToken: OPS_TOKEN };
const peers = JSON.parse(PEERS);

const { client, close } = await synod.embed({ id, directory: `${DATA}/${id}`, peers, serve });
process.once('SIGTERM', () => void close({ timeoutMs: 25_000 }));

await client.register('api', { address: `${id}.example.com:8080` }, { ttlMs: 3000, timeoutMs: 60_000 });
void client.lead('scheduler', runJob, { ttlMs: 3000 });
for await (const instances of client.discover('api'))
  console.log(`instances: ${instances.map(({ address }) => address).join(' ')}`);

/** @param {synod.Lock} lock */
async function runJob({ signal, token, guard }) {
  const counters = client.keys('counters/', 'text');
  signal.addEventListener('abort', () => console.log(`token ${token} has ended at ${Date.now()}`));
  for await (const _ of setInterval(100, undefined, { signal })) {
    const runs = Number((await counters.get('runs', { signal }))?.value ?? 0) + 1;
    await counters.put('runs', String(runs), { when: [guard], signal });
    console.log(`run ${runs} with token ${token} at ${Date.now()}`);
  }
}
