/** Transports in separate processes, on the built package. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { cleanUp, reservePorts, Subprocess } from '@synod/testing/internal/processes';
import { afterEach, it, onTestFinished } from 'vitest';
import { closeNodes, startNode, untilDown, untilUp } from './test-node.js';

afterEach(closeNodes);
afterEach(cleanUp);

const built = new URL('../dist/index.js', import.meta.url).href;

it.each([
  ['a', 'b'],
  ['b', 'a'],
])('%s learns without heartbeats that the process of %s was killed', async (id, other) => {
  const port = await reservePorts(2);
  const peers = { [id]: `ws://127.0.0.1:${port}/synod`, [other]: `ws://127.0.0.1:${port + 1}/synod` };
  const common = { cluster: 'test', peers, heartbeatMs: 3_600_000 };
  const server = createServer();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const node = await startNode(id, {
    ...common,
    listen: { server, path: '/synod' },
    insecureAllowAnyPeer: true,
  });
  const program = `import { createWebSocketTransport } from '${built}';
    await createWebSocketTransport(${JSON.stringify({ ...common, id: other })}).start();`;
  const child = new Subprocess([process.execPath, '--input-type=module', '--eval', program]);
  await untilUp(node, other);
  await child.stop('SIGKILL');
  await untilDown(node, other);
});
