/**
 * Keeps the values and the history of a store in an LMDB file, for data that is larger than the memory. The index of
 * the keys stays in memory, as in etcd. Needs the optional peer dependency `lmdb`.
 *
 * @packageDocumentation
 */

import { rmSync } from 'node:fs';
import { CallbackGuard, invariant, ownerOnly, parseKnown } from '@synod/core/toolkit';
import type * as Lmdb from 'lmdb';
import { type Block, type BlockStore, memoryBlocks } from './versions/segment.js';

/** Options of {@link LmdbBlocks}. */
export interface LmdbOptions {
  /** Path of the file. An existing file is deleted, and so is its lock file (suffix `-lock`). */
  readonly file: string;
  /**
   * Called when writes to the file begin to fail, for example because the disk is full. The store continues, and keeps
   * the unwritten blocks in memory.
   */
  readonly onWriteError?: (error: unknown) => void;
}

/**
 * A block store in a temporary LMDB file. The file is never synced or opened again: the replica's log and snapshots
 * provide durability. The file does not shrink, but freed space is reused.
 *
 * @example
 * ```ts
 * const blocks = new LmdbBlocks(await import('lmdb'), { file: 'data/store.mdb' });
 * const machine = new KvStateMachine({ blocks });
 * // After the node is closed:
 * await blocks.close();
 * ```
 */
export class LmdbBlocks implements BlockStore {
  readonly #file: string;
  readonly #database: Lmdb.RootDatabase<Uint8Array, number>;
  readonly #guard: CallbackGuard;
  /** Blocks to remove with the next write. */
  #freed: number[] = [];
  readonly #collected = new FinalizationRegistry<number>((id) => this.#freed.push(id));
  #lastId = 0;
  #isFailing = false;

  /**
   * @param lmdb - The package. The caller imports it on demand, so that an application can be bundled without it.
   * @throws Error of the file system or of LMDB when the file cannot be created.
   */
  constructor(lmdb: Pick<typeof Lmdb, 'open'>, options: LmdbOptions) {
    const { file, onWriteError } = parseKnown(options, 'options', ['file', 'onWriteError']);
    this.#file = file;
    this.#guard = new CallbackGuard(({ error }) => onWriteError?.(error));
    this.#removeFiles();
    // The map reserves only virtual address space. A small map would have to be enlarged often, and each old mapping
    // counts as resident memory.
    const mapSize = 2 ** 36;
    // The types of the package lack this option.
    const permissions = { permissionsMode: ownerOnly.file };
    this.#database = lmdb.open({
      ...permissions,
      mapSize,
      path: file,
      noSubdir: true,
      noSync: true,
      encoding: 'binary',
    });
  }

  /** Stores a block. Called by the state machine. */
  write(bytes: Uint8Array): Block {
    const id = ++this.#lastId;
    try {
      this.#commit(id, bytes);
    } catch (error) {
      if (!this.#isFailing) this.#guard.report('write', error);
      this.#isFailing = true;
      return memoryBlocks.write(bytes);
    }
    this.#isFailing = false;
    const block: Block = {
      read: (start, end) => this.#read(id, start, end),
      release: () => {
        if (this.#collected.unregister(block)) this.#freed.push(id);
      },
    };
    this.#collected.register(block, id, block);
    return block;
  }

  /** Closes and deletes the file. The state machine and its snapshots must not be used afterwards. */
  async close(): Promise<void> {
    await this.#database.close();
    this.#removeFiles();
  }

  // A separate method, because in write() the block's closures would capture `bytes` and keep it in memory.
  #commit(id: number, bytes: Uint8Array): void {
    this.#database.transactionSync(() => {
      for (const freed of this.#freed) this.#database.removeSync(freed);
      this.#database.putSync(id, bytes);
    });
    this.#freed = [];
  }

  #read(id: number, start: number, end: number): Uint8Array {
    const shared = this.#database.getBinaryFast(id);
    invariant(shared !== undefined, 'a block must not be read after it was freed');
    // A copy, because the buffer is valid only until the next operation.
    return new Uint8Array(shared.buffer, shared.byteOffset + start, end - start).slice();
  }

  #removeFiles(): void {
    for (const file of [this.#file, `${this.#file}-lock`]) rmSync(file, { force: true });
  }
}
