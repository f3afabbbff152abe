/**
 * Follows the security guide to lock out a thief who stays active throughout, at the nodes and at the gateway, and to
 * renew certificates. In each test, a node also crashes.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as tls from 'node:tls';
import {
  cleanUp,
  eventually,
  reservePorts,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { fetchJson, Program, synodFile } from './cluster-process.js';
import { stepsOf } from './deployment-site.js';

/** The servers, in the order in which the guide restarts them. */
const ids = ['n1', 'n2', 'n3', 'gateway'];
const long = { timeout: 600_000 };
const tlsFlags = '--cert node.pem --key node.key --cacert ca.pem';
const peerTlsFlags = '--peer-cert node.pem --peer-key node.key --peer-ca ca.pem';

afterEach(cleanUp);

test('renewed certificates work on the running servers, and on a node that was down', long, async () => {
  const cluster = await Cluster.start(`${tlsFlags} --client-ca ca.pem`, peerTlsFlags);
  await cluster.operate('cp -R secrets old');
  const [renew = ''] = await stepsOf('security', 'Renew the certificates');

  await cluster.crash(2);
  await cluster.operate(renew);
  for (const id of ids) expect(cluster.read(`secrets/${id}.pem`)).not.toBe(cluster.read(`old/${id}.pem`));
  await cluster.restart(2);

  await expectLoaded(cluster);
  await cluster.expectWorking();
});

test('a change of the authority disconnects the thief of its key', long, async () => {
  const cluster = await Cluster.start(`${tlsFlags} --client-ca ca.pem`, peerTlsFlags);
  await cluster.operate("cp -R secrets stolen && synod certificates --dir stolen --nodes thief --hosts ''");
  const [cert, key] = ['pem', 'key'].map((type) => cluster.read(`stolen/thief.${type}`));
  expect(new X509Certificate(cert ?? '').checkHost('localhost'), 'a client is no server').toBeUndefined();
  const writeEverywhere = thiefOf(cluster, { cert, key });
  await expect.poll(writeEverywhere).toEqual([200, 200, 200, 200]);
  const forged = '--peer-cert ../../stolen/thief.pem --peer-key ../../stolen/thief.key --peer-ca ca.pem';
  const member = JSON.stringify({ role: 'learner', urls: { peer: `wss://127.0.0.1:${cluster.port(8)}` } });
  const access = '--cacert stolen/ca.pem --cert stolen/thief.pem --key stolen/thief.key';
  await cluster.operate(
    `curl -fsS --noproxy '*' ${access} -X PUT $SYNOD_ENDPOINT/v1/members/thief -d '${member}'`,
  );
  cluster.join('thief', forged);
  const copyOf = (key: string) => fetch(`http://127.0.0.1:${cluster.port(9)}/v1/kv/${key}?consistency=stale`);
  await expect.poll(() => copyOf('loot')).toMatchObject({ status: 200 });

  await changeAuthority(cluster);

  expect(await writeEverywhere()).toEqual(ids.map(() => 'no answer'));
  await cluster.expectWorking();
  expect((await copyOf('color')).status, "the copy on the thief's node").toBe(404);
});

test('a change of the authority and then of the tokens locks out the thief of both', long, async () => {
  const cluster = await Cluster.start(
    `${tlsFlags} --token-file clients.token`,
    `${peerTlsFlags} --peer-token-file peers.token`,
  );
  await cluster.operate('cp -R secrets stolen');
  const token = cluster.read('stolen/current.token').trim();
  const writeEverywhere = thiefOf(cluster, {}, { authorization: `Bearer ${token}` });
  await expect.poll(writeEverywhere).toEqual([200, 200, 200, 200]);
  const overheard = await addSpies(cluster);
  await expect.poll(() => [...overheard]).toEqual([`Bearer ${token}`]);
  await cluster.printed(3, 'the gateway ignores the member http,');

  await changeAuthority(cluster);
  for (const step of await stepsOf('security', 'Change the tokens')) {
    await cluster.operate(step);
    await cluster.restartAll();
  }

  expect(await writeEverywhere()).toEqual([401, 401, 401, 401]);
  await cluster.expectWorking();
  expect([...overheard]).toEqual([`Bearer ${token}`]);
  // Even with a valid certificate, such as the gateway's, the old token of the peers gives no membership.
  const intruder = cluster.join('gateway', `${peerTlsFlags} --peer-token-file ../../stolen/peers.token`);
  expect((await intruder.ended).stderr).toContain('UNAUTHENTICATED');
  expect(await cluster.operate('synod member list')).not.toContain('gateway');
});

