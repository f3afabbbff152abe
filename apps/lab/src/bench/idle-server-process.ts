/** The server of `idle-clients.ts`. It runs alone in a process with `--expose-gc`, and reports its memory. */
import { setTimeout } from 'node:timers/promises';
import { createWebSocketServer, typedCalls } from '@synod/transport-ws';

/** The server's methods. */
export const methods = {
  greet: () => 'hello',
  async usedBytes() {
    for (let round = 0; round < 3; round++) {
      globalThis.gc?.();
      await setTimeout(50);
    }
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  },
};

let clients = 0;
const server = createWebSocketServer({
  listen: 0,
  authenticate: () => ({ id: `client-${clients++}` }),
  // All clients come from one address, at once.
  limits: { clientsMax: 20_000, handshakeBurst: 20_000, handshakeBurstPerAddress: 20_000 },
});
typedCalls(server, methods);
await server.start();
process.stdout.write(`listening at ${server.address?.url}\n`);
