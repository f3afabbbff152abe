import { setInterval } from 'node:timers/promises';
import { embed } from 'synod';

const id = process.argv[2] ?? 'n1';
const peers = { n1: 'ws://127.0.0.1:7121', n2: 'ws://127.0.0.1:7122', n3: 'ws://127.0.0.1:7123' };
const { client, close } = await embed({ id, directory: `data/election/${id}`, peers });
process.once('SIGTERM', () => void close({ timeoutMs: 25_000 }));
await client.lead('job', async ({ signal, token }) => {
  for await (const _ of setInterval(1000, null, { signal })) console.log(id, 'runs the job, token', token);
});
