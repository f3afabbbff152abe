/** Follows "When replicas hold different states" in `troubleshooting.md`, while voters are down or lost. */
import type { NodeId } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { AddressedNodes } from './addressed-nodes.js';
import { add, Counter } from './counter.js';
import { engineNames } from './engines.js';

const three = ['a', 'b', 'c'];

/** A cluster whose leader is a. Its nodes store a snapshot after each command, so a restart repairs no state. */
class Cluster extends AddressedNodes {
  readonly #counters = new Map<NodeId, Counter>();

  static async of(engine: (typeof engineNames)[number], voters: readonly NodeId[]): Promise<Cluster> {
    const cluster = new Cluster(engine);
    for (const id of voters) cluster.restart(id, 'new', voters);
    await cluster.write('a');
    await cluster.elect('a');
    await cluster.pass(200);
    return cluster;
  }

  restart(id: NodeId, way: 'new' | 'join' | 'none' = 'none', listed: readonly NodeId[] = []): void {
    this.crash(id);
    const counter = new Counter();
    this.#counters.set(id, counter);
    this.launch(id, way, listed, { counter, snapshotEntries: 1 });
  }

  async restartAndWait(id: NodeId): Promise<void> {
    this.restart(id);
    await this.pass(2000);
  }

  async elect(id: NodeId): Promise<void> {
    await this.ended(this.node(id).members.transferLeadership(id));
  }

  /** Adds 1 to the counters, and the given errors to those of some nodes. */
  async applyWrongly(errors: Record<NodeId, number>): Promise<void> {
    for (const [id, error] of Object.entries(errors)) this.#counter(id).total += error;
    await this.ended(this.node('a').propose(add(1)));
    await this.pass(100);
  }

  async untilDiverged(...ids: NodeId[]): Promise<void> {
    await this.pass(5000);
    await this.until(() => ids.every((id) => this.node(id).divergence !== undefined));
  }

  resync(id: NodeId): Promise<void> {
    return this.ended(this.node(id).requestSnapshot());
  }

