/**
 * Starts Synod in every documented way, lists the ports on which its processes listen, and tries each as another user of
 * the machine would: without credentials, and without the files of the owner. A new port needs a place in the table.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { connect } from '@synod/etcd-client';
import { describeCluster } from '@synod/node/internal';
import {
  cleanUp,
  needs,
  reservePorts,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { afterEach, describe, expect, it } from 'vitest';
import { Program } from './cluster-process.js';

afterEach(cleanUp);

/** What a port does for a caller without credentials. */
type Outcome =
  /** It returns the stored value. */
  | 'serves data'
  /** It refuses a node that asks to join. */
  | 'refuses peers'
  /** It answers HTTP, but returns no data. */
  | 'refuses clients'
  /** It answers none of these protocols. */
  | 'silent'
  | 'silent UDP'
  | 'ADMITS PEERS'
  | 'ANSWERS UDP';

interface Site {
  readonly directory: string;
  /** The first of the reserved ports. */
  readonly port: number;
  /** Starts the program `synod`. */
  synod(line: string, env?: Record<string, string>): Subprocess;
  /** Starts a module that has imported the package `synod`, and waits until it has run. */
  script(source: string): Promise<Subprocess>;
}

interface Way {
  /** Starts the processes, stores the value, and returns the process whose ports are listed, with those of its children. */
  start(site: Site): Promise<Subprocess>;
  /** The client ports that the user has asked for, as offsets from `Site.port`. Only they may serve data. */
  readonly asked?: readonly number[];
  /** All other ports. */
  readonly others: readonly Outcome[];
}

const [key, value] = ['password', 'hunter2'];
const put = `await client.keys('', 'text').put('${key}', '${value}');`;
const times = (count: number, outcome: Outcome) => Array.from({ length: count }, () => outcome);
const urlOf = (port: number, scheme = 'http') => `${scheme}://127.0.0.1:${port}`;
const own = ({ directory }: Site) => `id: 'n1', directory: ${JSON.stringify(directory)}`;
const embedded =
  (call: string, more: (site: Site) => string = () => '') =>
  (site: Site) =>
    site.script(`const { client } = await synod.${call}({ ${own(site)}, ${more(site)} }); ${put}`);
const opened =
  (more: (site: Site) => string = () => '') =>
  (site: Site) =>
    site.script(`
    const machine = synod.machine({ initial: { note: '' }, commands: { set(state, note) { state.note = note; } } });
    await (await synod.open({ machine, ${own(site)}, ${more(site)} })).commands.set('${value}');`);
const peers = ({ port }: Site) => `peers: { n1: '${urlOf(port + 1, 'ws')}' }`;
const node = (site: Site, port: number) =>
  site.synod(
    `node --id n1 --cluster c --data ${site.directory} --peers n1=${urlOf(port + 1, 'ws')} --client-listen ${port}`,
  );
const etcd = (site: Site, flags = '') =>
  site.synod(
    `etcd --data-dir ${site.directory} --listen-client-urls ${urlOf(site.port)} --listen-peer-urls ${urlOf(site.port + 1)}${flags}`,
  );
const demo = (site: Site, flags: string, env?: Record<string, string>) =>
  filled(site, site.synod(`demo --data ${site.directory} --port ${site.port} ${flags}`, env));

