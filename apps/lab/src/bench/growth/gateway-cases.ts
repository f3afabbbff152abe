/** The growth of `synod gateway` in front of one node. Only the gateway's process is measured. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { EtcdCluster, HttpClient, programFile } from '@synod/etcd-tests';
import { reservePorts, Subprocess } from '@synod/testing/internal/processes';
import { concurrently } from '../../measuring.js';
import { type GrowthCase, numbered, type Subject } from './measure-growth.js';

/** Loaded into the gateway. It answers each line `NUMBER cpuSeconds` or `NUMBER bytes` of its input. */
const reporter = `process.stdin.on('data', (line) => {
  const [number, what] = String(line).trim().split(' ');
  if (what === 'bytes') { gc(); gc(); }
  const { user, system } = process.cpuUsage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  console.log('answer', number, what === 'bytes' ? heapUsed + arrayBuffers : (user + system) / 1e6, 'end');
});`;

interface Gateway {
  readonly port: number;
  /** The connections that are closed with the gateway. */
  readonly sockets: Socket[];
  send(method: string, target: string, body?: string): Promise<void>;
}

function onGateway(
  item: string,
  grows: string,
  size: number,
  prepare: (gateway: Gateway, size: number) => Promise<Subject>,
): GrowthCase {
  return {
    item,
    grows,
    size,
    async open(count, { directory }) {
      const cluster = await EtcdCluster.start('raft', { size: 1, data: directory });
      const port = await reservePorts();
      const { child, ask } = await startGateway(`n1=${cluster.urls[0]}`, port);
      const http = new HttpClient();
      const send = async (method: string, target: string, body?: string) => {
        const answer = await http.send(method, `http://127.0.0.1:${port}${target}`, body);
        if (answer.status !== 200)
          throw new Error(`${method} ${target} returned ${answer.status}: ${answer.body}`);
      };
      await send('PUT', '/v1/kv/a', 'value');
      const emptyBytes = await ask('bytes');
      const sockets: Socket[] = [];
      return {
        remote: { cpuSeconds: () => ask('cpuSeconds'), bytes: async () => (await ask('bytes')) - emptyBytes },
        async close() {
          for (const socket of sockets) socket.destroy();
          await child.stop();
          await cluster.stop();
        },
        ...(await prepare({ port, sockets, send }, count)),
      };
    },
  };
}

async function startGateway(nodes: string, port: number) {
  const node = [
    process.execPath,
    '--expose-gc',
    '--import',
    `data:text/javascript,${encodeURIComponent(reporter)}`,
  ];
  const flags = ['--nodes', nodes, '--listen', `127.0.0.1:${port}`];
  const child = new Subprocess([...node, programFile(), 'gateway', ...flags], { keepsInputOpen: true });
  await child.printed('gateway at');
  let questions = 0;
  const ask = async (what: 'cpuSeconds' | 'bytes'): Promise<number> => {
    child.child.stdin.write(`${++questions} ${what}\n`);
    return Number((await child.printed(new RegExp(`answer ${questions} (\\S+) end`)))[1]);
  };
  return { child, ask };
}

/** The cases. */
export const gatewayCases: readonly GrowthCase[] = [
  onGateway('get', 'idle connections', 50, async ({ port, sockets, send }, size) => {
    await concurrently(size, 16, () => {
      const socket = connect(port, '127.0.0.1');
      sockets.push(socket.on('error', () => {}));
      socket.write(`GET /v1/health HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\n\r\n`);
      return once(socket, 'data');
    });
    return { run: () => send('GET', '/v1/kv/a') };
  }),
  onGateway('put', 'calls in flight', 10, async ({ send }, size) => ({
    run: () => Promise.all(numbered(size, (id) => send('PUT', `/v1/kv/${id}`, 'value'))),
    items: size,
  })),
  onGateway('get a kB', 'kB in a value', 100, async ({ send }, size) => {
    await send('PUT', '/v1/kv/large', 'v'.repeat(1000 * size));
    return { run: () => send('GET', '/v1/kv/large'), items: size };
  }),
];
