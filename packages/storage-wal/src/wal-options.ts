/** Settings, limits and events of a storage. */
import type { FileSystem, Incarnation } from '@synod/core';
import { guarded, parseIncarnation, parseInteger, type Resolved } from '@synod/core/toolkit';

/** Limits and event listener of a storage; every field has a default. */
export interface WalSettings {
  /**
   * Maximum length of a segment in bytes: 4 KiB to 1 GiB. Default 64 MiB. A batch that is longer gets its own segment.
   */
  readonly segmentBytesMax?: number | undefined;
  /**
   * Length at which a pending batch accepts no more writes, in bytes: 1 KiB to 256 MiB. Default 4 MiB. Bounds the
   * latency by limiting how much one sync writes.
   */
  readonly batchBytesMax?: number | undefined;
  /** Maximum length of one write in bytes, as stored: 1 KiB to 1 GiB. Default 64 MiB. Longer writes are refused. */
  readonly recordBytesMax?: number | undefined;
  /**
   * Once the log has this many full segments and half of it is obsolete, the entries that are still needed are moved out
   * of the oldest segment, so that it can be deleted. Range: 1 to 1000. Default 4. Moved entries fill at most a quarter
   * of each new segment.
   */
  readonly segmentsBeforeMove?: number | undefined;
  /**
   * Number of zeros to preallocate at a time, in bytes: 0 (none) to 64 MiB. Default 1 MiB. Syncs within preallocated
   * space are faster, because the file system has no metadata to write. The zeros are cut off at a clean close.
   */
  readonly preallocateBytes?: number | undefined;
  /**
   * Disk space to reserve in the file `reserve`, in bytes: 0 (none) to 1 GiB. Default 4 MiB. It is released when the
   * disk is full, so that votes, pending writes and the snapshot that allows the log to shrink can still be stored.
   */
  readonly reserveBytes?: number | undefined;
  /**
   * Number of bytes that the disk writes atomically, even if power fails: 1 to 4096. Default 512, the sector size of
   * disks. Used to distinguish a damaged last batch from a torn write. With 1, no atomicity is assumed, and almost any
   * damage to the last batch counts as a torn write.
   */
  readonly sectorBytes?: number | undefined;
  /**
   * Number of snapshot bytes that one checksum covers, which is also the minimum length of a read: 512 bytes to 16 MiB.
   * Default 256 KiB.
   */
  readonly snapshotChunkBytes?: number | undefined;
  /** Called for each event, synchronously during storage operations: it must return quickly. An exception causes a process warning. */
  readonly onEvent?: ((event: WalEvent) => void) | undefined;
}

/** Options of {@link openWal}. */
export interface WalOptions extends WalSettings {
  /** File system of the storage. Nothing else may write to it while the storage is open. */
  readonly fileSystem: FileSystem;
  /** Random id for a new storage: 32 lower-case hexadecimal digits. Ignored if the storage exists. */
  readonly incarnation: Incarnation;
}

/** An event of a storage. */
export type WalEvent =
  /** The log continues in a new segment. */
  | { readonly type: 'segmentCreated'; readonly file: string }
  /** A segment was deleted, because nothing in it is needed any more. */
  | { readonly type: 'segmentRemoved'; readonly file: string }
  /** Live entries were copied to the end of the log, so that an old segment can be deleted. */
  | { readonly type: 'entriesMoved'; readonly file: string; readonly entries: number; readonly bytes: number }
  /** A torn write at the end of the log was cut off. Nothing in it had been acknowledged. */
  | { readonly type: 'tornTailCut'; readonly file: string; readonly offset: number; readonly bytes: number }
  /** Durable data is damaged or missing, and is replaced from the log, from the state machine or from the peers. */
  | { readonly type: 'damageFound'; readonly reason: string }
  /** A snapshot became durable. */
  | { readonly type: 'snapshotSaved'; readonly file: string; readonly bytes: number }
  /**
   * The disk is full. With `left: 'reserve'`, reserved space was released and saves still succeed; with `nothing`,
   * saves wait until there is space.
   */
  | { readonly type: 'full'; readonly left: 'reserve' | 'nothing' }
  /** There is space again, and the whole reserve is restored. */
  | { readonly type: 'spaceAvailable' }
  /** A write or sync failed: the storage accepts nothing more. */
  | { readonly type: 'failed'; readonly error: Error };

/** Settings with all defaults applied. */
export interface WalLimits extends Resolved<Omit<WalSettings, 'onEvent'>> {
  /** Calls the event listener, if there is one; never throws. */
  readonly emit: (event: WalEvent) => void;
}

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;
const gibibyte = 1024 * mebibyte;

const ranges = {
  segmentBytesMax: { fallback: 64 * mebibyte, least: 4 * kibibyte, most: gibibyte },
  batchBytesMax: { fallback: 4 * mebibyte, least: kibibyte, most: 256 * mebibyte },
  recordBytesMax: { fallback: 64 * mebibyte, least: kibibyte, most: gibibyte },
  segmentsBeforeMove: { fallback: 4, least: 1, most: 1000 },
  preallocateBytes: { fallback: mebibyte, least: 0, most: 64 * mebibyte },
  reserveBytes: { fallback: 4 * mebibyte, least: 0, most: gibibyte },
  sectorBytes: { fallback: 512, least: 1, most: 4096 },
  snapshotChunkBytes: { fallback: 256 * kibibyte, least: 512, most: 16 * mebibyte },
} satisfies Record<Exclude<keyof WalLimits, 'emit'>, object>;

/**
 * Checks the settings and applies the defaults.
 *
 * @throws InvalidArgumentError when a setting is out of range.
 */
export function walLimits(options: WalOptions): WalLimits {
  parseIncarnation(options.incarnation);
  const { onEvent } = options;
  const sizes = Object.entries(ranges).map(([name, { fallback, least, most }]) => [
    name,
    parseInteger(Reflect.get(options, name) ?? fallback, name, least, most),
  ]);
  return {
    ...Object.fromEntries(sizes),
    // An exception of the listener must not be mistaken for a failure of the storage.
    emit: guarded('onEvent of the write-ahead log', (event: WalEvent) => onEvent?.(event)),
  };
}

/** Names of the fields of {@link WalSettings}. */
export const walSettingNames = [...Object.keys(ranges), 'onEvent'];
