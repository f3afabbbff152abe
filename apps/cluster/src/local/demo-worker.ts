/**
 * The program of a worker process in `synod demo`, a small example application of `@synod/etcd-client`. A worker
 * registers for service discovery, campaigns in an election and runs a cron job (`schedule`). The workers also divide a
 * set of work items, called mailboxes, among themselves (`share`).
 *
 * A worker accepts requests over HTTP, and sends the result of each request over UDP, with `@synod/integrity`.
 */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect, type Lock, type Ownership } from '@synod/etcd-client';
import type { NodeReport } from './node-process.js';
import { ResultSender } from './result-sender.js';
import {
  demoNames,
  type WorkerFaults,
  type WorkerReceipt,
  type WorkerSettings,
  workMs,
} from './worker-settings.js';

/** TTL of the worker's leases. It is shorter than in a real application, so that a killed worker is noticed soon. */
const ttlMs = 3000;
const mailboxes = [...'abcdefghijkl'];

const { id, endpoints, access, resultPort }: WorkerSettings = JSON.parse(process.env.SYNOD_WORKER ?? '');
const client = connect(endpoints, { ...access, onWarning: ({ message }) => console.log(message) });
let isStopping = false;
// Ignore Ctrl-C, which the terminal sends to all processes. The parent handles it and stops the workers first.
process
  .on('SIGINT', () => {})
  .on('SIGHUP', () => {})
  .on('SIGTERM', stop)
  .on('disconnect', stop);
if (!process.connected) stop();

let delayMs = 0;
process.on('message', (faults: WorkerFaults) => {
  delayMs = faults.delayMs;
});

let leaderToken: number | undefined;
const openMailboxes = new Set<string>();

const results = new ResultSender(resultPort);
const server = createServer((_request, response) => setTimeout(answer, workMs + delayMs, response));
server.listen(0, '127.0.0.1');
await once(server, 'listening');
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
process.send?.({ type: 'listening', address } satisfies NodeReport, () => {});
const instance = { address, metadata: { id } };
Promise.all([
  // The timeout is one hour, because a worker may be restarted while the cluster has no quorum and must then wait.
  client.register(demoNames.service, instance, { ttlMs, timeoutMs: 3_600_000 }),
  client.lead(demoNames.election, coordinate, { ttlMs, value: id }),
  client.schedule(demoNames.schedule, '*/2 * * * * *', countRun, { ttlMs, processName: id }),
  client.share(demoNames.share, mailboxes, openMailbox, { ttlMs, processName: id }),
]).catch(fail);

/** Tells the parent why this worker cannot continue, and exits at once. Its leases then expire. */
function fail({ message }: Error): void {
  // Closing the client rejects the calls that are still waiting.
  if (isStopping) return;
  process.send?.({ type: 'failed', message } satisfies NodeReport, () => process.exit(1));
}

function stop(): void {
  isStopping = true;
  void client.close().then(() => process.exit());
}

/** Sends the result of a request over UDP. The HTTP response only confirms that the request was accepted. */
function answer(response: ServerResponse): void {
  const sender = results.send();
  if (sender === undefined) response.writeHead(503).end();
  else response.writeHead(202).end(JSON.stringify({ id, sender } satisfies WorkerReceipt));
}

/** Runs while this worker is the elected leader. Tells the parent when the leadership begins and ends. */
async function coordinate({ signal, token }: Lock): Promise<void> {
  leaderToken = token;
  reportHoldings();
  if (!signal.aborted) await once(signal, 'abort');
  leaderToken = undefined;
  reportHoldings();
}

/** Counts the runs of the cron job. With `guard`, the store refuses the write if this worker's lease has expired. */
async function countRun({ signal, guard }: Ownership): Promise<void> {
  await client
    .keys<number>(`${demoNames.schedule}/`)
    .update('runs', (runs) => Number(runs ?? 0) + 1, { when: [guard], signal });
}

/**
 * Runs while this worker owns a mailbox. Stores the worker's id under the mailbox's key, and tells the parent when the
 * ownership begins and ends.
 */
async function openMailbox(mailbox: string, { signal, guard }: Ownership): Promise<void> {
  await client.keys(`${demoNames.share}/`).put(mailbox, id, { when: [guard], signal });
  openMailboxes.add(mailbox);
  reportHoldings();
  if (!signal.aborted) await once(signal, 'abort');
  openMailboxes.delete(mailbox);
  reportHoldings();
}

function reportHoldings(): void {
  const report: NodeReport = { type: 'holding', token: leaderToken, parts: openMailboxes.size };
  process.send?.(report, () => {});
}
