/** Tests `synod up`, the command line and the demo with real processes. These tests do not depend on the engine. */
import * as fs from 'node:fs/promises';
import * as net from 'node:net';
import * as path from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  ClusterProcess,
  isAlive,
  Program,
  runSynod,
  temporaryDirectory,
  waitFor,
} from './cluster-process.js';

describe('synod up', () => {
  it.each(['SIGINT', 'SIGTERM'] as const)('stops all nodes on %s and exits with code 0', async (signal) => {
    const cluster = await ClusterProcess.start();
    const pids = await cluster.pids();
    expect(pids).toHaveLength(3);
    const { code } = await cluster.stop(signal);
    expect(code).toBe(0);
    expect(pids.filter(isAlive)).toEqual([]);
  });

  it('lets every node close its log on Ctrl-C in a terminal, which signals all processes', async () => {
    const data = await temporaryDirectory('interrupted');
    const cluster = await ClusterProcess.start({ data });
    await cluster.put('color', 'green');
    process.kill(-(cluster.up.child.pid ?? 0), 'SIGINT');
    expect((await cluster.up.ended).code).toBe(0);
    for (const id of ['n1', 'n2', 'n3']) {
      expect(await fs.readdir(path.join(data, id, 'wal'))).toContain('closed');
    }
    await fs.rm(data, { recursive: true });
  });

  it('can be stopped with Ctrl-C before there is a leader', async () => {
    const data = await temporaryDirectory('early');
    const up = new Program(['up', '--data', data, '--port', '0', '--election-ticks', '1000']);
    await waitFor('the first node', async () => ((await fs.readdir(data)).includes('n1') ? true : undefined));
    up.child.kill('SIGINT');
    const { code, stderr } = await up.ended;
    expect([code, stderr]).toEqual([0, '']);
    await fs.rm(data, { recursive: true });
  });

  it('leaves no node running if it is killed', async () => {
    const cluster = await ClusterProcess.start();
    const pids = await cluster.pids();
    await cluster.stop('SIGKILL');
    await waitFor('the nodes to exit', () => (pids.some(isAlive) ? undefined : true));
  });

  it('refuses fault injection unless it is enabled', async () => {
    const cluster = await ClusterProcess.start({ nodes: 1, allowFaults: false });
    const killed = await runSynod(['fault', 'kill', 'n1', '--endpoint', cluster.gatewayUrl]);
    expect(killed.code).toBe(1);
    expect(killed.stderr).toMatch(/FAULTS_DISABLED.*--allow-faults/);
    expect(await cluster.pids()).toHaveLength(1);
    await cluster.stop();
  });

  it('reports if the requested port is in use', async () => {
    const server = net.createServer();
    const port = await new Promise<number>((resolve) => {
      server.listen(0, '127.0.0.1', () => {
        const address = server.address();
        resolve(typeof address === 'object' && address !== null ? address.port : 0);
      });
    });
    const data = await temporaryDirectory('taken');
    const { code, stderr } = await runSynod(['up', '--data', data, '--port', String(port)]);
    expect(code).toBe(14);
    expect(stderr).toContain(`port ${port} on 127.0.0.1 is in use`);
    await fs.rm(data, { recursive: true });
    await new Promise((resolve) => server.close(resolve));
  });
});

describe('the command line', () => {
  it.each([
    [['up', '--engine', 'zab'], 'it must be raft or paxos'],
    [['up', '--nodes', '0'], '--nodes is 0'],
    [
      ['up', '--strategy', 'best'],
      'it must be round-robin, smooth-weighted-round-robin, least-request, power-of-two-choices, peak-ewma, random, ring-hash, maglev or rendezvous',
    ],
    [['up', '--tick-ms', '50', '--election-ticks', '4', '--heartbeat-ticks', '2'], 'at least 3 times'],
    [['node', '--id', 'n1'], '--client-listen'],
    [['fault', 'explode', 'n1'], 'Allowed choices are kill, restart, pause'],
    [['get'], 'key'],
    [['dance'], "unknown command 'dance'"],
    [['get', 'a', '--endpoint', 'localhost'], 'it must be http:// or https://HOST:PORT'],
  ])('%j is refused with exit code 2 and an explanation', async (args, reason) => {
    const { code, stderr } = await runSynod(args);
    expect(code).toBe(2);
    expect(stderr).toContain(reason);
  });

  it('the help of every command has an example', async () => {
    for (const command of [
      [],
      ['up'],
      ['demo'],
      ['node'],
      ['gateway'],
      ['put'],
      ['get'],
      ['del'],
      ['status'],
      ['fault'],
    ]) {
      const { code, stdout } = await runSynod([...command, '--help']);
      expect([code, command]).toEqual([0, command]);
      expect(stdout).toContain('  $ synod ');
    }
  });

  it('an unreachable endpoint has its own exit code', async () => {
    const { code, stderr } = await runSynod(['get', 'a', '--endpoint', 'http://127.0.0.1:1']);
    expect(code).toBe(5);
    expect(stderr).toContain('no response from http://127.0.0.1:1');
  });
});

describe('the demo', () => {
  it('exits after the first write and read with --smoke, and removes its data', async () => {
    const temporary = await temporaryDirectory('demo-home');
    const demo = new Program(['demo', '--smoke', '--port', '0'], undefined, { TMPDIR: temporary });
    const { code, stdout } = await demo.ended;
    expect(code).toBe(0);
    expect(stdout).toMatch(/wrote +greeting = "hello from synod-\w+" +\(revision 2, committed by n\d\)/);
    expect(stdout).toMatch(
      /read +greeting = "hello from synod-\w+" +\(revision 2, linearizable, answered by n\d\)/,
    );
    expect(await fs.readdir(temporary)).toEqual([]);
    await fs.rm(temporary, { recursive: true });
  });

  it('keeps its data in the directory given with --data, and can be started again', async () => {
    const data = path.join(await temporaryDirectory('demo'), 'kept');
    expect((await runSynod(['demo', '--smoke', '--port', '0', '--nodes', '5', '--data', data])).code).toBe(0);
    expect((await fs.readdir(data)).sort()).toEqual([
      '.recordings',
      'cluster.json',
      'n1',
      'n2',
      'n3',
      'n4',
      'n5',
    ]);
    const again = await runSynod(['demo', '--smoke', '--port', '0', '--data', data]);
    expect(again.stdout).toMatch(/starting 5 nodes[\s\S]*revision 3/);
    await fs.rm(path.dirname(data), { recursive: true });
  });
});
