import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createWebSocketServer, type IncomingCall, typedCalls, withSchema } from '@synod/transport-ws';
import { machine, open } from 'synod';
import { z } from 'zod';

const counter = machine({ initial: { total: 0 }, commands: { add: (s, n: number) => (s.total += n) } });
const node = await open({ machine: counter, id: 'n1', directory: 'data/browser' }); // replicate it with `peers`
export const methods = {
  add: withSchema(z.int().min(1).max(10), (n) => node.commands.add(n)),
  async *total(_: undefined, { signal }: IncomingCall) {
    yield* node.watch((state) => state.total, { signal });
  },
};
const page = `<!doctype html><button>Add</button><script type="module">${readFileSync('page.js')}</script>`;
const server = createServer((_, response) => response.setHeader('content-type', 'text/html').end(page));
const hub = createWebSocketServer({
  listen: { server, path: '/calls' },
  origins: ['http://127.0.0.1:7480'],
  authenticate: () => ({ id: crypto.randomUUID() }), // admits everyone: check `headers.cookie` here
});
typedCalls(hub, methods);
await hub.start();
server.listen(7480, '127.0.0.1', () => console.log('open http://127.0.0.1:7480'));
