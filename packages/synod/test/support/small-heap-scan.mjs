// Scans a state that takes half of a small heap, and prints the outcomes as JSON. Argument: the data directory.
import { machine, open } from 'synod';

function sum({ rows }, countMax = Number.POSITIVE_INFINITY) {
  let total = 0;
  for (const row of rows.values()) {
    total += row.count;
    if (total >= countMax) break;
  }
  return total;
}

const table = machine({
  initial: { rows: new Map() },
  commands: {
    add({ rows }) {
      for (let count = 0; count < 5000; count++) rows.set(rows.size, { count: 1 });
    },
    change({ rows }) {
      for (const row of rows.values()) row.count++;
    },
  },
});
const node = await open({ machine: table, id: 'n1', directory: process.argv[2] });
const limits = { timeoutMs: 60_000 };
const codeOf = ({ code }) => code;
for (let count = 0; count < 30; count++) await node.commands.add(undefined, limits);
const watch = await node.watch(sum)[Symbol.asyncIterator]().next().catch(codeOf);
const handler = await node.commands.change(undefined, limits).catch(codeOf);
const part = await node.read((state) => sum(state, 50_000), limits);
console.log(JSON.stringify({ watch, handler, part }));
await node.close();
