/**
 * The server or the client of one candidate in the benchmark of calls. Its arguments are the candidate's name, its role
 * and the server's port. It answers each line of its input, `NUMBER JOB`, with its processor time. If the line names a
 * job, the client first works at that for a moment.
 */
import { createInterface } from 'node:readline';
import { type Job, jobs } from './jobs.js';
import { birpc, capnWeb, orpc, socketIo, trpc } from './peers.js';
import { clientAndServer, mesh } from './synod.js';

const candidates = {
  Synod: clientAndServer,
  birpc,
  'socket.io': socketIo,
  tRPC: trpc,
  oRPC: orpc,
  "Cap'n Web": capnWeb,
  'Synod mesh': mesh,
};

/** The libraries that can be measured. */
export type CandidateName = keyof typeof candidates;

/** The totals of a process since its start. */
export interface Totals {
  readonly processorUs: number;
  readonly operations: number;
}

const sliceMs = 50;

const [name, role, port] = process.argv.slice(2);
const candidate = candidates[name as CandidateName]();
const prepared = new Map<Job, ReturnType<Job['prepare']>>();
const connect = (carriesBytes: boolean) => candidate.connect(Number(port), carriesBytes);
let operations = 0;

if (role === 'server') await candidate.serve(Number(port));
for await (const line of createInterface(process.stdin)) {
  const [number, ...title] = line.split(' ');
  const job = jobs[title.join(' ')];
  if (job !== undefined) await workAt(job);
  const { user, system } = process.cpuUsage();
  const totals: Totals = { processorUs: user + system, operations };
  process.stdout.write(`answer ${number} ${JSON.stringify(totals)}\n`);
}

async function workAt(job: Job): Promise<void> {
  const operate = await prepared.getOrInsertComputed(job, () => job.prepare(connect));
  let isOver = false;
  setTimeout(() => (isOver = true), sliceMs);
  const loop = async (): Promise<void> => {
    for (; !isOver; operations++) await operate();
  };
  await Promise.all(Array.from({ length: job.inFlight ?? 1 }, loop));
}
