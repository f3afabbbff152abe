/**
 * Runs the conformance suite with the in-memory reference storage, and with storages that each have one mistake, which
 * the suite must find.
 */

import { createMembership, type DurableWrite, type NodeStorage, type SnapshotMeta } from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import { type StorageDisk, storageCases } from '../src/conformance/index.js';

let disks = 0;

function newDisk(): StorageDisk {
  const incarnation = `${++disks}`.padStart(32, '0');
  let storage: MemoryNodeStorage | undefined;
  return {
    async open() {
      storage = storage?.reopen() ?? new MemoryNodeStorage(incarnation);
      return storage;
    },
    crash: () => storage?.fail('the process was killed'),
    failSyncs: () => storage?.fail('the disk is broken'),
    fill: () => storage?.fail('no space is left'),
  };
}

describe('storage contract: memory', () => {
  for (const { name, run } of storageCases({ newDisk })) it(name, run);
});

type Mistake = (inner: NodeStorage) => Partial<NodeStorage>;

function withMistake(mistake: Mistake): StorageDisk {
  const disk = newDisk();
  return {
    ...disk,
    async open(): Promise<NodeStorage> {
      const inner = await disk.open();
      return {
        incarnations: inner.incarnations,
        close: () => inner.close(),
        recover: () => inner.recover(),
        save: (write: DurableWrite) => inner.save(write),
        beginSnapshot: (meta) => inner.beginSnapshot(meta),
        openSnapshot: () => inner.openSnapshot(),
        ...mistake(inner),
      };
    },
  };
}

function withSwappedBlocks(bytes: Uint8Array) {
  const swapped = new Uint8Array(bytes);
  if (bytes.length >= 8192) swapped.copyWithin(0, 4096, 8192).set(bytes.subarray(0, 4096), 4096);
  return swapped;
}

function withOnlyIds(meta: SnapshotMeta): SnapshotMeta {
  return { ...meta, membership: createMembership(meta.membership.members.map(({ id }) => id)) };
}

const mistakes: readonly (readonly [what: string, mistake: Mistake])[] = [
  [
    'resolves a save before it is durable',
    (inner) => ({
      async save(write) {
        inner.save(write).catch(() => undefined);
      },
    }),
  ],
  ['loses the hard state', (inner) => ({ save: ({ hardState, ...write }) => inner.save(write) })],
  ['does not truncate', (inner) => ({ save: ({ truncateFrom, ...write }) => inner.save(write) })],
  ['does not discard', (inner) => ({ save: ({ discardThrough, ...write }) => inner.save(write) })],
  [
    'delays a write that has only a vote until the next write or close()',
    (inner) => {
      const delayed: DurableWrite[] = [];
      const flush = () => delayed.splice(0).map((write) => inner.save(write));
      return {
        async save(write) {
          const { entries, hardState, truncateFrom, discardThrough } = write;
          const changesLog = entries.length > 0 || truncateFrom !== undefined || discardThrough !== undefined;
          delayed.push(write);
          if (changesLog || hardState === undefined) await Promise.all(flush());
        },
        async close() {
          await Promise.all([...flush(), inner.close()]);
        },
      };
    },
  ],
  [
    'does not discard beyond its last entry',
    (inner) => ({
      save(write) {
        const { discardThrough, ...rest } = write;
        const last = inner.recover().entries.at(-1);
        const isBeyond =
          discardThrough !== undefined && last !== undefined && discardThrough.index > last.index;
        return inner.save(isBeyond ? rest : write);
      },
    }),
  ],
  [
    'has one temporary file for all snapshots',
    (inner) => {
      let file: Uint8Array[] = [];
      return {
        async beginSnapshot(meta) {
          const writer = await inner.beginSnapshot(meta);
          file = [];
          return {
            write(chunk) {
              file.push(new Uint8Array(chunk));
              return writer.write(new Uint8Array(0));
            },
            async commit() {
              for (const chunk of file) await writer.write(chunk);
              return await writer.commit();
            },
            abort: () => writer.abort(),
          };
        },
      };
    },
  ],
  [
    'stores only the ids of members',
    (inner) => ({ beginSnapshot: (meta) => inner.beginSnapshot(withOnlyIds(meta)) }),
  ],
  [
    'gives the reader of a snapshot only the ids of members',
    (inner) => ({
      async openSnapshot() {
        const reader = await inner.openSnapshot();
        return reader && { ...reader, meta: withOnlyIds(reader.meta) };
      },
    }),
  ],
  [
    'swaps two blocks of a snapshot',
    (inner) => ({
      async openSnapshot() {
        const reader = await inner.openSnapshot();
        return reader && { ...reader, read: (...range) => reader.read(...range).then(withSwappedBlocks) };
      },
    }),
  ],
  [
    'swaps two blocks of a long entry',
    (inner) => ({
      save(write) {
        const entries = write.entries.map((entry) => ({ ...entry, data: withSwappedBlocks(entry.data) }));
        return inner.save({ ...write, entries });
      },
    }),
  ],
  [
    'sorts the numbers of the chunks of a snapshot as text',
    (inner) => ({
      async beginSnapshot(meta) {
        const writer = await inner.beginSnapshot(meta);
        const chunks: { name: string; bytes: Uint8Array }[] = [];
        return {
          write(chunk) {
            chunks.push({ name: String(chunks.length), bytes: new Uint8Array(chunk) });
            return writer.write(new Uint8Array(0));
          },
          async commit() {
            chunks.sort((left, right) => (left.name < right.name ? -1 : 1));
            for (const { bytes } of chunks) await writer.write(bytes);
            return await writer.commit();
          },
          abort: () => writer.abort(),
        };
      },
    }),
  ],
  [
    'splits a write',
    (inner) => ({
      async save({ hardState, ...write }) {
        await inner.save(write);
        if (hardState !== undefined) await inner.save({ receipt: write.receipt, entries: [], hardState });
      },
    }),
  ],
  [
    'returns whole snapshots only',
    (inner) => ({
      async openSnapshot() {
        const reader = await inner.openSnapshot();
        return reader && { ...reader, read: () => reader.read(0, reader.bytesTotal) };
      },
    }),
  ],
  [
    'shows a snapshot before it is committed',
    (inner) => ({
      async beginSnapshot(meta) {
        const writer = await inner.beginSnapshot(meta);
        const written: Uint8Array[] = [];
        return {
          async write(chunk) {
            written.push(chunk);
            const early = await inner.beginSnapshot(meta);
            for (const each of written) await early.write(each);
            await early.commit();
          },
          commit: () => writer.commit(),
          abort: () => writer.abort(),
        };
      },
    }),
  ],
  [
    'recovers only entries from an index on',
    (inner) => ({
      recover() {
        const state = inner.recover();
        return { ...state, entries: state.entries.slice(0, -1) };
      },
    }),
  ],
];

describe('the conformance suite', () => {
  it.each(mistakes)('detects a storage that %s', async (_, mistake) => {
    const found: string[] = [];
    for (const { name, run } of storageCases({ newDisk: () => withMistake(mistake) })) {
      await run().catch((error: unknown) => {
        expect(error).toMatchObject({ code: 'NOT_COMPLIANT' });
        found.push(name);
      });
    }
    expect(found).not.toEqual([]);
  });
});
