/** A machine with orders, its servers, and a front through which a test moves clients between them. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { z } from 'zod';
import { type ClientOptions, createClient } from '../../src/client.js';
import { CallRefusedError, machine, type Node } from '../../src/index.js';
import { type ExposeOptions, expose } from '../../src/server.js';
import { openCluster } from '../../src/testing.js';

/** The users of the tests send their id as their credentials. */
export type ShopOptions = Partial<ExposeOptions<{ readonly id: string }>>;
export type ShopServer = ReturnType<typeof exposeShop>;
type ShopNode = Node<typeof shop.initial, typeof shop.commands>;

export const shop = machine({
  initial: { orders: [] as string[], isPaused: false },
  commands: {
    order(state, { user, item }: { user: string; item: string }) {
      const cause = new Error('a secret reason');
      if (state.isPaused)
        throw new CallRefusedError({
          code: 'PAUSED',
          message: 'paused',
          retryable: true,
          data: { item },
          cause,
        });
      if (item === 'bug') throw new TypeError(`a secret of ${state.orders.length} orders`);
      return state.orders.push(`${user}: ${item}`);
    },
    pause(state, isPaused: boolean) {
      state.isPaused = isPaused;
    },
    clear(state) {
      state.orders = [];
    },
    print: (_state, length: number) => 'x'.repeat(length),
  },
  freeingCommands: ['clear'],
});

/** Exposes all commands but `pause`. The server is closed when the test ends. */
function exposeShop(node: ShopNode, options: ShopOptions = {}) {
  const api = expose(node, {
    listen: 0,
    authenticate: ({ credentials }) => ({ id: credentials }),
    ...options,
  })
    .command('order', { input: z.string(), args: (item, user) => ({ item, user: user.id }) })
    .command('print', { input: z.int(), args: (length) => length })
    .command('clear', { input: z.void(), args: () => undefined });
  onTestFinished(() => api.close({ drainMs: 0 }));
  return api;
}

/** Starts a server of the shop. */
export async function startShop(node: ShopNode, options?: ShopOptions): Promise<ShopServer> {
  const api = exposeShop(node, options);
  await api.start();
  return api;
}

/** Opens three nodes, with a server on n1 and on n2. A client of the front begins at n1, whose options are given. */
export async function openShops(options?: ShopOptions, secondOptions?: ShopOptions) {
  const cluster = await openCluster(shop);
  onTestFinished(() => cluster.close());
  const first = await startShop(cluster.node('n1'), options);
  const second = await startShop(cluster.node('n2'), secondOptions);
  return { cluster, first, second, url: await startFront(urlOf(first), urlOf(second)) };
}

/** Returns the URL of a server. */
export function urlOf({ server }: { readonly server: Pick<ShopServer['server'], 'address'> }): string {
  return `ws://127.0.0.1:${server.address?.port}/`;
}

/** Connects as Ada. The socket is closed when the test ends. */
export function connectTo(url: string, options: Partial<ClientOptions> = {}) {
  const reconnect = { baseMs: 5, delayMsMax: 50 };
  const client = createClient<ShopServer>({ url, credentials: 'ada', reconnect, ...options });
  onTestFinished(() => client.socket.close({ drainMs: 0 }));
  return client;
}

/** Starts a TCP front that passes each connection to the next of the servers, and returns its URL. */
export async function startFront(...urls: readonly string[]): Promise<string> {
  const sockets = new Set<Socket>();
  let count = 0;
  const front = createServer({ noDelay: true }, (client) => {
    const { port } = new URL(urls[count++ % urls.length] ?? '');
    const server = connect({ host: '127.0.0.1', port: Number(port), noDelay: true });
    client.pipe(server).pipe(client);
    for (const socket of [client, server]) {
      sockets.add(socket);
      socket.on('error', () => {
        client.destroy();
        server.destroy();
      });
    }
  });
  onTestFinished(() => {
    front.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(front.listen(0, '127.0.0.1'), 'listening');
  return `ws://127.0.0.1:${(front.address() as AddressInfo).port}/`;
}

/** Returns the orders, as a linearizable read shows them. */
export function ordersOf(node: ShopNode): Promise<string[]> {
  return node.read((state) => state.orders);
}
