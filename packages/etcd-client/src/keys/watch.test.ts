import { expect, it, onTestFinished } from 'vitest';
import { Connection } from '../internal.js';
import { type Channel, decode, encodeFrame, prefixBytes } from '../wire/index.js';
import { watchRange } from './watch.js';

/** Returns a response with events such as `a5`, a key whose digit is its revision. */
const changes = (...names: string[]) => ({
  events: names.map((name) => ({ kv: { key: Buffer.from(name), modRevision: Number(name[1]) } })),
});

/** Watches until a compaction. Returns the events of each revision, and the start revision of each connection. */
async function watch(from: number, connections: object[][]) {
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
  const plan = { range, from, signal: connection.closing };
  const seen: string[][] = [];
  const read = async () => {
    for await (const { events } of watchRange(connection, plan, ({ kv }) => Buffer.from(kv.key).toString()))
      seen.push(events);
  };
  await expect(read()).rejects.toMatchObject({ code: 'COMPACTED' });
  return { seen, starts };
}

it('a watch yields whole revisions once across broken connections, and throws at a compaction', async () => {
  const connections: object[][] = [
    [changes('a4', 'a5'), { fragment: true, ...changes('a6') }],
    [{ fragment: true, ...changes('a6') }, changes('a5', 'b6', 'a7', 'b6'), { header: { revision: 8 } }],
    // The revision in the header of a cancellation does not announce progress.
    [{ canceled: true }],
    [{ compactRevision: 9 }, changes('a9')],
  ];
  const { seen, starts } = await watch(5, connections);
  expect(seen).toEqual([['a5'], ['a6', 'b6'], ['a7']]);
  expect(starts).toEqual([4, 5, 8, 8]);
});

it('a watch does not go back to the progress of a member that lags', async () => {
  const { seen } = await watch(5, [
    [changes('a5')],
    [{ header: { revision: 3 } }, changes('a5'), { compactRevision: 9 }],
  ]);
  expect(seen).toEqual([['a5']]);
});

it('a watch from revision 1 does not ask for revision 0, which would skip the history', async () => {
  const { starts } = await watch(1, [[{ compactRevision: 9 }]]);
  expect(starts).toEqual([1]);
});
