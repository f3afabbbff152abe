// With "write", leaves a machine with sessions of clients, refusals and timers for a time of day: each in a snapshot and
// in the log. Otherwise repeats the last calls, and prints the result. The fixtures in golden/releases contain this
// data and this output, so do not change them.
import { createWebSocketClient, typedCalls } from '@synod/transport-ws/client';
import { CallRefusedError, machine, open } from 'synod';
import { expose } from 'synod/server';

const [directory, engine, mode] = process.argv.slice(2);
const places = ['in a snapshot', 'in the log'];
const anything = { '~standard': { validate: (value) => ({ value }) } };
const definition = machine({
  initial: { rung: [], sessions: {}, accepts: false, count: 0 },
  timers: { ring: (state, name) => void state.rung.push(name) },
  commands: {
    keep(state, { place, sessions }, { at }) {
      state.sessions[place] = sessions;
      at(Date.UTC(2021, 0), 'ring', place);
      at(Date.UTC(3000, 0), 'ring', 'too early');
    },
    accept(state) {
      state.accepts = true;
    },
    add(state, amount) {
      if (amount < 0 && !state.accepts)
        throw new CallRefusedError({ code: 'NEGATIVE', message: 'the amount is negative', data: { amount } });
      state.count += amount;
      return state.count;
    },
  },
});

async function start() {
  const node = await open({ machine: definition, id: 'n1', engine, directory });
  const api = expose(node, { listen: 0, authenticate: () => ({ id: 'ada' }) });
  await api.command('add', { input: anything, args: (amount) => amount }).start();
  // `createClient` cannot continue the session of another process.
  const client = createWebSocketClient({ url: api.server.address.url });
  const call = typedCalls(client);
  await client.start();
  /** Makes the same two calls each time. */
  const callAll = async ([first, second]) => [
    await call('command/add', { session: first, number: 1, input: 1 }),
    await call('command/add', { session: second, number: 1, input: -1 }),
  ];
  return { node, api, client, call, callAll };
}

if (mode === 'write') {
  const offsetMs = Date.UTC(2020, 0) - Date.now();
  const systemTime = Date.now;
  Date.now = () => systemTime() + offsetMs;
  for (const place of places) {
    const { node, api, client, call, callAll } = await start();
    const sessions = [await call('session', 'add'), await call('session', 'add')];
    await node.commands.keep({ place, sessions });
    await callAll(sessions);
    // Ends as in a crash, so that the last calls stay in the log.
    if (place === 'in the log') process.exit();
    for (const part of [client, api, node]) await part.close();
  }
}

const { node, callAll } = await start();
// From now on, a refused call that ran again would change the count.
await node.commands.accept();
for (const place of places) {
  const sessions = await node.read((state) => state.sessions[place]);
  console.log(place, JSON.stringify(await callAll(sessions)));
}
// By the uptime alone, these timers would be due in a year.
for await (const count of node.watch(({ rung }) => rung.length)) if (count >= 2) break;
console.log(await node.read(({ rung, count }) => ({ rung: rung.toSorted(), count })));
process.exit();
