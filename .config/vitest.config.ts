// Test configuration of the whole repository. Workspace packages resolve to their source, so unit tests need no build;
// `simulations` and `e2e` (whole programs as real processes) use the build output.
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { constantExports } from './constant-exports.ts';

const root = fileURLToPath(new URL('..', import.meta.url));
const sourceFirst = ['@synod/source', 'module', 'node', 'development|production'];
const never = ['**/node_modules/**', '**/dist/**', '**/coverage/**'];
const wholePrograms = [
  'apps/*/test/**/*.test.ts',
  '{packages,apps}/*/test/**/*.e2e.test.ts',
  'docs/test/**/*.test.ts',
];

/** One short path through each product. Of the tests of whole programs, only these are part of a plain `npm test`. */
const smoke = ['{packages,apps}/*/test/smoke{,.e2e}.test.ts'];
const simulations = ['apps/lab/src/simulate/*/*.test.ts', 'packages/raft/test/simulation/*.test.ts'];
const timed = ['apps/cluster/test/balancing.test.ts', 'apps/lab/test/*.test.ts'];
/** Set by `npm test -- --long`: runs the process tests with both engines, and those that take minutes. */
const isLong = process.env.SYNOD_LONG !== undefined;
const long = ['apps/cluster/test/overwrites.test.ts', 'apps/lab/test/attacks.test.ts'];
const skipped = isLong ? never : [...never, ...long];
const onBothEngines = isLong
  ? 'cluster,faults,full-disks,graceful-stop,peer-port,recording,recovery,telemetry'
  : 'faults,graceful-stop';
const dashboardOnBothEngines = ['apps/dashboard/test/{faults,members,real-cluster}.test.ts'];
/** Simulations allocate many short-lived objects, so they run faster with fewer garbage collections. */
const largeYoungGeneration = ['--min-semi-space-size=64', '--max-semi-space-size=64'];
/** Settings of all projects that start processes. */
const processes = {
  testTimeout: 120_000,
  hookTimeout: 120_000,
  maxWorkers: 3,
  sequence: { groupOrder: 1 },
};

// Tests connect to no other machine, and loading additional certificates takes 100 ms in each process that they start.
delete process.env.NODE_EXTRA_CA_CERTS;

export default defineConfig({
  root,
  cacheDir: '.config/.cache/vite',
  plugins: [constantExports],
  resolve: { conditions: sourceFirst },
  ssr: { resolve: { conditions: sourceFirst, externalConditions: sourceFirst } },
  test: {
    restoreMocks: true,
    server: { deps: { inline: [/^@synod\//] } },
    coverage: {
      provider: 'v8',
      include: ['packages/*/src/**/*.ts', 'apps/cluster/src/**/*.ts'],
      exclude: ['**/*.test.ts'],
      reporter: ['text-summary', 'lcov'],
      reportsDirectory: 'coverage',
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          runner: fileURLToPath(new URL('property-runner.ts', import.meta.url)),
          // This timeout is only meant to catch tests that hang. It is generous because a test can take ten times as
          // long as usual on a busy machine.
          testTimeout: 60_000,
          hookTimeout: 60_000,
          maxWorkers: 2,
          execArgv: largeYoungGeneration,
          // Test files share a process, because reloading and JIT-compiling the packages for each file would take
          // longer than running its tests.
          isolate: false,
          include: ['{packages,apps}/*/src/**/*.test.{ts,tsx}', 'packages/*/test/**/*.test.ts'],
          exclude: [...never, ...wholePrograms, ...simulations],
        },
      },
      {
        // Long simulations run on the built packages, because vitest makes every call between source files slower.
        test: {
          name: 'simulations',
          root,
          server: { deps: { external: [/\/packages\/[\w-]+\/dist\//] } },
          testTimeout: 60_000,
          maxWorkers: 2,
          execArgv: largeYoungGeneration,
          isolate: false,
          include: simulations,
        },
      },
      { extends: true, test: { name: 'smoke', ...processes, include: smoke, exclude: never } },
      {
        // Runs after the unit tests. Real clusters mostly wait for elections and disks, so several files run at once.
        extends: true,
        test: {
          name: 'e2e',
          ...processes,
          include: wholePrograms,
          exclude: [...skipped, ...timed, ...smoke],
        },
      },
      {
        // The same tests with the other engine.
        extends: true,
        test: {
          name: 'e2e-paxos',
          env: { SYNOD_ENGINE: 'paxos' },
          ...processes,
          include: [
            `apps/cluster/test/{${onBothEngines}}.test.ts`,
            ...(isLong ? dashboardOnBothEngines : []),
          ],
          exclude: never,
        },
      },
      {
        // Tests that compare times of real processes. They run last and one at a time.
        extends: true,
        test: {
          name: 'e2e-timed',
          ...processes,
          maxWorkers: 1,
          fileParallelism: false,
          sequence: { groupOrder: 2 },
          include: timed,
          exclude: skipped,
        },
      },
    ],
  },
});
