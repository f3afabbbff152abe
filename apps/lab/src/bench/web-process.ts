/**
 * The server of `web.ts`: one node with its log on the disk, and `expose`. It runs alone in a process, so that it can
 * report its own processor time. Its argument is the data directory.
 */
import type { Schema } from '@synod/core/toolkit';
import { type ClientCall, typedCalls } from '@synod/transport-ws';
import { machine, open } from 'synod';
import { expose } from 'synod/server';
import { concurrently, cpuSeconds } from '../measuring.js';

const rows = Array.from({ length: 1000 }, (_, id) => ({ id, name: `lot number ${id}`, price: 0 }));
const shop = machine({
  initial: { rows, count: 0 },
  commands: {
    count: (state) => ++state.count,
    /** Changes a row of the view. */
    raise: ({ rows: [first] }) => (first === undefined ? 0 : ++first.price),
  },
});
const node = await open({ machine: shop, id: 'n1', directory: process.argv[2] ?? '' });
const select = (state: typeof shop.initial) => state.rows;
const nothing: Schema<undefined, undefined> = {
  '~standard': { validate: () => ({ value: undefined }) },
};

/** What pages use. Each connection is another user, and all come from one address. */
export const api = expose(node, {
  listen: 0,
  authenticate: ({ guestId }) => ({ id: guestId }),
  limits: { handshakeBurst: 20_000, handshakeBurstPerAddress: 20_000 },
  // A round with 1,000 watches keeps the process busy for seconds.
  staleMs: 600_000,
})
  .command('count', { input: nothing, args: () => undefined })
  .view('rows', { input: nothing, allow: () => true, select });

/** What the benchmark uses besides. */
export const methods = {
  cpuSeconds: () => cpuSeconds(),
  raise: () => node.commands.raise(),
  countLocally: ({ calls, inFlight }: { calls: number; inFlight: number }) =>
    concurrently(calls, inFlight, () => node.commands.count()),
  /** The same rows without a view: each stream has a watch of its own. */
  async *watchRows(_: undefined, { signal }: ClientCall) {
    yield* node.watch(select, { signal, staleMs: Number.POSITIVE_INFINITY });
  },
};
typedCalls(api.server, methods);
await api.start();
process.stdout.write(`listening at ${api.server.address?.url}\n`);
