/** How streams end, and what they then report, in virtual time. */
import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { finished, pipeline } from 'node:stream/promises';
import { describe, expect, it, vi } from 'vitest';
import { readForSender, segmentBytes } from '../src/ack-retry/segment-codec.js';
import type { SegmentToSender } from '../src/ack-retry/segments.js';
import { decodeHeartbeat } from '../src/stream/heartbeat.js';
import { DeliveryStream } from '../src/stream/index.js';
import { invalidRecord } from '../src/stream/tls.js';
import { after, hasClosed, Link, useVirtualTime, wait } from './stream-link.js';

useVirtualTime();

/** Resolves with the code and the effect of a stream's error. */
const failureOf = (stream: DeliveryStream) =>
  finished(stream).catch(({ code, effect }) => `${code} ${effect}`);

async function connected(): Promise<Link> {
  const link = new Link();
  await wait(500);
  return link;
}

describe('the effect of a failure', () => {
  it('is none if no peer has accepted the stream', async () => {
    const link = new Link();
    link.carry = () => [];
    expect(await after(32_000, failureOf(link.client.end('order')))).toEqual(['PEER_DEAD none']);
  });

  it('is unknown only for a side that has sent a byte, even without an acknowledgement', async () => {
    const link = await connected();
    link.carry = () => [];
    link.client.write('x');
    const failures = [link.client, link.server].map(failureOf);
    expect(await after(32_000, ...failures)).toEqual(['PEER_DEAD unknown', 'PEER_DEAD none']);
  });

  it.each([
    ['write', 2 ** 21],
    ['end', 1],
  ] as const)(
    'is unknown for a pending %s at destroy(), which needs no error listener',
    async (method, bytes) => {
      const link = await connected();
      link.carry = () => [];
      const done = vi.fn();
      link.client[method](Buffer.alloc(bytes), done);
      await wait(100);
      link.client.destroy();
      await wait(2000);
      expect(done).toHaveBeenCalledExactlyOnceWith(expect.any(Error));
      expect(link.client.errored).toMatchObject({ code: 'CLOSED', effect: 'unknown' });
    },
  );
});

describe('a client whose server closes', () => {
  it.each([
    ['fails if it waits for an answer', true, '', 'PEER_CLOSED'],
    ['fails if it has half an answer, although it does not read yet', false, 'half', 'PEER_CLOSED'],
    ['has succeeded if it only writes', false, '', undefined],
  ])('%s', async (_, reads, answer, code) => {
    const { client, server } = new Link();
    client.on('error', () => {}).end('request');
    if (reads) client.resume();
    server.write(answer);
    await wait(500);
    server.destroy();
    await wait(500);
    expect([hasClosed(client), Object(client.errored).code]).toEqual([true, code]);
  });

  it.each([0, 1])(
    'fails if it has a whole answer, but only %i bytes of its request have arrived',
    async (bytes) => {
      const link = await connected();
      link.client.write(Buffer.alloc(bytes));
      await wait(100);
      link.carry = (datagram) => (datagram.length < 500 ? [datagram] : []);
      link.client.resume().end(Buffer.alloc(1000));
      link.server.end('answer', () => link.server.destroy());
      expect(await after(1000, failureOf(link.client))).toEqual(['PEER_CLOSED unknown']);
    },
  );

  it('fails without TLS if its lost last bytes only look like a TLS alert', async () => {
    const link = await connected();
    const alert = Buffer.from([21, 3, 3, 0, 2, 1, 0]);
    link.carry = (datagram) => (Buffer.from(datagram).includes(alert) ? [] : [datagram]);
    link.client.resume().end(alert);
    link.server.end('answer', () => link.server.destroy());
    expect(await after(1000, failureOf(link.client))).toEqual(['PEER_CLOSED unknown']);
  });

  it('reads no end that the server has not sent, although its own upload has succeeded', async () => {
    const { client, server } = new Link();
    client.end('request');
    await wait(500);
    server.destroy();
    await wait(500);
    expect(await after(500, text(client))).toEqual(['ERR_STREAM_PREMATURE_CLOSE']);
  });

  it('fails if it has not ended, and there was no answer', async () => {
    const { client, server } = await connected();
    client.resume().write('the first half');
    server.end(() => server.destroy());
    expect(await after(1000, failureOf(client))).toEqual(['PEER_CLOSED unknown']);
  });
});

