/** Malformed messages, hostile clients, and large but legitimate loads. */
import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect } from 'node:net';
import { afterReading, encode, status, type Wire } from '@synod/etcd-client/internal/wire';
import { eventually } from '@synod/testing/internal/processes';
import { expect, test, vi } from 'vitest';
import { codecOf, echo, framed, rawClient, serve, statusOf } from './stub-server.js';

function putOf(bytes: number): Buffer {
  return framed(codecOf('KV/Put')[1]({ value: Buffer.alloc(bytes) }));
}

function skipGracePeriod(): void {
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + 10_000);
}

test.each([
  ['a truncated field', '00000000020a05', status.internal],
  ['a wrong wire type', '00000000020805', status.internal],
  ['field number 0', '00000000020000', status.internal],
  ['an overlong integer', `000000000c18${'ff'.repeat(11)}`, status.internal],
  ['deeply nested groups', `0000010000${'7b'.repeat(65536)}`, status.internal],
  ['no message', '', status.unknown],
  ['a truncated message', '000000000561', status.unknown],
  ['a length of 4 GiB', '00ffffffff', status.resourceExhausted],
  ['compression without an encoding', '0100000000', status.internal],
  ['an unknown format', '0200000000', status.internal],
  ['an unknown field', '00000000027801', status.ok],
])('the status of %s', async (_, hex, code) => {
  const client = rawClient((await serve({})).url);
  expect(await client.call('KV/Put', Buffer.from(hex, 'hex'))).toBe(code);
  expect(await client.call('KV/Put', framed())).toBe(status.ok);
});

test('transactions are limited in depth and in number of messages', async () => {
  const client = rawClient((await serve({})).url);
  const nested = (depth: number): Wire<'TxnRequest'> => ({
    compare: [],
    failure: [],
    success: depth === 0 ? [] : [{ requestTxn: nested(depth - 1) }],
  });
  expect(await client.call('KV/Txn', framed(encode('TxnRequest', nested(128))))).toBe(status.ok);
  expect(await client.call('KV/Txn', framed(encode('TxnRequest', nested(400))))).toBe(status.invalidArgument);
  expect(await client.call('KV/Txn', framed(Buffer.alloc(500_000, '1200', 'hex')))).toBe(
    status.invalidArgument,
  );
});

test('messages may be split anywhere', async () => {
  const stream = rawClient((await serve(echo)).url).open('Lease/LeaseKeepAlive');
  const ids = Array.from({ length: 20 }, (_, index) => ({ ID: 7n ** BigInt(index) }));
  const bytes = Buffer.concat(ids.map((id) => framed(encode('LeaseKeepAliveRequest', id))));
  for (let at = 0, size = 1; at < bytes.length; at += size++)
    await new Promise((resolve) => stream.write(bytes.subarray(at, at + size), resolve));
  expect(Buffer.concat(await stream.end().toArray())).toEqual(
    Buffer.concat(ids.map((id) => framed(encode('LeaseKeepAliveResponse', id)))),
  );
});

test('half-sent messages share a budget, do not block small calls, and give way when stalled', async () => {
  const client = rawClient((await serve({}, { requestsBytesMax: 50_000 })).url);
  const outcomes = Array.from({ length: 20 }, () => {
    const stream = client.open('KV/Put');
    stream.write(putOf(100_000).subarray(0, 10_000));
    return statusOf(stream);
  });
  expect(await Promise.race(outcomes)).toBe(status.resourceExhausted);
  expect(await client.call('KV/Put', putOf(256))).toBe(status.ok);
  skipGracePeriod();
  await eventually(async () => expect(await client.call('KV/Put', putOf(100_000))).toBe(status.ok));
});

test('a canceled request counts against the budget until its handler ends', async () => {
  const finishers: (() => void)[] = [];
  const onCall = vi.fn();
  const Range = () => new Promise<object>((resolve) => finishers.push(() => resolve({})));
  const client = rawClient((await serve({ KV: { Range } }, { requestsBytesMax: 10_000, onCall })).url);
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  const range = framed(codecOf('KV/Range')[1]({ key: Buffer.alloc(6000) }));
  const streams = [1, 2].map(() => client.open('KV/Range').end(range));
  await eventually(() => expect(finishers).toHaveLength(2));
  for (const stream of streams) afterReading(() => stream.destroy(new Error('canceled')));
  await eventually(() => expect(onCall).toHaveBeenCalledTimes(2));
  expect(await client.call('KV/Put', putOf(6000))).toBe(status.resourceExhausted);
  for (const finish of finishers) finish();
  expect(await client.call('KV/Put', putOf(6000))).toBe(status.ok);
});

