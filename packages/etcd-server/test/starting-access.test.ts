/** A node that has just started must not serve its keys before it knows the users of its cluster. */
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it, vi } from 'vitest';
import { mayEnableAuth } from '../src/auth/accounts.js';
import { jsonClient } from './support/clients.js';
import { type Engine, startProgramNode as start } from './support/program-node.js';

const key = btoa('secret');
const staleRead = '/v1/kv/secret?consistency=stale';
const unavailable = expect.toBeOneOf([503, 504]);

/** Starts n1 with a key and the user root. Authentication is still disabled. */
async function cluster(engine: Engine) {
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const leader = await start('n1', engine, network, new MemoryNodeStorage('1'.repeat(32)));
  const call = jsonClient(leader);
  await call('kv/put', { key });
  await call('auth/user/add', { name: 'root', password: 'root' });
  await call('auth/user/grant', { user: 'root', role: 'root' });
  const logIn = async () => {
    const { token } = await call('auth/authenticate', { name: 'root', password: 'root' });
    return { authorization: String(token) };
  };
  let storage = new MemoryNodeStorage('2'.repeat(32));
  const add = () => leader.node.members.add('n2', 'ws://n2:1');
  const startLearner = () => start('n2', engine, network, storage);
  const restartAlone = async ({ host }: typeof leader, isDamaged = false) => {
    network.partition(['n1'], ['n2']);
    await host.close();
    storage = storage.reopen();
    const damage = { reason: 'the end of the log is lost', term: leader.server.backend.term, starts: 1 };
    const damaged = { ...storage.recover(), damage };
    if (isDamaged) vi.spyOn(storage, 'recover').mockReturnValue(damaged);
    return await startLearner();
  };
  return { network, leader, call, logIn, add, startLearner, restartAlone };
}

describe.each(['raft', 'paxos'] as const)('%s', (engine) => {
  it('a joining node hides the keys that it gets before `auth enable`, also after a restart', async () => {
    const { network, leader, call, add, startLearner, restartAlone } = await cluster(engine);
    // These values put the key and `auth enable` into different messages.
    for (const name of ['a', 'b'])
      await call('kv/put', { key: btoa(name), value: btoa('x'.repeat(2 ** 20)) });
    await call('auth/enable');
    const { transport } = leader.node.platform;
    const send = transport.send.bind(transport);
    const lossy = vi.spyOn(transport, 'send');
    lossy.mockImplementation((to, payload, lane) => mayEnableAuth(payload) || send(to, payload, lane));
    await add();
    const joining = await startLearner();
    await expect.poll(() => joining.machine.revision).toBeGreaterThan(1);
    expect(await joining.statusOf(staleRead)).toEqual(unavailable);
    for (const path of ['/v1/log', '/v1/jobs', '/v1/recording'])
      expect(await joining.statusOf(path), path).toEqual(unavailable);
    expect(await joining.statusOf('/v1/events')).toBe(200);

    const restarted = await restartAlone(joining);
    expect(await restarted.statusOf(staleRead)).toEqual(unavailable);
    lossy.mockRestore();
    network.heal();
    await expect.poll(() => restarted.statusOf(staleRead)).toBe(401);
  });

  it('a node without a leader serves the keys of an intact log, but not of a damaged one', async () => {
    const { call, add, startLearner, restartAlone } = await cluster(engine);
    await add();
    const learner = await startLearner();
    await learner.node.ready();
    await call('kv/put', { key });
    await learner.node.barrier();
    const intact = await restartAlone(learner);
    await expect.poll(() => intact.statusOf(staleRead)).toBe(200);
    const damaged = await restartAlone(intact, true);
    expect(await damaged.statusOf(staleRead)).toEqual(unavailable);
  });

  it('a restart does not bring back a token that the last entry has withdrawn', async () => {
    const { leader, call, logIn, add, startLearner, restartAlone } = await cluster(engine);
    await add();
    const learner = await startLearner();
    await call('auth/enable');
    const login = await logIn();
    await learner.node.ready();
    await jsonClient(leader, login)('auth/user/changepw', { name: 'root', password: 'new' });
    await learner.node.barrier();
    const restarted = await restartAlone(learner);
    await expect.poll(() => restarted.server.backend.access.accounts.isEnabled).toBe(true);
    expect(await restarted.statusOf(staleRead, login)).toEqual(unavailable);
  });

  it('a write with a valid token succeeds if it arrives before the node has applied `auth enable`', async () => {
    const { network, call, logIn, add, startLearner } = await cluster(engine);
    await call('auth/enable');
    await add();
    network.partition(['n1'], ['n2']);
    const learner = await startLearner();
    const write = vi.spyOn(learner.server.backend, 'write');
    const response = jsonClient(learner, await logIn())('kv/put', { key });
    await expect.poll(() => write).toHaveBeenCalled();
    network.heal();
    expect(await response).toHaveProperty('header');
  });
});
