// Rules for imports between packages: imports go only from higher layers to lower ones, packages of the middle layer do
// not import each other, and a package is imported only through the entry points in its package.json. Tests may import
// anything.
import * as path from 'node:path';
import { root, workspaces } from './pm.mjs';

/** Private packages, which the builds of their users include. */
const bundled = ['checked-machine', 'engine-parts'];
const ground = ['core', 'integrity', 'balancer', 'linearizability', ...bundled];
/** Libraries that may import packages of the middle layer, as programs do. */
const composing = ['etcd-server', 'node', 'simulator', 'synod', 'telemetry'];
const libraries = workspaces().filter(({ directory }) => directory.startsWith('packages/'));
const tests = ['[.]test[.]tsx?$', '^(packages|apps)/[^/]+/test/', '^docs/'];
const entryPoints = libraries.flatMap(({ directory, manifest }) =>
  Object.values(manifest.exports ?? {})
    .map((target) => target['@synod/source'])
    .filter((source) => source !== undefined)
    .map((source) => path.posix.join(directory, source)),
);
/** Folders of `apps/cluster/src`, lowest first: a folder imports only from those before it. */
const clusterFolders = ['security', 'api', 'node', 'config', 'gateway', 'local', 'offline', 'commands'];
/** Folders and files of `packages/node/src`, lowest first. Its README describes them. */
const nodeLayers = [
  'tasks/',
  'settings/',
  'certificates/',
  'contracts/',
  'shared-parts/',
  'storage-faults/',
  'calls/',
  'node-options.ts',
  'identity/',
  'snapshots/',
  'applying/',
  'loop/',
  'members/',
  'status/',
  'cluster-node.ts',
  'internal-node.ts',
  'joining/',
  'open-node.ts',
  'resource-limits/',
  'data-directory/',
  'backup/',
  'system/',
  '(index|internal|system|backup).ts',
];
/** Folders and files of `packages/core/src`, lowest first. */
const coreLayers = [
  '(describe-value|errors|ids|options|printed-text).ts',
  'checks/',
  'encoding/',
  'random.ts',
  'log/',
  'contracts/',
  'engine/',
  '(abort-listeners|address-key|call-timeout|deferred|key-gaps|memory-limits|monotonic-clock|output|shared-lookup).ts',
  'memory/',
  'recording/',
  '(index|toolkit).ts',
];
/** Folders and files of `packages/etcd-server/src`, lowest first. */
const etcdServerLayers = [
  '(errors|settings|slices).ts',
  'wire/',
  'http/',
  'kv/',
  'replication/',
  'auth/',
  'members/',
  'snapshot/',
  'watch/',
  'services/',
  'etcd-server.ts',
  'rest/',
  'observing/',
  'host/',
  'embed-types.ts',
  'embedded/',
  '(embed|start-etcd|command|main|index|internal).ts',
];
/** Folders and files of `packages/balancer/src`, lowest first. The first line is the pure main entry point. */
const balancerLayers = [
  '(health/|phi/|strategies/|[^/]+$)',
  'fetch/(settings|time-limits).ts',
  'fetch/bodies/',
  'fetch/blame/',
  'fetch/dispatcher/',
  'fetch/servers/',
  'fetch/balancing/',
  'fetch/attempts/',
  'fetch/health-checks/',
  'fetch/upstream.ts',
  'fetch/(balanced-fetch|index).ts',
  'fetch/proxy/',
  'fetch/interceptor/',
  'fetch/undici.ts',
];
const inSource = (name, places) => `^packages/${name}/src/(${places.join('|')})`;
const inNode = (places) => inSource('node', places);
const importsDownwards = (name, layers) =>
  layers.map((layer, position) => ({
    name: `${name}-imports-downwards`,
    severity: 'error',
    comment: `A file of packages/${name}/src imports only from its own place in the package's list of layers, and from those before it.`,
    from: { path: inSource(name, [layer]), pathNot: tests },
    to: { path: `^packages/${name}/src/`, pathNot: inSource(name, layers.slice(0, position + 1)) },
  }));
const dashboardDocuments = '^apps/dashboard/src/gateway/documents[.]ts$';
const inGround = `^packages/(${ground.join('|')})/`;

