/** Tests that real nodes refuse to start with a wrong cluster name, engine or directory, and say what to do. */

import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import * as http from 'node:http';
import * as path from 'node:path';
import { cleanUp, reservePorts, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Program, readJson, runSynod } from './cluster-process.js';

const ids = ['n1', 'n2', 'n3'];

let data: string;
let ports: readonly number[];
const running = new Map<string, Program>();

beforeEach(async () => {
  data = await temporaryDirectory('identity');
  const first = await reservePorts(ids.length);
  ports = ids.map((_, at) => first + at);
});

afterEach(cleanUp);

interface NodeStart {
  readonly peers?: readonly string[];
  readonly cluster?: string;
  readonly directory?: string;
  readonly clientPort?: number | undefined;
}

function start(id: string, engine: string, options: NodeStart = {}): Program {
  const { peers = ids, cluster = 'orders', directory = id, clientPort = 0 } = options;
  const list = peers.map((peer) => `${peer}=ws://127.0.0.1:${ports[ids.indexOf(peer)]}`).join(',');
  const flags = ['--id', id, '--cluster', cluster, '--peers', list, '--data', path.join(data, directory)];
  const program = new Program([
    'node',
    ...flags,
    '--client-listen',
    `127.0.0.1:${clientPort}`,
    '--engine',
    engine,
  ]);
  running.set(id, program);
  return program;
}

async function urlOf(program: Program): Promise<string> {
  const [, url = ''] = await program.printed(/clients at (http:\/\/\S+),/);
  return url;
}

async function stop(id: string): Promise<void> {
  await running.get(id)?.stop('SIGTERM');
}

/** Writes a key through the leader. */
async function put(urls: readonly string[], key: string): Promise<void> {
  await waitFor(`${key} to be written`, async () => {
    for (const url of urls) {
      const response = await fetch(`${url}/v1/kv/${key}`, {
        method: 'PUT',
        body: 'value',
        // A node that is stopped waits a second for open connections.
        headers: { connection: 'close' },
      }).catch(() => undefined);
      if (response?.ok === true) return true;
    }
    return undefined;
  });
}

async function refused(program: Program): Promise<string> {
  const { code, stderr } = await program.ended;
  expect(code).toBe(21);
  return stderr;
}

describe.each(['raft', 'paxos'])('a node of %s', (engine) => {
  const other = engine === 'raft' ? 'paxos' : 'raft';

  it('refuses a directory that belongs to another node, cluster or engine', async () => {
    const urls = await Promise.all(ids.map((id) => urlOf(start(id, engine))));
    await put(urls, 'before');
    await stop('n3');
    expect(await refused(start('n3', engine, { cluster: 'stock' }))).toMatch(/use --cluster orders/);
    expect(await refused(start('n3', other))).toMatch(new RegExp(`use --engine ${engine}`));
    await stop('n2');
    expect(await refused(start('n3', engine, { directory: 'n2' }))).toMatch(/n2 is the directory of n2/);
    const again = await Promise.all(['n2', 'n3'].map((id) => urlOf(start(id, engine))));
    await put([...urls.slice(0, 1), ...again], 'after');
  });

  it('does not form a cluster with nodes that were created as separate clusters', async () => {
    await Promise.all(
      ids.map(async (id) => {
        await put([await urlOf(start(id, engine, { peers: [id] }))], id);
        await stop(id);
      }),
    );
    const url = await urlOf(start('n1', engine, { peers: ['n1'] }));
    for (const id of ['n2', 'n3'])
      expect(await refused(start(id, engine))).toMatch(
        /lists n1 in its peers, but they were founded as separate clusters/,
      );
    await put([url], 'again');
    const listen = ['--listen', `127.0.0.1:${ports[1]}`, '--client-listen', `127.0.0.1:${ports[2]}`];
    const joining = new Program([
      'node',
      '--id',
      'n2',
      '--join',
      url,
      '--data',
      path.join(data, 'n2'),
      ...listen,
    ]);
    expect(await refused(joining)).toMatch(
      /founded with n2, but .* founded with n1: join with an empty directory/,
    );
    expect(await (await fetch(`${url}/v1/members`)).json()).toMatchObject({ members: [{ id: 'n1' }] });
  });
});

