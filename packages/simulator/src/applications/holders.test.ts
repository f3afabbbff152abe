import { promisify } from 'node:util';
import { gzip, gzipSync } from 'node:zlib';
import { Random } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import type { Client, Lock } from '@synod/etcd-client';
import { expect, it } from 'vitest';
import { World } from '../world.js';
import { Deployment } from './deployment.js';
import { Holders } from './holders.js';
import type { Process } from './host.js';
import type { ApplicationScript } from './script.js';

const script: ApplicationScript = {
  seed: 1,
  product: 'store',
  nodes: 3,
  clients: 0,
  ttlMs: 2000,
  faults: [],
};

/** Grants a lock with each token to another process, and returns the rule that this violates. */
async function violatedRule(tokens: readonly number[], { limit = 1, releases = false }) {
  const world = new World(undefined);
  const deployment = new Deployment(world, script, 'raft', new Random(1));
  const holders = new Holders(deployment);
  const grantAll = async () => {
    // The check allows for a pause that has just ended, and takes the start of the run for one.
    await world.pause(1000);
    for (const [at, token] of tokens.entries()) {
      const granted = { token, signal: new AbortController().signal, release: async () => {} };
      const client = { lock: async () => granted } as unknown as Client;
      const process = deployment.nodes[at]?.spawn() ?? expect.unreachable();
      const lock = await holders.watch(process, client).lock('job', { limit });
      if (releases) await lock.release();
    }
  };
  await world.runUntil(grantAll());
  return world.report(script, 0, 0).finding?.rule;
}

it.each([
  ['two holders of a lock', [5, 6], {}, 'one holder'],
  ['three holders with a limit of two', [5, 6, 7], { limit: 2 }, 'one holder'],
  ['a token that does not grow', [5, 5], { releases: true }, 'fencing'],
])('reports %s', async (_, tokens, options, rule) => {
  expect(await violatedRule(tokens, options)).toBe(rule);
});

it.each([
  ['one holder after the other', { releases: true }],
  ['two holders with a limit of two', { limit: 2 }],
])('accepts %s', async (_, options) => {
  expect(await violatedRule([5, 6], options)).toBeUndefined();
});

/** Runs code in a process whose client passes `granted` to all work. Returns the message of the finding, if any. */
async function messageOf(granted: object, use: (client: Client, process: Process) => Promise<unknown>) {
  const world = new World(undefined);
  const deployment = new Deployment(world, script, 'raft', new Random(1));
  const process = deployment.nodes[0]?.spawn() ?? expect.unreachable();
  const granting = {
    withLock: (_name: string, work: (lock: object) => unknown) => work(granted),
    schedule: (_name: string, _expression: string, work: (run: object) => unknown) => work(granted),
  } as unknown as Client;
  const client = new Holders(deployment).watch(process, granting);
  const run = async () => {
    await new Promise<void>((resolve) => process.clock.after(1, resolve));
    await use(client, process);
    await world.pause(1000);
  };
  // The event queue must not become empty while the process awaits real work.
  const tick = (): void => void world.after(100_000, tick);
  tick();
  await world.runUntil(run());
  return world.report(script, 0, 0).finding?.message;
}

const ownership = () => ({ token: 5, guard: {}, signal: new AbortController().signal, isHeld: true });

it('keeps the properties in a copy of a lock', async () => {
  const lock = { ...ownership(), release: async () => {} };
  const copies: object[] = [];
  await messageOf(lock, (client) => client.withLock('job', (given) => copies.push({ ...given })));
  expect(copies).toMatchObject([{ ...lock, release: expect.any(Function) }]);
});

it('keeps the properties in a copy of a run, and adds none', async () => {
  const run = { ...ownership(), attempt: 1 };
  const copies: object[] = [];
  await messageOf(run, (client) => client.schedule('job', '@daily', (given) => copies.push({ ...given })));
  expect(copies).toEqual([run]);
});

it.each<[string, (lock: Lock) => unknown]>([
  ['ends', () => {}],
  ['reads isHeld', (lock) => lock.isHeld],
])('reports work that %s outside the simulation', async (step, proceed) => {
  const messageWith = (compress: (text: string) => unknown) =>
    messageOf(ownership(), (client, { clock }) =>
      client.withLock('job', async (lock) => {
        await compress('a report');
        proceed(lock);
        // A simulated timer brings the work back into the simulation.
        if (step !== 'ends') await new Promise<void>((resolve) => clock.after(1, resolve));
      }),
    );
  expect(await messageWith(gzipSync)).toBeUndefined();
  expect(await messageWith(promisify(gzip))).toMatch('has left the simulation');
});

it.each([
  ['is long', 'x'.repeat(101)],
  ['has quotes', '["tenant",1]'],
])('recognizes the warning of a lost lock whose name %s', async (_, name) => {
  const messageAfterWarningOf = (warnedName: string) => {
    const loss = new AbortController();
    return messageOf({ ...ownership(), signal: loss.signal }, (client, process) =>
      client.withLock(name, () => {
        process.disturbedMs = process.host.world.nowMs;
        loss.abort({ code: 'SESSION_LOST' });
        process.warn(`the lock ${describeValue(warnedName)} is lost`);
      }),
    );
  };
  expect(await messageAfterWarningOf(name)).toBeUndefined();
  expect(await messageAfterWarningOf('other')).toMatch('without a warning');
});
