/** A follower submits more than the transport's queue to the leader holds, over real sockets. */
import { join } from 'node:path';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { openNode, type PlatformEvent } from '../index.js';
import { openSystemPlatform } from '../system.js';

afterAll(cleanUp);
const ids = ['n1', 'n2', 'n3'];

/** Opens a node whose machine records the first byte and the length of each command, by its index. */
async function start(id: string, peers: Record<string, string>, port: number) {
  const directory = join(await temporaryDirectory('node'), id);
  const system = await openSystemPlatform({ id, directory, listen: { host: '127.0.0.1', port } });
  const listeners: ((event: PlatformEvent) => void)[] = [];
  system.onEvent?.((event) => {
    for (const listener of listeners) listener(event);
  });
  const applied = new Map();
  const node = await openNode({
    id,
    peers,
    platform: { ...system, onEvent: (listener) => void listeners.push(listener) },
    machine: {
      keptState: null,
      apply: (index, command) => void applied.set(index, [command[0], command.length]),
      snapshot: () => [],
      restore: () => expect.unreachable(),
    },
  });
  onTestFinished(() => node.stop());
  return { node, applied, listeners };
}

it('applies each command once, also one that a listener submits when the queue overflows', async () => {
  const port = await reservePorts(ids.length);
  const peers = Object.fromEntries(ids.map((id, at) => [id, `ws://127.0.0.1:${port + at}`]));
  const members = await Promise.all(ids.map((id, at) => start(id, peers, port + at)));
  for (const { node } of members) await node.ready();
  for (const { node } of members) await node.barrier();
  const { node, applied, listeners } = members.find(({ node }) => !node.isLeader) ?? expect.unreachable();

  const submitted: Promise<unknown>[] = [];
  const submit = (mark: number, length: number) =>
    submitted.push(
      node
        .submit(new Uint8Array(length).fill(mark), { timeoutMs: 30_000 })
        .then((index) => [index, [mark, length]]),
    );
  let hasOverflowed = false;
  listeners.push((event) => {
    if (event.type !== 'dropped' || event.lane !== 'request' || hasOverflowed) return;
    hasOverflowed = true;
    submit(255, 1_200_000);
  });
  for (let mark = 0; mark < 50; mark++) submit(mark, 500_000);

  await expect.poll(() => hasOverflowed).toBe(true);
  const acknowledged = await Promise.all(submitted);
  await node.barrier();
  expect([...applied]).toEqual(acknowledged);
});
