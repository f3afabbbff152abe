/**
 * A worker of the demo, as a process of its own. It is a small application of `@synod/etcd-client`: it answers HTTP
 * requests, lists itself in the registry, campaigns in an election, and takes part in a schedule and a share. It sends
 * the result of each request over UDP, with `@synod/integrity`.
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

/** Shorter than an application would choose, so that a killed worker is missed soon. */
const ttlMs = 3000;
const mailboxes = [...'abcdefghijkl'];

const { id, endpoints, access, resultPort }: WorkerSettings = JSON.parse(process.env.SYNOD_WORKER ?? '');
const client = connect(endpoints, { ...access, onWarning: ({ message }) => console.log(message) });
const stop = () => void client.close().then(() => process.exit());
// The terminal sends Ctrl-C to all processes. The parent then stops the workers before the nodes.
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
process.send?.({ type: 'listening' } satisfies NodeReport, () => {});
const instance = { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, metadata: { id } };
Promise.all([
  // The limit is long, because a worker may be restarted while the store has no majority.
  client.register(demoNames.service, instance, { ttlMs, timeoutMs: 3_600_000 }),
  client.lead(demoNames.election, coordinate, { ttlMs, value: id }),
  client.schedule(demoNames.schedule, '*/2 * * * * *', countRun, { ttlMs, processName: id }),
  client.share(demoNames.share, mailboxes, openMailbox, { ttlMs, processName: id }),
]).catch(({ message }: Error) => process.send?.({ type: 'failed', message } satisfies NodeReport, stop));

/** Sends the result of a request over UDP, and a receipt as the response. */
function answer(response: ServerResponse): void {
  const sender = results.send();
  if (sender === undefined) response.writeHead(503).end();
  else response.writeHead(202).end(JSON.stringify({ id, sender } satisfies WorkerReceipt));
}

/** Leads until the leadership is lost. */
async function coordinate({ signal, token }: Lock): Promise<void> {
  leaderToken = token;
  reportHoldings();
  if (!signal.aborted) await once(signal, 'abort');
  leaderToken = undefined;
  reportHoldings();
}

/** Counts the runs. The guard makes the store refuse the write of a worker that was taken for dead. */
async function countRun({ signal, guard }: Ownership): Promise<void> {
  await client
    .keys<number>(`${demoNames.schedule}/`)
    .update('runs', (runs) => Number(runs ?? 0) + 1, { when: [guard], signal });
}

/** Writes down who reads a mailbox now, and keeps it open until it is lost. */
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
