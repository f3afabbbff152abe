/** Makes the generated parts of the guide "Benchmarks" from the results of a run. */
import { alignedTable, type Row } from '../measuring.js';
import { duration, timeCells } from './cells.js';
import { clusterHeadlines, packageHeadlines } from './headlines.js';
import { callTimes, packageTimes, proxyTimes, type Run, rowsOf, type Times } from './run.js';

const bundleColumn = 'kB minified and gzipped';
const callRatioColumn = 'Synod / better of birpc and socket.io';

/** Returns a function for the Markdown of each part, by the name in its marker. It throws if the run lacks a measurement. */
export function pageParts(run: Run): Record<string, () => string> {
  const timesAndSizes = (part: string, ...jobs: RegExp[]) => [
    ...jobs.map((job) => timeTable(packageTimes(run, part), job)),
    bundleTable(run, part),
  ];
  const clusters = () => rowsOf(run, 'etcd', 'measurement');
  const isFailover = ({ measurement }: Row) => `${measurement}`.startsWith('failover');
  const tables: Record<string, () => readonly Row[][]> = {
    'package-headlines': () => [packageHeadlines(run)],
    'cluster-headlines': () => [clusterHeadlines(run)],
    raft: () => timesAndSizes('raft', /./),
    paxos: () => timesAndSizes('paxos', /./),
    core: () => timesAndSizes('core', /./),
    integrity: () => timesAndSizes('integrity', /CRC/, /stream/),
    balancer: () => timesAndSizes('balancer', /request/, /fetch/),
    picks: () => [pickTable(packageTimes(run, 'balancer'))],
    proxy: () => [timeTable(proxyTimes(run), /request|body/), timeTable(proxyTimes(run), /WebSocket/)],
    calls: () => [callTable(run), bundleTable(run, 'calls')],
    clients: () => [rowsOf(run, 'clients', 'idle clients')],
    transport: () => [rowsOf(run, 'transport', 'messages')],
    results: () => [rowsOf(run, 'results', 'result')],
    engine: () => [rowsOf(run, 'engine', 'engine')],
    embedded: () => [rowsOf(run, 'embedded', 'engine')],
    'web-commands': () => [rowsOf(run, 'web', 'commands')],
    'web-views': () => [rowsOf(run, 'web', '1,000 rows')],
    etcd: () => [rowsOf(run, 'etcd', 'figures'), clusters().filter((row) => !isFailover(row))],
    failover: () => [
      clusters()
        .filter(isFailover)
        .map(({ 'package synod': _, ...row }) => row),
    ],
    'etcd-client': () => [
      timeTable(packageTimes(run, 'etcd-client'), /./),
      rowsOf(run, 'etcd-client', 'ms to import').map(({ 'time / first': _, ...row }) => row),
    ],
  };
  return {
    machine: () => `Measured on ${run.day} with ${run.machine}.`,
    setup: () =>
      `The run had \`--seconds ${run.seconds}\`, and installed ${run.peers.map((peer) => `\`${peer}\``).join(', ')}.`,
    ...Object.fromEntries(
      Object.entries(tables).map(([name, each]) => [name, () => each().map(alignedTable).join('\n\n')]),
    ),
  };
}

/** Returns a table with a row for each matching job, and a column for each candidate. */
function timeTable(times: Times, jobs: RegExp): Row[] {
  const rows = Object.entries(times)
    .filter(([job]) => jobs.test(job))
    .map(([job, each]) => ({ 'processor time': job, ...timeCells(each) }));
  // The first row names the columns, so it needs those that only other rows have too.
  const empty = Object.fromEntries(rows.flatMap(Object.keys).map((column) => [column, '']));
  return rows.map((row) => ({ ...empty, ...row }));
}

function bundleTable(run: Run, part: string): Row[] {
  return rowsOf(run, part, bundleColumn).map((row) => ({
    'bundle of': `\`${row.module}\``,
    imports: `\`${row.imports}\``,
    [bundleColumn]: Number(row[bundleColumn]),
  }));
}

function pickTable(times: Times): Row[] {
  const picks = Object.entries(times).filter(([job]) => job.startsWith('pick'));
  return Object.keys(picks[0]?.[1] ?? {}).map((strategy) => ({
    strategy,
    ...Object.fromEntries(picks.map(([job, each]) => [job, duration(Number(each[strategy]), 1)])),
  }));
}

function callTable(run: Run): Row[] {
  const ratios = rowsOf(run, 'calls', callRatioColumn).map((row) => `${row[callRatioColumn]}`);
  return timeTable(callTimes(run), /./).map((row, at) => ({ ...row, [callRatioColumn]: ratios[at] ?? '' }));
}
