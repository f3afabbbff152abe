/** Measures the speed and the free space of the disk of a node. */
import { statfs } from 'node:fs/promises';
import type { DiskSignals } from '../rest/explain-documents.js';
import { median } from './quantities.js';

const savesKept = 15;
const savesMin = 3;
const saveAgeMsMax = 30_000;

/** The measurements of one disk. */
export class DiskMonitor {
  readonly #directory: string;
  readonly #recent: { readonly durationMs: number; readonly atMs: number }[] = [];
  #saves = 0;
  #blockedAtMs: number | undefined;
  #space: Pick<DiskSignals, 'freeBytes' | 'totalBytes'> = {};
  #isReadingSpace = false;

  /** @param directory - A directory on the disk. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Records that a write became durable. */
  saved(durationMs: number): void {
    this.#recent[this.#saves++ % savesKept] = { durationMs, atMs: performance.now() };
    this.#blockedAtMs = undefined;
  }

  /** Records whether writes are in flight, and reads the free space. */
  async sample(isSaving: boolean): Promise<void> {
    this.#blockedAtMs = isSaving ? (this.#blockedAtMs ?? performance.now()) : undefined;
    // Allow only one call at a time. On a blocked disk, further calls would occupy all threads of Node's thread pool.
    if (this.#isReadingSpace) return;
    this.#isReadingSpace = true;
    this.#space = await statfs(this.#directory).then(
      ({ bavail, blocks, bsize }) => ({ freeBytes: bavail * bsize, totalBytes: blocks * bsize }),
      () => ({}),
    );
    this.#isReadingSpace = false;
  }

  /** Returns the measurements. */
  document(): DiskSignals {
    const nowMs = performance.now();
    const recent = this.#recent.filter(({ atMs }) => nowMs - atMs < saveAgeMsMax);
    return {
      syncMs: recent.length < savesMin ? undefined : median(recent.map(({ durationMs }) => durationMs)),
      blockedMs: Math.round(nowMs - (this.#blockedAtMs ?? nowMs)),
      ...this.#space,
    };
  }
}
