/** Runs whole applications in virtual time: the built-in ones, programs of the documentation, and a user's job. */
import { readFileSync } from 'node:fs';
import * as timers from 'node:timers/promises';
import { StorageFullError } from '@synod/core';
import { type ApplicationScript, runApplications } from '@synod/simulator/internal/applications';
import * as synod from 'synod';
import { simulateApplication } from 'synod/testing';
import { expect, it } from 'vitest';
import { type EngineName, engineNames } from '../simulation.js';
import { applicationSimulation, loadLibrary } from './application-simulation.js';
import { useRegistry } from './recipe-tasks.js';
import { storeApplication } from './store-application.js';
import { Tasks } from './tasks.js';

type Faults = ApplicationScript['faults'];

function scriptOf(product: ApplicationScript['product'], faults: Faults, more = {}): ApplicationScript {
  return { seed: 1, product, nodes: 3, clients: 0, ttlMs: 2000, faults, ...more };
}

const shortFaults: Faults = [
  { kind: 'hungDisk', atMs: 1500, durationMs: 3000, target: 'leader', seed: 1 },
  { kind: 'powerLoss', atMs: 5000, durationMs: 500, target: 'holder', seed: 1 },
];

it.each([
  ['store', 'raft'],
  ['store', 'paxos'],
  ['machine', 'raft'],
  ['machine', 'paxos'],
] as const)('applications with a %s violate no rule with %s, reproducibly', async (product, engine) => {
  const json = JSON.stringify(scriptOf(product, shortFaults, { clients: product === 'store' ? 1 : 0 }));
  const script = applicationSimulation({ engine }).parse(json);
  const realTimers = [setTimeout, Date, timers.setTimeout];
  const { result, explanation } = await script.run();
  expect(result.rule, explanation).toBeUndefined();
  expect(result.answered).toBeGreaterThan(0);
  expect((await script.run()).result).toEqual(result);
  expect([setTimeout, Date, timers.setTimeout]).toEqual(realTimers);
});

it.each(
  Object.entries({
    'a job leaves a process whose disk is too full for writes, although its reads succeed': scriptOf(
      'store',
      [{ kind: 'fullDisk', atMs: 2544, durationMs: 34000, target: 'holder', seed: 2087939621 }],
      { seed: 3994, clients: 2 },
    ),
    'work does not wait for a write to a hung member that its client has left': scriptOf(
      'store',
      [{ kind: 'hungDisk', atMs: 3344, durationMs: 24000, target: 'leader', seed: 1799506534 }],
      { seed: 2659, nodes: 5, clients: 1 },
    ),
    'a pause of the process does not extend the time limit of a read': scriptOf(
      'machine',
      [
        { kind: 'fullDisk', atMs: 5601, durationMs: 15390, target: 'holder', seed: 80381137 },
        { kind: 'pause', atMs: 10193, durationMs: 4447, target: 10, seed: 1344933005 },
      ],
      { seed: 3292, nodes: 5 },
    ),
  }),
)('%s', async (_, script) => {
  const json = JSON.stringify(script);
  const { result, explanation } = await applicationSimulation({ engine: 'paxos' }).parse(json).run();
  expect(result.rule, explanation).toBeUndefined();
});

it.each([1, 7, 8])(
  'tasks may end with the error of a wiped node before its process exits, seed %i',
  async (seed) => {
    const library = await loadLibrary(undefined);
    // Normally the process exits so soon after the failure that few tasks make a call in between.
    const embed: typeof synod.embed = async (options) => {
      const store = await library.embed(options);
      return Object.assign(store, { failed: store.failed.finally(() => timers.setTimeout(500)) });
    };
    const faults: Faults = [{ kind: 'emptyDisk', atMs: 2000, durationMs: 3000, target: 0, seed }];
    const json = JSON.stringify(scriptOf('store', faults, { seed }));
    const script = applicationSimulation({ engine: 'raft' }).parse(json);
    const { result, explanation } = await script.run({ synod: { ...library, embed } });
    expect(result.rule, explanation).toBeUndefined();
  },
);

it('expects no progress while the nodes of a majority are closed, although their processes still run', async () => {
  const library = await loadLibrary(undefined);
  const shutdown = { kind: 'shutdown', atMs: 2000, durationMs: 100, seed: 1 } as const;
  const faults = [0, 1].map((target) => ({ ...shutdown, target }));
  const { finding } = await runApplications(scriptOf('store', faults), {
    engine: 'raft',
    createApplication: (stage) => {
      const application = storeApplication(stage, library);
      return (process) => application(process).then(() => timers.setTimeout(30_000));
    },
  });
  expect(finding).toBeUndefined();
});

