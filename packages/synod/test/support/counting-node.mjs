// One node as a process of its own, controlled by process-cluster.ts. It calls commands and reads all the time, and
// reports each call and its outcome as a line of JSON. Arguments: version of the machine, options of `open` as JSON.
import { subscribe } from 'node:diagnostics_channel';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { machine, open } from 'synod';

const [version, options] = process.argv.slice(2);

const timers = {
  expire(state, call) {
    state.fired.set(call, (state.fired.get(call) ?? 0) + 1);
  },
};

function record(state, call, value, { after }) {
  state.results.set(call, [...(state.results.get(call) ?? []), value]);
  after(200, 'expire', call);
  return value;
}

const first = machine({
  initial: { counters: {}, results: new Map(), fired: new Map() },
  timers,
  commands: {
    increment(state, { call, counter }, context) {
      state.counters[counter] = (state.counters[counter] ?? 0) + 1;
      return record(state, call, state.counters[counter], context);
    },
  },
});

const second = machine({
  previous: first,
  initial: { ...first.initial, counters: new Map() },
  migrate: { counters: (old) => new Map(Object.entries(old.counters)) },
  timers,
  commands: {
    increment(state, { call, counter }, context) {
      state.counters.set(counter, (state.counters.get(counter) ?? 0) + 1);
      return record(state, call, state.counters.get(counter), context);
    },
    newCommand: () => 'executed',
  },
});

const report = (line) => new Promise((resolve) => process.stdout.write(`${JSON.stringify(line)}\n`, resolve));
/** Milliseconds on a monotonic clock that all processes of a machine share. */
const now = () => Number(process.hrtime.bigint()) / 1e6;

// The proxies recognise the origin of a connection by its port.
subscribe('net.client.socket', ({ socket }) =>
  socket.once('connect', () => report({ type: 'connected', port: socket.localPort })),
);

/** Why this node has campaigned. */
const campaigns = [];
const onEvent = ({ event }) => event.type === 'campaignStarted' && campaigns.push(event.reason);
const node = await open({ machine: version === '1' ? first : second, onEvent, ...JSON.parse(options) });
let isCalling = true;

async function callAlways(kind, client) {
  for (let number = 0; isCalling; number++) {
    const call = `${node.id}/${process.pid}/${client}/${number}`;
    // A new counter every two seconds keeps the partitions of the history short.
    const counter = `c${Math.floor(now() / 2000)}`;
    await report({ type: 'call', call, kind, counter, at: now() });
    // The node may have begun to close while the report was written.
    if (!isCalling) return;
    const answer =
      kind === 'increment'
        ? node.commands.increment({ call, counter })
        : node.read(({ counters }) => (version === '1' ? counters[counter] : counters.get(counter)) ?? 0);
    const outcome = await answer.then(
      (value) => ({ value }),
      ({ effect, code }) => ({ effect, code }),
    );
    await report({ type: 'outcome', call, at: now(), ...outcome });
    await setTimeout(20);
  }
}

const clients = Promise.all(['increment', 'increment', 'increment', 'read'].map(callAlways));

const requests = {
  leader: () => node.leader,
  campaigns: () => campaigns.splice(0),
  block: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms)),
  answeredAt: () => node.commands.newCommand().then(now),
  replace: (lost) => node.members.replace(lost, node.id),
  newCommand: () => node.commands.newCommand().catch(({ code }) => code),
  stopCalls() {
    isCalling = false;
    return clients;
  },
  async state() {
    // Timers of the last calls are still waiting.
    for await (const left of node.watch(({ results, fired }) => results.size - fired.size))
      if (left === 0) break;
    return node.read(({ results, fired }) => ({ results: [...results], fired: [...fired] }));
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, argument] = line.split(' ');
  await report({ type: 'reply', value: await requests[name](argument) });
}
isCalling = false;
await node.close();
