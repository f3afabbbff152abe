/** Reads the results that `npm run bench -- --json FILE` has written. */
import type { Row } from '../measuring.js';

/** How a run of the benchmark was made. Its file also has a list of rows under the name of each part. */
export interface RunSetup {
  /** The date, as `YYYY-MM-DD`. */
  readonly day: string;
  /** The processors, the memory and the version of Node. */
  readonly machine: string;
  /** The value of `--seconds`. */
  readonly seconds: number;
  /** The packages that were installed for comparisons, as `name@version`. */
  readonly peers: readonly string[];
}

/** The contents of a file of results. */
export type Run = RunSetup & Readonly<Record<string, unknown>>;

/** Processor times in nanoseconds, by job and then by candidate. */
export type Times = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** Returns those rows of a part that have a column. Throws if there are none. */
export function rowsOf(run: Run, part: string, column: string): Row[] {
  const all = run[part];
  const rows = Array.isArray(all) ? all.filter((row) => column in row) : [];
  if (rows.length === 0) throw new Error(`the part ${part} has no column "${column}": measure that part`);
  return rows;
}

/** Returns the times of a part that compares packages, such as `raft`. */
export function packageTimes(run: Run, part: string): Times {
  return timesOf(rowsOf(run, part, 'ns each'), ['job', 'package', 'ns each'], 1);
}

/** Returns the times of the part `proxy`. */
export function proxyTimes(run: Run): Times {
  return timesOf(rowsOf(run, 'proxy', 'µs each'), ['job', 'proxy', 'µs each'], 1000);
}

/** Returns the times of the part `transport`. */
export function messageTimes(run: Run): Times {
  return timesOf(rowsOf(run, 'transport', 'messages'), ['messages', 'transport', 'CPU µs/message'], 1000);
}

/** Returns the times of the part `calls`, which has a column for each candidate. */
export function callTimes(run: Run): Times {
  const timesIn = (row: Row) =>
    Object.entries(row).flatMap(([name, cell]) => (typeof cell === 'number' ? [[name, cell * 1000]] : []));
  return Object.fromEntries(
    rowsOf(run, 'calls', 'µs each').map((row) => [row['µs each'], Object.fromEntries(timesIn(row))]),
  );
}

function timesOf(
  rows: readonly Row[],
  [job, candidate, time]: readonly [string, string, string],
  unitNs: number,
): Times {
  const times: Record<string, Record<string, number>> = {};
  for (const row of rows)
    times[`${row[job]}`] = { ...times[`${row[job]}`], [`${row[candidate]}`]: Number(row[time]) * unitNs };
  return times;
}
