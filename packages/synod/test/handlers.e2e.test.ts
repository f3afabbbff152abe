/** Handlers that differ between real processes, are slow, or end their process. Most cases need SYNOD_LONG. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { EngineStatus } from '@synod/core';
import { readBackup } from '@synod/node/backup';
import { cleanUp, reserveAddress, Subprocess, temporaryDirectory, waitFor } from '@synod/testing/processes';
import { afterEach, describe, expect, it } from 'vitest';
import { ReplicatedMachine } from '../src/machine/replicated-machine.js';

const isLong = Boolean(process.env.SYNOD_LONG);
const program = fileURLToPath(new URL('support/release-node.mjs', import.meta.url));
const smallHeap = ['--max-old-space-size=200'];
const timeout = 180_000;

afterEach(cleanUp);

/** A node that runs release-node.mjs. */
class ReleaseNode {
  process: Subprocess;
  /** Number of times that a handler has ended its process. */
  crashes = 0;
  readonly #start: (more?: object) => Subprocess;
  #requests = 0;

  constructor(options: object, TZ: string, flags: readonly string[]) {
    this.#start = (more) =>
      new Subprocess([process.execPath, ...flags, program, JSON.stringify({ ...options, ...more })], {
        keepsInputOpen: true,
        env: { TZ },
      });
    this.process = this.#start();
  }

  async ask<Value>(...request: readonly unknown[]): Promise<Value> {
    const number = ++this.#requests;
    this.process.child.stdin.write(`${JSON.stringify([number, ...request])}\n`);
    const { value, error } = JSON.parse(
      (await this.process.printed(new RegExp(`reply ${number} (.*)\n`)))[1] ?? '',
    );
    if (error !== undefined) throw Object.assign(new Error(), error);
    return value;
  }

  status(): Promise<EngineStatus> {
    return this.ask('status');
  }

  async restart(more?: object): Promise<void> {
    await this.process.stop();
    this.process = this.#start(more);
  }

  async lead(): Promise<void> {
    await waitFor('the leadership', () => this.ask('lead').catch(() => false));
  }
}

/** Starts nodes of which the first leads. */
async function cluster(size: 1 | 3, engine = 'raft', flags: readonly string[] = []) {
  const folder = await temporaryDirectory('handlers');
  const zones = ['UTC', 'Asia/Tokyo', 'America/Lima'].slice(0, size);
  const peers: Record<string, string> = {};
  for (const at of zones.keys()) peers[`n${at}`] = `ws://${await reserveAddress()}`;
  const nodes = zones.map(
    (zone, at) =>
      new ReleaseNode({ id: `n${at}`, directory: join(folder, `${at}`), peers, engine }, zone, flags),
  );
  const [first = expect.unreachable(), second = first, last = first] = nodes;
  await Promise.all(nodes.map((node) => node.ask('call', 'start', [])));
  await first.lead();
  const output = () => nodes.map((node) => node.process.output).join();
  /** Restarts the processes that end, as a supervisor does, until all nodes run and one has printed a text. */
  const supervise = (text: string) =>
    waitFor(text, () => {
      const ended = nodes.filter((node) => !node.process.isRunning);
      for (const node of ended) {
        node.crashes++;
        node.process.start();
      }
      return ended.length === 0 && output().includes(text);
    });
  const crashes = () => nodes.reduce((sum, node) => sum + node.crashes, 0);
  const addLearner = async () => {
    const address = `ws://${await reserveAddress()}`;
    const learner = new ReleaseNode(
      { id: 'n3', directory: join(folder, '3'), address, join: peers.n0, engine },
      'UTC',
      flags,
    );
    await learner.ask('version');
    await first.ask('add', 'n3');
    await learner.ask('call', 'start', []);
    return learner;
  };
  return { addLearner, nodes, first, second, last, output, supervise, crashes };
}

