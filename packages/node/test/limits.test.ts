import type { Membership } from '@synod/core';
import { MemoryNetwork, MemoryNodeStorage, type MemoryNodeStorageOptions } from '@synod/core/memory';
import { afterEach, describe, expect, it } from 'vitest';
import type { NodeLimits } from '../src/index.js';
import type { InternalNode } from '../src/internal.js';
import { Counter } from './counter.js';
import { type EngineLimits, engines } from './engines.js';
import { openTestNode } from './open-node.js';

const mebibyte = 1024 * 1024;
const incarnation = '0123456789abcdef0123456789abcdef';
const opened: InternalNode<unknown>[] = [];

afterEach(async () => {
  await Promise.all(opened.splice(0).map((node) => node.stop()));
});

type EngineName = 'raft' | 'paxos';

interface Setting {
  readonly engine?: EngineName;
  readonly limits?: NodeLimits;
  readonly options?: EngineLimits;
  readonly payloadBytesMax?: number;
  readonly storage?: MemoryNodeStorage | MemoryNodeStorageOptions;
  readonly founders?: readonly string[];
}

/** Opens a single node with a transport and a storage that have given limits. */
async function open(setting: Setting): Promise<InternalNode<unknown>> {
  const { engine = 'raft', limits = {}, options = {}, payloadBytesMax, storage = {} } = setting;
  const node = await openTestNode({
    engine: engines[engine](options),
    machine: new Counter(),
    limits,
    id: 'n1',
    founders: setting.founders ?? ['n1'],
    storage: storage instanceof MemoryNodeStorage ? storage : new MemoryNodeStorage(incarnation, storage),
    transport: new MemoryNetwork(payloadBytesMax === undefined ? {} : { payloadBytesMax }).transport('n1'),
    tickMs: 5,
  });
  opened.push(node);
  return node;
}

const refused = (message: RegExp) => ({
  code: 'INVALID_ARGUMENT',
  message: expect.stringMatching(message),
});

describe('openNode rejects', () => {
  it.each<[string, Setting, RegExp]>([
    [
      'a command that the transport cannot carry',
      { limits: { commandBytesMax: 8 * mebibyte }, payloadBytesMax: 4 * mebibyte },
      /commandBytesMax is 8 MiB but the transport's payloadBytesMax .* is 4 MiB: raise that limit, or lower/,
    ],
    [
      'a command that the storage cannot write',
      { limits: { commandBytesMax: 8 * mebibyte }, storage: { writeBytesMax: 4 * mebibyte } },
      /commandBytesMax is 8 MiB but the storage's writeBytesMax .* is 4 MiB/,
    ],
    [
      'a command above pendingBytesMax',
      { limits: { commandBytesMax: mebibyte, pendingBytesMax: 1024 } },
      /commandBytesMax is 1 MiB but pendingBytesMax is 1 KiB/,
    ],
    [
      'a snapshot chunk that the transport cannot carry',
      { limits: { snapshotChunkBytes: mebibyte }, payloadBytesMax: mebibyte },
      /snapshotChunkBytes is 1 MiB but the transport's payloadBytesMax/,
    ],
    [
      'a message size above the limit of the transport',
      { options: { appendBytesMax: mebibyte }, payloadBytesMax: mebibyte },
      /appendBytesMax is 1048576, but one message of the transport accepts at most \d+ bytes/,
    ],
    [
      'a save size above the limit of the storage',
      { options: { saveBytesMax: mebibyte }, storage: { writeBytesMax: mebibyte } },
      /saveBytesMax is 1048576, but one write of the storage accepts at most \d+ bytes/,
    ],
    [
      'a limit of uncommitted bytes below the longest command',
      { options: { uncommittedBytesMax: 1000 }, limits: { commandBytesMax: 1000 } },
      /uncommittedBytesMax is 1000 but the longest command counts as 1032 bytes/,
    ],
    [
      'more members than fit in an entry',
      {
        founders: ['n1', ...Array.from({ length: 1022 }, (_, at) => `${at}`.padStart(64, 'a'))],
        payloadBytesMax: 100_000,
      },
      /an entry with the 1023 members has \d+ bytes, but transport and storage accept entries of at most \d+ bytes/,
    ],
  ])('%s', async (_, setting, message) => {
    await expect(open(setting)).rejects.toMatchObject(refused(message));
  });

  it('an existing entry above lowered limits', async () => {
    const storage = new MemoryNodeStorage(incarnation);
    const before = await open({ storage });
    await before.waitForLeader();
    await before.propose(new Uint8Array(5000));
    await opened.pop()?.close();
    const again = open({ storage: storage.reopen(), payloadBytesMax: 2000 });
    await expect(again).rejects.toMatchObject(refused(/entry 2 of the log has 5000 bytes, but transport/));
  });
});

describe.each<EngineName>(['raft', 'paxos'])('with %s', (engine) => {
  it('a burst of commands with default settings is committed or refused as OVERLOADED', async () => {
    // The limits of a write-ahead log and a WebSocket transport.
    const node = await open({
      engine,
      storage: { writeBytesMax: 64 * mebibyte },
      payloadBytesMax: 4 * mebibyte - 26,
    });
    await node.waitForLeader();
    const burst = Array.from({ length: 2048 }, () => node.propose(new Uint8Array(32_768)));
    const codes = new Set<unknown>();
    for (const outcome of await Promise.allSettled(burst))
      codes.add(outcome.status === 'fulfilled' ? 'committed' : outcome.reason.code);
    expect([...codes].sort()).toEqual(['OVERLOADED', 'committed']);
    await node.propose(new Uint8Array(1));
  });

  it('the limits of the engine follow those of the replica', async () => {
    const node = await open({ engine, limits: { commandBytesMax: 5 * mebibyte } });
    await node.waitForLeader();
    await node.propose(new Uint8Array(5 * mebibyte));
    const tooLong = node.propose(new Uint8Array(5 * mebibyte + 1));
    await expect(tooLong).rejects.toMatchObject({ code: 'TOO_LARGE', retryable: false });
  });

  it('a membership that does not fit in an entry is refused, and the group continues', async () => {
    const node = await open({ engine, payloadBytesMax: 2000 });
    await node.waitForLeader();
    await node.propose(new Uint8Array(1));
    const target: Membership = {
      members: [
        { id: 'n1', ordinal: 1, role: 'voter' },
        ...Array.from({ length: 40 }, (_, at) => ({
          id: `${at}`.padStart(64, 'a'),
          ordinal: at + 2,
          role: 'learner' as const,
        })),
      ],
      outgoingVoters: [],
    };
    await expect(node.changeMembership(target)).rejects.toMatchObject({ code: 'TOO_LARGE' });
    await node.propose(new Uint8Array(1));
  });
});
