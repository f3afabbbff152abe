/** Worker thread of the seed runner. It responds to each seed with the result of its run. */
import { parentPort, workerData } from 'node:worker_threads';
import { type BatchOptions, withPlantedBug } from './seed-runner.js';

// Errors are frequent under faults, and capturing their stack traces is slow. A seed that fails is run again with stack
// traces.
Error.stackTraceLimit = 0;

const options: BatchOptions = workerData;
const { simulation, parts } = await withPlantedBug(options);

parentPort?.on('message', (seed: number) => {
  void simulation
    .draw(seed)
    .run(parts)
    .then(({ result }) => parentPort?.postMessage(result));
});
