/**
 * Uses up all file descriptors: node descriptor-exhaustion.mjs DIRECTORY MS. Then its log needs one for a new segment.
 * The process closes its descriptors after the given number of milliseconds and prints how the save ended.
 */
import { closeSync, openSync } from 'node:fs';
import { openWalDirectory } from '@synod/storage-wal';

const [directory = '', heldMs = '0'] = process.argv.slice(2);
const storage = await openWalDirectory(directory, {
  segmentBytesMax: 4096,
  preallocateBytes: 0,
  reserveBytes: 0,
});

function save(index) {
  const receipt = { sequence: index };
  const entry = { index, term: 1, kind: 'command', data: new Uint8Array(3000) };
  return storage.save({ receipt, entries: [entry] });
}

await save(1);
const descriptors = [];
try {
  for (;;) descriptors.push(openSync('/dev/null', 'r'));
} catch (error) {
  console.log(error.code);
}
setTimeout(() => {
  for (const descriptor of descriptors) closeSync(descriptor);
}, Number(heldMs));
await save(2);
console.log(`saved in ${storage.stats().segments} segments`);
await storage.close();
