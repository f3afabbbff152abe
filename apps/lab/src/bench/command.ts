/** `npm run bench`: measures engines, replicas and a cluster, and compares our packages with competitors (peers). */
import { writeFile } from 'node:fs/promises';
import * as os from 'node:os';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { Command } from 'commander';
import type { RunSetup } from '../figures/run.js';
import { parseSeconds, someOf } from '../flags.js';
import { alignedTable, type Row } from '../measuring.js';
import { callPeers, compareCalls } from './calls/compare-calls.js';
import { compareResults } from './calls/compare-results.js';
import { measureEmbedded } from './embedded.js';
import { measureEngines } from './engine.js';
import { measureBesideEtcd, measureLargeStore } from './etcd.js';
import { measureFailover } from './failover.js';
import { clientCases } from './growth/client-cases.js';
import { gatewayCases } from './growth/gateway-cases.js';
import { machineCases } from './growth/machine-cases.js';
import { measureGrowth } from './growth/measure-growth.js';
import { packageCases } from './growth/package-cases.js';
import type { BenchOptions } from './harness.js';
import { measureIdleClients } from './idle-clients.js';
import { balancer } from './packages/balancer.js';
import { type Comparison, compare } from './packages/comparison.js';
import { core } from './packages/core.js';
import { paxos, raft } from './packages/engines.js';
import { compareEtcdClients, etcd3Peer } from './packages/etcd-client.js';
import { integrity } from './packages/integrity.js';
import { compareProxies, proxyPeers } from './packages/proxy.js';
import { measureTransport } from './transport.js';
import { measureWeb } from './web.js';

interface Flags {
  readonly seconds: number;
  readonly only: readonly string[];
  readonly data: string;
  readonly etcd?: string;
  readonly rows?: string[];
  readonly json?: string;
  readonly out?: string;
}

interface Part {
  readonly title: string;
  /** The packages that it installs, as `name@version`. */
  readonly peers?: readonly string[];
  /** Returns the tables of results. */
  readonly measure: (options: BenchOptions) => Promise<readonly (readonly Row[])[]>;
}

const parts: Readonly<Record<string, Part>> = {
  etcd: {
    title:
      'Beside etcd: `synod etcd` (raft, paxos) and the package `synod` (Raft), three processes each, 256 B values',
    measure: measureBesideEtcd,
  },
  growth: {
    title:
      'Growth: CPU time for each item, and memory for each unit of size, at a usual size and at ten times that',
    measure: async (options) => [
      await measureGrowth(
        { ...packageCases, synod: machineCases, 'etcd-client': clientCases, gateway: gatewayCases },
        options,
      ),
    ],
  },
  'large-store': {
    title: 'Large store: `synod etcd`, three processes, 256 puts in flight',
    measure: measureLargeStore,
  },
  engine: {
    title: 'Engine only: three nodes in one thread, no disk, all messages encoded and decoded',
    measure: async (options) => [await measureEngines(options)],
  },
  embedded: {
    title: 'Embedded: three replicas in one process, with a real disk and real WebSockets, 256 B commands',
    measure: async (options) => [await measureEmbedded(options)],
  },
  web: {
    title: 'Web backend: one node with `expose` in a process of its own, and its processor time',
    measure: measureWeb,
  },
  failover: {
    title: 'Failover: from SIGKILL of the leader to the next acknowledged write',
    measure: async (options) => [await measureFailover(options)],
  },
  transport: {
    title: 'Transport: messages in one direction between two processes, over loopback',
    measure: async (options) => [await measureTransport(options)],
  },
  results: {
    title: 'Results of calls in the mesh, and replies over bare `ws`: processor time of both ends',
    measure: async (options) => [await compareResults(options)],
  },
  core: withPeers('core', core),
  raft: withPeers('raft', raft),
  paxos: withPeers('paxos', paxos),
  calls: {
    title: `@synod/transport-ws, socket.io and ${callPeers.join(', ')}, installed temporarily: processor time of both ends for a call or item, and of the server for each delivered change`,
    peers: callPeers,
    measure: compareCalls,
  },
  clients: {
    title: 'Idle clients of a server of @synod/transport-ws',
    measure: async () => [await measureIdleClients()],
  },
  integrity: withPeers('integrity', integrity),
  balancer: withPeers('balancer', balancer),
  proxy: {
    title: `@synod/balancer/proxy and ${proxyPeers.join(', ')}, installed temporarily: processor time of the proxy`,
    peers: proxyPeers,
    measure: compareProxies,
  },
  'etcd-client': {
    title: `@synod/etcd-client and ${etcd3Peer}, installed temporarily: processor time of the client`,
    peers: [etcd3Peer],
    measure: compareEtcdClients,
  },
};
const names = Object.keys(parts);
/** These two do not run by default, because they take minutes. `large-store` also needs several gigabytes of memory. */
const defaultNames = names.filter((name) => name !== 'growth' && name !== 'large-store');