/** Compares the digests of all replicated data, including the sessions. */
async function expectEqualStates(nodes: readonly ReleaseNode[]): Promise<void> {
  // A restarted node may not have opened its session yet.
  for (const node of nodes) await node.ask('call', 'start', []);
  const digests = new Set<number>();
  for (const node of nodes) {
    const file = join(await temporaryDirectory('digest'), 'backup');
    const machine = new ReplicatedMachine();
    await node.ask('backup', file);
    await readBackup(file, machine);
    digests.add(machine.digest());
  }
  expect(digests.size).toBe(1);
}

const warnings = {
  slow: 'has blocked the leader',
  endless: 'has blocked the leader',
  exit: 'has called process.exit',
};
const cases = (['endless', 'slow', 'exit'] as const).flatMap((fault) =>
  ['command', 'timer'].map((kind) => ({ fault, kind })),
);

it.for(isLong ? cases : cases.slice(0, 1))(
  'a $kind with the fault $fault leaves the cluster working',
  { timeout },
  async ({ fault, kind }) => {
    const { last, supervise, crashes } = await cluster(3);
    const { term } = await last.status();
    const code = fault === 'exit' ? 'COMMAND_FAILED' : 'HANDLER_STOPPED';
    if (kind === 'timer') await last.ask('call', 'start', [fault, fault, fault]);
    else
      await Promise.all([
        expect(last.ask('call', fault)).rejects.toMatchObject({ code, effect: 'none' }),
        last.ask('load', 100),
      ]);
    await supervise(`${fault} ${warnings[fault]}`);
    await last.ask('load', 100);
    expect(await last.ask('right')).toBe(await last.ask('made'));
    expect((await last.status()).term - term).toBeLessThanOrEqual(3);
    expect(crashes()).toBe(0);
  },
);

it.for(isLong ? ([1, 3] as const) : ([1] as const))(
  'imported functions cannot end the process, and timers that crash are postponed, with %i nodes',
  { timeout },
  async (size) => {
    const { last, supervise, crashes } = await cluster(size);
    for (const fault of ['importedExit', 'importedKill'])
      await expect(last.ask('call', fault)).rejects.toThrow(`${fault} has called process.exit`);
    await last.ask('call', 'start', ['crash', 'crashToo', 'crash', 'crashToo', 'healthy']);
    await supervise('the timer crashToo has blocked the leader');
    await supervise('the healthy timer fires');
    await last.ask('load', 100);
    expect(crashes()).toBeLessThanOrEqual(3);
  },
);

it.runIf(isLong).for(['memory', 'objects'])(
  'a busy command with the fault %s ends one process, also if it is called again (needs --long)',
  { timeout },
  async (fault) => {
    const { nodes, second, last } = await cluster(3, 'raft', smallHeap);
    expect(await last.ask('hide', fault, 100)).toEqual([100, 'HANDLER_STOPPED']);
    await expect(second.ask('call', fault)).rejects.toMatchObject({
      code: 'HANDLER_STOPPED',
      effect: 'none',
    });
    await last.ask('call', 'run', 'another input');
    await last.process.printed(/run has blocked the leader/);
    expect(nodes.slice(1).map((node) => node.process.isRunning)).toEqual([true, true]);
  },
);

