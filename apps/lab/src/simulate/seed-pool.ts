/**
 * Runs a range of seeds on all cores. Each seed runs in one worker from start to end, so the number of cores does not
 * affect the results.
 */
import { Worker } from 'node:worker_threads';

/** Result of one seed. */
export interface PooledResult {
  readonly seed: number;
  /** The violated invariant, if any. */
  readonly finding?: unknown;
}

/** Options of a batch of seeds. */
export interface SeedPool<Order> {
  readonly first: number;
  /** Last seed; `Infinity` when `onResult` decides when to stop. */
  readonly last: number;
  /** Number of workers. */
  readonly workers: number;
  /** File of the worker. It responds to each message with one result. */
  readonly worker: URL;
  /** Creates the message that tells a worker to run a seed. */
  readonly orderOf: (seed: number) => Order;
}

/**
 * Runs all seeds, or stops at the first failure.
 *
 * @param pool - Options of the batch.
 * @param onResult - Called with the result of every seed, in any order. Returns whether to continue.
 * @returns The failed seed with the lowest number among those that were run, or `undefined`.
 */
export async function runSeeds<Order, Result extends PooledResult>(
  pool: SeedPool<Order>,
  onResult: (result: Result) => boolean,
): Promise<Result | undefined> {
  let next = pool.first;
  let isEnough = false;
  let failed: Result | undefined;
  const take = (): Order | undefined =>
    next > pool.last || isEnough || failed !== undefined ? undefined : pool.orderOf(next++);
  const size = Math.min(pool.workers, pool.last - pool.first + 1);
  const shares = Array.from({ length: size }, () =>
    runShare(pool.worker, take, (result: Result) => {
      if (!onResult(result)) isEnough = true;
      const isFirst = failed === undefined || result.seed < failed.seed;
      if (result.finding !== undefined && isFirst) failed = result;
    }),
  );
  await Promise.all(shares);
  return failed;
}

function runShare<Order, Result>(
  file: URL,
  take: () => Order | undefined,
  onResult: (result: Result) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    // A simulation creates mostly short-lived objects. A larger young generation saves a tenth of the time.
    const worker = new Worker(file, { resourceLimits: { maxYoungGenerationSizeMb: 64 } });
    const order = () => {
      const seed = take();
      if (seed === undefined) worker.terminate().then(() => resolve(), reject);
      else worker.postMessage(seed);
    };
    worker.on('message', (result: Result) => {
      onResult(result);
      order();
    });
    worker.on('error', reject);
    order();
  });
}