describe('a list of peers', () => {
  it('grows one node to three, and shrinks them to one', async () => {
    await put([await urlOf(start('n1', 'raft', { peers: ['n1'] }))], 'before');
    const deploy = async (id: string, peers: readonly string[]) => {
      await stop(id);
      return await urlOf(start(id, 'raft', { peers }));
    };
    const reaches = (url: string, wantedVoters: object) =>
      expect
        .poll(async () => await (await fetch(`${url}/v1/status`)).json(), { timeout: 30_000 })
        .toMatchObject({ wantedVoters });
    const second = await deploy('n2', ids);
    await reaches(second, { state: 'waiting', waitsFor: ['n1', 'n3'] });
    await deploy('n3', ids);
    await reaches(await deploy('n1', ids), { state: 'done' });
    // A node that is not listed keeps its saved address, and counts towards the majority that the list needs.
    await deploy('n2', ['n1']);
    const url = await deploy('n1', ['n1']);
    await reaches(url, { voters: ['n1'], state: 'done' });
    await Promise.all([stop('n2'), stop('n3')]);
    await put([url], 'after');
    expect(await (await fetch(`${url}/v1/kv/before`)).text()).toContain('value');
  });
});

describe.each(['raft', 'paxos'])('nodes of %s whose addresses have all changed', (engine) => {
  it('find each other through the client address in --join, which does not answer at first', async () => {
    await put(await Promise.all(ids.map((id) => urlOf(start(id, engine)))), 'before');
    await Promise.all(ids.map(stop));
    const first = await reservePorts(6);
    const urls: string[] = [];
    for (const [at, id] of ids.entries()) {
      const listen = [
        '--listen',
        `127.0.0.1:${first + at}`,
        '--client-listen',
        `127.0.0.1:${first + 3 + at}`,
      ];
      const own = ['--id', id, '--data', path.join(data, id), ...listen];
      urls.push(await urlOf(new Program(['node', ...own, '--join', `http://127.0.0.1:${first + 5}`])));
    }
    for (const url of urls) await put([url], 'after');
  });
});

describe('nodes that join at the same time', () => {
  it('all become members', async () => {
    const url = await urlOf(start('n1', 'raft', { peers: ['n1'] }));
    await put([url], 'before');
    const clientPort = await reservePorts(2);
    // One node names the client address of the member, and the other its peer address.
    const joining = [url, `ws://127.0.0.1:${ports[0]}`].map((member, at) => {
      const id = `n${at + 2}`;
      const listen = [
        '--listen',
        `127.0.0.1:${ports[at + 1]}`,
        '--client-listen',
        `127.0.0.1:${clientPort + at}`,
      ];
      return new Program(['node', '--id', id, '--join', member, '--data', path.join(data, id), ...listen]);
    });
    await Promise.all(joining.map(urlOf));
    expect(await (await fetch(`${url}/v1/members`)).json()).toHaveProperty('members.length', 3);
  });
});

describe('a node that cannot use an address or directory', () => {
  it('exits with an error that contains the option', async () => {
    const taken = http.createServer().listen(ports[0], '127.0.0.1');
    await once(taken, 'listening');
    try {
      const peer = await start('n1', 'raft').ended;
      expect(peer).toMatchObject({ code: 14, stderr: expect.stringContaining('with --listen and --peers') });
      const client = await start('n1', 'raft', { clientPort: ports[0] }).ended;
      expect(client).toMatchObject({ code: 14, stderr: expect.stringContaining('with --client-listen') });
    } finally {
      taken.close();
    }
    await fs.writeFile(path.join(data, 'file'), '');
    for (const directory of [
      'file',
      'file/below',
      ...(process.platform === 'linux' ? [path.relative(data, '/proc/none')] : []),
    ]) {
      const { code, stderr } = await start('n1', 'raft', { directory }).ended;
      expect(code).toBe(2);
      expect(stderr).toMatch(/--data: .* cannot be used/);
    }
  });
});

describe('a node that cannot reach its peers', () => {
  it('reports the missing peers and the reasons on the console, in its health and in a metric', async () => {
    const program = start('n1', 'raft');
    const url = await urlOf(program);
    const [line] = await program.printed(/waiting: .*/);
    expect(line).toMatch(/n1 has no leader: .*; n2: connect ECONNREFUSED .*; n3: connect ECONNREFUSED/);
    const health = await fetch(`${url}/v1/health`);
    expect(health.status).toBe(503);
    expect(await health.json()).toMatchObject({
      healthy: false,
      reason: expect.stringContaining('ECONNREFUSED'),
    });
    expect(await (await fetch(`${url}/metrics`)).text()).toMatch(/^synod_node_waiting 1$/m);
    const { code, stdout } = await runSynod(['status', '--endpoint', url]);
    expect(code).toBe(0);
    expect(stdout).toMatch(/no leader[\s\S]*n1 .*n1 has no leader: .*ECONNREFUSED/);
    start('n2', 'raft', { cluster: 'stock' });
    await program.printed(/waiting: .*n2: .*WRONG_CLUSTER/);
    await stop('n2');
    await Promise.all(['n2', 'n3'].map((id) => urlOf(start(id, 'raft'))));
    await program.printed(/no longer waiting/);
    const status = await readJson<{ readonly reason?: string }>(await fetch(`${url}/v1/status`));
    expect(status.reason).toBeUndefined();
  });
});
