/** Compares the memory of this process with its two limits: that of V8's heap, and that of the container or machine. */
import { readFileSync } from 'node:fs';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { isMainThread } from 'node:worker_threads';
import { heapLimit, memoryLimit } from '@synod/core/toolkit';
import type { MemoryGauge } from '../contracts/platform.js';
import { formatBytes } from '../settings/units.js';

/** Prevents flapping: a shortage that begins at 60 % of a limit, for example, ends only below 55 %. */
const hysteresis = 0.05;
let shared: MemoryGauge | undefined;
let usableBytes: number | undefined;

/**
 * Returns the size of a memory budget, in bytes: `share` times the usable memory, but at most `bytesMax`. The usable
 * memory is the memory limit or twice the heap limit, whichever is smaller. The factor is 2 because Node.js by default
 * gives the heap half of a small container's memory.
 */
export function memoryShare(share: number, bytesMax: number): number {
  // Bun's heap has no fixed limit.
  usableBytes ??= Math.min(memoryLimit(), 'bun' in process.versions ? Infinity : 2 * heapLimit());
  return Math.min(bytesMax, Math.floor(share * usableBytes));
}

/**
 * Returns the maximum number of descriptors of this process. This is the soft limit, which Node.js raises to the hard
 * limit at startup.
 */
export function descriptorLimit(): number {
  if (process.platform !== 'linux') return Number.POSITIVE_INFINITY;
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8')) ?? [];
    return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** Like `process.memoryUsage`, but omits `rss` instead of throwing if there is no `/proc` or no free descriptor. */
export function memoryUsage(): { rss?: number; heapTotal: number; heapUsed: number; external: number } {
  try {
    // Preferred, because Bun walks the whole heap for `getHeapStatistics`.
    return process.memoryUsage();
  } catch {
    return heapUsage();
  }
}

function heapUsage(): ReturnType<typeof memoryUsage> {
  const heap = getHeapStatistics();
  return { heapTotal: heap.total_heap_size, heapUsed: heap.used_heap_size, external: heap.external_memory };
}

/** Returns the gauge that all nodes of this process share. */
export function processMemory(): MemoryGauge {
  if (shared !== undefined) return shared;
  // The heap counts as low at 60 % and as exhausted at 75 %. V8 may end a process whose live data exceeds 80 %, and
  // some room must remain, because even deleting keys from the store needs memory.
  const heap = meter(
    'heap',
    heapLimit(),
    isMainThread ? '--max-old-space-size' : "--max-old-space-size or the worker's resourceLimits",
    0.6,
    0.75,
  );
  const limit = memoryLimit();
  const resident = meter('resident', limit, 'the container or machine', 0.8, 0.9);
  let liveBytes = 0;
  new PerformanceObserver((list) => {
    const kinds = list.getEntries().map((entry) => Reflect.get(entry, 'detail')?.kind);
    if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) liveBytes = oldGenerationBytes();
  }).observe({ entryTypes: ['gc'] });
  shared = {
    shortage() {
      const found = [heap(liveBytes), resident(residentBytes(limit / 2))];
      return found.find((each) => each?.isExhausted) ?? found.find(Boolean);
    },
    collect() {
      collectGarbage();
      liveBytes = oldGenerationBytes();
    },
  };
  return shared;
}

/**
 * Returns a function that takes the used bytes of one kind of memory and reports a shortage, if there is one. The
 * thresholds `low` and `exhausted` are fractions of `limit`.
 */
function meter(kind: string, limit: number, source: string, low: number, exhausted: number) {
  let isLow = false;
  let isExhausted = false;
  return (used: number): ReturnType<MemoryGauge['shortage']> => {
    isLow = used / limit >= low - (isLow ? hysteresis : 0);
    isExhausted = used / limit >= exhausted - (isExhausted ? hysteresis : 0);
    if (!isLow) return undefined;
    const message = `${kind} memory is at ${formatBytes(used)} of ${formatBytes(limit)}, the limit set by ${source}. Buffers outside the heap hold ${formatBytes(memoryUsage().external)}`;
    return { isExhausted, message };
  };
}

/**
 * Returns whether synchronous work that keeps allocating must stop before V8 ends the process. Collects garbage first
 * if the heap looks full. The distance between the two thresholds keeps such collections rare.
 */
export function isHeapNearlyFull(): boolean {
  if ('bun' in process.versions) return false;
  const usedShare = () => heapUsage().heapUsed / heapLimit();
  if (usedShare() < 0.86) return false;
  collectGarbage();
  return usedShare() >= 0.8;
}

/** Returns whether less than half of the usable heap is in use. Garbage counts as used. */
export function hasSpareHeap(): boolean {
  // Bun would walk its whole heap to answer.
  return !('bun' in process.versions) && heapUsage().heapUsed < memoryShare(1 / 4, Number.POSITIVE_INFINITY);
}

/**
 * Forces a garbage collection. Restores V8's flag `--expose-gc` afterwards, so that the application's contexts and
 * workers do not get a global `gc`.
 */
export function collectGarbage(): void {
  const isExposed = runInNewContext('typeof gc') === 'function';
  if (!isExposed) setFlagsFromString('--expose-gc');
  try {
    runInNewContext('globalThis.gc?.()');
  } finally {
    if (!isExposed) setFlagsFromString('--no-expose-gc');
  }
}

function oldGenerationBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('new_'));
  return spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}

/**
 * Returns the resident memory without mapped files, which the kernel can drop. While the allocated memory is too small
 * for the result to exceed `harmlessBytes`, returns the allocated memory instead of asking the kernel.
 */
function residentBytes(harmlessBytes: number): number {
  const { heapTotal, external } = 'bun' in process.versions ? memoryUsage() : heapUsage();
  const allocated = heapTotal + external;
  // Count at most 1.5 times the allocated memory. The allocator often keeps freed memory for reuse. If all of that
  // memory counted, deleting data would not end a shortage.
  const bytesMax = 1.5 * allocated;
  if (bytesMax <= harmlessBytes) return allocated;
  try {
    const [, kibibytes] = /^RssAnon:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1')) ?? [];
    return Math.min(Number(kibibytes) * 1024 || allocated, bytesMax);
  } catch {
    return allocated;
  }
}
