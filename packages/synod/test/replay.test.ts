/** Restarts with other code than the one that produced the state. */
import { cpSync } from 'node:fs';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EngineKind } from '@synod/core';
import { reservePorts } from '@synod/testing/processes';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { machine, open } from '../src/index.js';
import { openCluster } from '../src/testing.js';

/** Both fees give handlers with the same source text. */
const bank = (fee: number, name = 'bank') =>
  machine({
    initial: { name, balance: 0 },
    commands: { deposit: (state, amount: number) => (state.balance += amount - fee) },
  });

/** Opens a node, deposits 100, and returns the node with ways to start others from its data. */
async function deposited(engine: EngineKind, environment: string) {
  const root = await mkdtemp(join(tmpdir(), 'synod-replay-'));
  vi.stubEnv('NODE_ENV', environment);
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(root, { recursive: true, force: true });
  });
  const events: string[] = [];
  const start = (folder: string, fee: number, name?: string) =>
    open({
      machine: bank(fee, name),
      id: 'n1',
      engine,
      directory: join(root, folder),
      onEvent: ({ event }) => void events.push(event.type),
    });
  const node = await start('first', 0);
  await node.commands.deposit(100);
  /** Copies the data as `kill -9` would leave it. */
  const crash = async () => {
    const filter = (path: string) => !/lock/i.test(path.slice(root.length));
    await cp(join(root, 'first'), join(root, 'crashed'), { recursive: true, filter });
    await node.close();
  };
  return { root, node, events, start, crash };
}

describe.each(['raft', 'paxos'] as const)('with %s', (engine) => {
  it('a node that was closed keeps its state whatever the code, and warns of another initial', async () => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const { node, start } = await deposited(engine, 'production');
    await node.close();
    await using edited = await start('first', 5, 'other');
    expect(await edited.read((state) => state)).toEqual({ name: 'bank', balance: 100 });
    expect(await edited.commands.deposit(100)).toBe(195);
    expect(warnings.mock.calls.join()).toMatch(/initial changed since the last start.*new version/);
  });

  it('after a crash, other code is refused until the old code has closed the node', async () => {
    const { start, crash } = await deposited(engine, 'production');
    await crash();
    for (const [fee, name, cause] of [
      [5, 'bank', /A function or value that a handler uses/],
      [0, 'other', /Changed since the last start: initial/],
    ] as const) {
      await using edited = await start('crashed', fee, name);
      await expect(edited.read((state) => state)).rejects.toMatchObject({ code: 'STATE_DIVERGED' });
      await expect(edited.failed).rejects.toThrow(cause);
    }
    for (const fee of [0, 5]) {
      await using node = await start('crashed', fee);
      expect(await node.read((state) => state.balance)).toBe(100);
    }
  });
});

it('after a crash, deleting the record accepts the state of the new code', async () => {
  const { root, start, crash } = await deposited('raft', 'production');
  await crash();
  await rm(join(root, 'crashed', 'replay.json'));
  await using edited = await start('crashed', 5);
  expect(await edited.read((state) => state.balance)).toBe(95);
});

it('in development, a handler can be edited although the node was not closed', async () => {
  const { events, start, crash } = await deposited('raft', 'development');
  await expect.poll(() => events).toContain('snapshotSaved');
  await crash();
  await using edited = await start('crashed', 5);
  expect(await edited.commands.deposit(100)).toBe(195);
});

it('in development, a handler can be edited although the node was killed right after a command', async () => {
  const { root, node, start } = await deposited('raft', 'development');
  const filter = (path: string) => !/lock/i.test(path.slice(root.length));
  cpSync(join(root, 'first'), join(root, 'killed'), { recursive: true, filter });
  await node.close();
  await using edited = await start('killed', 5);
  expect(await edited.commands.deposit(100)).toBe(195);
});

it('a node that is closed while commands arrive can start with an edited handler', async () => {
  const { node, start } = await deposited('raft', 'production');
  let balance = 0;
  const depositing = (async () => {
    for (;;) balance = await node.commands.deposit(100);
  })().catch(() => undefined);
  await expect.poll(() => balance).toBeGreaterThan(300);
  await Promise.all([node.close(), depositing]);
  await using edited = await start('first', 5);
  expect(await edited.read((state) => state.balance)).toBeGreaterThanOrEqual(balance);
});

it('in development, nodes that close together agree after an edit', async () => {
  const root = await mkdtemp(join(tmpdir(), 'synod-replay-'));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const port = await reservePorts(3);
  const peers = Object.fromEntries([0, 1, 2].map((n) => [`n${n}`, `ws://127.0.0.1:${port + n}`]));
  const ticking = (step: number) =>
    machine({
      initial: { ticks: 0 },
      timers: {
        tick(state, _: null, { again }) {
          state.ticks += step;
          again(5);
        },
      },
      commands: { start: (_, _input: undefined, { after }) => after(5, 'tick', null) },
    });
  const start = (step: number) =>
    Promise.all(
      Object.keys(peers).map((id) => open({ machine: ticking(step), id, peers, directory: join(root, id) })),
    );
  const nodes = await start(1);
  await nodes[0]?.commands.start(undefined);
  await expect.poll(() => nodes[0]?.read((state) => state.ticks), { timeout: 10_000 }).toBeGreaterThan(2);
  await Promise.all(nodes.map((node) => node.close()));
  const edited = await start(0);
  const ticks = await Promise.all(edited.map((node) => node.read((state) => state.ticks)));
  await Promise.all(edited.map((node) => node.close()));
  expect(new Set(ticks).size).toBe(1);
});

it('a test cluster refuses an edited handler too', async () => {
  await using cluster = await openCluster(bank(0), { size: 1 });
  await cluster.node('n1').commands.deposit(100);
  await cluster.stop('n1');
  const edited = await cluster.start('n1', bank(5));
  await expect(edited.failed).rejects.toMatchObject({ code: 'STATE_DIVERGED' });
});
