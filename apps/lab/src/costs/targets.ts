/**
 * Starts a target: the node that `npm run lab -- costs` floods. It is either the `synod etcd` program or a script that
 * calls `embed` of the package `synod`. Its memory settings imitate a container with 512 MiB.
 */
import { HttpClient, programFile } from '@synod/etcd-tests';
import { reservePorts, Subprocess, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';

/** The memory limit of a target, in MiB. */
export const limitMiB = 512;

/** A running node. It listens for clients on `port`, and for peers on `port + 1`. */
export interface Target {
  readonly process: Subprocess;
  readonly port: number;
  /** The token of a logged-in client. */
  readonly token: string;
  /** Writes a key using `token`, both on an existing connection and on a new one. Rejects if either write fails. */
  write(): Promise<unknown>;
}

/** Starts a target, and logs in. */
export async function startTarget(name: string): Promise<Target> {
  const port = await reservePorts(2);
  const directory = await temporaryDirectory('costs');
  const url = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${port + 1}`;
  const node = JSON.stringify({
    id: 'n1',
    directory,
    peers: { n1: peer.replace('http', 'ws') },
    token: 'p'.repeat(32),
  });
  const call = `embed({ ...${node}, serve: { port: ${port} } })`;
  const program =
    name === 'program'
      ? [
          programFile(),
          'etcd',
          `--data-dir=${directory}`,
          `--listen-client-urls=${url}`,
          `--advertise-client-urls=${url}`,
          `--listen-peer-urls=${peer}`,
        ]
      : ['--input-type=module', '-e', `import { embed } from 'synod'; await ${call}`];
  const limits = [
    `--max-old-space-size=${limitMiB / 2}`,
    `--import=data:text/javascript,process.constrainedMemory=()=>${limitMiB * 2 ** 20}`,
  ];
  const child = new Subprocess([process.execPath, ...limits, ...program], {
    cwd: new URL('.', import.meta.url),
    env: { NODE_ENV: 'production' },
  });
  const client = await etcdClient(url);
  await waitFor('a first write', () => client.write().catch(() => false));
  return { process: child, port, ...client };
}

async function etcdClient(url: string) {
  const kept = new HttpClient();
  const call = async (client: HttpClient, path: string, body: object) => {
    const answer = await client.send('POST', `${url}/v3/${path}`, JSON.stringify(body));
    if (answer.status !== 200) throw new Error(answer.body);
    return JSON.parse(answer.body);
  };
  const root = { name: 'root', user: 'root', role: 'root', password: 'right' };
  await waitFor('the node', () => call(kept, 'auth/user/add', root).catch(() => false));
  for (const path of ['role/add', 'user/grant', 'enable']) await call(kept, `auth/${path}`, root);
  const { token } = await call(kept, 'auth/authenticate', root);
  kept.headers.authorization = token;
  const write = async () => {
    const fresh = new HttpClient();
    fresh.headers.authorization = token;
    const put = { key: btoa('k'), value: btoa('v'.repeat(20_000)) };
    return await Promise.all([kept, fresh].map((each) => call(each, 'kv/put', put))).finally(() =>
      fresh.close(),
    );
  };
  return { token, write };
}
