/** Tests the command line and the demo with real processes. These tests do not depend on the engine. */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import * as net from 'node:net';
import * as path from 'node:path';
import type { LogDocument } from '@synod/telemetry';
import {
  cleanUp,
  isAlive,
  reservePorts,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { ClusterProcess, Program, runSynod, synodFile } from './cluster-process.js';

afterEach(cleanUp);

/** Returns the option for a port that is followed by enough reserved ports for the nodes. */
async function portOption(): Promise<readonly string[]> {
  return ['--port', String(await reservePorts(60))];
}

it
  .runIf(process.platform === 'linux')
  .each([
    ['get key --endpoint URL --user root:hunter2'],
    ['get key --endpoint URL --user=root:hunter2'],
    ['restore URL --data DATA --etcd-user root:hunter2'],
  ])('synod %s removes the password from the list of processes', async (line) => {
  const server = net.createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`;
  const data = path.join(await temporaryDirectory('restored'), 'data');
  const command = new Program(line.replace('URL', url).replace('DATA', data).split(' '));
  await once(server, 'connection');
  expect(await fs.readFile(`/proc/${command.pid}/cmdline`, 'utf8')).toMatch(/^synod \w+\0*$/);
});

describe('synod demo --bare', () => {
  it.each(['SIGINT', 'SIGTERM'] as const)('stops all nodes on %s and exits with code 0', async (signal) => {
    const cluster = await ClusterProcess.start();
    const pids = await cluster.pids();
    expect(pids).toHaveLength(3);
    const { code } = await cluster.stop(signal);
    expect(code).toBe(0);
    expect(pids.filter(isAlive)).toEqual([]);
  });

  it('lets every node close its log on Ctrl-C in a terminal, which signals all processes', async () => {
    const cluster = await ClusterProcess.start();
    await cluster.put('color', 'green');
    process.kill(-cluster.up.pid, 'SIGINT');
    expect((await cluster.up.ended).code).toBe(0);
    for (const id of ['n1', 'n2', 'n3']) {
      const { stdout } = await runSynod(['wal', 'verify', path.join(cluster.data, id)]);
      expect(stdout).toMatch(/^closed cleanly$/m);
    }
  });

  it('can be stopped with Ctrl-C before there is a leader', async () => {
    const data = await temporaryDirectory('early');
    const up = new Program([
      'demo',
      '--bare',
      '--data',
      data,
      ...(await portOption()),
      '--election-timeout-ms',
      '50000',
    ]);
    await waitFor('the first node', async () => (await fs.readdir(data)).includes('n1'));
    const { code, stderr } = await up.stop('SIGINT');
    expect([code, stderr]).toEqual([0, '']);
  });

  it('leaves no node running if it is killed', async () => {
    const cluster = await ClusterProcess.start();
    const pids = await cluster.pids();
    await cluster.stop('SIGKILL');
    await waitFor('the nodes to exit', () => !pids.some(isAlive));
  });

  it('refuses fault injection unless it is enabled', async () => {
    const cluster = await ClusterProcess.start({ nodes: 1, allowFaults: false });
    const killed = await runSynod(['fault', 'kill', 'n1', '--endpoint', cluster.gatewayUrl]);
    expect(killed.code).toBe(1);
    expect(killed.stderr).toMatch(/FAULTS_DISABLED.*--allow-faults/);
    expect(await cluster.pids()).toHaveLength(1);
  });

  it('reports if the requested port is in use', async () => {
    const port = await reservePorts();
    const server = net.createServer().listen(port, '127.0.0.1');
    const data = await temporaryDirectory('taken');
    const { code, stderr } = await runSynod(['demo', '--bare', '--data', data, '--port', String(port)]);
    expect(code).toBe(14);
    expect(stderr).toContain(`port ${port} on 127.0.0.1 is in use`);
    await new Promise((resolve) => server.close(resolve));
  });
});

describe('the command line', () => {
  it.each([
    [['demo', '--engine', 'zab'], 'it must be raft or paxos'],
    [['demo', '--nodes', '0'], '--nodes is 0'],
    [
      ['demo', '--strategy', 'best'],
      'it must be adaptive, round-robin, smooth-weighted-round-robin, least-request, peak-ewma, ring-hash or maglev',
    ],
    [['demo', '--election-timeout-ms', '200', '--heartbeat-ms', '100'], 'at least 3 times'],
    [['node', '--id', 'n1'], '--client-listen'],
    [['fault', 'explode', 'n1'], 'Allowed choices are kill, restart, pause'],
    [['fault', 'corrupt-results'], 'needs an amount: add an integer from 1 to 100'],
    [['compact', 'abc'], 'the revision is "abc"'],
    [['get', 'a', '--keys-only', '--stale'], '--keys-only list keys: omit --stale'],
    [['get'], 'key'],
    [['dance'], "unknown command 'dance'"],
    [['get', 'a', '--endpoint', 'localhost'], 'it must be http:// or https://HOST:PORT'],
    [['get', 'a', '--endpoint', 'http://127.0.0.1:1,'], '--endpoint contains ""'],
    [['resync', '--endpoint', 'http://127.0.0.1:1,http://127.0.0.1:2'], 'only the URL of that node'],
    [['export'], 'the target is missing'],
    [['export', 'a.db', '--freeze', '--data', '.'], "cannot be used with option '--freeze'"],
  ])('%j is refused with exit code 2 and an explanation', async (args, reason) => {
    const { code, stderr } = await runSynod(args);
    expect(code).toBe(2);
    expect(stderr).toContain(reason);
  });

  it.each([
    [['put', 'key', 'value', 'hunter2'], 'Expected 2 arguments but got 3'],
    [['member', 'list', 'a\nhunter2'], 'Expected 0 arguments but got 1'],
    [['get', 'key', '--password=hunter2'], "unknown option '--password'"],
    [['get', 'key', "--usr=it's\nhunter2"], "unknown option '--usr'"],
    [['get', 'key', '-phunter2'], "unknown option '-p'"],
    [['etcd', '--initial-cluster-token hunter2'], 'the first argument is not a valid flag'],
    [['node', 'hunter2'], 'the first argument is not a valid flag'],
    [['etcd', '--initial-cluster-token=', 'hunter2'], 'the argument after --initial-cluster-token'],
  ])('%j is refused without repeating the stray argument', async (args, reason) => {
    const { code, stdout, stderr } = await runSynod(args);
    expect(code).toBe(2);
    expect(stderr).toContain(reason);
    expect(stdout + stderr).not.toContain('hunter2');
  });

  it('the help lists the commands in groups', async () => {
    const { stdout } = await runSynod(['--help']);
    expect(stdout).toMatch(/^Read and write keys:\n {2}put .*\n( .*\n)+\nMonitor a cluster:\n {2}status /m);
    expect(stdout).not.toContain('Commands:');
  });

  it('the help of every command has an example', async () => {
    for (const command of [
      [],
      ['demo'],
      ['backup'],
      ['restore'],
      ['export'],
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

  it('names all endpoints if all fail, and prefers --endpoint to the environment', async () => {
    const [a, b, c, d] = [1, 2, 3, 4].map((port) => `http://127.0.0.1:${port}`);
    const env = { SYNOD_ENDPOINT: `${d},${a}` };
    const tried = async (...args: readonly string[]) => {
      const { code, stderr } = await runSynod(['status', ...args], { env });
      expect(code).toBe(5);
      return stderr.match(/(?<=no response from )\S+(?=: .*ECONNREFUSED)/g);
    };
    expect(await tried(`--endpoint=${a},${b}`, `--endpoint=${c}`)).toEqual([a, b, c]);
    expect(await tried()).toEqual([d, a]);
  });

  it('uses the first endpoint that answers', async () => {
    const cluster = await ClusterProcess.start({ nodes: 1 });
    const { url } = await cluster.node('n1');
    const run = async (...args: readonly string[]) =>
      (await runSynod([...args, '--endpoint', `http://127.0.0.1:1,${url}`])).stdout;
    // Revision 2 is the first write, so --bare has written nothing.
    expect(await run('put', 'color', 'green')).toContain('revision 2');
    expect(await run('status')).toContain(url);
    expect(await run('log-level')).toContain(` at ${url}`);
    const file = path.join(await temporaryDirectory('endpoints'), 'named-like.backup');
    expect(await run('export', file)).toMatch(/exported: revision 2, 1 key, 0 leases[\s\S]*--freeze/);
    const restored = await runSynod(['restore', file, '--data', `${file}.data`]);
    expect(restored.stdout).toMatch(/revision \d{16}, 1 key/);
    const startOf = async (ids: string, ...flags: readonly string[]) => {
      const args = ['--data', `${file}.${ids}`, '--ids', ids, '--cluster', 'shop', ...flags];
      return (await runSynod(['restore', file, ...args])).stdout;
    };
    expect(await startOf('n1')).toMatch(
      /start +synod node --id n1 --data \S+n1 --cluster shop --peers n1=ws:\/\/HOST:PORT --client-listen HOST:PORT\n/,
    );
    expect(await startOf('a,b', '--engine', 'paxos')).toMatch(
      /--id ID --data \S+ --cluster shop --engine paxos --peers a=ws:\/\/HOST:PORT,b=ws:\/\/HOST:PORT --client-listen HOST:PORT\n/,
    );
  });
});

