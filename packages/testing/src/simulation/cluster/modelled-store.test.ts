/** Runs the conformance tests for storages with the simulator's storage model. */
import { InvalidArgumentError, type NodeStorage, Random } from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { describe, it } from 'vitest';
import { type StorageDisk, storageCases } from '../../conformance/index.js';
import { Coverage } from '../coverage.js';
import { ModelledStore } from './modelled-store.js';

let disks = 0;

/** The model has no incarnations, so they use the in-memory storage. */
class ModelledDisk implements StorageDisk {
  readonly #random = new Random(++disks);
  #register = new MemoryNodeStorage(`${disks}`.padStart(32, '0'));
  readonly #store = this.#createStore();
  readonly #saves = new Set<Promise<void>>();
  #starts = 0;

  async open(): Promise<NodeStorage> {
    const starts = ++this.#starts;
    let isClosed = false;
    this.#register = this.#register.reopen();
    const isOver = () => isClosed || starts !== this.#starts;
    return {
      incarnations: this.#register.incarnations,
      ...this.#log(isOver),
      close: async () => {
        isClosed = true;
        // The model does not report writes after a shutdown, so wait for them here.
        await Promise.all(this.#saves);
      },
    };
  }

  crash(): void {
    this.#starts++;
    this.#saves.clear();
    this.#store.end();
  }

  #createStore(): ModelledStore {
    return new ModelledStore({
      random: this.#random,
      coverage: new Coverage(),
      savesInFlightMax: () => 16,
      restartLater: () => undefined,
      meanSyncUs: () => 100,
      later: (_delayUs, run, otherwise) => {
        const starts = this.#starts;
        setImmediate(() => (starts === this.#starts ? run() : otherwise?.()));
      },
      stop: () => undefined,
      settle: () => undefined,
    });
  }

  #log(isOver: () => boolean): Omit<NodeStorage, 'incarnations' | 'close'> {
    const store = this.#store;
    const saves = this.#saves;
    return {
      recover: () => store.disk.recover(),
      async save(write) {
        if (isOver()) throw new InvalidArgumentError('the storage is closed');
        const saved = new Promise<void>((resolve) => store.save(write, resolve));
        saves.add(saved);
        await saved;
        saves.delete(saved);
      },
      async beginSnapshot(meta) {
        const chunks: Uint8Array[] = [];
        let hasEnded = false;
        const checkOpen = () => {
          if (hasEnded) throw new InvalidArgumentError('the snapshot is already committed or aborted');
        };
        return {
          async write(chunk) {
            checkOpen();
            chunks.push(chunk.slice());
          },
          async commit() {
            checkOpen();
            hasEnded = true;
            const bytes = new Uint8Array(Buffer.concat(chunks));
            await new Promise<void>((resolve) => store.storeSnapshot({ meta, bytes }, () => resolve()));
          },
          async abort() {
            hasEnded = true;
          },
        };
      },
      async openSnapshot() {
        const { stored } = store.disk;
        if (stored === undefined) return undefined;
        const { meta, bytes } = stored;
        return {
          meta,
          bytesTotal: bytes.length,
          read: async (offset, length) => bytes.slice(offset, offset + length),
          close: async () => undefined,
        };
      },
    };
  }
}

describe('storage contract: the storage model of the simulator', () => {
  const pause = () => new Promise<void>((resolve) => setImmediate(resolve));
  for (const { name, run } of storageCases({ newDisk: () => new ModelledDisk(), pause })) it(name, run);
});
