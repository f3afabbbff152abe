/** Closed-loop load: each client sends its next request when the previous one is answered. */
import { quantile } from '../measuring.js';

/** Throughput and latency as seen by the clients. */
export interface LoadResult {
  readonly clients: number;
  readonly operations: number;
  readonly failures: number;
  readonly perSecond: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/**
 * Runs clients and measures throughput and latency after a warm-up.
 *
 * @param clients - Number of concurrent clients.
 * @param durationMs - Duration of the measurement. It follows a warm-up of a quarter of this time.
 * @param request - Sends one request of one client. A rejection counts as a failure.
 * @param onMeasure - Called after the warm-up.
 */
export async function runClosedLoop(
  clients: number,
  durationMs: number,
  request: (client: number) => Promise<void>,
  onMeasure?: () => Promise<void> | void,
): Promise<LoadResult> {
  const latencies: number[] = [];
  let failures = 0;
  let measuring = false;
  let stopped = false;
  const loops = Array.from({ length: clients }, async (_, client) => {
    while (!stopped) {
      const began = performance.now();
      const counted = measuring;
      try {
        await request(client);
        if (counted && measuring) latencies.push(performance.now() - began);
      } catch {
        if (counted) failures++;
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  });
  await pause(durationMs / 4);
  await onMeasure?.();
  measuring = true;
  const began = performance.now();
  await pause(durationMs);
  measuring = false;
  const seconds = (performance.now() - began) / 1000;
  stopped = true;
  await Promise.all(loops);
  return {
    clients,
    operations: latencies.length,
    failures,
    perSecond: latencies.length / seconds,
    medianMs: quantile(latencies, 0.5),
    p99Ms: quantile(latencies, 0.99),
  };
}

function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, durationMs));
}
