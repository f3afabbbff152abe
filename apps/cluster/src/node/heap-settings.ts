/** Settings of V8's garbage collector for a process that runs a node. */
import { setFlagsFromString } from 'node:v8';

/**
 * On a machine with a lot of memory, V8 lets the heap grow to four times its live data before it collects. Keys and
 * values are outside the heap, so collections are cheap and can be more frequent. V8 reads this flag after each
 * collection, so the flag can be set at run time.
 */
const growthFlag = '--heap-growing-percent';

/** Limits the heap to about twice its live data, unless Node.js was started with an explicit value for this flag. */
export function limitHeapGrowth(): void {
  if (!process.execArgv.some((flag) => flag.startsWith(growthFlag))) setFlagsFromString(`${growthFlag}=100`);
}