it.each([
  ['may leave the registry long before it ends', 0, undefined],
  ['must not stay in the registry', 30_000, expect.stringContaining('discovers the right instances')],
])('a process that shuts down %s', async (_, closeAfterMs, message) => {
  const { embed, connect } = await loadLibrary(undefined);
  const { finding } = await runApplications(scriptOf('store', [], { nodes: 1, clients: 1 }), {
    engine: 'raft',
    createApplication: (stage) => async (process) => {
      const { deployment } = stage;
      const { host } = process;
      const store = host.isNode ? await embed(deployment.storeOptions(host)) : undefined;
      const client = store?.client ?? connect(deployment.endpointsOf(host));
      const tasks = new Tasks(stage, process);
      useRegistry(tasks, client, { service: 'api', ttlMs: 2000 });
      await tasks.closeAtShutdown(async () => {
        await timers.setTimeout(closeAfterMs);
        await (store ?? client).close();
        await timers.setTimeout(30_000 - closeAfterMs);
      });
    },
  });
  expect(finding?.message).toEqual(message);
});

it('revokes the leases of a process that could not save its mark on a full disk', async () => {
  const script = {
    seed: 1335,
    product: 'store',
    nodes: 3,
    clients: 2,
    ttlMs: 5000,
    faults: [
      { kind: 'outage', atMs: 3158, durationMs: 1976, target: 41, seed: 70565927 },
      { kind: 'shutdown', atMs: 3189, durationMs: 7716, target: 'holder', seed: 3178378010 },
      { kind: 'emptyDisk', atMs: 4760, durationMs: 7719, target: 'holder', seed: 754120270 },
      { kind: 'fullDisks', atMs: 6346, durationMs: 4106, target: 'holder', seed: 2254974663 },
      { kind: 'shutdown', atMs: 7170, durationMs: 7808, target: 'holder', seed: 2116619724 },
      { kind: 'shutdown', atMs: 10052, durationMs: 4152, target: 31, seed: 1066089053 },
    ],
  };
  const { result, explanation } = await applicationSimulation({ engine: 'raft' })
    .parse(JSON.stringify(script))
    .run();
  expect(result.rule, explanation).toBeUndefined();
});

it('no write of a client fails when the disk of its member is full', async () => {
  const fault = { kind: 'fullDisk', atMs: 2533, durationMs: 26000, target: 43, seed: 815185542 } as const;
  const json = JSON.stringify(scriptOf('store', [fault], { seed: 1998, clients: 2 }));
  const { result, explanation } = await applicationSimulation({ engine: 'raft' }).parse(json).run();
  expect(result.rule, explanation).toBeUndefined();
});

it('hides the real process id, which would make runs differ', async () => {
  const real = process.pid;
  const seen = new Set<number>();
  const application = ({ stopping }: { stopping: Promise<unknown> }) =>
    stopping.then(() => seen.add(process.pid));
  await runApplications(scriptOf('store', []), { engine: 'raft', createApplication: () => application });
  expect([...seen, process.pid]).toEqual([10_000, real]);
});

const routineSeeds = Array.from({ length: process.env.SYNOD_LONG === undefined ? 2 : 24 }, (_, at) => at);

it.each(routineSeeds)('a deploy, transfers and compactions raise no finding (seed %i)', async (seed) => {
  const faults = [0, 1, 2].flatMap((target): Faults => {
    const durationMs = 300 + 450 * seed;
    const atMs = 4000 + (4000 + durationMs) * target;
    return [
      { kind: 'transfer', atMs: atMs - 1000, durationMs: 0, target, seed },
      { kind: 'compact', atMs: atMs - 500, durationMs: 0, target, seed },
      { kind: 'shutdown', atMs, durationMs, target, seed },
    ];
  });
  const [product, clients] = seed % 3 === 1 ? (['machine', 0] as const) : (['store', 1] as const);
  const json = JSON.stringify(scriptOf(product, faults, { seed, clients, ttlMs: 10_000, isRoutine: true }));
  const { result, explanation } = await applicationSimulation({ engine: seed % 2 ? 'paxos' : 'raft' })
    .parse(json)
    .run();
  expect(result.rule, explanation).toBeUndefined();
});

/**
 * Runs the first program of a page that has `peers`, with only its imports redirected. Returns what it prints, with the
 * times in seconds.
 */
async function runExample(engine: EngineName, page: string, script: ApplicationScript, calmMs: number) {
  const text = readFileSync(new URL(`../../../../../${page}`, import.meta.url), 'utf8');
  const source = text.match(/(?<=```js\n).*?(?=```)/gs)?.find((code) => code.includes('const peers')) ?? '';
  const body = source.replace(/^import (\{.*\}) from ('.*');$/gm, 'const $1 = modules[$2];');
  const program = new Function('modules', 'process', `return (async () => { ${body} })();`);
  const modules = { synod: await loadLibrary(synod), 'node:timers/promises': timers };
  const lines: string[] = [];
  const { finding } = await runApplications(script, {
    engine,
    calmMs,
    log: (line) => lines.push(line),
    // The programs get no signals here, so a shutdown ends them at once.
    createApplication: () => (process) =>
      Promise.race([
        program(modules, { argv: ['node', 'program.mjs', process.host.id], once() {} }).then(
          () => process.stopping,
        ),
        process.stopping,
      ]),
  });
  expect(finding).toBeUndefined();
  return lines.flatMap((line) => {
    const [, seconds, id, number] =
      /(\S+) \S+ +(n\d) (?:sends the report for \S+:|has ticket )(\d+)(?:\.000Z)?$/.exec(line) ?? [];
    return id === undefined ? [] : [{ seconds: Number(seconds), id, number: Number(number) }];
  });
}

