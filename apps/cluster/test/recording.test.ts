import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ClusterProcess, runSynod, temporaryDirectory } from './cluster-process.js';

let directory: string;
let cluster: ClusterProcess | undefined;

beforeEach(async () => {
  directory = await temporaryDirectory('recordings');
});

afterEach(async () => {
  await cluster?.stop();
  cluster = undefined;
  await fs.rm(directory, { recursive: true, force: true });
});

async function fill(running: ClusterProcess, from: number, to: number): Promise<void> {
  const numbers = Array.from({ length: to - from }, (_, at) => from + at);
  await Promise.all(numbers.map((number) => running.put(`key-${number}`, `value-${number}`)));
}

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
      cluster = await ClusterProcess.start({ args });
      const leader = await cluster.leader();
      const others = ['n1', 'n2', 'n3'].filter((id) => id !== leader);
      await fill(cluster, 0, 100);
      // The request also makes every node write its buffered records.
      await (await fetch(`${cluster.gatewayUrl}/v1/recording`)).arrayBuffer();
      await cluster.kill(leader);
      await cluster.leader(leader);
      await fill(cluster, 100, 200);
      const file = path.join(directory, 'download');
      const saved = await runSynod(['recording', file, '--endpoint', cluster.gatewayUrl]);
      expect(saved.stdout).toContain(`bytes from ${others.join(', ')}\n`);
      expect(saved.stderr).toContain(`warning: no recording was received from ${leader}:`);
      await cluster.restart(leader);
      await cluster.stop();
      cluster = undefined;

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
    cluster = await ClusterProcess.start({ nodes: 1 });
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
