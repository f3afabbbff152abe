/** Changes of members, in one process and over the network. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EngineKind } from '@synod/core';
import { reservePorts } from '@synod/testing/internal/processes';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type ClusterMember, machine, type Node, open } from '../src/index.js';
import { openCluster } from '../src/testing.js';

const counter = machine({
  initial: { total: 0 },
  commands: { add: (state, amount: number) => (state.total += amount) },
});
type CounterNode = Node<typeof counter.initial, typeof counter.commands>;

const rolesOf = (members: readonly ClusterMember[]) => members.map(({ id, role }) => `${id} ${role}`);

describe.each<EngineKind>(['raft', 'paxos'])('members of a cluster with %s', (engine) => {
  it('join as learners, get a vote, and are replaced after they lost their disk', async () => {
    await using cluster = await openCluster(counter, { engine });
    await cluster.node('n1').commands.add(1);
    const n4 = await cluster.join('n4');
    expect(await n4.commands.add(1)).toBe(2);
    expect(rolesOf(await n4.members.list())).toEqual(['n1 voter', 'n2 voter', 'n3 voter', 'n4 learner']);

    await cluster.stop('n3');
    cluster.wipe('n3');
    const wiped = await cluster.start('n3');
    await expect(wiped.failed).rejects.toMatchObject({
      code: 'INCARNATION_LOST',
      message: expect.stringMatching(/new id.*join: .*node[.]members[.]replace\('n3', 'NEW ID'\)/),
    });
    expect(rolesOf(await n4.members.replace('n3', 'n4'))).toEqual(['n1 voter', 'n2 voter', 'n4 voter']);
    // Now each majority needs the new member, or both others.
    await cluster.stop('n1');
    expect(await cluster.node('n2').commands.add(1)).toBe(3);
    expect(await n4.read((state) => state.total)).toBe(3);
  });

  it('can all be exchanged while commands are executed', async () => {
    await using cluster = await openCluster(counter, { engine });
    let isOver = false;
    let calls = 0;
    const client = async () => {
      for (; !isOver; calls++) await (cluster.nodes.at(-1) as CounterNode).commands.add(1);
    };
    const clients = client();
    for (const [lost, id] of [
      ['n1', 'n4'],
      ['n2', 'n5'],
      ['n3', 'n6'],
    ] as const) {
      const node = await cluster.join(id);
      await node.members.replace(lost, id);
      await cluster.stop(lost);
    }
    isOver = true;
    await clients;
    const [node] = cluster.nodes as CounterNode[];
    expect(await node?.read((state) => state.total)).toBe(calls);
    expect(rolesOf((await node?.members.list()) ?? [])).toEqual(['n4 voter', 'n5 voter', 'n6 voter']);
  });
});

describe('changes of members', () => {
  it('transfer the leadership from any node', async () => {
    await using cluster = await openCluster(counter);
    for (const id of ['n2', 'n3', 'n1']) expect(await cluster.node('n2').transferLeadership(id)).toBe(id);
    expect(await cluster.node('n3').transferLeadership()).not.toBe('n1');
    await expect(cluster.node('n1').transferLeadership('n9')).rejects.toThrow(/n9 is not a voter/);
  });

  it('are refused with an error that says what is possible', async () => {
    await using cluster = await openCluster(counter, { size: 1 });
    const { members } = cluster.node('n1');
    await expect(members.remove('n9')).rejects.toThrow('n9 is not a member: the members are n1');
    await expect(members.remove('n1')).rejects.toThrow(/no voter would remain/);
    await expect(members.replace('n1', 'n1')).rejects.toThrow(/needs a new id/);
    await members.add('n2');
    await expect(members.promote('n2', { timeoutMs: 200 })).rejects.toMatchObject({
      code: 'TIMED_OUT',
      message: expect.stringMatching(/n2/),
    });
  });
});

describe.each<EngineKind>(['raft', 'paxos'])('a node on the network with %s', (engine) => {
  it('becomes a member neither by a start that fails, nor by moving after its removal', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'synod-members-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const port = await reservePorts(3);
    const addressOf = (at: number) => `ws://127.0.0.1:${port + at}`;
    const optionsOf = (id: string) => ({ machine: counter, id, engine, directory: join(directory, id) });
    await using first = await open({ ...optionsOf('n1'), address: addressOf(0) });
    const joinFrom = (at: number) => open({ ...optionsOf('n2'), address: addressOf(at), join: addressOf(0) });
    await expect(joinFrom(0)).rejects.toMatchObject({ code: 'LISTEN_FAILED' });
    expect(rolesOf(await first.members.list())).toEqual(['n1 voter']);
    const second = await joinFrom(1);
    await second.commands.add(1);
    await second.close();
    await first.members.remove('n2');
    await using moved = await joinFrom(2);
    await expect.poll(async () => (await moved.status()).reason, { timeout: 40_000 }).toMatch('was removed');
    expect(rolesOf(await first.members.remove('n2'))).toEqual(['n1 voter']);
    expect(rolesOf(await first.members.list())).toEqual(['n1 voter']);
  });

  it('joins at any member, and finds all others after a restart', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'synod-members-'));
    const token = 'a token of the cluster';
    const port = await reservePorts(3);
    const [first, second, third] = [0, 1, 2].map((at) => `ws://127.0.0.1:${port + at}`);
    const openNode = (id: string, address = '', target?: string) =>
      open({
        machine: counter,
        id,
        directory: join(directory, id),
        engine,
        token,
        address,
        ...(target === undefined ? {} : { join: target }),
      });
    let nodes: CounterNode[] = [await openNode('n1', first)];
    try {
      await nodes[0]?.commands.add(1);
      nodes.push(await openNode('n2', second, first));
      await expect(nodes[0]?.members.promote('n2')).rejects.toThrow('restart n1 with join');
      await nodes[0]?.close();
      nodes[0] = await openNode('n1', first, second);
      await nodes[0].members.promote('n2');
      // n0 connects to the others, because its id is smaller. It learns their addresses from n2.
      nodes.push(await openNode('n0', third, second));
      const members = await nodes[2]?.members.promote('n0');
      expect(members?.map(({ id, address }) => `${id} ${address}`)).toEqual([
        `n1 ${first}`,
        `n2 ${second}`,
        `n0 ${third}`,
      ]);
      // Both others know now that the change is committed.
      for (const node of nodes) await node.commands.add(1);
      await Promise.all(nodes.map((node) => node.close()));
      // The address in `join` is not used any more.
      nodes = await Promise.all([openNode('n2', second, 'ws://127.0.0.1:1'), openNode('n0', third)]);
      expect(await nodes[1]?.commands.add(1)).toBe(5);
      await expect(
        open({
          machine: counter,
          id: 'n5',
          directory: join(directory, 'n5'),
          engine,
          address: first ?? '',
          join: second ?? '',
          token: 'another token, which is wrong',
        }),
      ).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
      await expect(
        open({
          machine: counter,
          id: 'n1',
          directory: join(directory, 'empty'),
          engine,
          address: first ?? '',
          join: second ?? '',
          token,
        }),
      ).rejects.toThrow(/node[.]members[.]replace\('n1', 'NEW ID'\)/);
    } finally {
      await Promise.all(nodes.map((node) => node.close()));
      await rm(directory, { recursive: true, force: true });
    }
  });
});
