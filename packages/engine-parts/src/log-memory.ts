/**
 * Memory for the copies that an engine keeps in its log. Short commands share blocks, because an allocation costs more
 * than copying a kilobyte. The log is discarded in order, so the commands of a block are freed at about the same time.
 *
 * The host never gets bytes of these blocks. Its copies share memory only within one batch, because a host that
 * overwrites or transfers the whole buffer of one would change others.
 */
import type { Bytes, Entry, LogIndex } from '@synod/core';
import { BatchCopier, BytePool, copyEntries } from '@synod/core/toolkit';
import type { EngineState } from './engine-state.js';

/** Makes copies of bytes. */
interface Copier {
  copy(data: Uint8Array): Bytes;
}

/** The memory of one engine's log. */
interface LogMemory {
  readonly pool: BytePool;
  /** Total length of the engine's copies so far. */
  copiedBytes: number;
}

/** An engine copies this many bytes before it takes its first block, so that many idle engines need little memory. */
const unpooledBytes = 16 * 1024;
/** A longer batch is worth an allocation of its own. */
const pooledBatchBytesMax = 4096;

/** Not part of the engine's state, because checkpoints and fingerprints must not contain it. */
const memories = new WeakMap<EngineState, LogMemory>();
const createMemory = (): LogMemory => ({ pool: new BytePool(), copiedBytes: 0 });
const separately: Copier = { copy: (data) => new Uint8Array(data) };

/** Returns the copier for a batch of commands or entries that will all be appended to the log. */
export function copierForLog(state: EngineState, batch: readonly { readonly data: Uint8Array }[]): Copier {
  const memory = memories.getOrInsertComputed(state, createMemory);
  let bytes = 0;
  for (const { data } of batch) bytes += data.length;
  memory.copiedBytes += bytes;
  const isPooled = bytes <= pooledBatchBytesMax && memory.copiedBytes > unpooledBytes;
  return isPooled ? memory.pool : new BatchCopier(batch);
}

/**
 * Returns copies of received entries. They share memory only if they continue the log, which ends at `lastIndex`.
 * Of other entries the engine may keep only a few, which must not keep the memory of the rest alive.
 */
export function copyReceived(
  state: EngineState,
  entries: readonly Entry[],
  lastIndex: LogIndex,
): readonly Entry[] {
  const continuesLog = entries.at(0)?.index === lastIndex + 1;
  return copyEntries(entries, continuesLog ? copierForLog(state, entries) : separately);
}
