/** Metrics of the process, under the names that Prometheus clients commonly use. */
/// <reference lib="esnext.disposable" preserve="true" />
import { readdirSync } from 'node:fs';
import { heapLimit, memoryLimit } from '@synod/core/toolkit';
import { descriptorLimit, memoryUsage } from '@synod/node/internal';
import { Histogram, type MetricValues } from './format.js';

/** Interval of the timer whose delay is measured, in milliseconds. */
const probeMs = 100;

/** Measures CPU time, memory, file descriptors and the delay of the event loop. It does not keep the process alive. */
export class ProcessMeter {
  readonly #delay = new Histogram();
  readonly #heapLimit = heapLimit();
  #timer: NodeJS.Timeout | undefined;

  /** Returns the current values. The first call starts the measurement of the event loop. */
  values(): MetricValues {
    this.#timer ??= this.#probeEventLoop();
    const { user, system } = process.cpuUsage();
    const { rss, heapUsed, external } = memoryUsage();
    return {
      process_cpu_seconds_total: (user + system) / 1e6,
      process_start_time_seconds: Math.round(performance.timeOrigin / 1000),
      process_resident_memory_bytes: rss,
      process_open_fds: openDescriptors(),
      process_max_fds: descriptorLimit(),
      nodejs_heap_size_used_bytes: heapUsed,
      synod_heap_limit_bytes: this.#heapLimit,
      synod_memory_limit_bytes: memoryLimit(),
      nodejs_external_memory_bytes: external,
      synod_event_loop_delay_seconds: this.#delay,
    };
  }

  /** Stops measuring. */
  close(): void {
    clearInterval(this.#timer);
  }

  /** Calls `close`, at the end of a block with `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  #probeEventLoop(): NodeJS.Timeout {
    let lastMs = performance.now();
    return setInterval(() => {
      const nowMs = performance.now();
      this.#delay.observe(Math.max(0, nowMs - lastMs - probeMs));
      lastMs = nowMs;
    }, probeMs).unref();
  }
}

function openDescriptors(): number | undefined {
  try {
    // Reading the directory takes one descriptor itself.
    return readdirSync('/proc/self/fd').length - 1;
  } catch {
    return undefined;
  }
}
