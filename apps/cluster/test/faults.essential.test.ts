// Runs clients on a real cluster while its nodes are killed repeatedly, and checks the history of all operations at the end.
// SYNOD_FAULT_SECONDS sets the duration, SEED the faults, and SYNOD_FAULT_NODES the number of nodes.
import { Random } from '@synod/core';
import type { NodeStatusDocument } from '@synod/telemetry';
import type { RangeDocument } from '@synod/telemetry/internal';
import { cleanUp, waitFor } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProcess, fetchJson } from './cluster-process.js';
import { checkCounter, checkHistory } from './fault-check.js';
import {
  type ClientParts,
  churnSharedKeys,
  counterKey,
  foundKey,
  incrementCounter,
  readAcknowledgedKeys,
  writeUniqueKeys,
} from './fault-clients.js';
import { FaultHistory } from './fault-history.js';
import { compareLogs, type LogComparison, LogWatch } from './fault-logs.js';
import { RequestRouter } from './fault-requests.js';
import {
  type FaultCounts,
  killAllWithFollowersPaused,
  killNodes,
  restartWithLaggingFollowers,
} from './fault-schedule.js';

const seconds = Number(process.env.SYNOD_FAULT_SECONDS ?? (process.env.SYNOD_LONG ? 60 : 20));
const nodeCount = Number(process.env.SYNOD_FAULT_NODES ?? 3);
const seed = process.env.SEED ?? String(Date.now() % 1_000_000);
const leadersMin = Math.max(2, Math.floor(seconds / 8));
const settleMs = 120_000;

/** The clients, their number, and whether they use the gateway or the nodes directly. */
const clientKinds = [
  { run: writeUniqueKeys, router: 'gateway', count: 3 },
  { run: writeUniqueKeys, router: 'nodes', count: 3 },
  { run: churnSharedKeys, router: 'gateway', count: 1 },
  { run: churnSharedKeys, router: 'nodes', count: 1 },
  { run: incrementCounter, router: 'gateway', count: 2 },
  { run: incrementCounter, router: 'nodes', count: 3 },
  { run: readAcknowledgedKeys, router: 'gateway', count: 1 },
  { run: readAcknowledgedKeys, router: 'nodes', count: 2 },
] as const;

interface Outcome {
  readonly history: FaultHistory;
  readonly faults: FaultCounts;
  /** Longest time without an acknowledged write while a majority was running. */
  readonly longestWaitMs: number;
  readonly watch: LogWatch;
  readonly statuses: readonly NodeStatusDocument[];
  readonly keysListed: number;
  readonly logs: LogComparison;
  readonly stderr: string;
}

const stop = new AbortController();
let outcome: Outcome;

beforeAll(
  async () => {
    console.log(`faults: SEED=${seed} SYNOD_FAULT_SECONDS=${seconds} SYNOD_FAULT_NODES=${nodeCount}`);
    const cluster = await ClusterProcess.start({
      nodes: nodeCount,
      args: ['--snapshot-entries', '2000', '--retained-entries', '1000'],
    });
    outcome = await runFaults(cluster);
    console.log(summaryOf(outcome));
  },
  // On a busy machine, nodes start slowly, and every fault waits until they run.
  seconds * 4_000 + settleMs,
);

afterAll(async () => {
  // Stops all processes even after a timeout.
  stop.abort();
  await cleanUp();
});

describe('a cluster whose nodes are killed while clients use it', () => {
  it('is linearizable, keeps every acknowledged write and applies no refused one', () => {
    expect(shorten(checkHistory(outcome.history))).toEqual([]);
    expect(outcome.statuses[0]?.keyValue?.keys).toBe(outcome.keysListed);
  });

  it('applies all acknowledged increments, and at most those with unknown outcome in addition', () => {
    expect(shorten(checkCounter(outcome.history, counterKey))).toEqual([]);
  });

  it('has the same log and the same state on every node', () => {
    const { watch, logs, statuses } = outcome;
    expect(shorten(watch.violations)).toEqual([]);
    expect(shorten(logs.violations)).toEqual([]);
    expect(logs.compared).toBeGreaterThan(100);
    expect(new Set(statuses.map(({ keyValue }) => keyValue?.hash)).size).toBe(1);
    expect(outcome.stderr).not.toMatch(/exit code/);
  });
});

