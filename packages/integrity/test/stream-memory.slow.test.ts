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

function liveBufferBytes(): number {
  // The second collection waits until the buffers that the first has found are freed.
  liveHeapBytes();
  liveHeapBytes();
  return process.memoryUsage().arrayBuffers;
}

/** Writes small messages while other code uses up a slab of Node's pool between any two. Returns the bytes kept for each. */
async function keptPerMessage(write: () => void): Promise<number> {
  const messages = 100;
  const before = liveBufferBytes();
  for (let message = 0; message < messages; message++) {
    write();
    await wait(2);
    for (let bytes = 0; bytes < Buffer.poolSize; bytes += 1000) Buffer.allocUnsafe(1000);
  }
  await wait(100);
  return (liveBufferBytes() - before) / messages;
}

it.each([
  ['unread messages', 200_000, 'é'],
  ['strings that wait to be sent', 3_000_000, 'é'],
  ['bytes that wait to be sent', 3_000_000, Buffer.from('é')],
])('%s keep no slabs of the buffer pool', async (_, earlierBytes, message) => {
  const { client, server } = new Link();
  client.write(Buffer.alloc(earlierBytes));
  await wait(3000);
  expect(await keptPerMessage(() => client.write(message))).toBeLessThan(4000);
  client.end();
  const received = buffer(server).then((bytes) => bytes.toString('utf8', earlierBytes));
  expect(await after(10_000, received)).toEqual(['é'.repeat(100)]);
});

it.each([
  ['that follow a lost one', (datagram: Uint8Array) => Buffer.from(datagram).includes('the first message')],
  ['to a silent peer', () => true],
])('messages %s keep no slabs of the buffer pool', async (_, isLost) => {
  const link = new Link();
  link.server.resume();
  link.client.write(Buffer.alloc(200_000));
  await wait(3000);
  link.carry = (datagram) => (isLost(datagram) ? [] : [datagram]);
  link.client.write('the first message');
  expect(await keptPerMessage(() => link.client.write('x'))).toBeLessThan(4000);
});

it('an idle stream keeps no buffer for its datagrams', async () => {
  const before = liveBufferBytes();
  const links = Array.from({ length: 30 }, () => new Link());
  for (const { client } of links) client.write('x');
  await wait(3000);
  expect((liveBufferBytes() - before) / links.length).toBeLessThan(16_000);
});
