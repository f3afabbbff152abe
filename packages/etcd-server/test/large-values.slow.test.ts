/** Large requests and responses: their limits, and the time that they take from the event loop. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { KvStateMachine } from '../src/kv/index.js';
import { Http2Stream } from '../src/wire/http2-stream.js';
import { followerOf, jsonClient, started } from './support/clients.js';
import { codecOf, framed, rawClient } from './wire/stub-server.js';

const key = btoa('key');
const everything = { key: btoa('\0'), range_end: btoa('\0') };

test('a follower accepts a request as large as the settings allow', async () => {
  const call = jsonClient(await followerOf(await started({ nodes: 3, requestBytesMax: 5_000_000 })));
  expect(await call('kv/put', { key, value: btoa('x'.repeat(4_999_900)) })).toHaveProperty('header');
  expect(await call('kv/put', { key, value: btoa('x'.repeat(5_000_000)) })).toMatchObject({
    message: 'etcdserver: request is too large',
  });
});

test('concurrent puts that keep a large value cannot exceed the quota by more than one of them', async () => {
  const etcd = await started({ quotaBytes: 100_000 });
  const call = jsonClient(etcd);
  await call('kv/put', { key, value: btoa('x'.repeat(60_000)) });
  const client = rawClient(etcd.endpoint);
  const put = framed(codecOf('KV/Put')[1]({ key, ignoreValue: true }));
  const codes = await Promise.all(Array.from({ length: 20 }, () => client.call('KV/Put', put)));
  expect(codes.sort()).toEqual([0, ...Array(19).fill(8)]);
  expect(await call('maintenance/alarm')).toMatchObject({ alarms: [{ alarm: 'NOSPACE' }] });
});

test('concurrent reads of a large value are spread over event-loop iterations', async () => {
  const etcd = await started();
  await jsonClient(etcd)('kv/put', { key, value: btoa('x'.repeat(1_500_000)) });
  const client = rawClient(etcd.endpoint);
  const get = framed(codecOf('KV/Range')[1]({ key }));
  // With a clock that jumps, each turn has time for only one step.
  let nowMs = performance.now();
  let bytesInTurn = 0;
  let bytesInTurnMax = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => {
    nowMs += 6;
    return nowMs;
  });
  const { write } = Http2Stream.prototype;
  vi.spyOn(Http2Stream.prototype, 'write').mockImplementation(function (this: Http2Stream, body, onWritten) {
    setImmediate(() => {
      bytesInTurn = 0;
    });
    bytesInTurn += body.length;
    bytesInTurnMax = Math.max(bytesInTurnMax, bytesInTurn);
    return write.call(this, body, onWritten);
  });
  await Promise.all(Array.from({ length: 10 }, () => client.call('KV/Range', get)));
  expect(bytesInTurnMax).toBeGreaterThan(1_500_000);
  expect(bytesInTurnMax).toBeLessThan(5 * 1_500_000);
});

test('a long list is read and encoded over many event-loop iterations', async () => {
  const call = jsonClient(await started({ transactionOperationsMax: 4096 }));
  const keyAt = (index: number) => btoa(String(10_000 + index));
  for (const first of [0, 2100]) {
    const success = Array.from({ length: 2100 }, (_, at) => ({ request_put: { key: keyAt(first + at) } }));
    await call('kv/txn', { success });
  }
  // With a clock that jumps, each turn has time for only one step.
  let turns = 0;
  let nowMs = performance.now();
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => {
    nowMs += 6;
    return nowMs;
  });
  const { rangeInSteps } = KvStateMachine.prototype;
  const read = vi.spyOn(KvStateMachine.prototype, 'rangeInSteps');
  onTestFinished(() => void vi.restoreAllMocks());
  read.mockImplementation(function* (this: KvStateMachine, request) {
    const steps = rangeInSteps.call(this, request);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      let hasTurned = false;
      setImmediate(() => {
        hasTurned = true;
      });
      yield;
      turns += Number(hasTurned);
    }
  });
  const { kvs } = await call('kv/range', everything);
  clock.mockRestore();
  expect((kvs as { key: string }[]).map((kv) => kv.key)).toEqual(
    Array.from({ length: 4200 }, (_, at) => keyAt(at)),
  );
  expect(turns).toBeGreaterThanOrEqual(3);
});
