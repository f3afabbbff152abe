/** The memory that a stream needs for unread data, in virtual time. */
import { buffer } from 'node:stream/consumers';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { after, Link, useVirtualTime, wait } from './stream-link.js';

useVirtualTime();

function liveHeapBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  return process.memoryUsage().heapUsed;
}

it('a reader that pauses keeps no object for each small block', async () => {
  const blocks = 20_000;
  const { client, server } = new Link();
  const writeBlocks = async () => {
    for (let block = 0; block < blocks; block++) {
      client.write('x');
      await wait(5);
    }
  };
  // Fills the buffer of the Readable, and warms up the code.
  client.write(Buffer.alloc(server.readableHighWaterMark));
  await writeBlocks();
  const bytesBefore = liveHeapBytes();
  await writeBlocks();
  expect((liveHeapBytes() - bytesBefore) / blocks).toBeLessThan(50);
  client.end();
  const [received] = await after(1000, buffer(server));
  expect(received).toHaveLength(server.readableHighWaterMark + 2 * blocks);
});
