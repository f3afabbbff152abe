/**
 * A process that writes to a storage until it is killed: node killed-writer.mjs DIRECTORY. First it prints the
 * recovered state, then the number of each acknowledged write: `found DISCARDED LAST right|wrong`, `ready`,
 * `INDEX`.
 */
import { writeSync } from 'node:fs';
import { createMembership } from '@synod/core';
import { openWalDirectory } from '@synod/storage-wal';

const settings = { segmentBytesMax: 64 * 1024, preallocateBytes: 16 * 1024, reserveBytes: 1 << 20 };

/** Returns the data of an entry, whose length and bytes depend on its index. */
function dataOf(index) {
  return new Uint8Array(20 + ((index * 37) % 1500)).fill(1 + (index % 255));
}

function print(line) {
  writeSync(1, `${line}\n`);
}

function isRight({ discarded, entries, snapshot }) {
  if ((snapshot?.index ?? 0) < discarded.index) return false;
  return entries.every(
    ({ index, term, data }, at) =>
      index === discarded.index + 1 + at && term === 1 && Buffer.compare(data, dataOf(index)) === 0,
  );
}

async function shorten(storage, through) {
  const meta = { index: through, term: 1, membership: createMembership(['n1']) };
  const writer = await storage.beginSnapshot(meta);
  await writer.write(dataOf(through));
  await writer.commit();
  const receipt = { sequence: 1 };
  await storage.save({ receipt, entries: [], discardThrough: { index: through, term: 1 } });
}

async function write(storage, from) {
  for (let index = from; ; index++) {
    const receipt = { sequence: index };
    const entry = { index, term: 1, kind: 'command', data: dataOf(index) };
    await storage.save({ receipt, entries: [entry], hardState: Uint8Array.of(index % 256) });
    print(`${index}`);
    if (index % 100 === 0) await shorten(storage, index - 20);
  }
}

const storage = await openWalDirectory(process.argv[2], settings);
const state = storage.recover();
const last = state.entries.at(-1)?.index ?? state.discarded.index;
const hardStateIsRight = last === 0 || state.hardState?.[0] === last % 256;
print(`found ${state.discarded.index} ${last} ${isRight(state) && hardStateIsRight ? 'right' : 'wrong'}`);
print('ready');
await write(storage, last + 1);
