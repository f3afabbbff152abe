/** The diagnosis on real processes: faults of host applications, and no false alarms. Runs with SYNOD_LONG. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { ExplainDocument, StopDocument } from '@synod/telemetry';
import { cleanUp, reservePorts, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it } from 'vitest';
import { Program, readJson, runSynod } from './cluster-process.js';

const application = fileURLToPath(new URL('./faulty-application.mjs', import.meta.url));
const patience = { timeout: 60_000, interval: 500 };
const founders = [1, 2, 3];

afterEach(cleanUp);

/** Starts three servers, or three applications. Nodes are known by their numbers. */
async function start(product: 'server' | 'store' | 'machine') {
  const data = await temporaryDirectory('diagnosis');
  const port = await reservePorts(10);
  const peers = founders.map((at) => [`n${at}`, `ws://127.0.0.1:${port + 5 + at}`]);
  const urlOf = (at: number) => `http://127.0.0.1:${port + at}`;
  const get = async <Document>(at: number, path: string) =>
    await readJson<Document>(await fetch(`${urlOf(at)}${product === 'server' ? '/v1' : ''}/${path}`));
  const run = (at: number): Subprocess => {
    const id = `n${at}`;
    const directory = join(data, `n${at}`);
    const options = { product, id, directory, port: port + at, peers: Object.fromEntries(peers) };
    if (product !== 'server') return new Subprocess([process.execPath, application, JSON.stringify(options)]);
    const cluster = founders.includes(at)
      ? ['--cluster', 'orders', '--peers', peers.map((peer) => peer.join('=')).join()]
      : ['--join', urlOf(1), '--listen', `127.0.0.1:${port + 5 + at}`];
    return new Program(['node', '--id', id, '--data', directory, '--client-listen', urlOf(at), ...cluster]);
  };
  const mayStop = (at: number) =>
    expect.poll(() => get<StopDocument>(at, 'may-stop'), patience).toMatchObject({ mayStop: true });
  const processes = founders.map(run);
  for (const at of founders) await mayStop(at);
  return { data, processes, urlOf, get, run, mayStop };
}

describe.skipIf(process.env.SYNOD_LONG === undefined)(
  'the diagnosis (needs --long)',
  { timeout: 240_000 },
  () => {
    it.each([
      ['store', 'blockedLoop', 'EVENT_LOOP_SLOW', /synchronous call.*host application/],
      ['machine', 'blockedPool', 'THREAD_POOL_SLOW', /host application/],
      ['store', 'hungHolder', 'LOCK_HELD', /"orders" has been held by n3/],
      ['store', 'failingJob', 'JOBS_FAIL', /no mail server/],
      ['machine', 'brokenCommand', 'REQUESTS_FAIL', /broken failed/],
    ] as const)('locates in an application with a %s: %s', async (product, fault, code, cause) => {
      const { get } = await start(product);
      await get(3, `fault/${fault}`);
      await expect
        .poll(async () => (await get<ExplainDocument>(1, 'explain')).findings, patience)
        .toMatchObject([
          { code, nodes: expect.arrayContaining(['n3']), cause: expect.stringMatching(cause) },
        ]);
    });

    it.each(['server', 'store', 'machine'] as const)(
      'raises no alarm about a %s beside a busy loop on each core',
      async (product) => {
        for (let count = 0; count < availableParallelism(); count++)
          new Subprocess([process.execPath, '-e', 'for (;;);']);
        const { data, processes, urlOf, get, run, mayStop } = await start(product);
        const synod = async (...args: string[]) =>
          expect(await runSynod([...args, '--endpoint', urlOf(1)])).toMatchObject({ code: 0 });
        const diagnoses: ExplainDocument[] = [];
        const use = async (at: number) => {
          diagnoses.push(await get(at, 'explain'));
          if (product === 'server')
            await (await fetch(`${urlOf(at)}/v1/kv/a`, { method: 'PUT', body: 'x' })).text();
        };
        const timer = setInterval(() => void Promise.allSettled(founders.map(use)), 500);
        try {
          for (const at of founders) {
            await mayStop(at);
            await processes[at - 1]?.stop('SIGTERM');
            await sleep(2000 * (at - 1));
            run(at);
            await mayStop(at);
          }
          if (product === 'server') {
            await synod('backup', join(data, 'backup'));
            const added = run(4);
            await added.printed(/clients at/);
            await synod('member', 'promote', 'n4');
            await synod('member', 'remove', 'n4');
            await added.stop('SIGTERM');
          } else await get(1, 'fault/backup');
          await sleep(6000);
          await expect.poll(() => diagnoses.length).toBeGreaterThan(20);
        } finally {
          clearInterval(timer);
        }
        expect(diagnoses.find(({ findings = [] }) => findings.length > 0)).toBeUndefined();
      },
    );
  },
);
