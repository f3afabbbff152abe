// A node and its server with default limits, for hostile-user.e2e.test.ts. Its handlers store nothing but a count.
// Argument: the options of `open` as JSON. It prints its port.
import { typedCalls } from '@synod/transport-ws';
import { CallRefusedError, machine, open } from 'synod';
import { expose } from 'synod/server';
import { z } from 'zod';

const counter = machine({
  initial: { count: 0 },
  commands: {
    count: (state) => ++state.count,
    echo: (_state, input) => input,
    print: (_state, length) => 'x'.repeat(length),
    refuse(_state, text) {
      throw new CallRefusedError({ code: 'REFUSED_TEXT', message: text, data: text });
    },
  },
});
const node = await open({ machine: counter, ...JSON.parse(process.argv[2]) });

const args = (input) => input;
const api = expose(node, { listen: 0, authenticate: ({ credentials }) => ({ id: credentials }) })
  .command('count', { input: z.string(), args })
  .command('echo', { input: z.union([z.string(), z.array(z.record(z.string(), z.int()))]), args })
  .command('print', { input: z.int().max(3_000_000), args })
  .command('refuse', { input: z.string(), args });

// Processor time, unlike the time of day, does not depend on the other processes of a busy machine.
let longestTurnMs = 0;
let last = process.threadCpuUsage();
setInterval(() => {
  const { user, system } = process.threadCpuUsage(last);
  longestTurnMs = Math.max(longestTurnMs, (user + system) / 1000);
  last = process.threadCpuUsage();
}, 10);

typedCalls(api.server, { report: async () => ({ term: (await node.status()).engine.term, longestTurnMs }) });
await api.start();
console.log(`port ${api.server.address.port}.`);
