// Stores objects with the key 1000 in each way, for small-heap.e2e.test.ts. At 12 kB each, no way would fit into the heap.
// Argument: the directory. It prints the number of rows after a restart.
import { machine, open } from 'synod';

const table = machine({
  initial: { rows: [] },
  commands: {
    add: ({ rows }, added) => rows.push(...added),
    assign({ rows }, count) {
      for (const row of rows.slice(-count)) row[1000] = 0;
    },
  },
});
const options = { machine: table, id: 'n1', directory: process.argv[2] };
const rowsOf = (row) => JSON.parse(`[${Array(300).fill(row)}]`);

{
  await using node = await open(options);
  for (let round = 0; round < 15; round++) {
    // A byte order mark makes the codec copy the value once more.
    for (const row of ['{"1000":[]}', '{"1000":"\\uFEFF"}', '{}']) await node.commands.add(rowsOf(row));
    await node.commands.assign(300);
  }
}
await using node = await open(options);
console.log(await node.commands.add([]));
