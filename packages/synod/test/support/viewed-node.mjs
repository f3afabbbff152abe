// One node with views, as a process of its own, with default limits. Its argument is JSON with the options of `open`.
import { machine, open } from 'synod';
import { expose } from 'synod/server';
import { z } from 'zod';

const shop = machine({
  initial: { rows: Array.from({ length: 2000 }, (_, id) => ({ id, name: `row ${id}` })), count: 0 },
  commands: { bump: (state) => ++state.count },
});
const node = await open({ ...JSON.parse(process.argv[2]), machine: shop });
await node.read(() => true, { timeoutMs: 60_000 });

/** The longest processor time between two runs of a timer. Unlike elapsed time, it does not depend on other programs. */
let busyMs = 0;
let usage = process.threadCpuUsage();
setInterval(() => {
  const { user, system } = process.threadCpuUsage(usage);
  busyMs = Math.max(busyMs, (user + system) / 1000);
  usage = process.threadCpuUsage();
}, 10);

const text = { input: z.string(), allow: () => true };
const api = expose(node, { listen: 0, authenticate: ({ credentials }) => ({ id: credentials }) })
  .command('bump', { input: z.void(), args: () => undefined })
  .view('count', { ...text, select: (state) => state.count })
  .view('search', {
    ...text,
    select: ({ rows, count }, name) => count + rows.filter((row) => row.name === name).length,
  })
  .view('large', { ...text, select: (state, name) => `${state.count} ${name}`.padEnd(1_000_000) })
  .view('status', {
    ...text,
    args: async () => ({ busyMs, leader: node.leader, term: (await node.status()).engine.term }),
    select: (_, status) => status,
  });
await api.start();
console.log(`listening at ${api.server.address.url}`);
