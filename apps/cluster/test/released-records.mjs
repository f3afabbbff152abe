// With "write", fills a directory with locks, a schedule and idempotency keys, and ends as in a crash. Otherwise prints
// what the directory holds. The fixtures in golden/releases contain this data and this output, so do not change them.
import { connect, embed, machine, open } from 'synod';

const [directory, engine, port, mode] = process.argv.slice(2);
const till = machine({ initial: { total: 0 }, commands: { pay: (state, sum) => (state.total += sum) } });
const openTill = () => open({ machine: till, id: 'n1', engine, directory: `${directory}/till` });
const store = await embed({
  id: 'n1',
  engine,
  directory: `${directory}/store`,
  serve: { port: Number(port) },
});
// The locks of the embedded client would end with this process.
const client = connect(`127.0.0.1:${port}`);

if (mode === 'write') {
  await client.lock('report', { ttlMs: 3_600_000, value: 'first' });
  await client.lock('exports', { ttlMs: 3_600_000, limit: 2, value: 'second' });
  await client.keys('report/').put('page', { rows: 3 });
  await client.schedule('yearly', '0 3 1 1 *', () => {});
  await client.schedules.pause('yearly');
  // The first key is in a snapshot, and the second in the log.
  const first = await openTill();
  await first.commands.pay(10, { key: 'order-1' });
  await first.close();
  await (await openTill()).commands.pay(5, { key: 'order-2' });
} else {
  for await (const entry of store.client.keys('', 'text').list()) console.log(JSON.stringify(entry));
  for (const name of ['report', 'exports']) {
    console.log(name, 'is held:', (await client.tryLock(name)) === undefined);
    console.log((await client.leader(name)[Symbol.asyncIterator]().next()).value);
  }
  console.log('paused:', (await client.schedules.status('yearly')).isPaused);
  const { commands } = await openTill();
  const repeated = [await commands.pay(10, { key: 'order-1' }), await commands.pay(5, { key: 'order-2' })];
  console.log('results:', ...repeated, 'total:', await commands.pay(0));
}
process.exit();
