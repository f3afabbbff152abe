/** The block stores, for tests that must pass with each of them. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as lmdb from 'lmdb';
import { onTestFinished } from 'vitest';
import type { BlockStore } from '../../../src/kv/index.js';
import { LmdbBlocks } from '../../../src/kv/lmdb.js';
import { memoryBlocks } from '../../../src/kv/versions/segment.js';

/** Names, and functions that open a block store until the end of the current test. */
export const blockStores: readonly [string, () => BlockStore][] = [
  ['memory', () => memoryBlocks],
  [
    'lmdb',
    () => {
      const blocks = new LmdbBlocks(lmdb, { file: temporaryFile() });
      onTestFinished(() => blocks.close());
      return blocks;
    },
  ],
];

/** Returns a path in a directory that is removed after the current test. */
export function temporaryFile(): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-kv-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return join(directory, 'store.mdb');
}
