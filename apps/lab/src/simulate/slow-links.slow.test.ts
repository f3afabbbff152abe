/**
 * Runs nodes with their defaults and the real transport on links of limited rate, in virtual time. Each simulated socket
 * accepts everything at once and delivers it in order, like a kernel with a large buffer.
 */
import { type EngineKind, Random, type StateMachine } from '@synod/core';
import { loadEngine, openInternalNode } from '@synod/node/internal';
import type { RuntimeSubject } from '@synod/simulator';
import { RuntimeCluster, type RuntimeNode, recover, World } from '@synod/simulator/internal';
import { openWal } from '@synod/storage-wal/portable';
import { createSocketTransport } from '@synod/transport-ws/portable';
import { describe, expect, it } from 'vitest';
import { onSimulatedSockets } from './runtime/simulated-sockets.js';

interface Link {
  /** Kilobytes per second, in each direction. */
  readonly rate: number;
  /** Mean delay in one direction. */
  readonly delayMs: number;
}

const twoMbit: Link = { rate: 250, delayMs: 0.5 };
/** An entry that takes 1200 ms at 2 Mbit/s. */
const longBytes = 300_000;
const oneMbit: Link = { rate: 125, delayMs: 5 };
/** Links, each with writes that occupy it for several election timeouts. */
const grid = [
  { rate: 1250, delayMs: 0.5, writes: 1, bytes: 1_500_000 },
  { rate: 2000, delayMs: 20, writes: 8, bytes: 250_000 },
  { ...oneMbit, writes: 2, bytes: 200_000 },
  { ...twoMbit, writes: 100, bytes: 4000 },
];
/** The longest election timeout of the defaults, and the time for an election. */
const failoverMsMax = 1000 + 200;

describe.each(['raft', 'paxos'] as const)('%s on slow links', (engine) => {
  describe.each(['leader', 'follower'] as const)('with writes at the %s', (target) => {
    it.each(grid)('keeps its leader and the rate: $writes of $bytes bytes at $rate kB/s', (row) =>
      simulate(engine, row, async (run) => {
        const { writes, bytes, rate } = row;
        const startMs = run.world.nowMs;
        await Promise.all(Array.from({ length: writes }, () => run.write(run[target], bytes)));
        await recover(run.cluster);
        const hops = target === 'leader' ? 1 : 2;
        expect(run.newTerms()).toBe(0);
        expect(run.world.nowMs - startMs).toBeLessThan((1.15 * hops * writes * bytes) / rate + 300);
      }),
    );
  });

  it('answers reads on all nodes while a large entry is in transit', () =>
    simulate(engine, oneMbit, async (run) => {
      const written = run.write(run.leader, 500_000);
      await run.world.pause(1000);
      for (const node of [run.leader, run.follower])
        await node.call((open) => open.node.read(() => 0, { timeoutMs: 1000 }));
      await written;
    }));

  it('sends large entries once to a follower that has restarted', () =>
    simulate(engine, twoMbit, async (run) => {
      run.follower.crash();
      await run.write(run.leader, longBytes);
      await run.follower.start();
      const startMs = run.world.nowMs;
      await run.write(run.leader, 10);
      await recover(run.cluster);
      expect(run.world.nowMs - startMs).toBeLessThan(1200 + 1000);
      expect(run.newTerms()).toBe(0);
    }));

  it('sends a snapshot once, although each chunk takes longer than the retry interval', () =>
    simulate(engine, oneMbit, async (run) => {
      run.machine.snapshotBytes = 800_000;
      run.follower.crash();
      await Promise.all(Array.from({ length: snapshotEntries }, () => run.write(run.leader, 10)));
      await run.world.pause(1000);
      await run.follower.start();
      await recover(run.cluster);
      expect(run.world.coverage.counts().snapshotSendStarted).toBe(1);
      expect(run.newTerms()).toBe(0);
    }));

  it.each([1, 30])(
    'sends one snapshot while writes continue, to a disk that takes %i times as long',
    (diskFactor) =>
      simulate(engine, twoMbit, async (run) => {
        // The writes need a tenth of the link, and cause two further snapshots during one transfer.
        const writeFor = async (durationMs: number) => {
          for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 100) {
            await Promise.all(Array.from({ length: 20 }, () => run.write(run.leader, 100)));
            await run.world.pause(100);
          }
        };
        run.machine.snapshotBytes = 600_000;
        run.follower.crash();
        await writeFor(1500);
        await run.follower.start();
        run.follower.machine.diskFactor = diskFactor;
        await writeFor(9000);
        const applied = ({ running }: RuntimeNode) => running?.status().engine.appliedIndex ?? 0;
        expect(run.world.coverage.counts().snapshotSendStarted).toBe(1);
        expect(applied(run.leader) - applied(run.follower)).toBeLessThan(snapshotEntries);
      }),
  );

  const failures: Record<string, { limitMs: number; inject: (run: Run) => void }> = {
    stops: { limitMs: failoverMsMax, inject: ({ leader }) => leader.machine.pauseFor(60_000) },
    'hears no majority': {
      limitMs: 1000 + failoverMsMax,
      inject: ({ cluster, leader }) => cluster.network.cut(leader.id, cluster.founders, 'in'),
    },
    'has a disk that hangs': {
      // The leader stops after 2000 ms. With Paxos, both entries are then sent with a promise.
      limitMs: 2000 + failoverMsMax + (engine === 'paxos' ? 2 * 1200 : 0),
      inject: (run) => {
        run.leader.machine.hangDisk();
        run.write(run.leader, 10).catch(() => undefined);
      },
    },
  };
  it.each(Object.entries(failures))('replaces a leader that %s during a transfer', (_, { limitMs, inject }) =>
    simulate(engine, twoMbit, async (run) => {
      for (let count = 0; count < 2; count++) run.write(run.leader, longBytes).catch(() => undefined);
      await run.world.pause(300);
      inject(run);
      await run.untilReplaced(limitMs);
    }),
  );

  it('elects a leader although the survivors hold a large entry that is not known to be committed', () =>
    simulate(engine, twoMbit, async (run) => {
      const { leader, follower, cluster } = run;
      const { lastIndex } = leader.running?.status().engine ?? { lastIndex: 0 };
      run.write(leader, longBytes).catch(() => undefined);
      const others = cluster.founders.filter((node) => node !== leader);
      for (const node of others) node.machine.diskFactor = 100;
      const lacks = ({ running }: RuntimeNode) => running?.status().engine.lastIndex === lastIndex;
      await run.world.until('recovery', () => others.some(lacks) && 'the entry has not arrived');
      leader.crash();
      for (const node of others) node.machine.diskFactor = 1;
      // Paxos sends the entry with the promise, and again in the new ballot.
      await run.untilReplaced(1200 + failoverMsMax);
      await run.write(follower, 10, 3000);
    }));
});

