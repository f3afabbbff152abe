/** The option `--store`: whether a node keeps values and history in memory or in a file. */

import * as path from 'node:path';
import { InvalidArgumentError } from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import type { Block, BlockStore } from '@synod/etcd-server/kv';
import type { LmdbBlocks } from '@synod/etcd-server/lmdb';
import { describeError } from '../exit-codes.js';

/** Description of the option, for the help. */
export const storeHelp = 'where values and history are kept: memory, or lmdb for data larger than the memory';

/**
 * The LMDB file of a node. The state machine is created first, and the file is opened later, once the data directory is
 * locked.
 */
export class StoreFile implements BlockStore {
  #blocks: LmdbBlocks | undefined;

  /**
   * Creates the file.
   *
   * @param onEvent - Called when writes begin to fail.
   * @throws {@link InvalidArgumentError} when the package `lmdb` cannot be loaded.
   */
  async open(
    data: string,
    onEvent: (event: { type: 'storeFileFailed'; message: string }) => void,
  ): Promise<void> {
    const lmdb = await import('@synod/etcd-server/lmdb').catch((error: unknown) => {
      throw new InvalidArgumentError(
        `--store lmdb needs the npm package lmdb: install it beside @synod/cluster (${describeError(error)})`,
      );
    });
    const file = path.join(data, 'store.mdb');
    const onWriteError = (error: unknown) =>
      onEvent({
        type: 'storeFileFailed',
        message: `${file} cannot be written, so new values stay in memory: ${describeError(error)}`,
      });
    this.#blocks = new lmdb.LmdbBlocks({ file, onWriteError });
  }

  /** Stores a block. */
  write(bytes: Uint8Array): Block {
    invariant(this.#blocks !== undefined, 'the store file must be open while the replica runs');
    return this.#blocks.write(bytes);
  }

  /** Closes and deletes the file, if it is open. */
  async close(): Promise<void> {
    await this.#blocks?.close();
  }
}