const ways: Record<string, Way> = {
  open: { start: opened(), others: ['refuses peers'] },
  'open with peers': { start: opened(peers), others: ['refuses peers'] },
  embed: { start: embedded('embed'), others: ['refuses peers'] },
  'embed with peers and serve': {
    start: embedded('embed', (site) => `${peers(site)}, serve: { port: ${site.port} }`),
    asked: [0],
    others: ['refuses peers'],
  },
  embedShared: { start: embedded('embedShared'), others: ['refuses peers', 'silent'] },
  'embedShared with serve.token': {
    start: embedded('embedShared', ({ port }) => `serve: { port: ${port}, token: 'a-token-for-clients' }`),
    others: ['refuses clients', 'refuses peers', 'silent'],
  },
  startEtcd: {
    start: ({ script, port }) =>
      script(
        `const { client } = await (await import('@synod/etcd-server')).startEtcd({ nodes: 2, port: ${port} }); ${put}`,
      ),
    asked: [0, 1],
    others: [],
  },
  'synod node': {
    start: (site) => filled(site, node(site, site.port)),
    asked: [0],
    others: ['refuses peers'],
  },
  'synod etcd': {
    start: (site) => filled(site, etcd(site, ` --listen-metrics-urls ${urlOf(site.port + 2)}`)),
    asked: [0],
    others: ['refuses clients', 'refuses peers'],
  },
  'synod etcd --peer-auto-tls': {
    start: (site) =>
      filled(
        site,
        site.synod(
          `etcd --data-dir ${site.directory} --listen-client-urls ${urlOf(site.port)} --listen-peer-urls ${urlOf(site.port + 1, 'https')} --peer-auto-tls`,
        ),
      ),
    asked: [0],
    others: ['refuses peers'],
  },
  'synod gateway': {
    start: (site) => {
      node(site, site.port + 1);
      return filled(site, site.synod(`gateway --nodes n1=${urlOf(site.port + 1)} --listen ${site.port}`));
    },
    asked: [0],
    others: [],
  },
  'synod demo': {
    start: (site) => demo(site, '--nodes 1 --workers 1'),
    asked: [0, 1],
    // The worker has an HTTP port without data, and sends its results over UDP.
    others: ['refuses clients', 'refuses peers', ...times(2, 'silent UDP')],
  },
  'synod demo without a home directory': {
    start: (site) => demo(site, '--bare', { HOME: '/nonexistent' }),
    asked: [0, 1, 2, 3],
    others: times(3, 'refuses peers'),
  },
};

describe(...needs('Linux', 'without credentials, only the requested client ports serve data'), () => {
  it.each(Object.entries(ways))('%s', async (_, { start, asked = [], others }) => {
    const site = await newSite();
    const { pid } = await start(site);
    await expect.poll(() => listenersOf(pid).length).toBeGreaterThanOrEqual(asked.length + others.length);
    for (const offset of asked) await waitFor('the value', () => readsOverHttp(site.port + offset));
    const listeners = listenersOf(pid);
    expect(listeners.filter(({ isLoopback }) => !isLoopback)).toEqual([]);
    const tried = await Promise.all(
      listeners.map(async (each) => ({ ...each, outcome: await tryPort(each) })),
    );
    const serving = tried.filter(({ outcome }) => outcome === 'serves data');
    expect(serving.map(({ port }) => port - site.port).sort()).toEqual(asked);
    expect(
      tried
        .filter((each) => !serving.includes(each))
        .map(({ outcome }) => outcome)
        .sort(),
    ).toEqual(others);
  });
});

it.each(['http', 'https'])(
  'synod etcd does not offer a peer port without credentials to other machines: %s',
  async (scheme) => {
    const site = await newSite();
    const flags = `--listen-client-urls ${urlOf(site.port)} --listen-peer-urls ${scheme}://0.0.0.0:${site.port + 1}`;
    const tls = scheme === 'https' ? ' --peer-auto-tls' : '';
    const { code, stderr } = await site.synod(`etcd --data-dir ${site.directory} ${flags}${tls}`).ended;
    expect(code).toBe(2);
    expect(stderr).toMatch(/--peer-token-file.*--insecure-allow-any-peer.*SYNOD_INSECURE_ALLOW_ANY_PEER/s);
  },
);

async function newSite(): Promise<Site> {
  const home = { HOME: await temporaryDirectory('home'), SYNOD_PEER_SECRET_FILE: undefined };
  const cwd = fileURLToPath(new URL('..', import.meta.url));
  return {
    directory: await temporaryDirectory('ports'),
    // The demo's peer ports begin 50 above its gateway.
    port: await reservePorts(54),
    synod: (line, env) => new Program(line.split(' '), { env: { ...home, ...env } }),
    async script(source) {
      const module = `import * as synod from 'synod'; ${source} console.log('stored'); setInterval(() => {}, 1000);`;
      const child = new Subprocess([process.execPath, '--input-type=module', '--eval', module], {
        cwd,
        env: home,
      });
      await child.printed('stored');
      return child;
    },
  };
}

