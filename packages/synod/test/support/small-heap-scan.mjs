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

/** Skips the rows that throw, as code does that expects bad rows. */
function sumTolerantly({ rows }) {
  let total = 0;
  for (let id = 0, failures = 0; id < rows.size && failures < 10; id++) {
    try {
      total += rows.get(id).count;
    } catch {
      failures++;
    }
  }
  return total;
}

const table = machine({
  initial: { rows: new Map() },
  commands: {
    add({ rows }) {
      for (let count = 0; count < 5000; count++) rows.set(rows.size, { count: 1 });
    },
    sumTolerantly,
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
const caughtByQuery = await node.watch(sumTolerantly).next().catch(codeOf);
const caughtByHandler = await node.commands.sumTolerantly(undefined, limits).catch(codeOf);
const part = await node.read((state) => sum(state, 50_000), limits);
console.log(JSON.stringify({ watch, handler, caughtByQuery, caughtByHandler, part }));
await node.close();
