// A node of the guide's event stream, with one producer and one consumer, controlled by event-stream.test.ts. It prints
// each event that it consumes. Arguments: options of `open` as JSON.
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { open } from 'synod';
import { stream } from '../examples/stream.js';
import { consume, produce } from '../examples/stream-workers.js';

const options = JSON.parse(process.argv[2]);
const node = await open({ machine: stream, ...options });
/** Number of events that the producer's source has so far. */
let available = 0;

async function* readBatches(from) {
  for (let next = from; ; await setTimeout(5)) {
    const length = Math.min(300, available - next);
    if (length > 0) yield Array.from({ length }, () => next++);
  }
}

/** Starts a worker again after an outage. Any other error, such as a missing event, ends the process. */
async function keepRunning(work) {
  for (;;)
    await work().catch((error) => {
      if (error.code !== 'TIMED_OUT' && error.effect !== 'unknown' && !error.retryable) throw error;
    });
}

void keepRunning(async () => {
  for (const consumer of Object.keys(options.peers)) await node.commands.subscribe(consumer);
  await consume(node, node.id, ({ producer, data }, position) =>
    console.log(`${position} ${producer} ${data}`),
  );
});
void keepRunning(() => produce(node, node.id, readBatches));

for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'transfer') await node.transferLeadership().catch(() => undefined);
  else if (line !== 'status') available = Number(line);
  if (Number.isNaN(Number(line))) {
    const size = await node.read((state) => state.log.events.size, { timeoutMs: 60_000 });
    console.log(`status ${node.leader} ${size}`);
  }
}
process.exit();
