/** Measures the package `synod`: typed commands compared with `replica.propose`, and calls during a large snapshot. */
import * as path from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { machine, open } from 'synod';
import { median, quantile } from '../measuring.js';
import { freePort } from '../networks/proxied-network.js';
import type { Row } from '../output/table.js';
import { runClosedLoop } from './closed-loop.js';
import { leaderOf, startNodes } from './embedded-throughput.js';
import type { MeasuredEngine } from './measured-engines.js';

/** Number of rounds for each case. Both clusters take turns, in reversed order every other round. */
const rounds = 12;
/** Number of snapshots during which calls are measured. */
const snapshotCount = 3;

const store = machine({
  initial: { values: new Map<number, string>() },
  commands: {
    put(state, { key, value }: { key: number; value: string }) {
      state.values.set(key, value);
    },
    move(state, { from, to }: { from: number; to: number }) {
      state.values.set(to, state.values.get(from) ?? '');
      state.values.delete(from);
    },
  },
});

/**
 * Compares two clusters of three nodes in this process, with real disks and WebSockets. The first is called through the
 * typed `commands` API and stores 256 bytes per call. The second receives 256-byte commands through `replica.propose`
 * and only counts them. In both clusters, the calls are made on the leader.
 *
 * @param directory - Directory for the logs.
 * @param engine - Engine of both clusters.
 * @param clientCounts - Numbers of concurrent clients.
 * @param durationMs - Duration of the measurement of each case.
 */
export async function measureCommands(
  directory: string,
  engine: MeasuredEngine,
  clientCounts: readonly number[],
  durationMs: number,
): Promise<Row[]> {
  const { kind } = engine;
  const peers: Record<string, string> = {};
  for (const id of ['n1', 'n2', 'n3']) peers[id] = `ws://127.0.0.1:${await freePort()}`;
  const replicas = await startNodes(path.join(directory, `propose-${kind}`), engine);
  const nodes = await Promise.all(
    Object.keys(peers).map((id) =>
      open({
        machine: store,
        id,
        peers,
        engine: kind,
        directory: path.join(directory, `commands-${kind}`, id),
      }),
    ),
  );
  try {
    const { replica } = await leaderOf(replicas);
    await nodes[0]?.read(() => 0);
    const leader = nodes.find((node) => node.leader === node.id);
    if (leader === undefined) throw new Error('the cluster has no leader');
    const [bytes, value] = [new Uint8Array(256), 'x'.repeat(256)];
    const rows: Row[] = [];
    for (const clients of clientCounts) {
      const propose = { rates: [] as number[], send: async () => void (await replica.propose(bytes)) };
      const commands = { rates: [] as number[], send: (key: number) => leader.commands.put({ key, value }) };
      for (let round = 0; round < rounds; round++) {
        for (const { rates, send } of round % 2 === 0 ? [propose, commands] : [commands, propose])
          rates.push((await runClosedLoop(clients, durationMs / rounds, send)).perSecond);
      }
      const ratios = commands.rates.map((rate, round) => rate / (propose.rates[round] ?? 1));
      rows.push({
        engine: engine.name,
        clients,
        'propose/s': median(propose.rates),
        'commands/s': median(commands.rates),
        '/ propose': `${median(ratios).toFixed(2)}x`,
        quartiles: [0.25, 0.75].map((share) => quantile(ratios, share).toFixed(2)).join(' to '),
      });
    }
    return rows;
  } finally {
    await Promise.all([...nodes, ...replicas.map(({ host }) => host)].map((each) => each.close()));
  }
}

/**
 * Fills one node with 100 MB, and measures call latency while snapshots are taken. The calls come from one client that
 * adds and deletes keys.
 *
 * @param directory - Directory for the log.
 * @param keys - Number of keys over which the state is divided, a multiple of 1000.
 * @returns One row for each snapshot.
 */
export async function measureSnapshotPauses(directory: string, keys: number): Promise<Row[]> {
  const snapshots = { started: 0, saved: 0, bytes: 0 };
  const node = await open({
    machine: store,
    id: 'n1',
    directory: path.join(directory, `snapshots-${keys}`),
    onEvent({ event }) {
      if (event.type === 'snapshotStarted') snapshots.started++;
      if (event.type === 'snapshotSaved')
        Object.assign(snapshots, { saved: snapshots.started, bytes: event.bytes });
    },
  });
  let next = 0;
  const timeCall = async () => {
    const began = performance.now();
    await node.commands.move({ from: next, to: keys + next++ });
    return performance.now() - began;
  };
  try {
    const value = 'x'.repeat(100e6 / keys);
    for (let first = 0; first < keys; first += 1000)
      await Promise.all(
        Array.from({ length: 1000 }, (_, at) => node.commands.put({ key: first + at, value })),
      );
    const rows: Row[] = [];
    while (rows.length < snapshotCount) {
      const wanted = snapshots.started + 1;
      const before: number[] = [];
      while (snapshots.started < wanted) before.push(await timeCall());
      // The snapshot began during the last of these calls.
      const during = before.splice(-1);
      const delay = monitorEventLoopDelay({ resolution: 1 });
      delay.enable();
      while (snapshots.saved < wanted) during.push(await timeCall());
      delay.disable();
      rows.push({
        keys,
        'snapshot MB': snapshots.bytes / 1e6,
        calls: during.length,
        'median ms': median(during),
        'longest call ms': quantile(during, 1),
        'longest event loop delay ms': delay.max / 1e6,
        'longest call before snapshot ms': quantile(before, 1),
      });
    }
    return rows;
  } finally {
    await node.close();
  }
}
