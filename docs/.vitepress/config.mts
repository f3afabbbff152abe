import { type DefaultTheme, defineConfig } from 'vitepress';
import { packageDirectories, packageName } from '../packages/[name].paths.js';

const page = (text: string, link: string): DefaultTheme.SidebarItem => ({ text, link });

export default defineConfig({
  title: 'Synod',
  description: 'Consensus, delivery and balancing for TypeScript.',
  cleanUrls: true,
  // Tables and outputs that guides include.
  srcExclude: ['generated/**'],
  // Hides the shortcut on the search button, because the button's accessible name lacks this text (WCAG 2.5.3).
  head: [['style', {}, '#local-search .DocSearch-Button-Keys { display: none }']],
  vite: {
    // The playground is compiled from the sources of the packages.
    resolve: { conditions: ['@synod/source'] },
    // The search index is a single file, which a browser loads with the first search.
    build: { chunkSizeWarningLimit: 4000, target: 'es2022' },
  },
  themeConfig: {
    search: { provider: 'local' },
    outline: [2, 3],
    nav: [
      page('Guide', '/guide/getting-started'),
      page('Running a cluster', '/guide/running-a-cluster'),
      page('Playground', '/playground'),
      page('API', '/api/'),
    ],
    // The members of a package are listed on its own page: VitePress writes the sidebar into every page.
    sidebar: [
      {
        text: 'Learn',
        items: [
          page('Getting started', '/guide/getting-started'),
          page('Playground', '/playground'),
          page('Architecture', '/guide/architecture'),
          page('Guarantees', '/guide/guarantees'),
          page('Raft and Multi-Paxos compared', '/guide/raft-and-paxos'),
          page('Glossary', '/guide/glossary'),
        ],
      },
      {
        text: 'Coordinate',
        items: [
          page('Leader election', '/guide/leader-election'),
          page('Locks', '/guide/locks'),
          page('Configuration', '/guide/configuration'),
          page('Service discovery', '/guide/service-discovery'),
          page('Embed a store', '/guide/embedded-store'),
          page('Coming from ZooKeeper, Consul, Redlock or etcd3', '/guide/coming-from'),
          page('The store or a machine?', '/guide/store-or-machine'),
        ],
      },
      {
        text: 'Build',
        items: [
          page('Build a lock service', '/guide/lock-service'),
          page('Rules for handlers', '/guide/handler-rules'),
          page('Run a task on one node', '/guide/leader-task'),
          page('Back up and restore', '/guide/back-up-a-machine'),
          page('An event stream with consumer offsets', '/guide/event-stream'),
          page('The etcd API', '/guide/etcd'),
          page('Choose an engine', '/guide/choose-an-engine'),
          page('Run an engine yourself', '/guide/run-an-engine'),
          page('Test runners, bundlers and runtimes', '/guide/tools'),
          page('Testing your state machine', '/guide/testing-your-state-machine'),
          page('Many groups in one process', '/guide/many-groups'),
          page('Load balancing strategies', '/guide/balancing'),
          page('Failure detection', '/guide/failure-detection'),
          page('Reliable delivery', '/guide/ack-retry'),
          page('Checksums', '/guide/checksums'),
          page('Single-decree Paxos', '/guide/single-decree-paxos'),
        ],
      },
      {
        text: 'Operate',
        items: [
          page('Running a cluster', '/guide/running-a-cluster'),
          page('Deployment', '/guide/deployment'),
          page('Production checklist', '/guide/production-checklist'),
          page('Sizing', '/guide/sizing'),
          page('Security', '/guide/security'),
          page('Upgrading Synod', '/guide/upgrades'),
          page('Dashboard and fault injection', '/guide/dashboard'),
          page('The command synod etcd', '/guide/etcd-command'),
          page('Troubleshooting', '/guide/troubleshooting'),
          page('Time travel', '/guide/time-travel'),
          page('Replace a node', '/guide/replace-a-node'),
          page('Backup and restore', '/guide/backup'),
          page('Kubernetes', '/guide/kubernetes'),
          page('Migrating from and to etcd', '/guide/etcd-migration'),
          page('Move to etcd', '/guide/move-to-etcd'),
          page('Upgrade', '/guide/upgrade'),
          page('Monitoring', '/guide/monitoring'),
          page('Alerts', '/guide/alerts'),
          page('Tracing', '/guide/tracing'),
          page('Recording and replay', '/guide/recording'),
          page('Inspecting and repairing a log', '/guide/wal-tools'),
          page('Denial-of-service protection', '/guide/attacks'),
        ],
      },
      {
        text: 'Reference',
        items: [
          page('Commands and REST API', '/packages/cluster'),
          {
            text: 'Packages',
            collapsed: true,
            items: [...packageDirectories.keys()].map((name) => page(packageName(name), `/packages/${name}`)),
          },
          page('API of the packages', '/api/'),
          page('Limits', '/guide/limits'),
          page('Raft features', '/guide/raft-features'),
          page('Benchmarks', '/guide/benchmarks'),
        ],
      },
      {
        text: 'Internals',
        items: [
          page('Where to change what', '/guide/where-to-change-what'),
          page('Design decisions', '/guide/decisions'),
          page('Transport', '/guide/transport'),
          page('Write-ahead log', '/guide/storage'),
          page('Raft scenarios', '/guide/raft-scenarios'),
          page('Multi-Paxos scenarios', '/guide/paxos-scenarios'),
          page('Simulator', '/guide/simulation'),
          page('Simulator coverage', '/guide/simulation-coverage'),
          {
            text: 'Planted bugs',
            collapsed: true,
            items: [
              page('Raft', '/guide/simulation-bugs'),
              page('Multi-Paxos', '/guide/paxos-bugs'),
              page('Exhaustive exploration of Raft', '/guide/exploration-bugs'),
              page('Single-decree Paxos', '/guide/synod-bugs'),
            ],
          },
        ],
      },
    ],
  },
});
