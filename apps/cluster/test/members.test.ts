/** Adds, replaces and removes members of a real cluster while a client writes. No acknowledged write may be lost. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import type { MembersDocument } from '@synod/telemetry';
import { cleanUp, reservePorts, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ClusterDocument } from '../src/api/rest-documents.js';
import { Program, readJson, runSynod } from './cluster-process.js';
import { adviceAt, runPrinted } from './printed-commands.js';

const founders = ['n1', 'n2', 'n3'];
/** How often each of the three nodes is replaced. */
const rounds = Number(process.env.SYNOD_REPLACE_ROUNDS ?? 1);
const ids = Array.from({ length: 3 + 3 * rounds }, (_, at) => `n${at + 1}`);

let data: string;
let gatewayPort: number;
const gatewayUrl = () => `http://127.0.0.1:${gatewayPort}`;
const ports = new Map<string, { readonly client: number; readonly peer: number }>();
const running = new Map<string, Program>();

beforeEach(async () => {
  data = await temporaryDirectory('members');
  gatewayPort = await reservePorts();
  for (const id of ids) ports.set(id, { client: await reservePorts(), peer: await reservePorts() });
});

afterEach(cleanUp);

function run(id: string, args: readonly string[]): Program {
  const program = new Program(args);
  running.set(id, program);
  return program;
}

/** Starts a node, always with the options of its first start: initial members with --peers, others with --join. */
async function start(id: string, engine: string, ...more: readonly string[]): Promise<void> {
  const own = ['--id', id, '--data', path.join(data, id)];
  const listen = ['--client-listen', `127.0.0.1:${ports.get(id)?.client}`];
  const peers = founders.map((peer) => `${peer}=ws://127.0.0.1:${ports.get(peer)?.peer}`).join(',');
  const cluster = founders.includes(id)
    ? ['--cluster', 'orders', '--engine', engine, '--peers', peers]
    : ['--join', `http://127.0.0.1:${gatewayPort}`, '--listen', `127.0.0.1:${ports.get(id)?.peer}`];
  await run(id, ['node', ...own, ...listen, ...cluster, ...more]).printed(/clients at/);
}

function clientUrls(nodes: readonly string[]): string {
  return nodes.map((id) => `${id}=http://127.0.0.1:${ports.get(id)?.client}`).join(',');
}

async function startGateway(nodes: readonly string[] = founders): Promise<void> {
  const program = run('gateway', [
    'gateway',
    '--nodes',
    clientUrls(nodes),
    '--listen',
    `127.0.0.1:${gatewayPort}`,
  ]);
  await program.printed(/gateway at/);
}

async function stop(id: string, signal: NodeJS.Signals): Promise<void> {
  await running.get(id)?.stop(signal);
}

