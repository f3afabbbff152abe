// The sidebar, ordered by what readers want to do. VitePress writes it into every page, so it lists no members of packages.
import { apiUrl, packageDirectories, packageName } from '../package-pages.js';

/** Returns an entry of a menu. */
export const page = (text, link) => ({ text, link });
const guide = (text, name) => page(text, `/guide/${name}`);
/** A section that is closed, unless it contains the current page. */
const section = (text, items) => ({ text, items, collapsed: true });
const packageSection = (text, name, guides = []) =>
  section(text, [page(packageName(name), `/packages/${name}`), ...guides, page('API', apiUrl(name))]);

const tasks = [
  {
    text: 'Get started',
    items: [
      guide('Getting started', 'getting-started'),
      guide('The store or a machine?', 'store-or-machine'),
      guide('Guarantees', 'guarantees'),
    ],
  },
  {
    text: 'Use jobs, locks and leaders',
    items: [
      guide('Cron jobs', 'cron-jobs'),
      guide('Share work between processes', 'share-work'),
      guide('Leader election', 'leader-election'),
      guide('Locks', 'locks'),
      guide('Feature flags and configuration', 'feature-flags'),
      guide('Service discovery', 'service-discovery'),
      page('Manual of the client', '/packages/etcd-client'),
      guide('Embed a store', 'embedded-store'),
      guide('Graceful shutdown', 'graceful-shutdown'),
      guide('Testing your jobs under faults', 'testing-your-jobs'),
      guide('Move to etcd', 'move-to-etcd'),
      guide('Coming from ZooKeeper, Consul, Redlock or etcd3', 'coming-from'),
    ],
  },
  {
    text: 'Use your framework',
    items: [
      guide('NestJS', 'nestjs'),
      guide('Fastify and Express', 'fastify'),
      guide('Next.js', 'nextjs'),
      guide('pm2 and node:cluster', 'pm2'),
      guide('Autoscaling', 'autoscaling'),
    ],
  },
  {
    text: 'Replicate your own state',
    items: [
      guide('Tutorial: a lock service', 'tutorial'),
      page('Manual of synod', '/packages/synod'),
      guide('Rules for handlers', 'handler-rules'),
      guide('Run a task on one node', 'leader-task'),
      guide('An event stream with consumer offsets', 'event-stream'),
      guide('Testing your state machine', 'testing-your-state-machine'),
      guide('Change a deployed machine', 'machine-versions'),
      guide('Back up your machine', 'backup#your-own-machine'),
      guide('Choose an engine', 'choose-an-engine'),
      guide('Test runners, bundlers and runtimes', 'tools'),
    ],
  },
  {
    text: 'Use a single package',
    items: [
      packageSection('Raft', 'raft', [guide('Raft features', 'raft-features')]),
      packageSection('Paxos', 'paxos', [guide('Single-decree Paxos', 'single-decree-paxos')]),
      packageSection('Core interfaces', 'core', [guide('Run an engine yourself', 'run-an-engine')]),
      packageSection('Load balancing', 'balancer', [
        guide('Load balancing strategies', 'balancing'),
        guide('Failure detection', 'failure-detection'),
      ]),
      packageSection('Checksums and delivery', 'integrity', [
        guide('Checksums', 'checksums'),
        guide('Reliable delivery', 'ack-retry'),
      ]),
      packageSection('WebSocket transport', 'transport-ws', [guide('Transport', 'transport')]),
    ],
  },
  section('Deploy a cluster', [
    guide('Running a cluster', 'running-a-cluster'),
    guide('Grow, shrink, move and replace', 'members'),
    guide('Docker, systemd and Kubernetes', 'deployment'),
    guide('Operate the StatefulSet', 'statefulset'),
    guide('Production checklist', 'production-checklist'),
    guide('Sizing', 'sizing'),
    guide('Security', 'security'),
    guide('Rotate certificates and tokens', 'rotation'),
    guide('Upgrading Synod', 'upgrades'),
    page('Commands and REST API', '/packages/cluster'),
    guide('Backup and restore', 'backup'),
    guide('Disaster recovery', 'disaster-recovery'),
    guide('Lost disks, copies and epochs', 'epochs'),
    guide('Denial-of-service protection', 'attacks'),
  ]),
  section('Monitor and repair', [
    guide('Troubleshooting', 'troubleshooting'),
    guide('Dashboard and fault injection', 'dashboard'),
    guide('Monitoring', 'monitoring'),
    guide('Alerts', 'alerts'),
    guide('Tracing', 'tracing'),
    guide('Recording and replay', 'recording'),
    guide('Time travel', 'time-travel'),
    guide('Inspecting a log', 'wal-tools'),
  ]),
  section('Replace etcd', [
    guide('The etcd API', 'etcd-api'),
    guide('The command synod etcd', 'etcd-command'),
    guide('As the store of Kubernetes', 'kubernetes'),
    guide('Migrate from etcd', 'replace-etcd'),
  ]),
  section('Learn how it works', [
    page('Playground', '/playground'),
    guide('Architecture', 'architecture'),
    guide('Raft and Multi-Paxos compared', 'raft-and-paxos'),
    guide('Write-ahead log', 'storage'),
    guide('The key-value store', 'key-value-store'),
    guide('How Synod is tested', 'how-synod-is-tested'),
  ]),
  section('Contribute', [
    guide('Where to change what', 'where-to-change-what'),
    guide('Design decisions', 'decisions'),
    guide('Simulator', 'simulation'),
  ]),
];

const linksOf = ({ link, items = [] }) => [link, ...items.flatMap(linksOf)];
const listed = new Set(tasks.flatMap(linksOf));
const otherPackages = [...packageDirectories.keys()]
  .map((name) => page(packageName(name), `/packages/${name}`))
  .filter(({ link }) => !listed.has(link));

/** The sections of the sidebar. */
export const sidebar = [
  ...tasks,
  section('Look up', [
    page('API reference', '/api/'),
    guide('Settings', 'settings'),
    guide('Limits', 'limits'),
    guide('Benchmarks', 'benchmarks'),
    guide('Glossary', 'glossary'),
    section('Other packages', otherPackages),
  ]),
];

/** The sidebar of the API reference. The program `synod` has none. */
export const apiSidebar = [
  page('API reference', '/api/'),
  ...[...packageDirectories.keys()]
    .filter((name) => name !== 'cluster')
    .map((name) => page(packageName(name), apiUrl(name))),
];