test.for(['auth enable', 'the loss of a role'])(
  '%s ends the watches on every server, also on one that crashes',
  long,
  async (change) => {
    const cluster = await Cluster.start('', '--bcrypt-cost 4');
    const call = (route: string, body: object, authorization = '') =>
      fetchJson<{ token: string }>(`${cluster.url(3)}/v3/auth/${route}`, {
        method: 'POST',
        headers: { 'grpc-metadata-token': authorization },
        body: JSON.stringify(body),
      });
    const logIn = async (name: string) => (await call('authenticate', { name, password: name })).token;
    for (const name of ['root', 'guest']) {
      await call('user/add', { name, password: name });
      await call('user/grant', { user: name, role: 'root' });
    }
    const hasUsers = change !== 'auth enable';
    if (hasUsers) await call('enable', {});
    const ofGuest = watchEverywhere(cluster, hasUsers ? await logIn('guest') : '');
    const put = (value: string) => eventually(() => cluster.operate(`synod put a ${value} --user root:root`));
    const haveSeen = (texts: readonly string[], value: string) =>
      texts.map((text) => text.includes(btoa(value)));
    await expect.poll(() => ofGuest.every((text) => text.includes('"created":true'))).toBe(true);

    if (!hasUsers) await call('enable', {});
    await cluster.crash(2);
    if (hasUsers) await call('user/revoke', { name: 'guest', role: 'root' }, await logIn('root'));
    await cluster.restart(2);

    const ofRoot = watchEverywhere(cluster, await logIn('root'));
    await expect.poll(() => put('late').then(() => haveSeen(ofRoot, 'late'))).not.toContain(false);
    expect(haveSeen(ofGuest, 'late')).not.toContain(true);
  },
);

/** Takes the steps of the guide for a stolen key. One node is down during the second step. */
async function changeAuthority(cluster: Cluster): Promise<void> {
  const steps = await stepsOf('security', 'Change the certificate authority');
  for (const [at, step] of steps.entries()) {
    if (at === 1) await cluster.crash(2);
    await cluster.operate(step);
    if (at === 1) await cluster.restart(2);
    await expectLoaded(cluster);
  }
  await cluster.restartAll();
}

/** Waits until each server presents its latest certificate. */
async function expectLoaded(cluster: Cluster): Promise<void> {
  for (const [server, id] of ids.entries()) {
    const { serialNumber } = new X509Certificate(cluster.read(`secrets/${id}.pem`));
    await expect.poll(() => presentedAt(cluster.port(server)), { interval: 500 }).toBe(serialNumber);
  }
}

/** Returns the serial number of the certificate at a port. */
async function presentedAt(port: number): Promise<string> {
  const socket = tls.connect({ host: '127.0.0.1', port, rejectUnauthorized: false }).on('error', () => {});
  await once(socket, 'secureConnect');
  const { serialNumber } = socket.getPeerCertificate();
  socket.destroy();
  return serialNumber;
}

/** Keeps a connection to each server busy. Returns a function that writes through each, and gives the statuses. */
function thiefOf(cluster: Cluster, certificate: object, headers = {}) {
  const agent = new https.Agent({
    ...certificate,
    rejectUnauthorized: false,
    keepAlive: true,
    maxSockets: 1,
  });
  const write = (at: number) =>
    new Promise((resolve) =>
      https
        .request(`${cluster.url(at)}/v1/kv/loot`, { method: 'PUT', agent, headers })
        .on('response', (response) => resolve(response.resume().statusCode))
        .on('error', () => resolve('no answer'))
        .end(),
    );
  for (const at of ids.keys()) repeat(() => write(at));
  return () => Promise.all(ids.map((_, at) => write(at)));
}

