/** A node that is one release behind its peers, when they commit a command that it does not know. */
import { join } from 'node:path';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { embed } from '../src/index.js';
import { KvStateMachine } from '../src/kv/index.js';

afterAll(cleanUp);

it.each(['raft', 'paxos'] as const)(
  'stops, is explained, and continues after its upgrade: %s',
  async (engine) => {
    const root = await temporaryDirectory('unknown-command');
    const port = await reservePorts(3);
    const peers = Object.fromEntries([1, 2, 3].map((n) => [`n${n}`, `ws://127.0.0.1:${port + n - 1}`]));
    const start = async (id: string) => {
      const store = await embed({ id, directory: join(root, id), peers, engine });
      onTestFinished(() => store.close({ timeoutMs: 0 }));
      return store;
    };
    const machines = vi.spyOn(KvStateMachine.prototype, 'subscribe');
    onTestFinished(() => machines.mockRestore());
    const old = await start('n3');
    const oldMachine = machines.mock.contexts[0] as KvStateMachine;
    const [first] = await Promise.all([start('n1'), start('n2')]);
    const slowly = { timeoutMs: 30_000 };
    await old.client.keys('').put('balance', 100, slowly);
    await first.transferLeadership('n1', slowly);
    await old.client.keys('').get('balance', slowly);

    const applyInSteps = oldMachine.applyInSteps.bind(oldMachine);
    oldMachine.applyInSteps = (index) => applyInSteps(index, Uint8Array.of(1, 200));
    const failure = old.failed.catch((error: unknown) => error);
    await first.client.keys('').put('balance', 150, slowly);
    expect(await failure).toMatchObject({ code: 'UNKNOWN_COMMAND' });
    await expect(old.client.keys('').get('balance')).rejects.toThrow('does not know');
    await old.close();
    await expect
      .poll(async () => (await first.explain()).summary, { timeout: 20_000 })
      .toMatch(/n3 has stopped.*command kind 200 is unknown.*use the later release/);

    const upgraded = await start('n3');
    expect((await upgraded.client.keys('').get('balance', slowly))?.value).toBe(150);
  },
  60_000,
);
