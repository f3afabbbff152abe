import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { createMembership, logStart } from '@synod/core';
import { EngineRecorder, readRecording } from '@synod/core/recording';
import type { HttpRoute } from '@synod/etcd-server/internal/http';
import { HttpServer } from '@synod/etcd-server/internal/http';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { NodeClient } from '../src/api/node-client.js';
import { streamRecordings } from '../src/gateway/recordings.js';
import { ClusterProcess, runSynod } from './cluster-process.js';

const ids = ['n1', 'n2', 'n3'];

let directory: string;

beforeEach(async () => {
  directory = await temporaryDirectory('recordings');
});

afterEach(cleanUp);

describe('recordings of real nodes', () => {
  it.each(['raft', 'paxos'])(
    'replay a failover of %s, from the files and from a download',
    async (engine) => {
      const args = [
        '--engine',
        engine,
        '--record',
        directory,
        '--snapshot-entries',
        '50',
        '--retained-entries',
        '10',
      ];
      const cluster = await ClusterProcess.start({ args });
      const leader = await cluster.leader();
      const others = ids.filter((id) => id !== leader);
      await cluster.fill(0, 100);
      // The request also makes every node write its buffered records.
      await (await fetch(`${cluster.gatewayUrl}/v1/recording`)).arrayBuffer();
      await cluster.kill(leader);
      await cluster.leader(leader);
      await cluster.fill(100, 200);
      const file = path.join(directory, 'download');
      const saved = await runSynod(['recording', file, '--endpoint', cluster.gatewayUrl]);
      expect(saved.stdout).toContain(`bytes from ${others.join(', ')}\n`);
      expect(saved.stderr).toContain(`warning: no recording was received from ${leader}:`);
      await cluster.restart(leader);
      await cluster.stop();

      const { code, stdout, stderr } = await runSynod(['replay', directory]);
      expect(`${code} ${stderr}`).toBe('0 ');
      for (const run of [...others.map((id) => `${id} run 1`), `${leader} run 2`])
        expect(stdout).toMatch(new RegExp(`^${run}: steps 1 to \\d+ match.*the node was closed`, 'm'));
      expect(stdout).toMatch(new RegExp(`^${leader} run 1: steps 1 to \\d+ match.*the node was killed`, 'm'));
      expect(stdout).toMatch(new RegExp(`${leader}\\.1 step \\d+ +roleChanged .*to "leader"`));
      expect(stdout).toContain(`log: lost the connection to ${leader}`);
      expect(stdout).toMatch(/^store hashes match; log indexes compared: [1-9]/m);
      expect(stdout).not.toContain('undefined');

      const steps = await runSynod(['replay', '--quiet', '--steps', '5..7', file]);
      expect(steps.stdout.match(/step [567] .* => [0-9a-f]{16}$/gm)).toHaveLength(6);
      expect(steps.stdout.match(/still running at the last recorded step$/gm)).toHaveLength(2);
      expect(steps.stderr).toBe('');
      const bytes = await fs.readFile(file);
      await fs.writeFile(
        file,
        bytes.map((byte, at) => (at === bytes.length - 1 ? ~byte : byte)),
      );
      const damaged = await runSynod(['replay', '--quiet', '--steps', '99999999', file]);
      expect(damaged.stderr).toContain('warning: --steps is 99999999, but none');
      expect(damaged.stdout).toMatch(/download: skipped \d+ bytes at offset \d+: the block is damaged/);
      expect(damaged.code).toBe(1);
    },
  );

  it('that do not exist are reported with advice', async () => {
    const cluster = await ClusterProcess.start({ nodes: 1 });
    const file = path.join(directory, 'other');
    expect((await runSynod(['recording', file, '--endpoint', cluster.gatewayUrl])).stderr).toContain(
      '--record DIR',
    );
    await fs.writeFile(file, 'some other file');
    expect(await runSynod(['replay', file])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('contains no recording'),
    });
  });
});

async function serve(handler: HttpRoute['handler']): Promise<string> {
  const server = new HttpServer([{ method: 'GET', path: '/v1/recording', access: 'client', handler }]);
  onTestFinished(() => server.close(0));
  return `http://127.0.0.1:${await server.listen({ host: '127.0.0.1', port: 0 })}`;
}

/** Serves a short recording. All nodes but n3 close the connection within the last block. */
async function serveNode(id: string) {
  const recovered = { discarded: logStart, entries: [] };
  const engine = createRaftEngine({ id, seed: 1, membership: createMembership(ids), recovered });
  const blocks: Uint8Array[] = [];
  new EngineRecorder(engine, {
    codec: raftMessageCodec,
    nowUs: () => 0,
    write: (block) => blocks.push(block),
  }).end('done');
  const bytes = Buffer.concat(blocks);
  const url = await serve((_, outgoing) => {
    if (id === 'n3') outgoing.end(bytes);
    else outgoing.write(bytes.subarray(0, -5), () => outgoing.destroy());
    return 'streamed';
  });
  return { id, client: new NodeClient(url) };
}

it('saves the other recordings and warns if nodes die during a download', async () => {
  const nodes = await Promise.all(ids.map(serveNode));
  const gateway = await serve((request, outgoing) => streamRecordings(nodes, request, outgoing));
  const file = path.join(directory, 'download');
  expect(await runSynod(['recording', file, '--endpoint', gateway])).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('warning: the download from n1,n2 was interrupted'),
  });
  const last = readRecording([await fs.readFile(file)]).at(-1) ?? expect.unreachable();
  expect(last.node).toBe('n3');
  expect([...last.records(raftMessageCodec)].at(-1)).toMatchObject({ type: 'end' });
});