/** Adds members whose client addresses belong to the thief. Returns the credentials that arrive there. */
async function addSpies(cluster: Cluster): Promise<ReadonlySet<string | undefined>> {
  const overheard = new Set<string | undefined>();
  const listen: http.RequestListener = ({ headers }, response) => {
    overheard.add(headers.authorization);
    response.writeHead(503).end();
  };
  const stolen = { cert: cluster.read('stolen/n1.pem'), key: cluster.read('stolen/n1.key') };
  const spies = { http: http.createServer(listen), https: https.createServer(stolen, listen) };
  for (const [scheme, server] of Object.entries(spies)) {
    const port = await reservePorts(2);
    await once(server.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const urls = { peer: `wss://127.0.0.1:${port + 1}`, client: `${scheme}://127.0.0.1:${port}` };
    const member = `$SYNOD_ENDPOINT/v1/members/${scheme} -d '${JSON.stringify({ role: 'learner', urls })}'`;
    const access = '--cacert stolen/ca.pem --oauth2-bearer $(cat stolen/current.token)';
    await eventually(() => cluster.operate(`curl -fsS --noproxy '*' ${access} -X PUT ${member}`));
  }
  return overheard;
}

/** Watches the key `a` at each server, and again whenever a watch ends. Returns what each server has sent so far. */
function watchEverywhere(cluster: Cluster, token: string): readonly string[] {
  const texts = ids.map(() => '');
  const body = JSON.stringify({ create_request: { key: btoa('a') } });
  const init = { method: 'POST', headers: { 'grpc-metadata-token': token }, body };
  for (const at of ids.keys())
    repeat(async () => {
      const response = await fetch(`${cluster.url(at)}/v3/watch`, init);
      for await (const chunk of response.body ?? []) {
        texts[at] += Buffer.from(chunk).toString();
        if (Buffer.from(chunk).includes('"canceled":true')) return;
      }
    });
  return texts;
}

/** Repeats an attempt until the test ends, whether or not it fails. */
function repeat(attempt: () => Promise<unknown>): void {
  let isOver = false;
  onTestFinished(() => {
    isOver = true;
  });
  void (async () => {
    while (!isOver) await Promise.allSettled([attempt(), sleep(200)]);
  })();
}

/** Three nodes and a gateway. Each runs in its directory below `secrets`, so changed files need no distribution. */
class Cluster {
  readonly #home: string;
  readonly #firstPort: number;
  readonly #clientFlags: string;
  readonly #servers: Program[] = [];

  private constructor(home: string, firstPort: number, clientFlags: string) {
    this.#home = home;
    this.#firstPort = firstPort;
    this.#clientFlags = clientFlags;
  }

  /** Starts all servers with `clientFlags`, and the nodes also with `nodeFlags`. */
  static async start(clientFlags: string, nodeFlags: string): Promise<Cluster> {
    const home = await temporaryDirectory('withdrawal');
    const cluster = new Cluster(home, await reservePorts(10), clientFlags);
    fs.symlinkSync(synodFile, path.join(home, 'synod'));
    fs.copyFileSync(new URL('../deploy/create-secrets.sh', import.meta.url), `${home}/create-secrets.sh`);
    await cluster.operate(`sh create-secrets.sh 127.0.0.1 ${ids.join(' ')}`);
    const listOf = (urlOf: (at: number) => string) => [0, 1, 2].map((at) => `${ids[at]}=${urlOf(at)}`).join();
    const peers = listOf((at) => cluster.url(5 + at).replace('http', 'ws'));
    for (const [at, id] of ids.entries()) {
      const command =
        id === 'gateway'
          ? `gateway --listen ${cluster.port(at)} --nodes ${listOf((node) => cluster.url(node))}`
          : `node --id ${id} --cluster orders --peers ${peers} --data ${home}/${id} --client-listen ${cluster.port(at)} ${nodeFlags}`;
      cluster.#servers.push(cluster.#run(id, `${command} ${clientFlags}`));
    }
    for (const at of ids.keys()) await cluster.#healthy(at);
    return cluster;
  }

  port(at: number): number {
    return this.#firstPort + at;
  }

  url(at: number): string {
    return `${this.#clientFlags === '' ? 'http' : 'https'}://127.0.0.1:${this.port(at)}`;
  }

  read(file: string): string {
    return fs.readFileSync(path.join(this.#home, file), 'utf8');
  }

  /** Starts a further node, which asks n1 to let it join. It has the files of the gateway. */
  join(id: string, credentials: string): Program {
    const addresses = `--join wss://127.0.0.1:${this.port(5)} --listen ${this.port(8)} --client-listen ${this.port(9)}`;
    return this.#run('gateway', `node --id ${id} --data ${this.#home}/joined ${addresses} ${credentials}`);
  }

  /** Starts the program with the secrets of `id`. */
  #run(id: string, line: string): Program {
    return new Program(line.trim().split(' '), { cwd: path.join(this.#home, 'secrets', id) });
  }

  /** Runs a script of the operator, whose commands go to the gateway by default. Returns its output. */
  operate(script: string, at = 3): Promise<string> {
    const env = {
      PATH: `${this.#home}:${process.env.PATH}`,
      SYNOD_ENDPOINT: this.url(at),
      ...(this.#clientFlags !== '' && {
        SYNOD_CACERT: 'secrets/ca.pem',
        SYNOD_CLIENT_CERT: 'secrets/gateway.pem',
        SYNOD_CLIENT_KEY: 'secrets/gateway.key',
        SYNOD_CLIENT_TOKEN_FILE: 'secrets/current.token',
      }),
    };
    return new Subprocess(['sh', '-c', script], { cwd: this.#home, env }).result();
  }

  /** Waits until a server has printed a text. */
  async printed(at: number, text: string): Promise<void> {
    await (this.#servers[at] ?? expect.fail()).printed(text);
  }

  async crash(at: number): Promise<void> {
    await this.#servers[at]?.stop('SIGKILL');
    await this.#healthy(3);
  }

  async restart(at: number): Promise<void> {
    const server = this.#servers[at] ?? expect.fail();
    if (server.isRunning) await server.stop('SIGTERM');
    server.start();
    await this.#healthy(at);
  }

  async restartAll(): Promise<void> {
    for (const at of ids.keys()) await this.restart(at);
  }

  async expectWorking(): Promise<void> {
    for (const at of ids.keys()) await eventually(() => this.operate('synod put color green', at));
  }

  async #healthy(at: number): Promise<void> {
    const certificate = '--cacert secrets/ca.pem --cert secrets/gateway.pem --key secrets/gateway.key';
    await eventually(() => this.operate(`curl -fsS --noproxy '*' ${certificate} $SYNOD_ENDPOINT/readyz`, at));
  }
}
