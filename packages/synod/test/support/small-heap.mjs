// Makes calls that would exhaust a small heap, and prints their outcomes as JSON. Argument: the data directory.
import { machine, open } from 'synod';

const prices = Array.from({ length: 10_000 }, (_, price) => price);
const orders = Array.from({ length: 5000 }, (_, id) => ({ id, prices }));
const doubled = (levels) => (levels === 0 ? [] : Array(2).fill(doubled(levels - 1)));

const shop = machine({
  initial: { list: [], calls: 0 },
  commands: {
    take: (state) => void state.calls++,
    store: (state) => void Object.assign(state, { list: orders }),
    storeEach: (state) => void state.list.push(...orders),
    result: () => orders,
    timer: (_state, _input, { after }) => after(1, 'later', orders),
    clone: (state) => void structuredClone([state, orders]),
    fail() {
      throw Object.assign(new Error('no'), { orders });
    },
  },
  timers: { later() {} },
});
const node = await open({ machine: shop, id: 'n1', directory: process.argv[2] });

let accepted = 0;
const codeOf = ({ code }) => code;
const counted = () => ++accepted && 'ok';
const take = (input) => node.commands.take(input, { timeoutMs: 60_000 }).then(counted, codeOf);

/** Makes many calls at once, and resolves with their distinct outcomes. */
function flood(length, call) {
  return new Promise((resolve) => {
    const outcomes = new Set();
    let left = length;
    const add = (outcome) => outcomes.add(outcome) && --left === 0 && resolve([...outcomes].sort());
    for (let count = 0; count < length; count++) void call().then(add);
  });
}

const outcomes = { input: await take(orders), nested: await take(doubled(40)) };
for (const name of ['store', 'storeEach', 'result', 'timer', 'clone', 'fail'])
  outcomes[name] = await node.commands[name]().catch(codeOf);
outcomes.query = await node.read(() => orders).catch(codeOf);
outcomes.smallCalls = await flood(100_000, take);
const read = () => node.read(() => 'ok', { timeoutMs: 60_000 }).catch(codeOf);
outcomes.reads = await flood(100_000, read);
outcomes.largeCalls = await flood(200, () => take(doubled(12)));
outcomes.state = await node.read(({ list, calls }) => ({ list, isCounted: calls === accepted }));
console.log(JSON.stringify(outcomes));
await node.close();
