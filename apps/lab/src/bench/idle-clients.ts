/** Measures the heap and buffers that a server of `@synod/transport-ws` needs for each idle client. */
import { fileURLToPath } from 'node:url';
import { killSubprocesses, Subprocess } from '@synod/testing/internal/processes';
import { createWebSocketClient, typedCalls, type WebSocketClient } from '@synod/transport-ws/client';
import type { Row } from '../measuring.js';
import type { methods } from './idle-server-process.js';

/** Clients connect in groups of this size. The first group only makes the server load and compile its code. */
const groupSize = 20;

/** Returns a table of the server's memory for each client that has made one call. Needs 10,100 file descriptors. */
export async function measureIdleClients(): Promise<Row[]> {
  const program = fileURLToPath(new URL('./idle-server-process.js', import.meta.url));
  const server = new Subprocess([process.execPath, '--expose-gc', program]);
  const [, url = ''] = await server.printed(/^listening at (.*)\n/m);
  const clients: WebSocketClient[] = [];
  const connect = async () => {
    const client = createWebSocketClient({ url, reconnect: false });
    const call = typedCalls<typeof methods>(client);
    clients.push(client);
    await client.start();
    await call('greet');
    return call;
  };
  const connectGroup = () => Promise.all(Array.from({ length: groupSize }, connect));
  try {
    const [call = await connect()] = await connectGroup();
    const bytesBefore = await call('usedBytes');
    const rows: Row[] = [];
    for (const count of [1000, 10_000]) {
      while (clients.length < count + groupSize) await connectGroup();
      const bytes = (await call('usedBytes')) - bytesBefore;
      rows.push({ 'idle clients': count, "kB of the server's heap each": bytes / count / 1000 });
    }
    return rows;
  } finally {
    await Promise.all(clients.map((client) => client.close({ drainMs: 0 })));
    await killSubprocesses();
  }
}