/** The subcommand `bench`. */
export const command = new Command('bench')
  .description(
    'Measures Synod on this machine. All results come from the same run, so that they are comparable.',
  )
  .option('--seconds <n>', 'time per measurement, except in etcd, large-store and proxy', parseSeconds, 3)
  .option('--only <parts>', `comma-separated: ${names.join(', ')}`, someOf(names), defaultNames)
  .option('--data <dir>', 'directory for durable data, on the disk to measure', os.tmpdir())
  .option('--etcd <program>', 'the etcd to compare with (default: the one in the PATH, if any)')
  .option(
    '--rows <texts...>',
    'in growth, web, transport, results, calls and the comparisons of core, raft, paxos, integrity and balancer: only the rows whose names contain one of the texts',
  )
  .option('--out <file>', 'also writes the tables to a file, as Markdown')
  .option('--json <file>', 'also writes the results to a file, for "npm run lab -- figures"')
  .addHelpText('after', '\nExample:\n  $ npm run bench -- --only engine,embedded --seconds 5')
  .action(run);

async function run({ seconds, only, data, etcd, rows, json, out }: Flags): Promise<void> {
  const selected = Object.entries(parts).filter(([name]) => only.includes(name));
  const setup: RunSetup = {
    day: new Date().toISOString().slice(0, 10),
    machine: machine(),
    seconds,
    peers: selected.flatMap(([, { peers = [] }]) => peers),
  };
  const results: Record<string, unknown> = { ...setup };
  let markdown = '';
  const print = (text: string): void => {
    markdown += `${text}\n`;
    process.stdout.write(`${text}\n`);
  };
  print(
    `Measured on ${setup.day} by \`npm run bench\` with ${setup.machine}. Servers and clients share these cores.\n`,
  );
  // A run is long, so a part that fails does not end it, and the files are written after each part.
  for (const [name, { title, measure }] of selected) {
    print(`### ${title}\n`);
    const directory = await temporaryDirectory('bench', data);
    try {
      const tables = await measure({ directory, durationMs: seconds * 1000, etcd, rows }).finally(cleanUp);
      for (const table of tables) print(`${alignedTable(table)}\n`);
      results[name] = tables.flat();
    } catch (error) {
      print(`This part has failed. To repeat it, pass \`--only ${name}\`.\n`);
      console.error(error);
      process.exitCode = 1;
    }
    if (out !== undefined) await writeFile(out, markdown);
    if (json !== undefined) await writeFile(json, `${JSON.stringify(results, undefined, 2)}\n`);
  }
}

function withPeers(name: string, comparison: Comparison): Part {
  return {
    title: `@synod/${name} and ${comparison.peers.join(', ')}, installed temporarily`,
    peers: comparison.peers,
    measure: (options) => compare(comparison, options),
  };
}

function machine(): string {
  const [cpu] = os.cpus();
  const memory = Math.round(os.totalmem() / 2 ** 30);
  return `${os.cpus().length} x ${cpu?.model ?? 'unknown processor'}, ${memory} GiB, Node ${process.versions.node}`;
}
