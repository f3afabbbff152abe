/** The embedded store as a target of the client's suite, with all members in this process. */
import * as path from 'node:path';
import { embed } from '@synod/etcd-server';
import { eventually, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import type { Target } from './target.js';

/** Opens the members. Each also listens on a port, for the tests that need a network. */
export async function startEmbedded(size: number): Promise<Target> {
  const root = await temporaryDirectory('embedded');
  const firstPort = await reservePorts(2 * size);
  const places = Array.from({ length: size }, (_, at) => at);
  const peers = Object.fromEntries(places.map((at) => [`n${at}`, `ws://127.0.0.1:${firstPort + size + at}`]));
  const open = async (at: number) => {
    const store = await embed({
      id: `n${at}`,
      directory: path.join(root, `n${at}`),
      peers,
      electionTimeoutMs: 1000,
      serve: { port: firstPort + at },
      client: { onWarning: () => {} },
      bcryptCost: 4,
      authTokenTtlSeconds: 2,
    });
    await eventually(() => store.client.keys('').revision());
    return store;
  };
  const stores = await Promise.all(places.map(open));
  return {
    urls: stores.map(({ endpoint = '' }) => endpoint),
    get client() {
      return (stores[0] as (typeof stores)[number]).client;
    },
    stop: async (at) => await stores[at]?.close({ timeoutMs: 0 }),
    async start(...members) {
      await Promise.all(members.map(async (at) => stores.splice(at, 1, await open(at))));
    },
    close: async () => void (await Promise.all(stores.map((store) => store.close({ timeoutMs: 0 })))),
  };
}