async function runFaults(cluster: ClusterProcess): Promise<Outcome> {
  const { nodes } = await cluster.cluster();
  const urls = nodes.map(({ url }) => url);
  const history = new FaultHistory();
  const random = new Random(seed);
  const clients = runClients(cluster.gatewayUrl, urls, history, random.fork('clients'), stop.signal);
  const watch = new LogWatch(urls);
  watch.start();
  try {
    const endMs = performance.now() + seconds * 1_000;
    // A slow machine takes longer instead of testing less.
    const isEnough = ({ leaders }: FaultCounts) =>
      performance.now() > endMs &&
      Math.min(leaders, watch.terms) >= leadersMin &&
      history.count('acknowledged') > seconds * 10 &&
      history.count('acknowledged', counterKey) > seconds / 2 &&
      history.reads.length > seconds * 20;
    const faults = await killNodes(cluster, random.fork('faults'), isEnough);
    const waitMs = longestWaitMs(history);
    await killAllWithFollowersPaused(cluster);
    await restartWithLaggingFollowers(cluster);
    await waitFor(
      'most writes to have a known outcome',
      () => history.count('unknown') < history.count('acknowledged') / 5,
    );
    stop.abort();
    await clients;
    const statuses = await cluster.settled();
    const keysListed = await readEverything(cluster.gatewayUrl, 'linearizable', history);
    for (const url of urls) await readEverything(url, 'stale', history);
    await watch.pollOnce();
    const { stderr } = await cluster.stop();
    const commitIndex = Math.min(...statuses.map(({ engine }) => engine?.commitIndex ?? 0));
    const logs = await compareLogs(
      cluster.data,
      nodes.map(({ id }) => id),
      commitIndex,
    );
    return { history, faults, longestWaitMs: waitMs, watch, statuses, keysListed, logs, stderr };
  } finally {
    stop.abort();
    await cluster.stop();
    await Promise.all([clients, watch.stop()]);
  }
}

async function runClients(
  gatewayUrl: string,
  nodeUrls: readonly string[],
  history: FaultHistory,
  random: Random,
  signal: AbortSignal,
): Promise<void> {
  const running = clientKinds.flatMap(({ run, router, count }, kind) =>
    Array.from({ length: count }, async (_, number) => {
      const name = `c${kind}-${number}`;
      const own = random.fork(name);
      const urls = router === 'gateway' ? [gatewayUrl] : nodeUrls;
      const client: ClientParts = {
        name,
        router: new RequestRouter(urls, own),
        history,
        random: own,
        signal,
      };
      try {
        await run(client);
      } catch (error) {
        history.violated(`${name} failed: ${error instanceof Error ? error.message : error}`);
      } finally {
        client.router.close();
      }
    }),
  );
  await Promise.all(running);
}

/** Reads all keys that a client attempted to write, and returns the number of existing ones. */
async function readEverything(
  url: string,
  consistency: 'linearizable' | 'stale',
  history: FaultHistory,
): Promise<number> {
  const byPrefix = new Map<string, Set<string>>();
  for (const { key } of history.writes) {
    const prefix = key.slice(0, key.lastIndexOf('/') + 1);
    const keys = byPrefix.get(prefix) ?? new Set();
    byPrefix.set(prefix, keys.add(key));
  }
  let listed = 0;
  for (const [prefix, expected] of byPrefix) {
    const beganMs = performance.now();
    const target = `/v1/kv?prefix=${encodeURIComponent(prefix)}&consistency=${consistency}&limit=10000`;
    const { keys, more, revision } = await fetchJson<RangeDocument>(url + target);
    expect(more).toBe(false);
    const endedMs = performance.now();
    const missing = new Set(expected);
    const read = { source: url, linearizable: consistency === 'linearizable', beganMs, endedMs, revision };
    for (const document of keys) {
      if (document.key === undefined || !('valueBase64' in document))
        throw new Error(`${prefix} contains binary data`);
      missing.delete(document.key);
      history.read({ ...read, key: document.key, found: foundKey(document) });
    }
    for (const key of missing) history.read({ ...read, key, found: undefined });
    listed += keys.length;
  }
  return listed;
}

function summaryOf(outcome: Outcome): string {
  const { history, faults, watch, logs, statuses } = outcome;
  const { leaders, followers, starting, paused } = faults;
  const counts = (['acknowledged', 'refused', 'unknown'] as const).map(
    (what) => `${history.count(what)} ${what}`,
  );
  return (
    `faults: ${leaders} leaders, ${followers} followers and ${starting} starting nodes killed, ${paused} leaders paused, all nodes killed twice; ` +
    `${watch.terms} terms; writes: ${counts.join(', ')}, longest time without one ${outcome.longestWaitMs} ms; ` +
    `${history.reads.length} reads; ` +
    `${watch.entries} committed entries compared while running, ${logs.compared} compared on disk through index ` +
    `${statuses[0]?.engine?.commitIndex}; SEED=${seed}`
  );
}

function longestWaitMs(history: FaultHistory): number {
  const ends = history.writes
    .filter(({ outcome }) => outcome === 'acknowledged')
    .map(({ endedMs }) => endedMs);
  ends.sort((left, right) => left - right);
  return Math.round(Math.max(0, ...ends.map((end, position) => end - (ends[position - 1] ?? end))));
}

/** A single bug can cause many violations, so only the first ones are shown. */
function shorten(violations: readonly string[]): readonly string[] {
  const shownMax = 10;
  if (violations.length <= shownMax) return violations;
  return [...violations.slice(0, shownMax), `and ${violations.length - shownMax} more`];
}