it.each(engineNames)(
  "the guide's job on three servers runs once for each occurrence, although each server is killed (%s)",
  async (engine) => {
    const kills = [0, 1, 2].map(
      (target) => ({ kind: 'kill', atMs: 3000 + 6000 * target, durationMs: 4000, target, seed: 1 }) as const,
    );
    const runs = await runExample(engine, 'docs/guide/cron-jobs.md', scriptOf('store', kills), 2000);
    expect(runs.slice(0, 10).map(({ number }) => number)).toEqual([2, 4, 6, 8, 10, 12, 14, 16, 18, 20]);
    expect(new Set(runs.map(({ id }) => id)).size).toBeGreaterThan(1);
  },
);

it.each(engineNames)(
  "each start of the README's ticket program gets the next ticket (%s)",
  async (engine) => {
    const kill = { kind: 'kill', atMs: 3000, durationMs: 100, target: 0, seed: 1 } as const;
    const tickets = await runExample(engine, 'README.md', scriptOf('machine', [kill]), 3000);
    expect(tickets.map(({ number }) => number).sort()).toEqual([1, 2, 3, 4]);
  },
);

it("a user's job that ignores its token fails when its process is paused", async () => {
  // Long enough for an election and the expiry of the lease, because the holder may be the leader.
  const pause = { kind: 'pause', atMs: 2500, durationMs: 9000, target: 'holder', seed: 1 } as const;
  const simulation = simulateApplication(
    (client, { shared }) =>
      client.lead(
        'numbers',
        async ({ signal }) => {
          while (!signal.aborted) shared.push(await timers.setTimeout(200, shared.length));
        },
        { ttlMs: 2000 },
      ),
    {
      shared: (): number[] => [],
      check: (numbers) => expect(new Set(numbers).size, 'a number is used twice').toBe(numbers.length),
      script: JSON.stringify(scriptOf('store', [pause])),
    },
  );
  await expect(simulation).rejects.toThrow(
    /user check: a number is used twice[\s\S]*pause[\s\S]*option script/,
  );
});

const quickScript = JSON.stringify(scriptOf('store', []));

it.each([false, 'an invoice is missing'])("a user's check fails a run by returning %j", async (result) => {
  const simulation = simulateApplication(() => undefined, { check: () => result, script: quickScript });
  await expect(simulation).rejects.toThrow(`user check: check returned ${result}`);
});

it("a user's nightly job runs, each time for another night", async () => {
  const nights: string[] = [];
  const work = ({ scheduledAt }: synod.ScheduledRun) => nights.push(scheduledAt.toISOString());
  await simulateApplication((client) => client.schedule('invoices', '0 3 * * *', work), {
    script: quickScript,
  });
  expect(nights.slice(0, 2)).toEqual(['2027-01-16T03:00:00.000Z', '2027-01-17T03:00:00.000Z']);
});

it.each<[string, (client: synod.Client, work: () => never) => unknown]>([
  ['the schedule "invoices"', (client, work) => client.schedule('invoices', '0 3 * * *', work)],
  ['the leader of "invoices"', (client, work) => client.lead('invoices', work)],
])('a run fails if %s always throws', async (subject, start) => {
  const work = () => {
    throw new Error('no such table');
  };
  const simulation = simulateApplication((client) => start(client, work), { script: quickScript });
  await expect(simulation).rejects.toThrow(`${subject} has never succeeded: no such table`);
});

it.each([
  ['a file', () => readFileSync(import.meta.filename)],
  ['a request', () => fetch('http://127.0.0.1:1')],
])('%s is refused as real I/O, and the script is reduced to no faults', async (_, io) => {
  await expect(simulateApplication(io, { seeds: [1] })).rejects.toThrow(/is real I\/O[\s\S]*"faults":\[\]/);
});

it.each([
  ['fullDisk', new StorageFullError('an invoice')],
  ['emptyDisk', new TypeError('an invoice is undefined')],
] as const)('the fault %s does not excuse an error that the application throws', async (kind, error) => {
  const faults: Faults = [
    { kind, atMs: 2500, durationMs: 3000, target: 0, seed: 1 },
    { kind: 'kill', atMs: 4000, durationMs: 100, target: 0, seed: 1 },
  ];
  const script = JSON.stringify(scriptOf('store', faults));
  await simulateApplication(() => undefined, { script });
  let starts = 0;
  const throwing = async (_: synod.Client, { id }: { readonly id: string }) => {
    if (id !== 'n1' || ++starts > 2) return;
    // The first process lives to see a full disk. An empty disk ends it, and the second process then throws at once.
    if (starts === 1) await timers.setTimeout(3000);
    if (starts === 1 || kind === 'emptyDisk') throw error;
  };
  await expect(simulateApplication(throwing, { script })).rejects.toThrow(/n1 crashes: .*an invoice/);
});
