/**
 * A worker of the demo, as a process of its own. It is a small application of `@synod/etcd-client`: it answers HTTP
 * requests, lists itself in the registry, and runs a job while it is the elected leader.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Lock } from '@synod/etcd-client';
import type { NodeReport } from './node-process.js';
import { demoNames, type WorkerSettings } from './worker-settings.js';

/** Shorter than an application would choose, so that a killed worker is missed soon. */
const ttlMs = 3000;
const jobIntervalMs = 1000;

const { id, endpoints, access }: WorkerSettings = JSON.parse(process.env.SYNOD_WORKER ?? '');
const client = connect(endpoints, { ...access, onWarning: ({ message }) => console.log(message) });
const stop = () => void client.close().then(() => process.exit());
// The terminal sends Ctrl-C to all processes. The parent then stops the workers before the nodes.
process
  .on('SIGINT', () => {})
  .on('SIGHUP', () => {})
  .on('SIGTERM', stop)
  .on('disconnect', stop);
if (!process.connected) stop();

const server = createServer((_request, response) => response.end(id)).listen(0, '127.0.0.1');
await once(server, 'listening');
process.send?.({ type: 'listening' } satisfies NodeReport, () => {});
const instance = { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, metadata: { id } };
Promise.all([
  // The limit is long, because a worker may be restarted while the store has no majority.
  client.register(demoNames.service, instance, { ttlMs, timeoutMs: 3_600_000 }),
  client.lead(demoNames.election, runJob, { ttlMs, value: id }),
]).catch(({ message }: Error) => process.send?.({ type: 'failed', message } satisfies NodeReport, stop));

/** Counts the runs. The guard makes the store refuse the write of a worker that no longer leads. */
async function runJob({ signal, guard }: Lock): Promise<void> {
  const runs = client.keys<number>(demoNames.runs);
  for (; !signal.aborted; await sleep(jobIntervalMs, undefined, { signal })) {
    await runs
      .get(demoNames.election, { signal })
      .then((old) => runs.put(demoNames.election, Number(old?.value ?? 0) + 1, { when: [guard], signal }))
      .catch(({ message }: Error) => console.log(`a run of the job has failed: ${message}`));
  }
}
