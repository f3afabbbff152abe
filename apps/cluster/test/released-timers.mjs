// With "write", leaves a machine with pending timers, idempotency keys and a time that is far ahead. With "crash", ends
// in the middle of a migration. Otherwise completes all that, and prints the result. The fixtures in golden/releases
// contain this data and this output, so do not change them.
import { machine, open } from 'synod';

const [directory, engine, mode] = process.argv.slice(2);
const timers = { ring: (state, name) => void state.rung.push(name) };
const commands = {
  start(state, { name, ms }, { after, now }) {
    after(ms, 'ring', name);
    state.startedMs = now;
    return ++state.started;
  },
  isLater: (state, _, { now }) => now > state.startedMs,
};
const first = machine({ initial: { rung: [], started: 0, startedMs: 0 }, timers, commands });
const second = machine({
  previous: first,
  initial: { ...first.initial, note: '' },
  migrate: { note: () => (mode === 'crash' ? process.exit() : 'migrated') },
  timers,
  commands,
});
const openWith = (version) => open({ machine: version, id: 'n1', engine, directory });
const start = (node, name, ms) => node.commands.start({ name, ms }, { key: name, timeoutMs: 60_000 });

if (mode === 'write') {
  const systemTime = Date.now;
  Date.now = () => systemTime() + 100 * 365 * 86_400_000;
  const node = await openWith(first);
  await start(node, 'tomorrow', 86_400_000);
  await start(node, 'in a snapshot', 1000);
  await node.close();
  const restarted = await openWith(first);
  await start(restarted, 'in the log', 1500);
  // Ends as in a crash, so that the last timer stays in the log.
  process.exit();
}

const node = await openWith(second);
if (mode === 'crash') await new Promise(() => {});
for await (const count of node.watch(({ rung }) => rung.length)) if (count >= 2) break;
console.log('results:', await start(node, 'in a snapshot', 1000), await start(node, 'in the log', 1500));
console.log('another input:', await start(node, 'tomorrow', 1).catch(({ code }) => code));
console.log('now has advanced:', await node.commands.isLater());
console.log(await node.read(({ rung, started, note }) => ({ rung, started, note })));
process.exit();
