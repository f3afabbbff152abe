/**
 * Finds the limits of this process's memory. A process runs out of heap at the limit of V8's old generation. V8 reports
 * only the sum of both generations, and the young one can be the larger part. So this file repeats how V8 sizes them
 * (`Heap::ConfigureHeap`).
 */

type Environment = Readonly<Record<string, string | undefined>>;

/** The part of `process` that this file uses. Only its functions access it, so this module also loads in a browser. */
declare const process: {
  readonly env: Environment;
  readonly execArgv: readonly string[];
  readonly versions: object;
  readonly report: {
    excludeNetwork?: boolean | undefined;
    getReport(): {
      readonly header: { readonly commandLine: readonly string[] };
      readonly environmentVariables?: Environment;
    };
  };
  constrainedMemory?(): number;
  getBuiltinModule(name: 'node:os'): { totalmem(): number };
  getBuiltinModule(name: 'node:v8'): { getHeapStatistics(): { readonly heap_size_limit: number } };
  getBuiltinModule(name: 'node:worker_threads'): {
    readonly isMainThread: boolean;
    readonly resourceLimits: { readonly maxYoungGenerationSizeMb?: number };
  };
};

const mebibyte = 2 ** 20;
/** The young generation has the size of three semi-spaces. That of a semi-space is a power of two. */
const semiSpaces = 3;
/** Default size of a semi-space: a share of the heap, within limits in MiB. V8 assumes a heap of 1/4 of the memory. */
const semiSpace = { heapShare: 1 / 32, min: 2, max: 32, maxWithMinorMs: 72 };

let heapBytes: number | undefined;

/** Returns the memory that this process may use, in bytes: the limit of its cgroup, or else all of the machine's. */
export function memoryLimit(): number {
  return Math.min(
    process.constrainedMemory?.() || Number.POSITIVE_INFINITY,
    process.getBuiltinModule('node:os').totalmem() || Number.POSITIVE_INFINITY,
  );
}

/**
 * Returns the limit of this thread's heap for long-lived objects, in bytes. Node.js derives its default from the memory
 * limit.
 */
export function heapLimit(): number {
  // Bun has no generations of fixed size.
  heapBytes ??= 'bun' in process.versions ? totalHeapLimit() : oldGenerationLimit();
  return heapBytes;
}

function totalHeapLimit(): number {
  return process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit;
}

function oldGenerationLimit(): number {
  // All sizes are in MiB, as in the flags.
  const total = totalHeapLimit() / mebibyte;
  const memory = memoryLimit() / mebibyte;
  const flags = processFlags();
  const percentage = numberOf(flags, 'max-old-space-size-percentage');
  const given = percentage ? Math.floor((percentage * memory) / 100) : numberOf(flags, 'max-old-space-size');
  // A given size counts only if V8's sum confirms it. A configuration file can override it, and NODE_OPTIONS may have
  // been set after the start.
  const isConfirmed = given !== undefined && Number.isInteger(Math.log2((total - given) / semiSpaces));
  if (isConfirmed) return given * mebibyte;
  const young = youngGenerationSize(flags, total, memory);
  return (total - (young < total ? young : youngGenerationSize('', total, memory))) * mebibyte;
}

function youngGenerationSize(flags: string, total: number, memory: number): number {
  const given = numberOf(flags, 'max-semi-space-size');
  // This collector has two spaces. Their default is not known exactly, so its maximum is assumed.
  if (/-minor-ms(\s|$)/.test(flags)) return 2 * (given ?? Math.min(semiSpace.maxWithMinorMs, total / 4));
  if (/-(?<!no-)(optimize-for-size|lite-mode)(\s|$)/.test(flags)) return semiSpaces;
  const heap = numberOf(flags, 'max-heap-size');
  const { resourceLimits } = process.getBuiltinModule('node:worker_threads');
  const ofWorker = heap === undefined ? resourceLimits.maxYoungGenerationSizeMb : undefined;
  const derived = Math.min(
    Math.max((heap ?? memory / 4) * semiSpace.heapShare, semiSpace.min),
    semiSpace.max,
  );
  const size = given ?? (ofWorker === undefined ? derived : Math.max(1, ofWorker / semiSpaces));
  return semiSpaces * 2 ** Math.ceil(Math.log2(size));
}

/** Returns the flags of the process, in the order in which they apply, without quotes and with dashes for underscores. */
function processFlags(): string {
  const { isMainThread } = process.getBuiltinModule('node:worker_threads');
  const flags = isMainThread ? [process.env.NODE_OPTIONS, ...process.execArgv] : flagsInWorker();
  return flags.join(' ').replaceAll('"', '').replaceAll('_', '-');
}

/** V8's flags apply to all threads, but a worker can have an `env` and `execArgv` that do not show them. */
function flagsInWorker(): readonly (string | undefined)[] {
  const { report } = process;
  const { excludeNetwork } = report;
  // Otherwise the report looks up the host name of every socket.
  report.excludeNetwork = true;
  const { header, environmentVariables } = report.getReport();
  report.excludeNetwork = excludeNetwork;
  return [(environmentVariables ?? process.env).NODE_OPTIONS, ...nodeArguments(header.commandLine)];
}

/** Omits the program and its arguments, which V8 does not read, even if they look like its flags. */
function nodeArguments([, ...words]: readonly string[]): readonly string[] {
  // A word after an option without "=" may be the value of that option.
  const end = words.findIndex(
    (word, at) => word === '--' || !(word.startsWith('-') || /^-[^=]*$/.test(words[at - 1] ?? '')),
  );
  return end < 0 ? words : words.slice(0, end);
}

/** Returns the last value of a flag. As in V8, 0 means that it is not set. */
function numberOf(flags: string, name: string): number | undefined {
  return Number([...flags.matchAll(new RegExp(`-${name}[= ]([\\d.]+)`, 'g'))].at(-1)?.[1]) || undefined;
}
