import { setInterval, setTimeout } from 'node:timers/promises';
import { open } from 'synod';
import { stream } from './stream.js';
import { consume, produce } from './stream-workers.js';

const id = process.argv[2] ?? 'n1';
const peers = { n1: 'ws://127.0.0.1:7171', n2: 'ws://127.0.0.1:7172', n3: 'ws://127.0.0.1:7173' };
const node = await open({ machine: stream, id, directory: `data/stream/${id}`, peers });
const stopping = new AbortController();
const { signal } = stopping;
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stopping.abort());

await Promise.all([
  keepRunning(async () => {
    for (const consumer of Object.keys(peers)) await node.commands.subscribe(consumer, { signal });
    await produce(node, id, readOrders);
  }),
  keepRunning(() => consume(node, id, (event, position) => console.log(position, event.data), signal)),
]);
await node.close(); // only now, because the consumer needs the node for its last commit

/** Reports the errors of a worker, and starts it again. The process stays, because the cluster needs its node. */
async function keepRunning(work) {
  while (!signal.aborted) {
    await work().catch((error) => signal.aborted || console.error(error));
    if (!signal.aborted) await setTimeout(1000);
  }
}

async function* readOrders(from) {
  let number = from;
  for await (const _ of setInterval(500, undefined, { signal })) yield [`order ${number++} of ${id}`];
}