/** Stores the value through the first client port, and returns the program. */
async function filled({ port }: Site, program: Subprocess): Promise<Subprocess> {
  const init = { method: 'PUT', body: value };
  await waitFor('a write', () =>
    fetch(`${urlOf(port)}/v1/kv/${key}`, init).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return program;
}

interface Listener {
  readonly port: number;
  readonly isUdp: boolean;
  readonly isLoopback: boolean;
}

/** Returns the listening TCP sockets and the UDP sockets of a process and its descendants. */
function listenersOf(pid: number): Listener[] {
  const inodes = new Set(familyOf(pid).flatMap(socketsOf));
  return ['tcp', 'tcp6', 'udp', 'udp6'].flatMap((table) =>
    readFileSync(`/proc/net/${table}`, 'utf8')
      .split('\n')
      .flatMap((line) => {
        const [, local = '', , state, , , , , , inode] = line.trim().split(/\s+/);
        const [host, port = ''] = local.split(':');
        const isUdp = table.startsWith('udp');
        if (!inodes.has(`socket:[${inode}]`) || !(isUdp || state === '0A')) return [];
        return { port: Number.parseInt(port, 16), isUdp, isLoopback: host === '0100007F' };
      }),
  );
}

function familyOf(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean);
  return [pid, ...children.map(Number).flatMap(familyOf)];
}

function socketsOf(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`);
    } catch {
      // The descriptor was closed meanwhile.
      return [];
    }
  });
}

async function tryPort({ port, isUdp }: Listener): Promise<Outcome> {
  if (isUdp) return (await answersUdp(port)) ? 'ANSWERS UDP' : 'silent UDP';
  const [overGrpc, overHttp, asPeer, answer] = await Promise.all([
    readsOverGrpc(port),
    readsOverHttp(port),
    tryAsPeer(port),
    textOf(port, '/'),
  ]);
  if (overGrpc || overHttp) return 'serves data';
  return asPeer ?? (answer === undefined ? 'silent' : 'refuses clients');
}

async function readsOverHttp(port: number): Promise<boolean> {
  const texts = await Promise.all([
    textOf(port, '/v3/kv/range', { method: 'POST', body: JSON.stringify({ key: btoa(key) }) }),
    ...[`/v1/kv/${key}`, '/v1/backup', '/v1/log'].map((path) => textOf(port, path)),
  ]);
  return texts.some((text) => text?.includes(value) || text?.includes(btoa(value)));
}

async function readsOverGrpc(port: number): Promise<boolean> {
  await using client = connect(urlOf(port), { timeoutMs: 1000, onWarning() {} });
  return (
    (
      await client
        .keys('', 'text')
        .get(key)
        .catch(() => undefined)
    )?.value === value
  );
}

function textOf(port: number, path: string, init: RequestInit = {}): Promise<string | undefined> {
  return fetch(urlOf(port) + path, init)
    .then((response) => response.text())
    .catch(() => undefined);
}

/** Asks to join, with and without TLS, and with the secret of this process. Returns `undefined` if it is no peer port. */
async function tryAsPeer(port: number): Promise<Outcome | undefined> {
  const authority = createAuthority({ name: 'another', days: 1 });
  const tls = {
    ...issueCertificate(authority, { dnsNames: ['guest'], days: 1 }),
    ca: authority.cert,
    insecureSkipVerify: true,
  };
  const attempts = [true, false].flatMap((insecureAllowAnyPeer) => [
    describeCluster(urlOf(port, 'ws'), { insecureAllowAnyPeer }),
    describeCluster(urlOf(port, 'wss'), { insecureAllowAnyPeer, tls }),
  ]);
  const results = await Promise.allSettled(attempts);
  if (results.some((result) => result.status === 'fulfilled')) return 'ADMITS PEERS';
  const isRefused = (result: PromiseSettledResult<unknown>) =>
    result.status === 'rejected' && /does not have the cluster's token/.test(result.reason.message);
  return results.some(isRefused) ? 'refuses peers' : undefined;
}

async function answersUdp(port: number): Promise<boolean> {
  await using socket = createSocket('udp4');
  socket.send(key, port, '127.0.0.1');
  return await once(socket, 'message', { signal: AbortSignal.timeout(500) }).then(
    () => true,
    () => false,
  );
}
