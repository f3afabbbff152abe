/** What a client does when members go back to an earlier revision under the same cluster id. */
import { expect, onTestFinished, test } from 'vitest';
import type { ClientOptions } from '../src/index.js';
import { Connection } from '../src/internal.js';
import { type Channel, encodeFrame } from '../src/wire/index.js';

const key = Buffer.from('a');

/** Returns a connection that has seen revision 10 of a scripted cluster. */
async function connected(size: number, options: ClientOptions = {}) {
  const members = Array.from({ length: size }, (_, at) => ({
    header: { clusterId: 1n, memberId: BigInt(at + 1), revision: 10 },
    calls: [] as string[],
    /** Delays the answers. Their headers are those of the time of the request. */
    gate: Promise.resolve(),
  }));
  const channels = members.map(
    (member, at): Channel => ({
      name: `m${at}`,
      start({ method }, receiver) {
        member.calls.push(method.method);
        const frame = encodeFrame(method.response, { header: member.header });
        void member.gate.then(() => {
          receiver.onFrame(frame);
          receiver.onEnd();
        });
        return { resume() {}, cancel() {} };
      },
      close() {},
    }),
  );
  const warnings: string[] = [];
  const onWarning = ({ message }: Error) => void warnings.push(message);
  const connection = new Connection(channels, { onWarning, ...options });
  onTestFinished(() => connection.close());
  const read = async () => (await connection.call('Range', { key }, { isRepeatable: true })).header;
  const write = () => connection.call('Put', { key });
  await read();
  const first = members[0] ?? expect.unreachable();
  return { connection, members, first, warnings, read, write, epoch: connection.epochs.ended };
}

test('the only member stays refused after it has caught up, and gets no further write', async () => {
  const { first, warnings, read, write, epoch } = await connected(1);
  first.header.revision = 2;
  await expect(write()).rejects.toMatchObject({ code: 'STORE_ROLLED_BACK', effect: 'unknown' });
  first.header.revision = 50;
  const refusal = { code: 'STORE_ROLLED_BACK', effect: 'none', retryable: false };
  await expect(read()).rejects.toMatchObject(refusal);
  await expect(write()).rejects.toMatchObject(refusal);
  expect(first.calls.filter((name) => name === 'Put')).toHaveLength(1);
  expect([epoch.aborted, warnings]).toEqual([true, [expect.stringContaining('from revision 10 to 2')]]);
});

test.each([
  ['another member', { clusterId: 1n, memberId: 7n, revision: 11 }],
  ['a new epoch', { clusterId: 2n, memberId: 1n, revision: 1.8e15 }],
])('the endpoint is used again when %s answers there', async (_, header) => {
  const { first, read, write } = await connected(1);
  first.header.revision = 2;
  await expect(read()).rejects.toMatchObject({ code: 'STORE_ROLLED_BACK' });
  first.header = header;
  expect(await write()).toMatchObject({ header });
});

test('calls continue on a member that did not go back', async () => {
  const { first, read, write } = await connected(3);
  first.header.revision = 2;
  expect(await read()).toMatchObject({ revision: 10 });
  expect(await write()).toMatchObject({ header: { revision: 10 } });
});

test('all members of a restored cluster are refused, although they catch up before the next call', async () => {
  const { members, warnings, read, write } = await connected(3);
  for (const { header } of members) header.revision = 2;
  await expect(write()).rejects.toMatchObject({ effect: 'unknown' });
  await expect.poll(() => warnings).toHaveLength(3);
  for (const { header } of members) header.revision = 50;
  await expect(read()).rejects.toMatchObject({ code: 'STORE_ROLLED_BACK' });
});

test('with followsRollbacks, the client warns once, ends its epoch and continues', async () => {
  const { first, warnings, read, epoch } = await connected(1, { followsRollbacks: true });
  first.header.revision = 2;
  expect(await Promise.all([read(), read()])).toMatchObject([{ revision: 2 }, { revision: 2 }]);
  await read();
  expect([epoch.aborted, warnings.length]).toEqual([true, 1]);
});

test('an answer that a later one has overtaken is no rollback', async () => {
  const { first, read, epoch } = await connected(1);
  let open = () => {};
  first.gate = new Promise((resolve) => {
    open = resolve;
  });
  const slow = read();
  first.gate = Promise.resolve();
  first.header.revision = 20;
  await read();
  open();
  expect([(await slow)?.revision, epoch.aborted]).toEqual([10, false]);
});

test('answers that may lag are no rollback', async () => {
  const { connection, first, epoch } = await connected(1);
  first.header.revision = 2;
  await connection.call('Range', { key, serializable: true });
  await connection.call('Txn', { compare: [{ key }] });
  await connection.call('LeaseKeepAlive', { ID: 1n });
  await connection.call('Status', {});
  expect(epoch.aborted).toBe(false);
});