const snapshotEntries = 200;

/** A state machine without state, whose snapshots have a given size. */
class Ballast implements StateMachine<undefined> {
  snapshotBytes = 1;
  readonly readsCommandsInPlace = true;
  readonly apply = () => undefined;
  readonly snapshot = () => [new Uint8Array(this.snapshotBytes)];
  readonly restore = () => ({ write: () => {}, finish: () => {} });
}

type Run = ReturnType<typeof runOf>;

/** Starts three nodes, waits for their leader, and runs a scenario. */
async function simulate(
  engine: EngineKind,
  link: Link,
  scenario: (run: Run) => Promise<void>,
): Promise<void> {
  await loadEngine(engine);
  const world = new World();
  const machine = new Ballast();
  const cluster = new RuntimeCluster(subjectOf(engine, machine), world, new Random(1), 3);
  const { network } = cluster;
  network.pace = { ...network.pace, bytesPerMs: link.rate, delayUs: link.delayMs * 1000 };
  cluster.endFaults();
  const start = async () => {
    await Promise.all(cluster.founders.map((node) => node.start()));
    await world.pause(2000);
    await recover(cluster);
    await scenario(runOf(cluster, machine));
  };
  await world.runUntil(start());
  expect(world.report({}, 0, 0).finding).toBeUndefined();
}

function subjectOf(engine: EngineKind, machine: Ballast): RuntimeSubject {
  return {
    engine,
    transport: onSimulatedSockets(createSocketTransport),
    storage: ({ node, fileSystem }) =>
      openWal({ fileSystem, incarnation: node.slice(1).repeat(32), reserveBytes: 0, preallocateBytes: 0 }),
    openNode: (options) => openInternalNode({ ...options, snapshotEntries, retainedEntries: 5 }),
    createWorkload: () => ({
      createMachine: () => machine,
      hash: () => '',
      operate: () => Promise.resolve(),
      answered: () => 0,
      checkHistory: () => undefined,
    }),
  };
}

function runOf(cluster: RuntimeCluster, machine: Ballast) {
  const { world, founders } = cluster;
  const leader = founders.find(({ running }) => running?.isLeader);
  const follower = founders.find((node) => node !== leader);
  if (leader === undefined || follower === undefined) throw new Error('the cluster has no leader');
  const terms = () => world.coverage.counts().termChanged ?? 0;
  const termsBefore = terms();
  const isReplaced = () => founders.some((node) => node !== leader && node.running?.isLeader);
  return {
    cluster,
    world,
    machine,
    leader,
    follower,
    newTerms: () => terms() - termsBefore,
    write: (node: RuntimeNode, bytes: number, timeoutMs = 10_000) =>
      node.call((open) => open.node.submit(new Uint8Array(bytes), { timeoutMs })),
    untilReplaced: (limitMs: number) =>
      world.until('recovery', () => !isReplaced() && 'no other node leads', limitMs),
  };
}
