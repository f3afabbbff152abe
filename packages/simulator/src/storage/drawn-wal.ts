/** The real write-ahead log on a simulated drive, with limits that are drawn at every start. */
import { openWal } from '@synod/storage-wal/portable';
import { pick } from '../drawing.js';
import type { OpenStorage } from './open-storage.js';

/**
 * Returns the real write-ahead log with small segments and snapshots, so that new ones are made often.
 *
 * @param open - Opens the log. Default: `openWal` of `@synod/storage-wal`.
 */
export function drawnWal(open: typeof openWal = openWal): OpenStorage {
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
        if (settings.chance(0.01)) throw new Error('an injected fault of a listener');
      },
    });
}
