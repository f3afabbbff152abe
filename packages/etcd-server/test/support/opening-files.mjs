// An application with an embedded store, which holds 100 files. At SIGUSR2 it takes all descriptors that are left, and
// then writes until the log has needed a new file. Argument: the options of `embed` as JSON.
import { openSync } from 'node:fs';
import { embed } from '@synod/etcd-server';

const store = await embed({ ...JSON.parse(process.argv[2]), snapshotEntries: 10 });
const keys = store.client.keys('keys/');
await keys.put('key', 0);
for (let count = 0; count < 100; count++) openSync('/dev/null');
process.once('SIGUSR2', () => void takeAllAndWrite());
console.log('ready');

async function takeAllAndWrite() {
  let count = 0;
  try {
    for (; ; count++) openSync('/dev/null');
  } catch {
    console.log(`took ${count}`);
  }
  // More than a segment of the log.
  for (let put = 0; put < 70; put++) await keys.put('key', 'x'.repeat(1_000_000), { timeoutMs: 60_000 });
  console.log('stored');
}
