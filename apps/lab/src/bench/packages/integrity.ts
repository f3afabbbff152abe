import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { crc32c } from '@synod/integrity';
import { udpStream } from '@synod/integrity/stream';
import { type Comparison, type Jobs, type Repeat, repeating } from './comparison.js';

type Checksum = (data: Uint8Array) => number;

/**
 * Compares the CRC-32C of `@synod/integrity` with two widely used packages, one native and one in JavaScript. Also
 * compares its reliable streams over UDP with those of `udx-native`.
 */
export const integrity: Comparison = {
  peers: ['@node-rs/crc32@1.10.8', 'crc-32@1.2.2', 'udx-native@1.22.0'],
  imports: [
    ['@synod/integrity', 'crc32c'],
    ['crc-32/crc32c', 'buf'],
  ],
  async jobs(loadPeer, closed) {
    const checksums = Object.entries<Checksum>({
      '@synod/integrity': crc32c,
      '@node-rs/crc32': loadPeer('@node-rs/crc32').crc32c,
      'crc-32': loadPeer('crc-32/crc32c').buf,
    });
    const job = (length: number) => {
      const data = Uint8Array.from({ length }, (_, place) => place * 167);
      return Object.fromEntries(checksums.map(([name, checksum]) => [name, repeating(() => checksum(data))]));
    };
    return {
      'CRC-32C of 64 B': job(64),
      'CRC-32C of 1 KiB': job(1024),
      'CRC-32C of 64 KiB': job(65_536),
      ...(await streamJobs(loadPeer, closed)),
    };
  },
};

/** Both sides of each stream run in this process, so the time is that of sender and receiver together. */
async function streamJobs(loadPeer: NodeJS.Require, closed: AbortSignal): Promise<Jobs> {
  return {
    '1 MB through a stream over UDP': {
      'udx-native': udxTransfer(loadPeer, closed),
      '@synod/integrity': await ownTransfer(closed),
    },
  };
}

function udxTransfer(loadPeer: NodeJS.Require, closed: AbortSignal): Repeat {
  const udx = new (loadPeer('udx-native'))();
  const sockets = [udx.createSocket(), udx.createSocket()];
  for (const socket of sockets) {
    socket.bind(0, '127.0.0.1');
    closed.addEventListener('abort', () => socket.close());
  }
  const writer = udx.createStream(1);
  const reader = udx.createStream(2);
  writer.connect(sockets[0], 2, sockets[1].address().port, '127.0.0.1');
  reader.connect(sockets[1], 1, sockets[0].address().port, '127.0.0.1');
  return transfer(writer, reader, closed);
}

async function ownTransfer(closed: AbortSignal): Promise<Repeat> {
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  await once(socket, 'listening');
  return transfer(
    udpStream(createSocket('udp4'), { port: socket.address().port }),
    udpStream(socket),
    closed,
  );
}

/** Returns a job that writes 1 MB and waits until it has been read. Chunks are about as large as in a file stream. */
function transfer(writer: Duplex, reader: Duplex, closed: AbortSignal): Repeat {
  const chunk = Buffer.alloc(62_500, 'synod');
  for (const stream of [writer, reader]) closed.addEventListener('abort', () => stream.destroy());
  let missingBytes = 0;
  reader.on('data', ({ length }) => {
    missingBytes -= length;
    if (missingBytes === 0) reader.emit('complete');
  });
  return async (megabytes) => {
    missingBytes = megabytes * 1e6;
    const complete = once(reader, 'complete');
    for (let bytes = missingBytes; bytes > 0; bytes -= chunk.length)
      if (!writer.write(chunk)) await once(writer, 'drain');
    await complete;
  };
}
