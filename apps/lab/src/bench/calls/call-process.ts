/**
 * The server or the client of one candidate in the benchmark of calls. Its arguments are the candidate's name, its role
 * and the server's port. It answers each line of its input, `NUMBER JOB`, with its processor time. If the line names a
 * job, the client first works at that for a moment.
 */
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Job, jobs, resultJobs } from './jobs.js';
import { bareWs, birpc, capnWeb, orpc, socketIo, trpc } from './peers.js';
import { clientAndServer, mesh } from './synod.js';

const candidates = {
  Synod: clientAndServer,
  birpc,
  'socket.io': socketIo,
  tRPC: trpc,
  oRPC: orpc,
  "Cap'n Web": capnWeb,
  'Synod mesh': mesh,
  ws: bareWs,
};

/** The libraries that can be measured. */
export type CandidateName = keyof typeof candidates;

/** The totals of a process since its start. */
export interface Totals {
  readonly processorUs: number;
  readonly operations: number;
}

const sliceMs = 50;
/** A job with pauses does this many operations at a time, so that each round has several garbage collections. */
const pausedOperations = 16;
const allJobs = { ...jobs, ...resultJobs };

const [name, role, port] = process.argv.slice(2);
const candidate = candidates[name as CandidateName]();
const prepared = new Map<Job, ReturnType<Job['prepare']>>();
const connect = (carriesBytes: boolean) => candidate.connect(Number(port), carriesBytes);
let operations = 0;

if (role === 'server') await candidate.serve(Number(port));
for await (const line of createInterface(process.stdin)) {
  const [number, ...title] = line.split(' ');
  const job = allJobs[title.join(' ')];
  if (job !== undefined) await workAt(job);
  const { user, system } = process.cpuUsage();
  const totals: Totals = { processorUs: user + system, operations };
  process.stdout.write(`answer ${number} ${JSON.stringify(totals)}\n`);
}

async function workAt(job: Job): Promise<void> {
  const operate = await prepared.getOrInsertComputed(job, () => job.prepare(connect));
  if (job.pauseMs !== undefined) {
    for (let done = 0; done < pausedOperations; done++, operations++) await sleep(job.pauseMs).then(operate);
    return;
  }
  let isOver = false;
  setTimeout(() => (isOver = true), sliceMs);
  const loop = async (): Promise<void> => {
    for (; !isOver; operations++) await operate();
  };
  await Promise.all(Array.from({ length: job.inFlight ?? 1 }, loop));
}