describe('moving data', () => {
  it.each(['missing/etcd.db', 'missing/', 'file/etcd.db'])(
    'refuses to export to %s before it freezes the store',
    async (name) => {
      const directory = await temporaryDirectory('export');
      await fs.writeFile(path.join(directory, 'file'), '');
      const file = path.join(directory, name);
      const { code, stdout, stderr } = await runSynod(['export', file, '--freeze']);
      expect([code, stdout]).toEqual([2, '']);
      expect(stderr).toContain('cannot be created');
    },
  );

  it('removes its copy of the data after Ctrl-C', async () => {
    const temporary = await temporaryDirectory('restore-home');
    const data = await temporaryDirectory('restore');
    const port = await reservePorts();
    const silent = net.createServer((socket) => socket.resume());
    await once(silent.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => void silent.close());
    const restore = new Program(['restore', `http://127.0.0.1:${port}`, '--data', path.join(data, 'new')], {
      env: { TMPDIR: temporary },
    });
    await once(silent, 'connection');
    expect(await fs.readdir(temporary)).toHaveLength(1);
    expect(await restore.stop('SIGINT')).toMatchObject({ signal: 'SIGINT' });
    expect(await fs.readdir(temporary)).toEqual([]);
  });
});

describe('the demo', () => {
  it('checks the store and the workers with --smoke, and removes its data', async () => {
    const temporary = await temporaryDirectory('demo-home');
    const { code, stdout } = await runSynod(['demo', '--smoke', '--port', '0'], {
      // Neither an empty variable nor one for a single node concerns the demo.
      env: { TMPDIR: temporary, SYNOD_HEARTBEAT_MS: '', SYNOD_NAME: 'x' },
    });
    expect(code).toBe(0);
    expect(stdout).toMatch(/wrote +greeting = "hello from synod-\w+" +\(revision 2, committed by n\d\)/);
    expect(stdout).toMatch(
      /read +greeting = "hello from synod-\w+" +\(revision 2, linearizable, answered by n\d\)/,
    );
    expect(stdout).toMatch(
      /listed +w1, w2, w3 .*\nelected +(w\d) .*\nran .*\nshared .*\nbalanced .*\nkilled +\1\nlisted +w\d, w\d as/,
    );
    expect(stdout).toMatch(
      /dropped +[1-9].* corrupted ([1-9]\d*)\nreceived .* each once and in order +\(\1 caught by checksum, [1-9]\d* sent again/,
    );
    expect(await fs.readdir(temporary)).toEqual([]);
  });

  it("writes its greeting after the leader's fence, so that the log shows it once", async () => {
    // A write that does not wait for the fence appears twice in only about half of the starts.
    for (let start = 0; start < 4; start++) {
      const demo = new Program(['demo', '--workers=0', ...(await portOption())]);
      const [, node, url] = await demo.printed(/committed by (n\d).*dashboard +(http\S+)\n/s);
      const response = await fetch(`${url}/v1/log?node=${node}`);
      const { entries }: LogDocument = JSON.parse(await response.text());
      const greetings = entries.filter(({ summary }) => summary.startsWith('put "greeting"'));
      const fences = entries.filter(({ summary }) => summary === 'change the metadata');
      expect(greetings).not.toHaveLength(0);
      // On a busy machine, the leader can change. Each further fence may outdate the write once.
      expect(greetings.length).toBeLessThanOrEqual(fences.length);
      await demo.stop('SIGTERM');
    }
  });

  it('continues after a slow start, except with --smoke', async () => {
    const preload = new URL('./slow-start.mjs', import.meta.url).href;
    const command = [
      process.execPath,
      '--import',
      preload,
      synodFile,
      'demo',
      '--nodes=1',
      '--workers=1',
    ] as const;
    const smoke = await new Subprocess([...command, ...(await portOption()), '--smoke']).ended;
    expect(smoke.code).not.toBe(0);
    expect(smoke.stderr).toContain('no leader within');

    const data = await temporaryDirectory('demo');
    const demo = new Subprocess([...command, ...(await portOption()), '--data', data]);
    await demo.printed(/no leader within.*the workers did not/s);
    const [, url] = await demo.printed(/dashboard +(http\S+)/);
    const cluster = async () => (await fetch(`${url}/v1/cluster`)).json();
    await expect.poll(cluster, { timeout: 60_000 }).toMatchObject({ workers: { leader: { id: 'w1' } } });
  });

  const brokenWorkers = {
    env: { NODE_OPTIONS: `--import=${new URL('./broken-workers.mjs', import.meta.url)}` },
  };

  it('prints its address without waiting for the workers', async () => {
    const demo = new Program(['demo', '--nodes=1', '--workers=1', ...(await portOption())], brokenWorkers);
    await demo.printed(/dashboard +http/);
    const { stderr } = await demo.stop('SIGTERM');
    expect(stderr).not.toContain('the workers did not');
  });

  it('reports a failed worker at once, and continues except with --smoke', async () => {
    const command = ['demo', '--nodes=1', '--workers=2'];
    const smoke = await runSynod([...command, ...(await portOption()), '--smoke'], brokenWorkers);
    expect(smoke.stderr).toMatch(/worker w2 ended with exit code 1: .* is 2.*WORKER_FAILED/s);
    expect(smoke.code).toBe(8);

    const demo = new Program([...command, ...(await portOption())], brokenWorkers);
    const [, url] = await demo.printed(/worker w2 ended.*The demo continues at (\S+)\n/s);
    expect((await fetch(`${url}/v1/cluster`)).ok).toBe(true);
    expect(await demo.stop('SIGTERM')).toMatchObject({ code: 0 });
  });

  it('keeps its data in the directory given with --data, and can be started again', async () => {
    const data = path.join(await temporaryDirectory('demo'), 'kept');
    expect(
      (
        await runSynod([
          'demo',
          '--smoke',
          '--workers=0',
          ...(await portOption()),
          '--nodes',
          '5',
          '--data',
          data,
        ])
      ).code,
    ).toBe(0);
    expect((await fs.readdir(data)).sort()).toEqual([
      '.recordings',
      'cluster.json',
      'n1',
      'n2',
      'n3',
      'n4',
      'n5',
    ]);
    const again = await runSynod(['demo', '--smoke', '--workers=0', ...(await portOption()), '--data', data]);
    expect(again.stdout).toMatch(/starting 5 nodes[\s\S]*revision 3/);
  });
});

it('lists keys over several pages, deletes them by prefix, and compacts', async () => {
  const cluster = await ClusterProcess.start({ nodes: 1 });
  const synod = (...args: string[]) => runSynod([...args, '--endpoint', cluster.gatewayUrl]);
  const keys = ['a +/1', `a +/2&ä${'k'.repeat(13_000)}`, 'a +/3'];
  for (const key of keys) await cluster.put(key, 'x'.repeat(1_500_000));
  await cluster.put('a', 'outside');
  const { stdout } = await synod('get', '--prefix', 'a +/');
  expect(stdout.replace(/x+/g, 'x')).toBe(keys.map((key) => `${key}\nx\n`).join(''));
  const outside = await fetch(`${cluster.gatewayUrl}/v1/kv?prefix=b&afterBase64=QQ`);
  expect(await outside.json()).toMatchObject({ keys: [] });
  expect((await synod('del', '--prefix', '')).stderr).toContain('the prefix is empty');
  expect((await synod('del', '--prefix', 'a +/')).stdout).toContain('deleted 3 keys');
  expect((await synod('compact')).stdout).toMatch(/the store uses \d+ (B|bytes) /);
  expect(await cluster.get('a')).toBe('outside');
});
