/** Commands on which the state machine throws, and the option `skipCommands`. */
import type { NodeId } from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { deferred } from '@synod/core/toolkit';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { add, Counter } from './counter.js';
import { eventually, TestCluster } from './raft-cluster.js';
import { settled } from './scripted-engine.js';
import { incarnation, openSolo } from './single-node.js';

let cluster = new TestCluster(0);
afterEach(() => cluster.stopAll());

/** A cluster in which some nodes throw on the command 13. */
function clusterThrowingOn(...throwing: readonly NodeId[]): TestCluster {
  cluster = new TestCluster(3, {
    snapshotEntries: 20,
    createCounter: (id) => {
      const counter = new Counter();
      const { apply } = counter;
      counter.apply = (index, command) => {
        if (command[0] === 13 && throwing.includes(id)) throw new Error('unlucky');
        return apply.call(counter, index, command);
      };
      return counter;
    },
  });
  return cluster;
}

/** Proposes the command 13 and returns its position. */
async function proposeThrowing(): Promise<{ readonly index: number; readonly term: number }> {
  const { node } = await cluster.leader();
  await node.propose(add(1));
  const applied = await node.propose(add(13)).catch((error: unknown) => error);
  if (applied instanceof Error) {
    const { at } = applied.cause as { readonly at: { readonly index: number; readonly term: number } };
    return at;
  }
  const { index, term } = applied as { readonly index: number; readonly term: number };
  return { index, term };
}

const failureOf = (id: NodeId) => cluster.member(id).node.failed.catch((error: unknown) => String(error));

describe('a command on which every node throws', () => {
  it('stops all nodes at each start; they continue with skipCommands on all of them', async () => {
    const ids = ['n1', 'n2', 'n3'];
    await clusterThrowingOn(...ids).startAll();
    const at = await proposeThrowing();
    for (const id of ids) expect(await failureOf(id)).toContain(`index: ${at.index}, term: ${at.term}`);
    for (const id of ids) await cluster.stop(id);
    await cluster.startAll();
    for (const id of ids) expect(await failureOf(id)).toContain('unlucky');
    for (const id of ids) await cluster.stop(id);

    await cluster.start('n1', { skipCommands: [at] });
    await cluster.start('n2', { skipCommands: [at] });
    const { node } = await eventually(() =>
      ['n1', 'n2'].map((id) => cluster.member(id)).find((member) => member.node.isLeader),
    );
    expect((await node.propose(add(2))).result).toEqual({ total: 3, commands: 2 });
    await eventually(() => cluster.eventsOf('n1').includes('commandSkipped'));
    for (let count = 0; count < 30; count++) await node.propose(add(1));
    await cluster.start('n3', { skipCommands: [at] });
    await eventually(() => cluster.member('n3').counter.total === 33);

    // After a snapshot covers the command, the option is not needed any more.
    await eventually(() => ids.every((id) => cluster.member(id).node.metrics().snapshotsSaved > 0));
    for (const id of ids) {
      await cluster.stop(id);
      await cluster.start(id);
      await eventually(() => cluster.member(id).counter.total === 33);
    }
  }, 60_000);

  it('is skipped only after a majority has it in skipCommands', async () => {
    const storage = new MemoryNodeStorage(incarnation);
    await storage.incarnations.admit({ id: 'n1', founders: ['n1', 'n2', 'n3'] });
    const at = { index: 1, term: 3 };
    const { node, engine, counter, transport, events } = await openSolo({
      storage: storage.reopen(),
      founders: ['n1', 'n2', 'n3'],
      isConnected: true,
      actsAlone: false,
      skipCommands: [at],
    });
    engine.emit({ committed: [{ ...at, kind: 'command', data: add(13) }] });
    node.campaign();
    await settled();
    expect(node.status()).toMatchObject({
      appliedIndex: 0,
      explanation: expect.stringMatching(
        /index 1 will be skipped once a majority of the voters .*: so far only n1$/,
      ),
    });
    expect(transport.sent.map(({ to }) => to)).toEqual(['n2', 'n3']);

    // The question of this node is returned to it as if n2 had sent it.
    const question = transport.sent[0]?.payload ?? new Uint8Array();
    transport.handler.onPayload('n2', question);
    const answer = transport.sent.at(-1);
    expect(answer?.to).toBe('n2');
    transport.handler.onPayload('n2', answer?.payload ?? new Uint8Array());
    await settled();
    expect(node.status()).toMatchObject({ appliedIndex: 1, explanation: 'nothing is pending' });
    expect(counter.commands).toBe(0);
    expect(events.map(({ event }) => event)).toContainEqual({ type: 'commandSkipped', at, bytes: 1 });
  });
});

