/** The tables of the main README. Their rows are fixed, so a row stays whether Synod wins or loses it. */
import type { Row } from '../measuring.js';
import { duration, rateCells, timeCells } from './cells.js';
import { callTimes, messageTimes, packageTimes, type Run, rowsOf, type Times } from './run.js';

/** One comparison of a package with its fastest peer. */
export interface Headline {
  /** The package's name in the table. */
  readonly name: string;
  readonly times: Times;
  /** The job's name in `times`. */
  readonly job: string;
  /** The job's name in the table. Default: `job`. */
  readonly title?: string;
  /** Synod's candidate. Default: the package. */
  readonly own?: string;
  /** The candidates of which the fastest is shown. */
  readonly peers: readonly string[];
  /** A further candidate whose time is mentioned, and its description. */
  readonly mention?: readonly [candidate: string, description: string];
}

/** Returns the table of the six packages. */
export function packageHeadlines(run: Run): Row[] {
  const of = (name: string, ...peers: string[]) => ({ name, times: packageTimes(run, name), peers });
  const commit = {
    job: 'commit one command of 64 B',
    title: 'commit one command of 64 B on three nodes, in memory',
  };
  const crc = of('integrity', '@node-rs/crc32', 'crc-32');
  const callPeers = ['birpc', 'socket.io', 'tRPC', 'oRPC', "Cap'n Web"];
  const calls = { name: 'transport-ws', times: callTimes(run), own: 'Synod', peers: callPeers };
  const messages = { name: 'transport-ws', times: messageTimes(run), peers: ['ws', 'socket.io'] };
  const headlines: Headline[] = [
    { ...of('raft', '@coaty/consensus.raft'), ...commit },
    { ...of('paxos', 'paxos'), ...commit },
    { ...crc, job: 'CRC-32C of 64 B' },
    { ...crc, job: 'CRC-32C of 64 KiB' },
    { ...of('integrity', 'udx-native'), job: '1 MB through a stream over UDP' },
    {
      ...of('balancer', 'BalancedPool'),
      job: "undici's request",
      title: 'an HTTP request with undici, server included',
      own: '@synod/balancer/undici',
    },
    { ...calls, job: 'a call, 64 in flight' },
    { ...calls, job: 'a call, 1 in flight' },
    { ...calls, job: 'a result of 1 MiB of bytes' },
    {
      ...messages,
      job: '100 B, 512 in each turn of the event loop',
      title: 'a message of 100 B, 512 at a time',
      mention: ['ws with batching', 'batched by hand'],
    },
    { ...messages, job: '64 KiB, 16 in each turn', title: 'a message of 64 KiB' },
    {
      ...of('core', 'protobufjs'),
      job: 'write and read a number, a name and 64 bytes',
      title: 'write and read a small record',
      mention: ['@synod/core, with one writer for all records', 'Synod with a reused writer'],
    },
  ];
  return headlines.map(headlineRow);
}

/** Returns the row of a comparison. Throws if one of its candidates was not measured. */
export function headlineRow(headline: Headline): Row {
  const { name, times, job, title = job, own = `@synod/${name}`, peers, mention } = headline;
  const timeOf = (candidate: string): number => {
    const time = times[job]?.[candidate];
    if (time === undefined) throw new Error(`the results have no time of ${candidate} for "${job}"`);
    return time;
  };
  const peer = peers.reduce((fastest, each) => (timeOf(each) < timeOf(fastest) ? each : fastest));
  const remark = mention === undefined ? '' : ` (${mention[1]}: ${duration(timeOf(mention[0]))})`;
  return {
    package: `\`${name}\``,
    job: title,
    ...timeCells({ Synod: timeOf(own), peer: timeOf(peer) }),
    'fastest peer': `\`${peer}\`${remark}`,
  };
}

/** Returns the table of whole clusters. */
export function clusterHeadlines(run: Run): Row[] {
  const [setup] = rowsOf(run, 'etcd', 'figures');
  const rows = rowsOf(run, 'etcd', 'measurement');
  const titles = {
    'puts, 1 in flight': 'writes, 1 in flight',
    'puts, 64 in flight': 'writes, 64 in flight',
    'linearizable reads, 64 in flight': 'linearizable reads, 64 in flight',
  };
  return Object.entries(titles).map(([load, title]) => {
    const row = rows.find(({ measurement }) => measurement === `${load}: per second`);
    // A cell has the form "4,127 (3,362 to 4,243)".
    const medianOf = (server: string): number => {
      const rate = Number.parseFloat(`${row?.[server]}`.replaceAll(',', ''));
      if (Number.isNaN(rate)) throw new Error(`the results have no rate of ${server} for "${load}"`);
      return rate;
    };
    const rates = {
      'the package `synod`': medianOf('package synod'),
      '`synod etcd`, Raft': medianOf('raft'),
      '`synod etcd`, Paxos': medianOf('paxos'),
      [`etcd ${setup?.etcd}`]: medianOf('etcd'),
    };
    return { 'per second': title, ...rateCells(rates) };
  });
}
