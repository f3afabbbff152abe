/** Test helpers for storages. */
import { syncBuiltinESMExports } from 'node:module';
import type { DurableWrite, Entry, NodeStorage } from '@synod/core';
import { SimulatedDrive } from '@synod/testing';
import { onTestFinished } from 'vitest';
import { openWal, type WalSettings, type WalStorage } from '../src/index.js';
import { snapshotMeta } from './durable-model.js';

export const incarnation = '00112233445566778899aabbccddeeff';

const bare: WalSettings = { preallocateBytes: 0, reserveBytes: 0, sectorBytes: 1 };

/** Creates a drive with short blocks, so that a crash can tear even small writes. */
export function newDrive(): SimulatedDrive {
  return new SimulatedDrive({ blockBytes: 16 });
}

/**
 * Opens a storage without preallocation and reserve. A sector has one byte, because the simulated drive can tear a
 * write at any byte.
 */
export function openOn(disk: SimulatedDrive, settings: WalSettings = {}): Promise<WalStorage> {
  return openWal({ ...bare, ...settings, fileSystem: disk.boot(), incarnation });
}

/** Makes the storage forget which batches were acknowledged, so that a test can turn the last one into a torn write. */
export function forgetLogEnd(disk: SimulatedDrive): void {
  disk.lose('log-end');
}

export function entryOf(index: number, term = 1, length = 8): Entry {
  return { index, term, kind: 'command', data: new Uint8Array(length).fill(index) };
}

export function writeOf(entries: readonly Entry[], rest: Partial<DurableWrite> = {}): DurableWrite {
  return { receipt: { sequence: 1 }, entries, ...rest };
}

export function indexesOf(storage: NodeStorage): readonly number[] {
  return storage.recover().entries.map((entry) => entry.index);
}

export async function storeSnapshot(storage: NodeStorage, index: number, content: Uint8Array): Promise<void> {
  const writer = await storage.beginSnapshot(snapshotMeta({ index, term: 1 }));
  await writer.write(content);
  await writer.commit();
}

/** Returns the error that a promise rejects with. */
export async function rejectionOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => undefined,
    (error: unknown) => error,
  );
}

/** Returns a number, at first 0, that a test shares with a fault on another thread. */
export function sharedFlag(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(4));
}

/** Makes the start of threads fail until the end of the test. */
export function refuseThreads(): void {
  const threads = process.getBuiltinModule('node:worker_threads');
  const { Worker } = threads;
  const construct = () => {
    throw new Error('threads are not allowed');
  };
  Object.assign(threads, { Worker: new Proxy(Worker, { construct }) });
  // These hooks run in reverse order, so a disk fault that the test adds later is removed first.
  onTestFinished(() => {
    Object.assign(threads, { Worker });
    // A disk fault may have copied the refusing class to the ES module, from which later tests would import it.
    syncBuiltinESMExports();
  });
}

/** Changes `process.platform` until the end of the test. */
export function pretendPlatform(platform: NodeJS.Platform): void {
  const actual = process.platform;
  Object.defineProperty(process, 'platform', { value: platform });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: actual }));
}