async function member(...args: readonly string[]): Promise<readonly string[]> {
  const endpoint = ['--endpoint', `http://127.0.0.1:${gatewayPort}`, '--timeout-ms', '20000'];
  const { code, stdout, stderr } = await runSynod(['member', ...args, '--json', ...endpoint]);
  expect(stderr.replaceAll(/^waiting: .*\n/gm, '')).toBe('');
  expect(code).toBe(0);
  const document: MembersDocument = JSON.parse(stdout);
  return document.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

async function request<Document>(target: string, init: RequestInit = {}): Promise<Document> {
  const headers = { 'synod-timeout-ms': '20000', ...init.headers };
  return await readJson<Document>(
    await fetch(`http://127.0.0.1:${gatewayPort}/v1/${target}`, { ...init, headers }),
  );
}

/** Waits until the gateway lists exactly these nodes, all of them healthy, and returns the leader. */
async function gatewayFollows(members: readonly string[]): Promise<string> {
  return await waitFor(`the gateway to list ${members}`, async () => {
    const { nodes, leader } = await request<ClusterDocument>('cluster');
    const areMembers = nodes.every(({ id, healthy }) => healthy && members.includes(id));
    return areMembers && nodes.length === members.length ? leader : undefined;
  });
}

/** Clients that create keys and read them back. They repeat a write only if its outcome is unknown. */
class Load {
  writes = 0;
  longestMs = 0;
  readonly #errors: unknown[] = [];
  readonly #clients: readonly Promise<unknown>[];
  #isRunning = true;

  constructor(clients: number) {
    this.#clients = Array.from({ length: clients }, (_, client) =>
      this.#run(client).catch((error: unknown) => this.#errors.push(error)),
    );
  }

  /** Waits for more writes. */
  async continues(): Promise<void> {
    const target = this.writes + 10 * this.#clients.length;
    await waitFor('more writes', () => {
      expect(this.#errors).toEqual([]);
      return this.writes >= target;
    });
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#clients);
    expect(this.#errors).toEqual([]);
  }

  /** Every write was acknowledged and has its own key, so the number of keys shows whether one was lost. */
  async expectAllWrites(): Promise<void> {
    expect(await request('kv?prefix=key-&limit=1')).toMatchObject({ count: this.writes });
  }

  async #run(client: number): Promise<void> {
    for (let number = 1; this.#isRunning; number++) {
      const key = `key-${client}-${number}`;
      const startMs = performance.now();
      await create(key);
      this.writes += 1;
      expect(await request(`kv/${key}`)).toMatchObject({ value: key, version: 1 });
      this.longestMs = Math.max(this.longestMs, performance.now() - startMs);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

/** Creates a key whose value is its name. The condition keeps a repeated write from being applied twice. */
async function create(key: string): Promise<void> {
  const response = await fetch(`http://127.0.0.1:${gatewayPort}/v1/kv/${key}/compare-and-set`, {
    method: 'POST',
    headers: { 'synod-timeout-ms': '20000' },
    body: JSON.stringify({ absent: true, value: key }),
  });
  if (response.status !== 504) return void (await readJson(response));
  expect(await response.json()).toMatchObject({ error: { code: 'OUTCOME_UNKNOWN' } });
  await create(key);
}

/** Wipes the disk of a node, starts it again, and runs the two commands as its error or the diagnosis prints them. */
async function wipeAndFollowError(id: string, adviser: 'error' | 'diagnosis' = 'error'): Promise<void> {
  const args = running.get(id)?.command.slice(2) ?? [];
  await stop(id, 'SIGKILL');
  await fs.rm(path.join(data, id), { recursive: true });
  const exited = await run(id, args).ended;
  expect(exited.code, exited.stderr).toBe(11);
  const advice = adviser === 'diagnosis' ? await adviceAt(gatewayUrl(), 'DATA_LOST') : undefined;
  const [node = [], replace = []] =
    exited.stderr.match(/(?<="synod )[^"]+/g)?.map((line) => line.split(' ')) ?? [];
  await run(`${id}-r1`, node).printed(/clients at/);
  if (advice !== undefined)
    return void (await runPrinted(
      'member replace',
      advice.replaceAll('NEW', `${id}-r1`),
      '--endpoint',
      gatewayUrl(),
    ));
  const replaced = await runSynod(replace);
  expect(replaced.code, replaced.stderr).toBe(0);
}

/** Kills nodes, and then starts them with the same options. */
async function restart(nodes: readonly string[]): Promise<void> {
  const args = nodes.map((id) => running.get(id)?.command.slice(2) ?? []);
  for (const id of nodes) await stop(id, 'SIGKILL');
  await Promise.all(nodes.map((id, at) => run(id, args[at] ?? []).printed(/clients at/)));
}

describe.each(['raft', 'paxos'])('members of a cluster of %s', (engine) => {
  it('can be added, replaced and removed during writes, and find each other after a restart with the original options', async () => {
    await Promise.all(founders.map((id) => start(id, engine, '--client-urls', clientUrls(founders))));
    await startGateway();
    const load = new Load(1);
    await load.continues();
    await start('n4', engine);
    expect(await member('add', 'n4')).toEqual(['n1', 'n2', 'n3', 'n4']);

    await wipeAndFollowError('n3', 'diagnosis');
    expect(await member('list')).toEqual(['n1', 'n2', 'n4', 'n3-r1']);
    expect(await member('remove', 'n1')).toEqual(['n2', 'n4', 'n3-r1']);
    await stop('n1', 'SIGTERM');
    await wipeAndFollowError('n4');
    await load.continues();
    await load.stop();

    const members = ['n2', 'n3-r1', 'n4-r1'];
    await restart(members);
    await load.expectAllWrites();
    expect(await member('list')).toEqual(members);
    const leader = await gatewayFollows(members);

    // A follower also reports what a change waits for.
    const endpoint = `http://127.0.0.1:${ports.get(leader === 'n2' ? 'n3' : 'n2')?.client}`;
    const limits = ['--timeout-ms', '2000', '--wait-s', '0', '--endpoint', endpoint];
    const { stderr } = await runSynod(['member', 'add', 'n9=ws://127.0.0.1:1', ...limits]);
    expect(stderr).toContain('not connected yet: n9');
  }, 180_000);

  it(
    'can be replaced in turn under load, without a lost write or a client error',
    async () => {
      const snapshots = ['--snapshot-entries', '500', '--retained-entries', '100'];
      await Promise.all(founders.map((id) => start(id, engine, ...snapshots)));
      await startGateway();
      const load = new Load(rounds > 1 ? 16 : 2);
      await load.continues();
      let leader = '';
      for (const [step, old] of ids.slice(0, -3).entries()) {
        const [, other = '', added = ''] = ids.slice(step + 1);
        // In turn: a running leader, a dead follower, a dead leader, a running follower.
        await request(`transfer-leadership?to=${step % 2 === 0 ? old : other}`, { method: 'POST' });
        if (step % 4 === 1 || step % 4 === 2) await stop(old, 'SIGKILL');
        await start(added, engine, ...snapshots);
        const members = ids.slice(step + 1, step + 4);
        expect(await member('replace', old, added)).toEqual(members);
        await stop(old, 'SIGTERM');
        await load.continues();
        leader = await gatewayFollows(members);
      }
      await load.stop();

      // A new gateway needs only one member, even a follower.
      await stop('gateway', 'SIGKILL');
      await startGateway(
        ids
          .slice(-3)
          .filter((id) => id !== leader)
          .slice(1),
      );
      await gatewayFollows(ids.slice(-3));
      await load.expectAllWrites();
      if (rounds > 1)
        process.stdout.write(
          `${engine}: ${3 * rounds} replacements, ${load.writes} writes, slowest write and read ${Math.round(load.longestMs)} ms\n`,
        );
    },
    rounds * 120_000,
  );
});
