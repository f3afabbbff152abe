import { setInterval } from 'node:timers/promises';
import { embed } from 'synod';

const id = process.argv[2] ?? 'n1';
const peers = { n1: 'ws://127.0.0.1:7001', n2: 'ws://127.0.0.1:7002', n3: 'ws://127.0.0.1:7003' };
const { client } = await embed({ id, directory: `data/${id}`, peers });
await client.lead('job', async ({ signal, token }) => {
  for await (const _ of setInterval(1000, null, { signal })) console.log(id, 'runs the job, token', token);
});
