/** Follows the steps of "Disaster recovery" in the backup guide where the remaining disks differ. */
import * as fs from 'node:fs/promises';
import { join } from 'node:path';
import {
  cleanUp,
  eventually,
  reservePorts,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { fetchJson, Program, runSynod } from './cluster-process.js';

let data: string;
let firstPort: number;
const running = new Map<string, Program>();

beforeEach(async () => {
  data = await temporaryDirectory('disaster');
  firstPort = await reservePorts(20);
});

afterEach(cleanUp);

const clientAddress = (id: string) => `127.0.0.1:${firstPort + Number(id.slice(1))}`;
const peerAddress = (id: string) => `127.0.0.1:${firstPort + 10 + Number(id.slice(1))}`;
const urlOf = (id: string) => `http://${clientAddress(id)}`;

async function synod(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runSynod(args);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function start(id: string, ...flags: readonly string[]): Promise<void> {
  const program = new Program(['node', '--id', id, '--data', join(data, id), ...flags]);
  running.set(id, program);
  await program.printed(/clients at/);
}

/** Returns a function that starts founders with their usual options. */
function foundersOf(engine: string, founders: readonly string[]) {
  const peers = founders.map((id) => `${id}=ws://${peerAddress(id)}`).join();
  const flags = ['--cluster', 'orders', '--engine', engine, '--peers', peers];
  return (...ids: readonly string[]) =>
    Promise.all(ids.map((id) => start(id, ...flags, '--client-listen', clientAddress(id))));
}

async function kill(...ids: readonly string[]): Promise<void> {
  await Promise.all(ids.map((id) => running.get(id)?.stop('SIGKILL')));
}

/** Writes a key, and returns its revision once all of these nodes have applied it. */
async function put(key: string, ...ids: readonly [string, ...string[]]): Promise<number> {
  const request = { method: 'PUT', body: `value of ${key}` };
  const { revision } = await eventually(() =>
    fetchJson<{ readonly revision: number }>(`${urlOf(ids[0])}/v1/kv/${key}`, request),
  );
  for (const id of ids) await valueAt(id, key);
  return revision;
}

async function valueAt(id: string, key: string): Promise<string> {
  return (await eventually(() => fetchJson<{ readonly value: string }>(`${urlOf(id)}/v1/kv/${key}`))).value;
}

async function damage(id: string, key: string): Promise<void> {
  const file = join(data, id, 'wal', '00000001.log');
  const bytes = await fs.readFile(file);
  const position = bytes.indexOf(`value of ${key}`);
  bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position);
  await fs.writeFile(file, bytes);
}

/** Step 3: returns the node with the highest term and, among equal terms, the highest index. */
async function chooseNode(ids: readonly string[], ...flags: readonly string[]): Promise<string> {
  const ends = [];
  for (const id of ids) {
    const preview = await synod('recover-quorum', '--data', join(data, id), ...flags);
    const [, index, term] = /log ends at index (\d+), term (\d+)/.exec(preview) ?? [];
    ends.push({ id, index: Number(index), term: Number(term) });
  }
  ends.sort((left, right) => right.term - left.term || right.index - left.index);
  return ends[0]?.id ?? expect.unreachable();
}

/** Step 6: adds a node on the ports of a lost one. */
async function addNode(id: string, lost: string, member: string): Promise<void> {
  const addresses = ['--listen', peerAddress(lost), '--client-listen', clientAddress(lost)];
  await start(id, '--join', urlOf(member), ...addresses);
  const endpoint = ['--endpoint', urlOf(member)];
  await waitFor('the learner', async () => (await synod('member', 'list', ...endpoint)).includes(`${id} `));
  await synod('member', 'add', id, ...endpoint);
}

describe.each(['raft', 'paxos'])('a recovery with %s', { timeout: 180_000 }, (engine) => {
  it('continues from the better of two survivors of five, also if the other one starts again', async () => {
    const ids = ['n1', 'n2', 'n3', 'n4', 'n5'] as const;
    const startFounders = foundersOf(engine, ids);
    await startFounders(...ids);
    await put('early', ...ids);
    await kill('n1', 'n5');
    await put('late', 'n2');
    await kill('n2');
    await startFounders('n5');
    const lostRevision = await put('lost', 'n3');
    await kill(...ids);

    const chosen = await chooseNode(['n1', 'n2'], '--members', 'n1,n2');
    // The second run stands for a repetition after an interruption.
    for (const _ of [1, 2]) await synod('recover-quorum', '--data', join(data, chosen), '--yes');
    await startFounders('n1', 'n2');
    expect(await put('new', chosen)).toBeGreaterThan(lostRevision);
    await addNode('n6', 'n3', chosen);
    await addNode('n7', 'n4', chosen);
    await kill(chosen);
    // n6 has the ports of n3.
    for (const key of ['early', 'late', 'new']) expect(await valueAt('n3', key)).toBe(`value of ${key}`);
  });

  it('prefers a damaged disk to an intact one that has lagged, also after a restart of all nodes', async () => {
    const ids = ['n1', 'n2', 'n3'] as const;
    const startFounders = foundersOf(engine, ids);
    await startFounders(...ids);
    await put('a', ...ids);
    await kill('n1');
    for (const key of ['b', 'c', 'd', 'e', 'f']) await put(key, 'n2', 'n3');
    await kill(...ids);
    await damage('n2', 'c');
    await damage('n3', 'e');
    await startFounders(...ids);
    await kill(...ids);

    const chosen = await chooseNode(ids);
    await synod('recover-quorum', '--data', join(data, chosen), '--yes');
    await startFounders(chosen);
    expect(chosen).toBe('n3');
    for (const key of ['a', 'b', 'c', 'd']) expect(await valueAt(chosen, key)).toBe(`value of ${key}`);
  });
});
