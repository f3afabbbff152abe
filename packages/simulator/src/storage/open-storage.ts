/** Interface for opening a real storage on the disk of a simulated node. */
import type { FileSystem, NodeId, NodeStorage, Random } from '@synod/core';
import { openWal, type WalOptions } from '@synod/storage-wal/portable';
import { pick } from '../drawing.js';

/** Parameters for opening a storage. */
export interface StorageOpening {
  /** The node that owns the storage. */
  readonly node: NodeId;
  /** The simulated disk. */
  readonly fileSystem: FileSystem;
  /**
   * Random generator with the same state for every node and every start in a run. Draw the storage's limits from it.
   */
  readonly settings: Random;
  /**
   * Counts a situation in the report's coverage.
   *
   * @param situation - Its name.
   */
  readonly reach: (situation: string) => void;
}

/**
 * Opens the storage of a node, or creates it if there is none, as {@link NodeStorage} describes. If data is corrupted,
 * it must reject with an error of code `STORAGE_CORRUPT`. It must use only the time, randomness and files that it is
 * given.
 */
export type OpenStorage = (opening: StorageOpening) => Promise<NodeStorage>;

/**
 * Returns the real write-ahead log with small segments and snapshots, so that new segments and snapshots are created
 * often.
 *
 * @param open - Opens the log. Default: `openWal` of `@synod/storage-wal`.
 */
export function drawnWal(open: (options: WalOptions) => Promise<NodeStorage> = openWal): OpenStorage {
  return ({ fileSystem, settings, reach }) =>
    open({
      fileSystem,
      incarnation: Array.from({ length: 4 }, () => settings.uint32().toString(16).padStart(8, '0')).join(''),
      segmentBytesMax: pick(settings, [4096, 8192, 65_536]),
      batchBytesMax: pick(settings, [1024, 4 << 20]),
      segmentsBeforeMove: settings.integer(1, 5),
      preallocateBytes: pick(settings, [0, 1000, 8192]),
      reserveBytes: pick(settings, [0, 2000, 10_000]),
      snapshotChunkBytes: pick(settings, [512, 4096]),
      onEvent: ({ type }) => {
        reach(`log ${type}`);
        // Exceptions of listeners must not affect the log.
        if (settings.chance(0.01)) throw new Error('an injected listener failure');
      },
    });
}