it('a stream waits for a source that is piped in, although its peer has ended', async () => {
  const { client, server } = new Link();
  const source = new PassThrough();
  source.pipe(server).resume();
  const answer = text(client.end('question'));
  await wait(5000);
  source.end('answer');
  expect(await after(1000, answer)).toEqual(['answer']);
});

describe('if a server ends automatically', () => {
  const readers: [string, (stream: DeliveryStream) => Promise<unknown>][] = [
    ['for await', (stream) => text(stream)],
    ['an iterator', (stream) => text(stream.iterator({ destroyOnReturn: false }))],
    ['a pipeline', (stream) => pipeline(stream, new PassThrough().resume())],
    ['a `data` listener', (stream) => finished(stream.on('data', () => {}))],
    ['a `readable` listener', (stream) => finished(stream.on('readable', () => stream.read()))],
  ];

  it.each(readers)('a client that reads with %s fails, whenever it begins', async (_, read) => {
    for (const startMs of [0, ...Array.from({ length: 30 }, (_, step) => 40 + 3 * step), 5000]) {
      const { client, server } = new Link();
      const sides = [text(server), finished(server)];
      client.end('question');
      await wait(startMs);
      expect(await after(3000, read(client), ...sides), `at ${startMs}`).toEqual([
        'NO_ANSWER',
        'question',
        undefined,
      ]);
    }
  });

  it('a client that reads once it has finished writing fails, also with losses', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const link = new Link();
      link.lose(0.2, seed);
      link.server.resume();
      const answer = pipeline(['question'], link.client).then(() => text(link.client));
      expect(await after(40_000, answer)).toEqual(['NO_ANSWER']);
    }
  });

  it('a client with a `data` listener gets an error and no end', async () => {
    const { client, server } = new Link();
    const onEnd = vi.fn();
    server.resume();
    client.on('data', () => {}).on('end', onEnd);
    expect(await after(1000, failureOf(client.end()))).toEqual(['NO_ANSWER unknown']);
    expect(onEnd).not.toHaveBeenCalled();
  });

  it.each([true, false])('a client that wants no answer succeeds (it calls resume: %s)', async (resumes) => {
    const { client, server } = new Link();
    if (resumes) client.resume();
    expect(await after(1000, finished(client.end('file')), text(server))).toEqual([undefined, 'file']);
  });
});

it('a stream under TLS closes without an end if the last record, in any pieces, is the invalid one', async () => {
  const { client, server } = await connected();
  // A TLS socket adds a listener, and then reads the property.
  expect(client.on('data', () => {}).allowHalfOpen).toBe(false);
  client.end('question');
  server.write(invalidRecord.subarray(0, 10));
  await wait(500);
  server.end(invalidRecord.subarray(10), () => server.destroy());
  expect(await after(29_000, finished(client))).toEqual(['pending']);
  expect(await after(2000, finished(client))).toEqual(['ERR_STREAM_PREMATURE_CLOSE']);
});

describe.each(['ended', 'disconnected'])('a reader that begins after the peer has %s', (state) => {
  it.each([1, 2 ** 16, 100_000, 500_000])('gets all %i bytes and the tail', async (bytes) => {
    const { client, server } = new Link();
    const head = 'x'.repeat(bytes);
    client.write(head);
    await wait(1000);
    client.end('tail');
    if (state === 'disconnected') server.end();
    await wait(1000);
    const isComplete = text(server).then((all) => all === `${head}tail`);
    expect(await after(1000, isComplete)).toEqual([true]);
  });
});

it('a writer fails if its peer dies after a whole answer, although nothing is in flight', async () => {
  const link = new Link();
  link.client.resume().write('the first half');
  link.server.on('error', () => {}).end('answer');
  await wait(3000);
  link.carry = () => [];
  expect(await after(32_000, failureOf(link.client))).toEqual(['PEER_DEAD unknown']);
});

it('a transfer ends without a further heartbeat', async () => {
  const link = await connected();
  link.carry = (datagram) => (decodeHeartbeat(datagram) ? [] : [datagram]);
  const written = finished(link.client.end('file'), { readable: false });
  expect(await after(200, written, text(link.server))).toEqual([undefined, 'file']);
});

