/** Measures a machine as the backend of pages: exposed commands, and views that many viewers share. */
import { fileURLToPath } from 'node:url';
import { Subprocess } from '@synod/testing/internal/processes';
import { type TypedClientCall, typedCalls } from '@synod/transport-ws/client';
import { type Client, createClient } from 'synod/client';
import { concurrently, type Row, times } from '../measuring.js';
import { type BenchOptions, selectedRows, takeTurns } from './harness.js';
import type { api, methods } from './web-process.js';

type Page = Client<typeof api>;

interface Setup {
  readonly control: TypedClientCall<typeof methods>;
  /** Returns so many connected clients. */
  pages(count: number): Promise<readonly Page[]>;
  readonly roundMs: number;
}

/** Follows the rows until the signal is aborted, and reports the price of the first with each value. */
type Follow = (page: Page, onPrice: (price: number | undefined) => void, signal: AbortSignal) => void;

const rounds = 3;
const patient = { timeoutMs: 120_000 };
const commandJobs = { 'a command, 1 in flight': 1, 'a command, 64 in flight': 64 };
const viewJobs = {
  'a change for 1 viewer': 1,
  'a change for 50 viewers': 50,
  'a change for 1,000 viewers': 1000,
};

/** Returns a table for commands, and one for views. */
export async function measureWeb(options: BenchOptions): Promise<Row[][]> {
  const program = fileURLToPath(new URL('./web-process.js', import.meta.url));
  const server = new Subprocess([process.execPath, program, options.directory]);
  const [, url = ''] = await server.printed(/^listening at (.*)\n/m);
  const controller: Page = createClient({ url });
  const all: Page[] = [];
  const pages = async (count: number) => {
    await concurrently(count - all.length, 20, () => {
      const page: Page = createClient({ url });
      all.push(page);
      return page.socket.start();
    });
    return all.slice(0, count);
  };
  const setup = {
    control: typedCalls<typeof methods>(controller.socket),
    pages,
    roundMs: options.durationMs / rounds,
  };
  try {
    const commands: Row[] = [];
    for (const [job, inFlight] of selectedRows(commandJobs, options))
      commands.push(await compareCommands(setup, job, inFlight));
    const views: Row[] = [];
    for (const [job, viewers] of selectedRows(viewJobs, options))
      views.push(await compareViews(setup, job, viewers));
    return [commands, views].filter((table) => table.length > 0);
  } finally {
    await Promise.all([controller, ...all].map(({ socket }) => socket.close({ drainMs: 0 })));
  }
}

async function compareCommands(setup: Setup, job: string, inFlight: number): Promise<Row> {
  const callsEach = 50;
  const calls = callsEach * inFlight;
  const pages = await setup.pages(inFlight);
  const local = () => setup.control('countLocally', { calls, inFlight }, patient);
  const exposed = () =>
    Promise.all(pages.map((page) => concurrently(callsEach, 1, () => page.call('count'))));
  const [own, ofPage] = await takeTurns([local, exposed], rounds, (run) => measure(setup, run));
  const cpuUs = ({ cpuMs }: Cost) => (1000 * cpuMs) / calls;
  const rate = ({ elapsedMs }: Cost) => (1000 * calls) / elapsedMs;
  return {
    commands: job,
    '`node.commands`, per second': own?.median(rate) ?? 0,
    'exposed, per second': ofPage?.median(rate) ?? 0,
    '`node.commands`, CPU µs': own?.median(cpuUs) ?? 0,
    'exposed, CPU µs': ofPage?.median(cpuUs) ?? 0,
    'CPU, exposed / `node.commands`': times(ofPage?.ofFirst(cpuUs) ?? 0),
  };
}

async function compareViews(setup: Setup, job: string, viewers: number): Promise<Row> {
  const pages = await setup.pages(viewers);
  const [watches, view] = await takeTurns([followWatch, followView], rounds, (follow) =>
    measureChanges(setup, pages, follow),
  );
  const cpuMs = (cost: Cost) => cost.cpuMs;
  return {
    '1,000 rows': job,
    'a watch each, CPU ms': watches?.median(cpuMs) ?? 0,
    'a shared view, CPU ms': view?.median(cpuMs) ?? 0,
    'view / watches': times(view?.ofFirst(cpuMs) ?? 0),
  };
}

const followView: Follow = (page, onPrice, signal) => {
  const stop = page.view('rows').subscribe(({ value }) => onPrice(value?.[0]?.price));
  signal.addEventListener('abort', stop);
};

const followWatch: Follow = (page, onPrice, signal) => {
  const read = async () => {
    const stream = typedCalls<typeof methods>(page.socket).stream('watchRows', undefined, { signal });
    for await (const [first] of stream) onPrice(first?.price);
  };
  read().catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
};

/** Each change waits until all viewers have it, so that none is skipped. */
async function measureChanges(setup: Setup, pages: readonly Page[], follow: Follow): Promise<Cost> {
  const signals = pages.map((page) => ({ page, leaving: new AbortController() }));
  let expected = await setup.control('raise', undefined, patient);
  let waiting = new Set(pages);
  let arrived = Promise.withResolvers<void>();
  for (const { page, leaving } of signals) {
    const onPrice = (price: number | undefined) => {
      if (price === expected && waiting.delete(page) && waiting.size === 0) arrived.resolve();
    };
    follow(page, onPrice, leaving.signal);
  }
  await arrived.promise;
  const cost = await measure(setup, async () => {
    expected++;
    waiting = new Set(pages);
    arrived = Promise.withResolvers();
    await Promise.all([setup.control('raise', undefined, patient), arrived.promise]);
  });
  for (const { leaving } of signals) leaving.abort();
  return cost;
}

/** The time for one repetition of some work, in milliseconds. */
interface Cost {
  /** Processor time of the server. */
  readonly cpuMs: number;
  readonly elapsedMs: number;
}

/** Does some work once to warm up, and then repeats it for one round. */
async function measure({ control, roundMs }: Setup, work: () => Promise<unknown>): Promise<Cost> {
  await work();
  const startSeconds = await control('cpuSeconds', undefined, patient);
  const startMs = performance.now();
  let count = 0;
  for (; count === 0 || performance.now() - startMs < roundMs; count++) await work();
  const elapsedMs = (performance.now() - startMs) / count;
  const seconds = (await control('cpuSeconds', undefined, patient)) - startSeconds;
  return { cpuMs: (1000 * seconds) / count, elapsedMs };
}
