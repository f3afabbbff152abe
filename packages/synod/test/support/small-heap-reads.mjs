// Makes many reads at once, and prints their distinct outcomes as JSON. Argument: the data directory.
import { machine, open } from 'synod';

const empty = machine({ initial: {}, commands: {} });
const node = await open({ machine: empty, id: 'n1', directory: process.argv[2] });
const codeOf = ({ code }) => code;
const read = () => node.read(() => 'ok', { timeoutMs: 60_000 }).catch(codeOf);
const outcomesOf = async (length) => [...new Set(await Promise.all(Array.from({ length }, read)))];
// Fewer reads may wait while there is no leader.
await read();
console.log(JSON.stringify({ fitting: await outcomesOf(20_000), flood: await outcomesOf(300_000) }));
await node.close();
