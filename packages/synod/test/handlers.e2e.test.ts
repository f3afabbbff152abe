/** Handlers that differ between real processes, are slow, or end their process. Most cases need SYNOD_LONG. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { EngineStatus } from '@synod/core';
import { readBackup } from '@synod/node/backup';
import {
  cleanUp,
  reserveAddress,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it } from 'vitest';
import { ReplicatedMachine } from '../src/machine/replicated-machine.js';

const isLong = Boolean(process.env.SYNOD_LONG);
const program = fileURLToPath(new URL('support/release-node.mjs', import.meta.url));
const timeout = 180_000;

afterEach(cleanUp);

/** A node that runs release-node.mjs. */
class ReleaseNode {
  process: Subprocess;
  /** Number of times that a handler has ended its process. */
  crashes = 0;
  readonly #start: (more?: object) => Subprocess;
  #requests = 0;

  constructor(options: object, TZ: string) {
    this.#start = (more) =>
      new Subprocess([process.execPath, program, JSON.stringify({ ...options, ...more })], {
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
async function cluster(size: 1 | 3, engine = 'raft') {
  const folder = await temporaryDirectory('handlers');
  const zones = ['UTC', 'Asia/Tokyo', 'America/Lima'].slice(0, size);
  const peers: Record<string, string> = {};
  for (const at of zones.keys()) peers[`n${at}`] = `ws://${await reserveAddress()}`;
  const nodes = zones.map(
    (zone, at) => new ReleaseNode({ id: `n${at}`, directory: join(folder, `${at}`), peers, engine }, zone),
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
  return { nodes, first, second, last, output, supervise, crashes };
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

it.for(isLong ? ([1, 3] as const) : ([1] as const))(
  'a timer that crashes its process backs off, with %i nodes',
  { timeout },
  async (size) => {
    const { last, supervise, crashes } = await cluster(size);
    await last.ask('call', 'start', ['crash', 'healthy']);
    await supervise('the timer crash, which is postponed by 15000 ms');
    expect(crashes()).toBeLessThanOrEqual(3);
    await supervise('the healthy timer fires');
    await last.ask('load', 100);
  },
);

describe.runIf(isLong)('under long faults (needs --long)', { timeout }, () => {
  it('a timer that outlasts the election timeout leaves the cluster working', async () => {
    const { last, supervise } = await cluster(3);
    await last.ask('call', 'start', ['slow']);
    await supervise('the timer slow has blocked the leader');
    await last.ask('load', 100);
    expect(await last.ask('right')).toBe(100);
  });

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