describe('a command whose voters have left', () => {
  const at = { index: 1, term: 3 };
  const entry = { ...at, kind: 'command', data: add(13) } as const;
  const question = Uint8Array.of(8, 0, 1, 3);
  const agrees = Uint8Array.of(8, 3, 1, 3);
  const decided = Uint8Array.of(8, 5, 1, 3);
  const decision = Uint8Array.of(8, 6, 1, 3);
  const members = ['n1', 'n4', 'n5'].map((id, position) => ({
    id,
    ordinal: position + 1,
    role: 'voter' as const,
  }));
  const membership = { members, outgoingVoters: [] };

  /** Opens n1 and lets it reach the command, at which the voters are n1, n2 and n3. */
  async function reachCommand(storage = new MemoryNodeStorage(incarnation), skipCommands = [at]) {
    await storage.incarnations.admit({ id: 'n1', founders: ['n1', 'n2', 'n3'] });
    const solo = await openSolo({
      storage: storage.reopen(),
      founders: ['n1', 'n2', 'n3'],
      isConnected: true,
      actsAlone: false,
      skipCommands,
    });
    solo.engine.emit({
      committed: [entry],
      events: [{ type: 'membershipChanged', membership, index: 2, reason: 'appended' }],
    });
    solo.node.campaign();
    await settled();
    return solo;
  }

  it('is skipped when a current member knows the decision, but not when the current members merely list it', async () => {
    const { node, transport, tick } = await reachCommand();
    for (const id of ['n4', 'n5']) transport.connect(id);
    await tick(20);
    expect(transport.sent).toContainEqual(expect.objectContaining({ to: 'n4', payload: question }));
    for (const id of ['n4', 'n5']) transport.handler.onPayload(id, agrees);
    await settled();
    expect(node.status().appliedIndex).toBe(0);
    transport.handler.onPayload('n4', decided);
    await settled();
    expect(node.status().appliedIndex).toBe(1);
  });

  it('is skipped again after a restart without any answer, and the decision is passed on', async () => {
    const before = await reachCommand();
    before.transport.handler.onPayload('n2', agrees);
    await settled();
    await before.node.stop();
    const { node, counter, transport } = await reachCommand(before.storage.reopen());
    expect([node.status().appliedIndex, counter.commands]).toEqual([1, 0]);
    transport.handler.onPayload('n2', question);
    expect(transport.sent.at(-1)).toMatchObject({ to: 'n2', payload: decided });
  });

  it('is skipped without any answer by a node that was told the decision before it listed the command', async () => {
    const storage = new MemoryNodeStorage(incarnation);
    const before = await reachCommand(storage, []);
    before.transport.handler.onPayload('n2', decision);
    await settled();
    await before.node.stop();
    const { node, counter } = await reachCommand(before.storage.reopen());
    expect([node.status().appliedIndex, counter.commands]).toEqual([1, 0]);
  });

  it('is skipped only once the decision is durable', async () => {
    const { node, transport, storage } = await reachCommand();
    const stored = deferred<void>();
    vi.spyOn(storage.incarnations, 'mark').mockReturnValue(stored.promise);
    transport.handler.onPayload('n2', decision);
    await settled();
    expect(node.status().appliedIndex).toBe(0);
    stored.resolve();
    await settled();
    expect(node.status().appliedIndex).toBe(1);
  });

  it('is not skipped because of a decision about another term', async () => {
    const { node, transport } = await reachCommand();
    transport.handler.onPayload('n2', Uint8Array.of(8, 6, 1, 2));
    await settled();
    expect(node.status().appliedIndex).toBe(0);
  });

  it('is announced to the members at once, and to a peer whenever it comes back', async () => {
    const { transport } = await reachCommand();
    const timesTold = () =>
      transport.sent.filter(({ to, payload }) => to === 'n4' && payload.join() === decision.join()).length;
    const hear = () => transport.handler.onPayload('n4', Uint8Array.of(1));
    transport.connect('n4');
    transport.handler.onPayload('n2', agrees);
    expect(timesTold()).toBe(1);
    hear();
    hear();
    expect(timesTold()).toBe(2);
    transport.handler.onPeerDown('n4', 'restarted');
    transport.connect('n4');
    hear();
    expect(timesTold()).toBe(3);
  });
});

describe('a command on which only one node throws', () => {
  it('is not skipped there, because the others have applied it', async () => {
    await clusterThrowingOn('n3').startAll();
    // A leader that throws would not return the position of the command.
    while ((await cluster.leader()).id === 'n3')
      await cluster
        .member('n3')
        .node.transferLeadership('n1')
        .catch(() => undefined);
    const at = await proposeThrowing();
    expect(await failureOf('n3')).toContain('unlucky');
    await cluster.stop('n3');
    await cluster.start('n3', { skipCommands: [at] });
    expect(await failureOf('n3')).toMatch(
      /n[12] has applied the command at index \d+, so it must not be skipped here/,
    );
    expect(cluster.eventsOf('n3')).not.toContain('commandSkipped');
    expect((await (await cluster.leader()).node.propose(add(1))).result.total).toBe(15);
  }, 60_000);
});

describe('a node that has applied a command which others skip', () => {
  it('objects to skipping it, and stops if a majority has skipped it', async () => {
    const { node, transport } = await openSolo();
    await node.propose(add(1));
    const question = (isDecided: number) => Uint8Array.of(8, isDecided, 1, 1);
    transport.handler.onPayload('n2', question(0));
    expect(transport.sent).toMatchObject([{ to: 'n2', payload: Uint8Array.of(8, 2, 1, 1) }]);
    transport.handler.onPayload('n2', question(1));
    await expect(node.failed).rejects.toThrow(/n2 and a majority skip the command at index 1 \(term 1\)/);
  });
});

describe('skipCommands', () => {
  it('stops the replica if skipCommands names another entry', async () => {
    const { node, counter } = await openSolo({ skipCommands: [{ index: 1, term: 7 }] });
    const outcome = node.propose(add(1));
    await expect(outcome).rejects.toMatchObject({ code: 'REPLICA_FAILED' });
    await expect(node.failed).rejects.toThrow(/index 1 of term 7, but that entry is a command of term 1/);
    expect(counter.commands).toBe(0);
  });

  it('ends the proposal of the command, which never takes effect', async () => {
    const { node, counter } = await openSolo({ skipCommands: [{ index: 1, term: 1 }] });
    await expect(node.propose(add(1))).rejects.toMatchObject({ code: 'SKIPPED', effect: 'none' });
    expect((await node.propose(add(2))).result).toEqual({ total: 2, commands: 1 });
    expect(counter.total).toBe(2);
  });

  it('rejects invalid log positions', async () => {
    await expect(openSolo({ skipCommands: [{ index: 0, term: 1 }] })).rejects.toThrow(
      /index in skipCommands is 0/,
    );
  });
});
