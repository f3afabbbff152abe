/** Upgrades a cluster under load from the build in `SYNOD_PREVIOUS` to this one, and back. Part of `npm test -- --all --long`. */
import * as path from 'node:path';
import type { NodeStatusDocument } from '@synod/telemetry';
import {
  cleanUp,
  eventually,
  reservePorts,
  runCommand,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, expect, test } from 'vitest';
import { Load } from './client-load.js';
import { synodFile as current, fetchJson, readJson } from './cluster-process.js';

const previous = process.env.SYNOD_PREVIOUS ?? '';
const ids = ['n1', 'n2', 'n3'];
const snapshotEntries = 100;
/** Each build gets a snapshot from the other, and starts on a directory that the other has written. */
const steps = [
  { id: 'n1', build: current, leader: 'n2' },
  { id: 'n2', build: previous, leader: 'n1' },
  { id: 'n2', build: current, leader: 'n3' },
  { id: 'n3', build: current, leader: 'n1' },
  { id: 'n1', build: previous, leader: 'n2' },
  { id: 'n2', build: previous, leader: 'n1' },
  { id: 'n3', build: previous, leader: 'n2' },
];

let running: Load | undefined;

afterEach(async () => {
  await running?.stop();
  await cleanUp();
});

test.for(['raft', 'paxos'])(
  'a rolling upgrade with %s fails no request',
  { timeout: 300_000 },
  async (engine, context) => {
    if (!process.env.SYNOD_LONG || previous === '')
      context.skip('needs --long, and SYNOD_PREVIOUS with the path of the program of another build');
    const data = await temporaryDirectory('upgrade');
    const port = await reservePorts(7);
    const client = (id: string) => `127.0.0.1:${port + 1 + ids.indexOf(id)}`;
    const peers = ids.map((id, at) => `${id}=ws://127.0.0.1:${port + 4 + at}`).join(',');
    const start = (id: string, build: string) =>
      new Subprocess([
        ...[process.execPath, build, 'node', '--id', id, '--cluster', 'upgrade', '--engine', engine],
        ...['--data', path.join(data, id), '--peers', peers, '--client-listen', client(id)],
        ...['--snapshot-entries', String(snapshotEntries), '--retained-entries', '0'],
      ]);
    const healthy = (address: string) =>
      eventually(async () => readJson(await fetch(`http://${address}/v1/health`)));
    const status = (id: string) => fetchJson<NodeStatusDocument>(`http://${client(id)}/v1/status?hash=true`);

    const nodes = new Map(ids.map((id) => [id, start(id, previous)]));
    const gateway = `127.0.0.1:${port}`;
    const urls = ids.map((id) => `${id}=http://${client(id)}`).join(',');
    new Subprocess([process.execPath, previous, 'gateway', '--listen', gateway, '--nodes', urls]);
    await Promise.all([...ids.map(client), gateway].map(healthy));
    const load = new Load(`http://${gateway}`, 4);
    running = load;

    for (const { id, build, leader } of steps) {
      expect(await nodes.get(id)?.stop('SIGTERM')).toMatchObject({ code: 0 });
      await runCommand(
        process.execPath,
        previous,
        'transfer-leadership',
        leader,
        '--endpoint',
        `http://${client(leader)}`,
      );
      const snapshots = async () => Number((await status(leader)).replica?.snapshotsSaved);
      const before = await snapshots();
      await waitFor('two more snapshots', async () => (await snapshots()) >= before + 2);
      const node = start(id, build);
      nodes.set(id, node);
      await healthy(client(id)).catch((cause: unknown) => {
        throw new Error(`${id} did not catch up:\n${node.output}`, { cause });
      });
      await waitFor(`a snapshot for ${id}`, async () =>
        Boolean((await status(id)).replica?.snapshotsReceived),
      );
    }

    await load.stop();
    expect(load.problems).toEqual([]);
    for (const [url, value] of load.acknowledged) expect(await fetchJson(url)).toMatchObject({ value });
    const hashes = async () =>
      new Set((await Promise.all(ids.map(status))).map(({ keyValue }) => keyValue?.hash));
    await expect.poll(async () => [...(await hashes())]).toEqual([expect.any(String)]);
  },
);