  async expectRefusal(id: NodeId, reason: RegExp): Promise<void> {
    const { total } = this.#counter(id);
    await expect(this.resync(id)).rejects.toMatchObject({
      code: 'NOT_READY',
      message: expect.stringMatching(reason),
    });
    await this.pass(500);
    expect(this.#counter(id).total).toBe(total);
  }

  async expectTotal(total: number, ids: readonly NodeId[]): Promise<void> {
    await this.until(() => ids.every((id) => this.node(id).divergence === undefined));
    for (const id of ids)
      expect(await this.eventually(() => this.node(id).read(() => this.#counter(id).total))).toBe(total);
  }

  #counter(id: NodeId): Counter {
    return this.#counters.get(id) ?? expect.unreachable();
  }
}

const lacksC = /voter c has not been compared.*start that voter.*Remove it only if it is lost/;

describe('a resync while the leader is wrong and a voter is down', () => {
  it('is refused, also after a restart, until that voter has decided which state is correct', async () => {
    const cluster = await Cluster.of('raft', three);
    cluster.crash('c');
    await cluster.applyWrongly({ a: 50 });
    await cluster.untilDiverged('b');
    await cluster.expectRefusal('b', lacksC);
    await cluster.restartAndWait('b');
    await cluster.expectRefusal('b', lacksC);
    await cluster.restartAndWait('c');
    await cluster.untilDiverged('a');
    await cluster.restartAndWait('a');
    await cluster.resync('a');
    await cluster.expectTotal(2, three);
  });

  it('does not rely on a comparison from before the fault', async () => {
    const cluster = await Cluster.of('raft', three);
    // This request causes a comparison of all voters.
    await cluster.resync('c');
    cluster.crash('c');
    await cluster.applyWrongly({ a: 50 });
    await cluster.expectRefusal('b', lacksC);
  });

  it('is refused although learners agree with the leader', async () => {
    const cluster = await Cluster.of('raft', three);
    cluster.restart('d', 'join', ['a']);
    await cluster.ready('d');
    cluster.crash('c');
    await cluster.applyWrongly({ a: 50, d: 50 });
    await cluster.expectRefusal('b', lacksC);
    await cluster.expectRefusal('d', lacksC);
  });
});

it('a resync is dropped if a voter that was not compared becomes the leader before the snapshot arrives', async () => {
  const cluster = await Cluster.of('raft', three);
  await cluster.applyWrongly({ c: 50 });
  cluster.crash('c');
  await cluster.resync('b');
  cluster.lagging.add('b');
  cluster.restart('c');
  await cluster.ready('c');
  await cluster.elect('c');
  cluster.lagging.clear();
  await cluster.pass(2000);
  await cluster.expectTotal(2, ['a', 'b']);
});

it('a resync names the choice of a state if all voters have diverged', async () => {
  const cluster = await Cluster.of('raft', three);
  for (const id of three) await cluster.storages.get(id)?.incarnations.mark('diverged', '1');
  for (const id of three) cluster.restart(id);
  await cluster.pass(3000);
  const refusals = await Promise.all(three.map((id) => cluster.resync(id).catch(String)));
  expect(refusals.join()).toContain('synod resync --keep');
  await cluster.eventually(() => cluster.node('a').keepState());
  await cluster.pass(11_000);
  await cluster.expectTotal(1, three);
});

describe('a wrong follower', () => {
  it('is repaired once a lagging voter has caught up, whose removal the refusal does not suggest', async () => {
    const cluster = await Cluster.of('raft', three);
    cluster.lagging.add('c');
    await cluster.applyWrongly({ b: 50 });
    await cluster.expectRefusal('b', /voter c has not been compared.*is connected, so let it catch up/);
    await cluster.restartAndWait('b');
    cluster.lagging.clear();
    await cluster.pass(2000);
    await cluster.resync('b');
    await cluster.expectTotal(2, three);
  });

  it('is repaired while a voter is down and writes go on, if a majority confirms the leader', async () => {
    const cluster = await Cluster.of('raft', [...three, 'd', 'e']);
    cluster.crash('e');
    await cluster.applyWrongly({ b: 50 });
    await cluster.untilDiverged('b');
    await cluster.restartAndWait('b');
    await cluster.elect('c');
    const resynced = cluster.node('b').requestSnapshot();
    for (let count = 0; count < 20; count++) await cluster.write('a');
    await cluster.ended(resynced);
    await cluster.expectTotal(22, ['a', 'b', 'c', 'd']);
  });

  it('is repaired as soon as the missing voter has been started', async () => {
    const cluster = await Cluster.of('raft', three);
    await cluster.applyWrongly({ b: 50 });
    cluster.crash('c');
    await cluster.expectRefusal('b', lacksC);
    cluster.restart('c');
    await cluster.ready('c');
    await cluster.resync('b');
    await cluster.expectTotal(2, three);
  });

  it.each([
    { voters: three, lost: ['c'] },
    { voters: [...three, 'd', 'e'], lost: ['d', 'e'] },
  ])('is repaired after the removal of the lost voters $lost', async ({ voters, lost }) => {
    const cluster = await Cluster.of('raft', voters);
    for (const id of lost) cluster.crash(id);
    await cluster.applyWrongly({ b: 50 });
    await cluster.untilDiverged('b');
    await cluster.restartAndWait('b');
    await cluster.eventually(() => cluster.node('a').keepState());
    await cluster.pass(2000);
    for (const id of lost) {
      await cluster.expectRefusal('b', new RegExp(`voters? ${id}.* not been compared`));
      await cluster.ended(cluster.node('a').members.remove(id));
      await cluster.restartAndWait('a');
    }
    await cluster.resync('b');
    await cluster.expectTotal(2, ['a', 'b']);
  });

  it('is repaired if it is a learner', async () => {
    const cluster = await Cluster.of('raft', three);
    cluster.restart('d', 'join', ['a']);
    await cluster.ready('d');
    cluster.crash('c');
    await cluster.applyWrongly({ d: 50 });
    await cluster.untilDiverged('d');
    await cluster.restartAndWait('d');
    await cluster.resync('d');
    await cluster.expectTotal(2, ['a', 'b', 'd']);
  });
});

describe.each(engineNames)('with %s', (engine) => {
  async function replace(cluster: Cluster, wrong: NodeId, through: NodeId): Promise<void> {
    cluster.restart('new', 'join', [through]);
    await cluster.ready('new');
    await cluster.ended(cluster.node(through).members.replace(wrong, 'new'));
    cluster.crash(wrong);
  }

  it('a wrong leader is replaced once all voters run', async () => {
    const cluster = await Cluster.of(engine, three);
    cluster.crash('c');
    await cluster.applyWrongly({ a: 50 });
    await cluster.untilDiverged('b');
    await cluster.restartAndWait('b');
    await cluster.restartAndWait('c');
    await cluster.untilDiverged('a');
    await cluster.restartAndWait('a');
    await replace(cluster, 'a', 'c');
    await cluster.expectTotal(2, ['b', 'c', 'new']);
  });

  it.each([
    ['b', 'c'],
    ['c', 'b'],
  ])('the state of %s is kept on request, if the only node in service is lost', async (kept, other) => {
    const cluster = await Cluster.of(engine, three);
    await cluster.applyWrongly({ a: 50, [other]: 70 });
    await cluster.untilDiverged('b', 'c');
    await cluster.eventually(() => cluster.node('a').keepState());
    await cluster.pass(100);
    cluster.crash('a');
    await cluster.pass(2000);
    await cluster.restartAndWait(kept);
    await cluster.restartAndWait(other);
    await cluster.eventually(() => cluster.node(kept).keepState());
    await cluster.pass(2000);
    await cluster.ended(cluster.node(kept).members.remove('a'));
    if (engine === 'raft') await cluster.resync(other);
    else await replace(cluster, other, kept);
    await cluster.expectTotal(2, [kept, engine === 'raft' ? other : 'new']);
  });
});