describe.runIf(isLong)('under long faults (needs --long)', { timeout }, () => {
  it.for([
    ['endless', 100, 'hide', 'raft', 0],
    ['scoped', 100, 'hide', 'raft', 0],
    ['crash', 10, 'hide', 'raft', 2],
    ['crash', 100, 'hide', 'paxos', 2],
    ['crash', 100, 'hideInBusy', 'raft', 2],
    ['crash', 190, 'hideInBusy', 'paxos', 2],
  ] as const)(
    'the fault %s in call %i of a busy command fails only that call (%s, %s)',
    async ([fault, at, request, engine, crashesMax]) => {
      const { nodes, addLearner, output } = await cluster(3, engine);
      // The caller must never lead, because its calls would end with its process.
      const caller = await addLearner();
      let failures: unknown;
      let crashes = 0;
      void caller
        .ask(request, fault, at)
        .catch(String)
        .then((value) => (failures = value));
      await waitFor('the outcomes', () => {
        for (const { process } of nodes.filter((node) => !node.process.isRunning)) {
          crashes++;
          process.start();
        }
        return failures;
      });
      expect(failures).toEqual([at, 'HANDLER_STOPPED']);
      expect(crashes).toBeLessThanOrEqual(crashesMax);
      expect(output()).not.toContain('uncaught');
    },
  );

  it('a busy command that leaves an unhandled rejection ends one process', async () => {
    const { nodes, last, output } = await cluster(3);
    for (const at of [10, 100]) expect(await last.ask('hideInBusy', 'rejection', at)).toEqual([]);
    await waitFor('the warning', () => output().includes('run has started asynchronous work'));
    expect(nodes.map((node) => node.process.isRunning)).toEqual([false, true, true]);
  });

  it.for(['endless', 'memory'])(
    'a migrate with the fault %s does not stop a node that reads',
    async (migration) => {
      const { last } = await cluster(3, 'raft', smallHeap);
      await last.restart({ migration });
      await last.ask('load', 1);
      await expect(last.ask('rows', 8000)).rejects.toMatchObject({ code: 'TIMED_OUT' });
      await last.process.printed(/reads on n2 wait until version 2 is active/);
      const runs = last.process.output.match(/migrate runs/g);
      await last.ask('load', 100);
      await expect(last.ask('rows', 1000)).rejects.toMatchObject({ code: 'TIMED_OUT' });
      expect(last.process.output.match(/migrate runs/g)).toEqual(runs);
    },
  );

  it.for(['raft', 'paxos'])(
    '100,000 calls run once and in order through kills and transfers, with %s',
    async (engine) => {
      const { nodes, first, second, last } = await cluster(3, engine);
      for (let round = 0; round < 10; round++) {
        const leader = round % 2 === 0 ? first : second;
        await leader.lead();
        const load = last.ask('load', 10_000);
        await waitFor('calls', async () => (await last.ask<number>('made')) > 10_000 * round + 1000);
        await Promise.all([load, round % 3 === 2 ? last.lead() : leader.restart()]);
      }
      expect(await last.ask('right')).toBe(100_000);
      expect(await last.ask('authors')).toEqual(['n0', 'n1', 'n2']);
      await expectEqualStates(nodes);
    },
  );

  it.for([
    ['slow', 'migrate runs', 2],
    ['endless', 'migrate has not returned', 1],
    ['crash', 'migrate has not returned', 1],
    ['exit', 'migrate has called process.exit', 1],
  ] as const)(
    'a migration with the fault %s runs once, and calls continue',
    async ([migration, text, version]) => {
      const { nodes, output } = await cluster(3);
      await Promise.all(nodes.map((node) => node.restart({ migration })));
      await waitFor(text, () => output().includes(text));
      const other = nodes.find((node) => !node.process.output.includes('migrate runs'));
      await other?.ask('load', 100);
      expect([await other?.ask('version'), output().match(/migrate runs/g)?.length]).toEqual([version, 1]);
    },
  );

  it("a migration of 100 MB survives the leader's death between its parts", async () => {
    const { nodes, first } = await cluster(3);
    for (let count = 0; count < 100; count++) await first.ask('call', 'fill');
    const { appliedIndex } = await first.status();
    await Promise.all(nodes.map((node) => node.restart({ migration: 'plain' })));
    const leader = await waitFor('migrate', () =>
      nodes.find((node) => node.process.output.includes('migrate runs')),
    );
    const other = nodes.find((node) => node !== leader) ?? first;
    await waitFor('some parts', async () => (await other.status()).appliedIndex > appliedIndex + 40);
    await leader.restart({ migration: 'plain' });
    expect(await other.ask('version')).toBe(1);
    for (const node of nodes) await waitFor('version 2', async () => (await node.ask('version')) === 2);
    await expectEqualStates(nodes);
    expect(await leader.ask('rows')).toBe(100_000);
  });
});