test('unread responses share a budget, do not block small calls, and give way when stalled', async () => {
  const { url } = await serve(
    { KV: { Range: () => ({ kvs: [{ value: Buffer.alloc(300_000) }] }) } },
    { responsesBytesMax: 1_000_000 },
  );
  const slow = rawClient(url, { settings: { initialWindowSize: 0 } });
  const other = rawClient(url);
  const responses = Array.from({ length: 6 }, () => once(slow.open('KV/Range').end(framed()), 'response'));
  expect((await Promise.all(responses)).filter(([headers]) => headers['grpc-status'] === '14')).toHaveLength(
    2,
  );
  expect(await other.call('KV/Put', framed())).toBe(status.ok);
  skipGracePeriod();
  for (let round = 0; round < 6; round++) expect(await other.call('KV/Range', framed())).toBe(status.ok);
});

test('a message counts against the budget until its last byte is read', async () => {
  const { url } = await serve(
    {
      Watch: {
        Watch: (sink) => ({
          onMessage() {
            sink.write({ cancelReason: 'x'.repeat(10_000) });
            sink.write({});
          },
        }),
      },
    },
    { responsesBytesMax: 15_000 },
  );
  const client = rawClient(url, { settings: { initialWindowSize: 9_900 } });
  const responses = Array.from({ length: 3 }, () =>
    once(client.open('Watch/Watch').end(framed()), 'response'),
  );
  expect((await Promise.all(responses)).map(([headers]) => headers['grpc-status'])).toContain('14');
});

test('a response beyond the budget is delivered and does not disturb its connection', async () => {
  const { url } = await serve(
    { KV: { ...echo.KV, Range: () => ({ kvs: [{ value: Buffer.alloc(12_000_000) }] }) } },
    { responsesBytesMax: 1_000_000 },
  );
  const client = rawClient(url);
  const huge = client.open('KV/Range').end(framed());
  await once(huge, 'response');
  expect(await client.call('KV/Put', putOf(100_000))).toBe(status.ok);
  expect(await statusOf(huge)).toBe(status.ok);
});

test('a stream handles no requests while its responses are unread', async () => {
  let handled = 0;
  const { url } = await serve({
    Watch: {
      Watch: (sink) => ({
        onMessage() {
          handled += 1;
          sink.write({ cancelReason: 'x'.repeat(100_000) });
        },
        onHalfClose: () => sink.end(),
      }),
    },
  });
  const client = rawClient(url);
  const stream = client.open('Watch/Watch').end(Buffer.alloc(20 * framed().length));
  await once(stream, 'response');
  await client.call('KV/Put', framed());
  expect(handled).toBeLessThan(4);
  expect(await statusOf(stream)).toBe(status.ok);
  expect(handled).toBe(20);
});

test('a connection that takes all streams gives way to others', async () => {
  const { url } = await serve({}, { streamsBytesMax: 100_000 });
  const greedy = rawClient(url);
  const streams = Array.from({ length: 30 }, () => greedy.open('Watch/Watch'));
  await eventually(() => expect(streams.at(-1)?.rstCode).toBe(constants.NGHTTP2_REFUSED_STREAM));
  expect(await rawClient(url).call('KV/Put', framed())).toBe(status.ok);
  await eventually(() => expect(greedy.session.destroyed).toBe(true));
});

test('many streams on one connection work, and canceling them does not fail the remaining one', async () => {
  const onCall = vi.fn();
  const client = rawClient((await serve(echo, { onCall })).url, { maxSessionMemory: 100 });
  const remaining = client.open('Lease/LeaseKeepAlive');
  const streams = Array.from({ length: process.env.SYNOD_LONG ? 10_000 : 1_200 }, () =>
    client.open('Lease/LeaseKeepAlive'),
  );
  for (const stream of streams) stream.write(framed());
  await Promise.all(streams.map((stream) => once(stream, 'data')));
  for (const stream of streams) afterReading(() => stream.destroy(new Error('canceled')));
  await eventually(() => expect(onCall.mock.calls.length).toBe(streams.length));
  expect(await statusOf(remaining.end(framed()))).toBe(status.ok);
});

test.each(['', 'PR', 'PRI is not followed by the preface'])(
  'a connection that sends only %j is closed',
  async (sent) => {
    const { server, port } = await serve({});
    server.headersTimeout = 20;
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    socket.resume().write(sent);
    await eventually(() => expect(socket.destroyed).toBe(true));
  },
);
