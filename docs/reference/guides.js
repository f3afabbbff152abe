// The guide that explains an export. check-site.mjs follows these links.

/** For each package: its guides, each with a pattern for the names of its exports. The first match counts. */
const guides = {
  raft: { 'run-an-engine': /./ },
  paxos: {
    'single-decree-paxos': /SingleDecree/,
    'run-an-engine': /^createMultiPaxosEngine$/,
    'raft-and-paxos': /./,
  },
  integrity: { checksums: /checksum|crc|frame/i, 'ack-retry': /./ },
  balancer: {
    balancing: /RoundRobin|LeastRequest|PeakEwma|RingHash|Maglev|PhiAccrual/,
    'balancer-proxy': /proxy|allowWebSockets/i,
    'balancer-health': /Health/,
    'balancer-fetch': /Fetch|^balance$/,
    'balancer-manual': /./,
  },
  'transport-ws': { transport: /./ },
  core: { 'run-an-engine': /Engine|Effects|Durable/ },
  synod: {
    'embedded-store': /embed/i,
    'testing-your-application': /^(play|openCluster|simulate)$/,
    tutorial: /^(machine|open)$/,
  },
  'etcd-client': {
    locks: /Lock/,
    'cron-jobs': /Schedule/,
    'share-work': /^Share/,
    'feature-flags': /^(Keys|Mirror)/,
  },
  'etcd-server': { 'etcd-api': /./ },
  node: { backup: /backup|^restore$|recoverQuorum/i, 'run-a-node': /./ },
  'storage-wal': { 'write-ahead-log': /./ },
  testing: { 'test-tools': /./ },
  simulator: { 'testing-your-application': /./ },
  linearizability: { linearizability: /./ },
  telemetry: { monitoring: /./ },
};

/** Returns the address of the guide for an export of a package; undefined if only the package's manual describes it. */
export function guideOf(packageName, exportName) {
  const [guide] = Object.entries(guides[packageName] ?? {}).find(([, names]) => names.test(exportName)) ?? [];
  return guide && `/guide/${guide}`;
}
