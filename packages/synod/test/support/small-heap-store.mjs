// Floods the client of an embedded store, and prints the distinct outcomes as JSON. Argument: the data directory.
import { embed } from 'synod';

const store = await embed({ id: 'n1', directory: process.argv[2] });
const keys = store.client.keys('k/');
const limits = { timeoutMs: 60_000 };

async function flood(length, call) {
  const results = await Promise.allSettled(Array.from({ length }, (_, id) => call(String(id))));
  return [...new Set(results.map(({ reason }) => reason?.code ?? 'ok'))];
}

const put = (key) => keys.put(key, 1, limits);
const fitting = await flood(10_000, put);
const puts = await flood(80_000, put);
const gets = await flood(80_000, (key) => keys.get(key, limits));
console.log(JSON.stringify({ fitting, puts, gets }));
await store.close();
