/**
 * Compares the result of a call in the mesh with a reply over bare `ws`, which has no checksums, send window or
 * encoding of values. After a pause, the mesh's send window is small, and the processor's caches are cold.
 */
import { type Row, times } from '../../measuring.js';
import { type BenchOptions, selectedRows, takeTurns } from '../harness.js';
import { resultJobs } from './jobs.js';
import { microsecondsEach, startPair } from './process-pair.js';

const rounds = 7;

/** Returns a table of processor times in microseconds. */
export async function compareResults(options: BenchOptions): Promise<Row[]> {
  const { directory, durationMs } = options;
  const pairs = [await startPair('ws', directory), await startPair('Synod mesh', directory)];
  const rows: Row[] = [];
  for (const [title, job] of selectedRows(resultJobs, options)) {
    // A job with pauses would take minutes to use its share of processor time. So the same job without pauses warms up
    // for it, and it runs once in each round.
    const warmUp = title.replace('after a pause', 'in a series');
    const roundMs = job.pauseMs === undefined ? durationMs / rounds : 0;
    for (const pair of pairs) await microsecondsEach(pair, warmUp, job, durationMs / 2);
    const results = await takeTurns(pairs, rounds, (pair) => microsecondsEach(pair, title, job, roundMs));
    for (const { candidate, median, ofFirst } of results)
      rows.push({
        result: title,
        transport: candidate.name,
        'CPU µs each': median(Number),
        '/ ws': times(ofFirst(Number)),
        quartiles: `${times(ofFirst(Number, 0.25))} to ${times(ofFirst(Number, 0.75))}`,
      });
  }
  return rows;
}
