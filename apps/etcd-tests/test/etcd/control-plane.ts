/** A Kubernetes control plane without nodes: kube-apiserver and its companions as processes, and a client of its API. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import * as https from 'node:https';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { reservePorts, Subprocess, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';

/** The fields of objects, lists and errors that the tests read. */
export interface Resource {
  readonly metadata: { readonly name: string; readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly Resource[];
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly nodeName?: string };
  readonly code?: number;
}

export interface WatchEvent {
  readonly type: string;
  readonly object: Resource;
}

export async function startControlPlane(endpoints: readonly string[]) {
  const directory = await temporaryDirectory('kubernetes');
  const port = await reservePorts();
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const files = {
    key: privateKey.export({ type: 'pkcs1', format: 'pem' }),
    tokens: `${token},admin,admin,system:masters`,
    kubeconfig: JSON.stringify({
      'current-context': 'local',
      contexts: [{ name: 'local', context: { cluster: 'local', user: 'admin' } }],
      clusters: [
        { name: 'local', cluster: { server: `https://127.0.0.1:${port}`, 'insecure-skip-tls-verify': true } },
      ],
      users: [{ name: 'admin', user: { token } }],
    }),
  };
  for (const [name, content] of Object.entries(files))
    await fs.writeFile(path.join(directory, name), content);
  const run = (...command: string[]) => new Subprocess(command, { cwd: directory });
  const agent = new https.Agent({ keepAlive: true, rejectUnauthorized: false });

  async function respond(method: string, url: string, body?: object): Promise<IncomingMessage> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${token}`, 'content-type': type };
    const request = https.request(`https://127.0.0.1:${port}${url}`, { method, headers, agent });
    return (await once(request.end(body && JSON.stringify(body)), 'response'))[0];
  }

  /** Returns the body of a response. Rejects with the status and the body of an error. */
  async function read(method: string, url: string, body?: object): Promise<string> {
    const response = await respond(method, url, body);
    const content = await text(response);
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${response.statusCode}: ${content}`);
    return content;
  }

  async function startApiServer(...flags: string[]): Promise<Subprocess> {
    const server = run(
      'kube-apiserver',
      ...[`--etcd-servers=${endpoints.join()}`, '--etcd-compaction-interval=15s', '--event-ttl=5s'],
      ...[
        '--bind-address=127.0.0.1',
        `--secure-port=${port}`,
        '--advertise-address=192.0.2.1',
        '--cert-dir=.',
      ],
      ...[
        '--service-account-key-file=key',
        '--service-account-signing-key-file=key',
        '--token-auth-file=tokens',
      ],
      ...['--service-account-issuer=https://test.invalid', '--service-cluster-ip-range=10.0.0.0/24'],
      ...['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition', ...flags],
    );
    const isReady = () => {
      if (!server.isRunning) throw new Error(`kube-apiserver has ended:\n${server.output.slice(-2000)}`);
      return read('GET', '/readyz').catch(() => undefined);
    };
    await waitFor('kube-apiserver', isReady, 180_000);
    return server;
  }

  return {
    apiServer: await startApiServer(),
    startApiServer,
    read,
    start: (program: string, ...flags: string[]) =>
      run(program, '--kubeconfig=kubeconfig', '--secure-port=0', ...flags),
    call: async (method: string, url: string, body?: object): Promise<Resource> =>
      JSON.parse(await read(method, url, body)),
    /** Returns a list that grows with each event. */
    async watch(url: string, query: string): Promise<readonly WatchEvent[]> {
      const events: WatchEvent[] = [];
      createInterface(await respond('GET', `${url}?watch=true&${query}`))
        .on('line', (line) => events.push(JSON.parse(line)))
        .on('error', () => {});
      return events;
    },
  };
}

export type ControlPlane = Awaited<ReturnType<typeof startControlPlane>>;
