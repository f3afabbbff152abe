/**
 * Measures how late the timers of this process are, and what the process did in that time. The counters of the kernel
 * exist only on Linux: proc(5), and "CFS Bandwidth Control" in the kernel's documentation.
 */
import { readFileSync } from 'node:fs';
import type { Delay, ProcessSignals } from '../documents/explain-documents.js';
import { limits } from './quantities.js';
import { WaitMeter } from './wait-meter.js';

/** A time, with the total times for which the event loop had been occupied and its timer late until then. */
export interface Moment {
  readonly atMs: number;
  readonly activeMs: number;
  readonly lateMs: number;
}

interface Counters {
  /** Times for which this thread has run, and has waited for a CPU. */
  readonly runMs: number;
  readonly waitMs: number;
  readonly pageFaults: number;
  /** Scheduling periods in which the control group used up its CPU limit. */
  readonly throttled: number;
}

/** Time between two ticks, in milliseconds. */
export const tickMs = 250;
/** Delay from which the kernel is asked for the reason, in milliseconds. */
const lateMsMin = 20;
const delaysKeptMs = 30_000;
/** Fewer retransmissions than this say nothing about a network. */
const resentMin = 10;
/** While all ticks are punctual, only one of this many reads the counters, as a base for the first late one. */
const ticksPerReading = 40;

/** The event loop of this process. */
export class ProcessMonitor {
  readonly meter = new WaitMeter('eventLoop');
  /** The ticks of the last five seconds. */
  readonly #ticks: Moment[] = [];
  readonly #delays: { readonly atMs: number; readonly ms: number; readonly delay: Delay }[] = [];
  #counters: Counters | undefined;
  #cpuStatFile: string | undefined;
  #count = 0;
  /** Readings of the counters of TCP, from the time in which pings were late. */
  readonly #segments: { readonly atMs: number; readonly sent: number; readonly resent: number }[] = [];

  /** Returns the start of a measurement. A tick that is overdue counts as late already. */
  now(): Moment {
    const atMs = performance.now();
    const last = this.#ticks.at(-1);
    const lateMs = last === undefined ? 0 : last.lateMs + Math.max(0, atMs - last.atMs - tickMs);
    // Other runtimes than Node.js may lack the function.
    return { atMs, lateMs, activeMs: performance.eventLoopUtilization?.().active ?? 0 };
  }

  /** Returns for how long the event loop has had nothing to do. What was awaited meanwhile has taken at least so long. */
  idleMsSince(start: Moment): number {
    const { atMs, activeMs, lateMs } = this.now();
    return Math.max(0, atMs - start.atMs - Math.max(activeMs - start.activeMs, lateMs - start.lateMs));
  }

  /** By how much the last tick and the next are late. A message that arrives now may have waited so long. */
  get lateMs(): number {
    return this.now().lateMs - (this.#ticks.at(-2)?.lateMs ?? 0);
  }

  /** Records a tick, and returns how late it is. */
  tick(): number {
    const now = this.now();
    const last = this.#ticks.at(-1) ?? now;
    if (this.#ticks.push(now) > limits.recentMs / 2 / tickMs) this.#ticks.shift();
    const lateMs = now.lateMs - last.lateMs;
    const activeMs = now.activeMs - last.activeMs;
    this.meter.add(lateMs, now.atMs);
    while (now.atMs - (this.#delays[0]?.atMs ?? now.atMs) > delaysKeptMs) this.#delays.shift();
    const isDelayed = lateMs > lateMsMin || activeMs > limits.occupied * tickMs;
    // A process can be moved to another control group.
    if (this.#count++ % ticksPerReading === 0) this.#cpuStatFile = findCpuStat();
    else if (!isDelayed && this.#delays.length === 0) return lateMs;
    const counters = readCounters(this.#cpuStatFile);
    const ms = Math.max(lateMs, activeMs);
    if (isDelayed)
      this.#delays.push({ atMs: now.atMs, ms, delay: delayOf(this.#counters ?? counters, counters, ms) });
    this.#counters = counters;
    return lateMs;
  }

  /** Returns the share of the TCP segments of this machine or container that were sent again since the recent calls. */
  readRetransmissions(): number {
    const [, sent = 0, resent = 0] =
      /^Tcp: (?:[-\d]+ ){10}(\d+) (\d+)/m.exec(read('/proc/net/snmp'))?.map(Number) ?? [];
    const now = { atMs: performance.now(), sent, resent };
    this.#segments.push(now);
    while (now.atMs - (this.#segments[0] ?? now).atMs > delaysKeptMs) this.#segments.shift();
    const [first = now] = this.#segments;
    return resent - first.resent < resentMin ? 0 : (resent - first.resent) / Math.max(1, sent - first.sent);
  }

  /** Returns the measurements. */
  document(): ProcessSignals {
    const now = this.now();
    const [first = now] = this.#ticks;
    const totals = new Map<Delay, number>();
    // Squared, because a stall of twice the length delays twice as many requests, each for twice as long.
    for (const { delay, ms } of this.#delays) totals.set(delay, (totals.get(delay) ?? 0) + ms ** 2);
    return {
      occupied: (now.activeMs - first.activeMs) / Math.max(now.atMs - first.atMs, limits.blockedMs),
      delay: [...totals].sort(([, left], [, right]) => right - left)[0]?.[0],
    };
  }
}

/** Returns whether opening a file fails for lack of file descriptors. */
export function lacksDescriptors(): boolean {
  return /^E[MN]FILE$/.test(read('/proc/thread-self/schedstat'));
}

function readCounters(cpuStatFile: string | undefined): Counters {
  const { userCPUTime, systemCPUTime, majorPageFault } = process.resourceUsage();
  const [, runNs, waitNs = 0] = /^(\d+) (\d+)/.exec(read('/proc/thread-self/schedstat')) ?? [];
  return {
    runMs: runNs === undefined ? (userCPUTime + systemCPUTime) / 1000 : Number(runNs) / 1e6,
    waitMs: Number(waitNs) / 1e6,
    pageFaults: majorPageFault,
    throttled: Number(/nr_throttled (\d+)/.exec(read(cpuStatFile))?.[1]),
  };
}

/** Returns what accounts for a delay between two readings. */
function delayOf(before: Counters, after: Counters, ms: number): Delay {
  const runMs = after.runMs - before.runMs;
  const waitMs = after.waitMs - before.waitMs;
  if (after.throttled > before.throttled && ms < 4 * (runMs + waitMs) + limits.stallMs) return 'throttled';
  if (runMs + waitMs < ms / 2) return after.pageFaults - before.pageFaults > 10 ? 'paging' : 'stopped';
  return waitMs > 3 * runMs ? 'starved' : 'busy';
}

/** Returns the path of the CPU statistics of this process's control group, in version 1 or 2. */
function findCpuStat(): string | undefined {
  const groups = read('/proc/self/cgroup');
  const [v1, v2] = [/^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)/m, /^0::(.*)/m].map(
    (line) => line.exec(groups)?.[1] ?? '',
  );
  // In a container, the root of the file system is often the container's own group.
  return [`/cpu${v1}`, '/cpu', v2, '']
    .map((group) => `/sys/fs/cgroup${group}/cpu.stat`)
    .find((file) => read(file).includes('nr_throttled'));
}

/** Returns a file of the kernel, or the code of the error. These files are in memory, so reading does not block. */
function read(file: string | undefined): string {
  try {
    return file === undefined || process.platform !== 'linux' ? '' : readFileSync(file, 'latin1');
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}
