import { Random } from '@synod/core';
import type { Client } from '@synod/etcd-client';
import { expect, it } from 'vitest';
import { World } from '../world.js';
import { Deployment } from './deployment.js';
import { Holders } from './holders.js';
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
