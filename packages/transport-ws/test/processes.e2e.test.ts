/** Transports in separate processes, on the built package. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import {
  cleanUp,
  reservePorts,
  runCommand,
  Subprocess,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { closeNodes, startNode, untilDown, untilUp } from './test-node.js';

afterEach(closeNodes);
afterEach(cleanUp);

const built = new URL('../dist/index.js', import.meta.url).href;

it.each([
  { at: 0, linesMax: 12, output: '5\none\ntwo' },
  { at: 1, linesMax: 10, output: '5' },
  { at: 2, linesMax: 15, output: 'a says hello\nb greets a' },
])('example $at of the README runs, in at most $linesMax lines', async ({ at, linesMax, output }) => {
  const readme = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
  const example = [...readme.matchAll(/^```js\n(.*?)\n```/gms)][at]?.[1] ?? '';
  expect(example.split('\n').length).toBeLessThanOrEqual(linesMax);
  const port = await reservePorts(2);
  const file = join(await temporaryDirectory('transport'), 'example.mjs');
  const onFreePorts = example.replace(/740[01]/g, `${port}`).replace(':7402', `:${port + 1}`);
  writeFileSync(
    file,
    onFreePorts
      .replace('@synod/transport-ws', built)
      .replace('@synod/transport-ws/client', built.replace('index.js', 'client.js')),
  );
  expect((await runCommand(process.execPath, file)).trim()).toBe(output);
});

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
