import { expect, it, onTestFinished } from 'vitest';
import { type Channel, Connection, decode, encodeFrame, prefixBytes } from '../wire/index.js';
import { watchRange } from './watch.js';

/** Returns a response with events such as `a5`, a key whose digit is its revision. */
const changes = (...names: string[]) => ({
  events: names.map((name) => ({ kv: { key: Buffer.from(name), modRevision: Number(name[1]) } })),
});

it('a watch yields whole revisions once across broken connections, and throws at a compaction', async () => {
  const connections: object[][] = [
    [changes('a4', 'a5'), { fragment: true, ...changes('a6') }],
    [{ fragment: true, ...changes('a6') }, changes('a5', 'b6', 'a7', 'b6'), { header: { revision: 8 } }],
    // The revision in the header of a cancellation does not announce progress.
    [{ canceled: true }],
    [{ compactRevision: 9 }, changes('a9')],
  ];
  const starts: unknown[] = [];
  const start: Channel['start'] = ({ method, frame }, receiver) => {
    const isWatch = method.method === 'Watch';
    if (isWatch) starts.push(decode('WatchRequest', frame, prefixBytes).createRequest?.startRevision);
    const responses = isWatch ? [{ created: true }, ...(connections.shift() ?? expect.unreachable())] : [{}];
    queueMicrotask(() => {
      for (const response of responses)
        receiver.onFrame(encodeFrame(method.response, { header: { revision: 20 }, ...response }));
      receiver.onEnd();
    });
    return { resume() {}, cancel() {} };
  };
  const connection = new Connection([{ name: 'scripted', start, close() {} }]);
  onTestFinished(() => connection.close());
  const range = { key: Buffer.from('a'), rangeEnd: Buffer.from('c') };
  const plan = { range, from: 5, signal: connection.closing };
  const seen: string[][] = [];
  const read = async () => {
    for await (const { events } of watchRange(connection, plan, ({ kv }) => Buffer.from(kv.key).toString()))
      seen.push(events);
  };
  await expect(read()).rejects.toMatchObject({ code: 'COMPACTED' });
  expect(seen).toEqual([['a5'], ['a6', 'b6'], ['a7']]);
  expect(starts).toEqual([4, 5, 8, 8]);
});
