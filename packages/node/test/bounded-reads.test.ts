import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { add } from './counter.js';
import { TestCluster } from './raft-cluster.js';
import { settled } from './scripted-engine.js';
import { openSolo } from './single-node.js';

describe('a read with bounded staleness', () => {
  it('is answered from the local state while it is fresh enough, with its staleness', async () => {
    const { node, engine, counter, tick } = await openSolo();
    await node.propose(add(2));
    await node.read(() => counter.total);
    await tick(3);
    const answer = await node.readBounded(() => counter.total, { stalenessMsMax: 100 });
    expect(answer).toEqual({ value: 2, stalenessMs: 30, appliedIndex: 1 });
    expect(engine.inputsOf('read')).toHaveLength(1);
    expect(node.metrics()).toMatchObject({ reads: 1, boundedReadsLocal: 1 });
  });

  it('requests a barrier otherwise, which also serves later reads', async () => {
    const { node, engine, counter, tick } = await openSolo();
    const read = (stalenessMsMax: number) => node.readBounded(() => counter.total, { stalenessMsMax });
    expect(await read(1000)).toMatchObject({ stalenessMs: 0 });
    await tick(2);
    expect(await read(20)).toMatchObject({ stalenessMs: 20 });
    expect(await read(19)).toMatchObject({ stalenessMs: 0 });
    expect(engine.inputsOf('read')).toHaveLength(2);
    expect(await read(19)).toMatchObject({ stalenessMs: 0 });
    expect(engine.inputsOf('read')).toHaveLength(2);
  });

  it('measures staleness from the request of the barrier, not from its confirmation', async () => {
    const { node, engine, tick } = await openSolo({ actsAlone: false });
    const asked = node.read(() => 1);
    await tick(5);
    engine.emit({ reads: [{ context: 1, index: 0 }] });
    node.campaign();
    await asked;
    expect(await node.readBounded(() => 1, { stalenessMsMax: 1000 })).toMatchObject({ stalenessMs: 50 });
  });

  it('uses a barrier only after the engine has returned it', async () => {
    const { node, engine } = await openSolo({ actsAlone: false });
    void node.read(() => 1).catch(() => undefined);
    await settled();
    node.campaign();
    await settled();
    void node.readBounded(() => 1, { stalenessMsMax: 1000 }).catch(() => undefined);
    await settled();
    expect(engine.inputsOf('read')).toHaveLength(2);
    await node.stop();
  });

  it('is refused like other reads if no leader can confirm a barrier', async () => {
    const { node, engine, tick } = await openSolo({ actsAlone: false });
    engine.onStep = (input) => {
      if (input.type !== 'read') return;
      const subject = { type: 'read' as const, context: input.context };
      engine.emit({
        refused: [{ subject, code: 'NO_LEADER', effect: 'none', reason: 'there is no leader' }],
      });
    };
    await expect(node.readBounded(() => 1, { stalenessMsMax: 10 })).rejects.toMatchObject({
      code: 'NO_LEADER',
      effect: 'none',
    });
    engine.onStep = () => undefined;
    const late = node.readBounded(() => 1, { stalenessMsMax: 10, timeoutMs: 10 });
    await Promise.all([expect(late).rejects.toMatchObject({ code: 'TIMED_OUT' }), tick(4)]);
  });

  it('without a limit needs no barrier, and reports an infinite staleness', async () => {
    const { node, engine } = await openSolo({ actsAlone: false });
    const answer = await node.readBounded(() => 7, { stalenessMsMax: Number.POSITIVE_INFINITY });
    expect(answer).toEqual({ value: 7, stalenessMs: Number.POSITIVE_INFINITY, appliedIndex: 0 });
    expect(engine.inputsOf('read')).toHaveLength(0);
  });

  it('rejects with the error of its query, and with an error that names an invalid limit', async () => {
    const { node } = await openSolo();
    const any = { stalenessMsMax: Number.POSITIVE_INFINITY };
    await expect(node.readBounded(() => BigInt(0.5), any)).rejects.toBeInstanceOf(RangeError);
    for (const stalenessMsMax of [-1, Number.NaN]) {
      await expect(node.readBounded(() => 1, { stalenessMsMax })).rejects.toThrow(/stalenessMsMax is/);
    }
    await node.stop();
    await expect(node.readBounded(() => 1, any)).rejects.toMatchObject({ code: 'CLOSED' });
  });
});

describe('bounded reads on three replicas', () => {
  let cluster: TestCluster;
  afterEach(() => cluster.stopAll());

  it('include every write that was acknowledged earlier than the reported staleness, also on a partitioned node', async () => {
    cluster = new TestCluster(3);
    await cluster.startAll();
    const leader = await cluster.leader();
    const reader = cluster.member(cluster.ids.find((id) => id !== leader.id) ?? '');
    await reader.node.waitForLeader();
    const others = cluster.ids.filter((id) => id !== reader.id);
    /** Time at which each total was first returned to its writer. */
    const answeredMs: number[] = [performance.now()];
    const outcomes = { local: 0, fresh: 0, refused: 0 };
    const partitionRound = 90;
    for (let round = 1; round <= partitionRound || outcomes.refused < 5; round++) {
      if (round === partitionRound) cluster.network.partition([reader.id], others);
      // Otherwise a fast machine finishes all rounds before the state becomes too old.
      if (round % 30 === 15) await sleep(30);
      await leader.node.propose(add(1));
      answeredMs[round] = performance.now();
      const calledMs = performance.now();
      // Only reads that cannot succeed get a short timeout.
      const timeoutMs = round < partitionRound ? 30_000 : 10;
      await reader.node
        .readBounded(() => reader.counter.total, { stalenessMsMax: 25, timeoutMs })
        .then(({ value, stalenessMs }) => {
          expect(stalenessMs).toBeLessThanOrEqual(25);
          const least = answeredMs.findLastIndex((atMs) => atMs < calledMs - stalenessMs);
          expect(value).toBeGreaterThanOrEqual(least);
          outcomes[stalenessMs === 0 ? 'fresh' : 'local']++;
        })
        .catch((error: { readonly code?: string }) => {
          if (error.code !== 'TIMED_OUT' && error.code !== 'NOT_LEADER' && error.code !== 'NO_LEADER')
            throw error;
          outcomes.refused++;
        });
    }
    expect(outcomes.fresh).toBeGreaterThan(0);
    expect(outcomes.refused).toBeGreaterThan(0);
  });
});
