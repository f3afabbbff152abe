/**
 * Measures how late the timers of this process are, and what the process did in that time. The counters of the kernel
 * exist only on Linux: proc(5), and "CFS Bandwidth Control" in the kernel's documentation.
 */
import { readFileSync } from 'node:fs';
import type { Delay, ProcessSignals } from '../documents/explain-documents.js';
import { limits } from './quantities.js';

interface Counters {
  readonly atMs: number;
  /** CPU time of all threads. */
  readonly cpuMs: number;
  /** Times for which this thread has run, and has waited for a CPU. */
  readonly runMs: number;
  readonly waitMs: number;
  readonly pageFaults: number;
  /** Scheduling periods of the control group, and those in which it used up its CPU limit. */
  readonly periods: number;
  readonly throttled: number;
  /** TCP segments of the network namespace. */
  readonly sent: number;
  readonly resent: number;
}

interface Tick extends Counters {
  readonly lateMs: number;
  readonly delay: Delay;
}

/** Fewer retransmissions than this say nothing about a network. */
const resentMin = 10;
/** The counters of the control group and of TCP are expensive to read, so most punctual ticks do not read them. */
const ticksPerSample = 8;
/** Delay from which a tick may have been throttled, in milliseconds. */
const lateMsMin = 20;

/** The recent ticks of a timer. */
export class ProcessMonitor {
  readonly #ticks: Tick[] = [];
  #cpuStatFile: string | undefined;
  /** A process can be moved to another control group, but that matters only if it is late there. */
  #isSearchDue = true;
  #count = 0;
  #lacksDescriptors = false;

  /** Records a tick that was due `intervalMs` after the previous one. Returns how late it is, and why. */
  tick(intervalMs: number): { readonly lateMs: number; readonly delay: Delay } {
    const last = this.#ticks.at(-1);
    const atMs = performance.now();
    const lateMs = last === undefined ? 0 : Math.max(0, atMs - last.atMs - intervalMs);
    const now = this.#read(last, atMs, lateMs > lateMsMin);
    const delay = delayOf(last ?? now, now, lateMs);
    this.#ticks.push({ lateMs, delay, ...now });
    while (now.atMs - (this.#ticks[1]?.atMs ?? now.atMs) > limits.recentMs) this.#ticks.shift();
    return { lateMs, delay };
  }

  /** Returns by how much the ticks since a time were late in total. */
  lateMsSince(startMs: number): number {
    let lateMs = 0;
    for (let at = this.#ticks.length - 1; (this.#ticks[at]?.atMs ?? startMs) > startMs; at--)
      lateMs += this.#ticks[at]?.lateMs ?? 0;
    return lateMs;
  }

  /** Returns the measurements of the last ten seconds; `undefined` during the first few, in which a process is busy. */
  document(): ProcessSignals | undefined {
    const [first, ...ticks] = this.#ticks;
    const last = ticks.at(-1);
    if (first === undefined || last === undefined || last.atMs - first.atMs < limits.recentMs / 2)
      return undefined;
    const increase = (name: keyof Counters): number => last[name] - first[name];
    const lateMs = new Map<Delay, number>();
    for (const tick of ticks) lateMs.set(tick.delay, (lateMs.get(tick.delay) ?? 0) + tick.lateMs);
    return {
      lateMs: this.lateMsSince(first.atMs) / ticks.length,
      delay: [...lateMs].sort(([, left], [, right]) => right - left)[0]?.[0] ?? 'stopped',
      cpu: increase('cpuMs') / increase('atMs'),
      running: increase('runMs') / increase('atMs'),
      waiting: increase('waitMs') / increase('atMs'),
      throttled: Math.max(0, increase('throttled') / Math.max(1, increase('periods'))),
      pageFaults: increase('pageFaults'),
      retransmitted: increase('resent') < resentMin ? 0 : increase('resent') / Math.max(1, increase('sent')),
      lacksDescriptors: this.#lacksDescriptors,
    };
  }

  /** A counter that is not read, or cannot be read, keeps its value. */
  #read(last: Counters | undefined, atMs: number, isLate: boolean): Counters {
    const isSample = this.#count++ % ticksPerSample === 0;
    this.#isSearchDue ||= isLate;
    if (isSample && this.#isSearchDue) {
      this.#cpuStatFile = findCpuStat() ?? this.#cpuStatFile;
      this.#isSearchDue = false;
    }
    const { userCPUTime, systemCPUTime, majorPageFault } = process.resourceUsage();
    const cpuMs = (userCPUTime + systemCPUTime) / 1000;
    // Read at every tick, because the reason for a delay follows from the times since the tick before it.
    const schedule = read('/proc/thread-self/schedstat');
    this.#lacksDescriptors = /^E[MN]FILE$/.test(schedule);
    const [, runNs, waitNs] = /^(\d+) (\d+)/.exec(schedule) ?? [];
    const group = isSample || isLate ? read(this.#cpuStatFile) : '';
    const [, periods, throttled] = /nr_periods (\d+)\nnr_throttled (\d+)/.exec(group) ?? [];
    const tcp = isSample ? read('/proc/net/snmp') : '';
    const [, sent, resent] = /^Tcp: (?:[-\d]+ ){10}(\d+) (\d+)/m.exec(tcp) ?? [];
    return {
      atMs,
      cpuMs,
      runMs: runNs === undefined ? (last?.runMs ?? 0) + cpuMs - (last?.cpuMs ?? 0) : Number(runNs) / 1e6,
      waitMs: waitNs === undefined ? (last?.waitMs ?? 0) : Number(waitNs) / 1e6,
      pageFaults: majorPageFault,
      periods: Number(periods ?? last?.periods ?? 0),
      throttled: Number(throttled ?? last?.throttled ?? 0),
      sent: Number(sent ?? last?.sent ?? 0),
      resent: Number(resent ?? last?.resent ?? 0),
    };
  }
}

/** Returns what accounts for a delay between two ticks. */
function delayOf(before: Counters, after: Counters, lateMs: number): Delay {
  const [runMs, waitMs] = [after.runMs - before.runMs, after.waitMs - before.waitMs];
  if (after.throttled > before.throttled && lateMs < 4 * (runMs + waitMs) + limits.stallMs)
    return 'throttled';
  if (runMs + waitMs < lateMs / 2) return after.pageFaults - before.pageFaults > 10 ? 'paging' : 'stopped';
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
