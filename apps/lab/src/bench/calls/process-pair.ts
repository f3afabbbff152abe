/** Starts the server and the client of a candidate as processes, and measures their processor time. */
import { fileURLToPath } from 'node:url';
import { reservePorts, Subprocess } from '@synod/testing/internal/processes';
import type { CandidateName, Totals } from './call-process.js';
import type { Job } from './jobs.js';

/** The two processes of a candidate. */
export interface Pair {
  readonly name: CandidateName;
  readonly server: Subprocess;
  readonly client: Subprocess;
}

/** Starts a candidate. `cwd` is the directory of the installed peers. */
export async function startPair(name: CandidateName, cwd: string): Promise<Pair> {
  const program = fileURLToPath(new URL('./call-process.js', import.meta.url));
  const port = await reservePorts(2);
  // A process that waits for its turn must not be taken for idle, and lose its compiled code.
  const start = (role: string) =>
    new Subprocess([process.execPath, '--no-memory-reducer', program, name, role, `${port}`], {
      cwd,
      keepsInputOpen: true,
    });
  const pair = { name, server: start('server'), client: start('client') };
  await Promise.all([ask(pair.server), ask(pair.client)]);
  return pair;
}

/** Lets a candidate work until its two processes have used `durationMs` of processor time, and at least once. */
export async function microsecondsEach(
  { server, client }: Pair,
  title: string,
  { units = 1, isFanOut }: Job,
  durationMs: number,
): Promise<number> {
  const [clientBefore, serverBefore] = await Promise.all([ask(client), ask(server)]);
  for (;;) {
    const { processorUs, operations } = await ask(client, title);
    const serverUs = (await ask(server)).processorUs - serverBefore.processorUs;
    const bothUs = serverUs + processorUs - clientBefore.processorUs;
    if (bothUs >= durationMs * 1000)
      return (isFanOut ? serverUs : bothUs) / (operations - clientBefore.operations) / units;
  }
}

/** Returns the totals of a process, after it has worked for a moment at the job with this title, if there is one. */
async function ask(child: Subprocess, title = ''): Promise<Totals> {
  const number = child.output.length;
  child.child.stdin.write(`${number} ${title}\n`);
  const [, totals = ''] = await child.printed(new RegExp(`answer ${number} (.*)\n`));
  return JSON.parse(totals);
}