it('a write after the end closes both sides', async () => {
  const { client, server } = await connected();
  const sides = [finished(client), finished(server)];
  client.end('file').write('more');
  expect(await after(2000, ...sides)).toEqual(['ERR_STREAM_WRITE_AFTER_END', 'PEER_CLOSED']);
  expect(hasClosed(client)).toBe(true);
});

it('a stream fails with the error that `send` throws', async () => {
  const link = await connected();
  link.carry = (_, to) => {
    if (to === 'server') throw Object.assign(new Error('the link is down'), { code: 'ENETDOWN' });
    return [];
  };
  expect(await after(2000, once(link.client.end('file'), 'close'))).toEqual(['ENETDOWN']);
});

it('a stream whose `send` has thrown once tells its peer that it closes', async () => {
  const link = await connected();
  vi.spyOn(link, 'carry').mockImplementationOnce(() => {
    throw Object.assign(new Error('the queue is full'), { code: 'ENOBUFS' });
  });
  link.client.write('file');
  expect(await after(2000, finished(link.client), finished(link.server))).toEqual(['ENOBUFS', 'PEER_CLOSED']);
});

it('a stream fails if its peer resets the session', async () => {
  const link = new Link();
  const carry = vi.spyOn(link, 'carry');
  await wait(500);
  const onSegment = (answer: SegmentToSender) =>
    link.client.receive(segmentBytes({ ...answer, type: 'reset', reason: 'unknownSession', known: 0 }));
  for (const [datagram] of carry.mock.calls.splice(0))
    readForSender(datagram, { blockBytesMax: 1200 }, { onSegment, onDamaged() {}, onInvalid() {} });
  expect(await after(1000, failureOf(link.client))).toEqual(['PEER_FAULTY none']);
});

it('a destroyed stream closes soon and takes no more data, although its peer keeps sending', async () => {
  const link = await connected();
  link.carry = (datagram, to) => (to === 'client' ? [datagram] : []);
  link.client.destroy();
  link.server.write('late');
  await wait(1200);
  expect([hasClosed(link.client), link.client.status().receiver.delivered]).toEqual([true, 0]);
});

it.each<[string, (stream: DeliveryStream) => Promise<unknown>]>([
  ['a read', (stream) => text(stream)],
  ['a pipeline from it', (stream) => pipeline(stream, new PassThrough().resume())],
  ['a pipeline into it', (stream) => pipeline(Readable.from(['answer']), stream)],
])('while a destroyed stream is still closing, %s fails', async (_, use) => {
  const { client, server } = new Link();
  client.write('the first half');
  await wait(500);
  server.destroy();
  const outcomes = await after(2000, use(server), finished(client));
  expect(outcomes).toEqual([expect.stringMatching(/^ERR_STREAM_/), 'PEER_CLOSED']);
  expect(hasClosed(server)).toBe(true);
});

it('the disposal of an open stream waits for the closing handshake', async () => {
  const { client, server } = await connected();
  const disposed = client[Symbol.asyncDispose]().then(() => hasClosed(client));
  expect(await after(2000, disposed, finished(server))).toEqual([true, 'PEER_CLOSED']);
});

it('`disconnect` is emitted once, and nothing is sent after it', async () => {
  const link = new Link();
  const onDisconnect = vi.fn();
  const carry = vi.spyOn(link, 'carry');
  link.client.on('disconnect', onDisconnect).end('question');
  link.server.resume().end('answer');
  await wait(1000);
  for (const [datagram] of carry.mock.calls.splice(0)) link.client.receive(datagram);
  expect(await after(5000, text(link.client))).toEqual(['answer']);
  expect([onDisconnect.mock.calls.length, carry.mock.calls.length]).toEqual([1, 0]);
});

it('a stream whose link returns its own datagrams finds no peer', async () => {
  const stream: DeliveryStream = new DeliveryStream({ send: (datagram) => stream.receive(datagram) });
  expect(await after(32_000, failureOf(stream.end('file')))).toEqual(['PEER_DEAD none']);
});

it('a stream has no timer while it listens, or once it is disconnected', async () => {
  const link = new Link();
  link.client.destroy();
  await wait(100);
  expect(vi.getTimerCount()).toBe(0);
  link.client = link.streamTo('server').end('question');
  link.server.resume().end('an answer that is not read');
  await wait(500);
  expect(vi.getTimerCount()).toBe(0);
});