export default {
  forbidden: [
    {
      name: 'no-cycles',
      severity: 'error',
      comment: 'Two files import each other: merge them, or move the shared part into a third file.',
      from: { pathNot: tests },
      to: { circular: true },
    },
    {
      name: 'core-imports-nothing',
      severity: 'error',
      comment: 'All packages depend on @synod/core, so it imports no other package.',
      from: { path: '^packages/core/', pathNot: tests },
      to: { path: '^(packages|apps)/', pathNot: '^packages/core/' },
    },
    {
      name: 'ground-layer-imports-core-only',
      severity: 'error',
      comment:
        'A package of the ground layer imports only @synod/core, and no other package of this repository.',
      from: { path: `^packages/(${ground.join('|')})/`, pathNot: ['^packages/core/', ...tests] },
      to: { path: '^(packages|apps)/', pathNot: ['^packages/core/', '^packages/$1/'] },
    },
    {
      name: 'middle-layer-imports-ground-layer-only',
      severity: 'error',
      comment:
        'Packages of the middle layer do not import each other: they use the contracts in @synod/core, and programs combine them.',
      from: {
        path: '^packages/([^/]+)/',
        pathNot: [...tests, inGround, ...composing.map((name) => `^packages/${name}/`)],
      },
      to: { path: '^(packages|apps)/', pathNot: [inGround, '^packages/$1/'] },
    },
    {
      name: 'integrity-does-not-load-stream',
      severity: 'error',
      comment:
        'The main entry point of @synod/integrity is pure, so it imports nothing from the folder stream.',
      from: { path: '^packages/integrity/src/', pathNot: ['^packages/integrity/src/stream/', ...tests] },
      to: { path: '^packages/integrity/src/stream/' },
    },
    ...clusterFolders.map((folder, position) => ({
      name: `cluster-${folder}-imports-downwards`,
      severity: 'error',
      comment: `Files of apps/cluster/src/${folder} import only from the folders before it in the list above.`,
      from: { path: `^apps/cluster/src/${folder}/`, pathNot: tests },
      to: {
        path: '^apps/cluster/src/[^/]+/',
        pathNot: `^apps/cluster/src/(${clusterFolders.slice(0, position + 1).join('|')})/`,
      },
    })),
    ...importsDownwards('balancer', balancerLayers),
    ...importsDownwards('core', coreLayers),
    ...importsDownwards('etcd-server', etcdServerLayers),
    ...importsDownwards('node', nodeLayers),
    {
      name: 'node-parts-do-not-know-the-loop',
      severity: 'error',
      comment: 'A part of the node receives what it needs, not the loop or the set of all parts.',
      from: {
        path: '^packages/node/src/',
        pathNot: inNode(['open-node.ts', 'internal-node.ts', 'loop/node-loop.ts', 'status/node-status.ts']),
      },
      to: { path: inNode(['loop/node-loop.ts', 'loop/node-parts.ts']) },
    },
    {
      name: 'only-exported-entry-points',
      severity: 'error',
      comment: 'Import another package by its name, at an entry point that its package.json exports.',
      from: { path: '^(packages|apps|docs)/([^/]+)/' },
      to: {
        path: '^packages/',
        pathNot: ['^$1/$2/', ...entryPoints.map((file) => `^${file.replaceAll('.', '[.]')}$`)],
      },
    },
    {
      name: 'no-relative-import-of-a-package',
      severity: 'error',
      comment:
        'A relative path into another package does not work once it is published: import the package by its name.',
      from: { path: '^(packages|apps)/([^/]+)/', pathNot: dashboardDocuments },
      to: { path: '^(packages|apps)/', pathNot: '^$1/$2/', dependencyTypes: ['local'] },
    },
    {
      name: 'dashboard-shares-only-types',
      severity: 'error',
      comment:
        'The program contains the dashboard, so the dashboard cannot depend on it. One file may import its types by path.',
      from: { path: dashboardDocuments },
      to: { dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'resolvable',
      severity: 'error',
      comment: 'The imported file or package does not exist, or the package does not export this path.',
      from: {},
      to: { couldNotResolve: true },
    },
    {
      name: 'declared',
      severity: 'error',
      comment: 'A package lists everything that it imports in its own package.json.',
      from: { path: '^(packages|apps)/[^/]+/src/', pathNot: tests },
      // For an optional peer dependency, dependency-cruiser also reports the type `npm-no-pkg`.
      to: { dependencyTypes: ['npm-no-pkg', 'npm-unknown'], dependencyTypesNot: ['npm-peer'] },
    },
    {
      name: 'no-dev-dependency-at-run-time',
      severity: 'error',
      comment: 'Packages that published code imports are dependencies or peerDependencies.',
      from: { path: '^packages/[^/]+/src/', pathNot: tests },
      to: {
        dependencyTypes: ['npm-dev'],
        dependencyTypesNot: ['type-only', 'npm-peer'],
      },
    },
  ],
  options: {
    baseDir: root,
    tsPreCompilationDeps: true,
    skipAnalysisNotInRules: true,
    doNotFollow: { path: 'node_modules' },
    // The examples for frameworks have dependencies of their own, which only their test installs.
    exclude: { path: '(^|/)(dist|coverage|examples/frameworks|[.]vitepress/cache)/' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['@synod/source', 'import', 'node', 'default', 'types'],
      extensions: ['.ts', '.tsx', '.mts', '.js', '.mjs', '.json'],
    },
    tsConfig: { fileName: path.join(root, 'packages/tsconfig.json') },
  },
};
