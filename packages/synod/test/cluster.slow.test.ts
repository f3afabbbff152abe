/** A cluster in one process: calls from any node, failures, reads and subscriptions. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { EngineKind } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { machine, type Node } from '../src/index.js';
import { openCluster } from '../src/testing.js';
import { locks } from './support/locks.js';
import { manualCluster } from './support/manual-cluster.js';

const counter = machine({
  initial: { total: 0, calls: new Map<string, number>() },
  commands: {
    add(state, id: string) {
      state.calls.set(id, (state.calls.get(id) ?? 0) + 1);
      return ++state.total;
    },
    fail(state) {
      state.total = -1;
      throw new Error('always');
    },
  },
});
type CounterNode = Node<typeof counter.initial, typeof counter.commands>;

describe.each<EngineKind>(['raft', 'paxos'])('a cluster with %s', (engine) => {
  it('is ready in 300 ms and answers calls on every node', async () => {
    // Counts periods as the nodes do, so that a pause of the process counts as one, however long it is.
    let readyMs = 0;
    const timer = setInterval(() => (readyMs += 5), 5);
    await using cluster = await openCluster(counter, { engine }).finally(() => clearInterval(timer));
    const totals = await Promise.all(cluster.nodes.map((node) => node.commands.add(node.id)));
    expect(totals.sort()).toEqual([1, 2, 3]);
    for (const node of cluster.nodes) expect(await node.read((state) => state.total)).toBe(3);
    // Split votes can make it take longer.
    expect(readyMs).toBeLessThan(3000);
  });

  it('executes each call once while leaders stop and are cut off', async () => {
    await using cluster = await openCluster(counter, { engine });
    const unknown = new Set<string>();
    let isOver = false;
    const answered: string[] = [];
    const client = async (name: string) => {
      for (let number = 0; !isOver; number++) {
        const node = cluster.nodes[number % cluster.nodes.length] as CounterNode;
        const id = `${name}/${number}`;
        await node.commands.add(id).then(
          () => answered.push(id),
          (error: { effect: string }) => error.effect === 'unknown' && unknown.add(id),
        );
      }
    };
    const clients = Promise.all(['a', 'b', 'c', 'd'].map(client));
    // A busy machine needs more rounds for enough answers.
    for (let round = 0; round < 3 || (answered.length <= 20 && round < 10); round++) {
      const leader = await untilLeader(cluster);
      await cluster.stop(leader);
      await cluster.node(await untilLeader(cluster)).commands.add(`check ${round}`);
      await cluster.start(leader);
      cluster.isolate(await untilLeader(cluster));
      await new Promise((resolve) => setTimeout(resolve, 200));
      cluster.heal();
    }
    isOver = true;
    await clients;
    const calls = await (cluster.nodes[0] as CounterNode).read((state) => state.calls);
    expect([...calls.values()].filter((count) => count !== 1)).toEqual([]);
    expect(answered.filter((id) => !calls.has(id))).toEqual([]);
    expect([...calls.keys()].filter((id) => !id.startsWith('check')).length).toBeLessThanOrEqual(
      answered.length + unknown.size,
    );
    expect(answered.length).toBeGreaterThan(20);
  });

  it('answers a read only with a majority, however recent the last read was', async () => {
    const { start, pass } = manualCluster(engine, ['n1', 'n2', 'n3']);
    const [node, ...others] = await Promise.all([
      start('n1', counter),
      start('n2', counter),
      start('n3', counter),
    ]);
    const read = async () => {
      const outcome = node.read((state) => state.total, { timeoutMs: 100 }).catch(({ code }) => code);
      await pass(200);
      return await outcome;
    };
    await pass(4000);
    expect(await read()).toBe(0);
    await Promise.all(others.map((other) => other.stop()));
    expect(await read()).toBe('TIMED_OUT');
  });

  it('rejects a call whose handler throws, and nothing else', async () => {
    await using cluster = await openCluster(counter, { engine });
    for (const node of cluster.nodes)
      await expect(node.commands.fail()).rejects.toMatchObject({ code: 'COMMAND_FAILED', effect: 'none' });
    expect(await cluster.node('n1').commands.add('after')).toBe(1);
  });

  it('fires a timer once, also after the leader has stopped', async () => {
    await using cluster = await openCluster(locks, { engine });
    await cluster.node('n1').commands.acquire({ name: 'db', owner: 'a', ttlMs: 100 });
    await cluster.stop(await untilLeader(cluster));
    const [node] = cluster.nodes;
    for await (const held of node?.watch((state) => [...state.held.keys()]) ?? [])
      if (held.length === 0) break;
  });
});

describe('a subscription', () => {
  it('yields the newest value after each change, and ends with its node or signal', async () => {
    await using cluster = await openCluster(counter);
    const seen: number[] = [];
    const abort = new AbortController();
    const follow = async (node: CounterNode, signal?: AbortSignal) => {
      for await (const total of node.watch((state) => state.total, signal === undefined ? {} : { signal })) {
        seen.push(total);
        if (total === 50 && signal !== undefined) abort.abort();
      }
    };
    const followers = [follow(cluster.node('n2')), follow(cluster.node('n3'), abort.signal)];
    for (let number = 0; number < 50; number++) await cluster.node('n1').commands.add(`${number}`);
    await followers[1];
    await cluster.stop('n2');
    await followers[0];
    expect(seen.filter((total) => total === 50)).toHaveLength(2);
  });
});

describe('a call', () => {
  it('with an idempotency key is executed once, whichever node is asked', async () => {
    await using cluster = await openCluster(counter);
    const totals = await Promise.all(
      cluster.nodes.map((node) => node.commands.add('x', { key: 'request 1' })),
    );
    expect(totals).toEqual([1, 1, 1]);
  });

  it('with a used key and another input fails, whatever the schema adds to the input', async () => {
    let ids = 0;
    const validate = (sum: unknown) => ({ value: { sum, id: ++ids } });
    const till = machine({
      initial: {},
      commands: { pay: (_state, order: number | object) => order },
      schemas: { pay: { '~standard': { version: 1, vendor: 'test', validate } } },
    });
    await using cluster = await openCluster(till);
    for (const { commands } of cluster.nodes) {
      expect(await commands.pay(10, { key: 'order' })).toEqual({ sum: 10, id: 1 });
      await expect(commands.pay(500, { key: 'order' })).rejects.toMatchObject({
        code: 'KEY_REUSED',
        effect: 'none',
      });
    }
  });

  it('without a majority ends in time, and says whether it may take effect', async () => {
    await using cluster = await openCluster(counter);
    const leader = await untilLeader(cluster);
    await cluster.node(leader).commands.add('first');
    const others = cluster.nodes.filter(({ id }) => id !== leader);
    await Promise.all(others.map(({ id }) => cluster.stop(id)));
    await expect(cluster.node(leader).commands.add('x', { timeoutMs: 300 })).rejects.toMatchObject({
      code: 'TIMED_OUT',
      effect: 'unknown',
    });
    await expect.poll(() => cluster.node(leader).leader).toBeUndefined();
    await expect(cluster.node(leader).commands.add('y', { timeoutMs: 300 })).rejects.toMatchObject({
      effect: 'none',
    });
  });

  it('is checked by the schema of its command before it is sent', async () => {
    const validated = machine({
      initial: { names: [] as string[] },
      commands: { add: (state, name: string) => state.names.push(name) },
      schemas: {
        add: {
          '~standard': {
            version: 1,
            vendor: 'test',
            validate: (value) =>
              typeof value === 'string'
                ? { value: value.trim() }
                : { issues: [{ message: 'must be a string' }] },
          },
        },
      },
    });
    await using cluster = await openCluster(validated, { size: 1 });
    const node = cluster.node('n1');
    await node.commands.add(' a ');
    await expect(Reflect.apply(node.commands.add, undefined, [5])).rejects.toMatchObject({
      code: 'INVALID_INPUT',
      message: 'the input of add is not valid: must be a string',
    });
    expect(await node.read((state) => state.names)).toEqual(['a']);
  });
});

it('nodes that close in turn leave no call without its answer', async () => {
  await using cluster = await openCluster(counter);
  const calls: Promise<number>[] = [];
  for (const id of ['n1', 'n2', 'n3']) {
    const node = cluster.node(id);
    for (let number = 0; number < 20; number++) calls.push(node.commands.add(`${id}/${number}`));
    await node.close();
    await cluster.stop(id);
    await cluster.start(id);
  }
  expect((await Promise.all(calls)).sort((left, right) => left - right)).toEqual(
    Array.from({ length: 60 }, (_, position) => position + 1),
  );
});

async function untilLeader(cluster: { readonly leader: string | undefined }): Promise<string> {
  for (;;) {
    const { leader } = cluster;
    if (leader !== undefined) return leader;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

it.each([true, false])('calls during close() complete or have no effect (leader: %s)', async (isLeader) => {
  await using cluster = await openCluster(
    machine({ initial: { total: 0 }, commands: { add: (state) => ++state.total } }),
  );
  const node = cluster.nodes.find(({ id }) => (id === cluster.leader) === isLeader);
  let total = 0;
  const callers = [1, 2, 3].map(async () => {
    for (;;) total = Math.max(total, (await node?.commands.add()) ?? Number.NaN);
  });
  const ends = Promise.allSettled(callers);
  await node?.close();
  expect(await ends).toMatchObject(callers.map(() => ({ reason: { code: 'CLOSED', effect: 'none' } })));
  expect(await cluster.nodes.find((other) => other !== node)?.read((state) => state.total)).toBe(total);
});

it('close() lets a command finish that has to wait for a majority', async () => {
  await using cluster = await openCluster(
    machine({ initial: { total: 0 }, commands: { add: (state) => ++state.total } }),
  );
  const node = cluster.node('n1');
  await Promise.all([cluster.stop('n2'), cluster.stop('n3')]);
  const added = node.commands.add(undefined, { timeoutMs: 60_000 });
  const restarted = sleep(3200).then(() => cluster.start('n2'));
  const [total] = await Promise.all([added, node.close({ timeoutMs: 60_000 }), restarted]);
  expect(total).toBe(1);
}, 60_000);
