/**
 * Counts the bytes allocated on the JavaScript heap. V8 in Node.js 20 has no allocation counter, but reports the used
 * heap size before and after each garbage collection. The growth between two collections is the allocated amount.
 */
import { GCProfiler, getHeapStatistics } from 'node:v8';

/**
 * Counts the bytes that a function allocates. Array buffers of more than 64 bytes are outside the heap; only their
 * wrapper objects are counted.
 *
 * @param work - The function to measure; must be synchronous.
 * @returns The number of bytes.
 */
export function allocatedBytes(work: () => void): number {
  const profiler = new GCProfiler();
  profiler.start();
  let inUse = getHeapStatistics().used_heap_size;
  work();
  const atEnd = getHeapStatistics().used_heap_size;
  let allocated = 0;
  for (const { beforeGC, afterGC } of profiler.stop()?.statistics ?? []) {
    allocated += Math.max(0, beforeGC.heapStatistics.usedHeapSize - inUse);
    inUse = afterGC.heapStatistics.usedHeapSize;
  }
  return allocated + Math.max(0, atEnd - inUse);
}
