// Stops and restarts the consumer of the guide's event stream, and asserts where it continues. Run by event-stream.test.ts,
// in an empty directory.
import assert from 'node:assert/strict';
import { open, restore } from 'synod';
import { stream } from '../examples/stream.js';
import { consume, consumeOrRebuild, produce } from '../examples/stream-workers.js';

let node = await open({ machine: stream, id: 'n1', directory: 'old' });
let sequence = 0;
const publish = () => node.commands.publish({ producer: 'shop', sequence: sequence++, data: 'order' });

/** Starts the consumer, stops it during its first event, and returns the position of that event. */
async function consumeOne() {
  const stopping = new AbortController();
  await consume(node, 'mail', (_, position) => stopping.abort(position), stopping.signal);
  return stopping.signal.reason;
}

/** Starts the consumer with a rebuild that publishes an event, and returns the position of its first event. */
async function rebuildAndConsumeOne(rebuild = publish) {
  const stopping = new AbortController();
  const handle = (_, position) => stopping.abort(position);
  await consumeOrRebuild(node, 'mail', { handle, rebuild }, stopping.signal);
  return stopping.signal.reason;
}

await Promise.all([publish(), publish(), publish()]);
assert.equal(await consumeOne(), 0);
assert.equal(await consumeOne(), 1, 'a deploy repeats nothing');

// In a quiet stream, the offset is committed while the consumer still runs.
const quiet = new AbortController();
const consuming = consume(node, 'mail', () => {}, quiet.signal);
for await (const size of node.watch(({ log }) => log.events.size)) if (size === 0) break;
quiet.abort();
await consuming;

await publish();
await node.commands.unsubscribe('mail');
await publish();
await assert.rejects(consumeOne(), { code: 'EVENTS_TRIMMED' });
await assert.rejects(consumeOne(), { code: 'EVENTS_TRIMMED' }, 'a restart does not hide the gap');
assert.equal(await rebuildAndConsumeOne(), 5);

await node.backup('stream.backup');
await node.close();
const { cluster, engine } = await restore({ file: 'stream.backup', directory: 'new', ids: ['n1'] });
const openRestored = () => open({ machine: stream, id: 'n1', directory: 'new/n1', cluster, engine });
node = await openRestored();
await publish();
await assert.rejects(consumeOne(), { code: 'EVENTS_RESTORED' });
await assert.rejects(
  rebuildAndConsumeOne(() => node.close()),
  { code: 'CLOSED' },
);
node = await openRestored();
assert.equal(await rebuildAndConsumeOne(), 7, 'an unfinished rebuild is repeated');

// The backup does not know this consumer, and events have been trimmed since.
await assert.rejects(consume(node, 'bills', assert.fail), { code: 'EVENTS_TRIMMED' });

const produceOne = (data) => produce(node, 'till', () => [[data]]);
await Promise.all([assert.rejects(produceOne('first'), /another till has started/), produceOne('second')]);
await node.close();
