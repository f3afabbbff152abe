/** Concurrent commands travel together, but each has its own place in the log and its own outcome. */
import { SynodError } from '@synod/core';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Counter } from './counter.js';
import { engineNames } from './engines.js';
import { ids, Nodes, type StartOptions, stop } from './nodes.js';
import { settled } from './scripted-engine.js';

/** Remembers the first byte of the command at each index. */
class Recorder extends Counter {
  readonly firstBytes = new Map<number, number | undefined>();

  override apply(index: number, command: Uint8Array) {
    this.firstBytes.set(index, command[0]);
    return super.apply(index, command);
  }
}

const numbers = (length: number) => Array.from({ length }, (_, at) => at + 1);

describe.each(engineNames)('%s', (engine) => {
  async function cluster(options: StartOptions = {}) {
    const world = new Nodes(engine);
    const recorder = new Recorder();
    const started = await Promise.all(
      ids.map((id, at) => world.start(id, { ...options, ...(at === 0 && { counter: recorder }) })),
    );
    onTestFinished(() => stop(started));
    const nodes = started.map(({ node }) => node);
    await world.ended(Promise.all(nodes.map((node) => node.ready())));
    const leader = nodes.find(({ isLeader }) => isLeader) ?? expect.unreachable();
    const follower = nodes.find(({ isLeader }) => !isLeader) ?? expect.unreachable();
    /** Resolves with the command that the log has for each call, or with the call's error. */
    async function outcomesOf(calls: readonly Promise<number>[]) {
      const outcomes = await world.ended(Promise.allSettled(calls));
      await world.pass(100);
      return outcomes.map((each) =>
        each.status === 'fulfilled' ? recorder.firstBytes.get(each.value) : each.reason,
      );
    }
    return { world, leader, follower, applied: () => [...recorder.firstBytes.values()], outcomesOf };
  }

  it('forwards concurrent commands in one call, and answers each with its own index', async () => {
    const { follower, applied, outcomesOf } = await cluster();
    const calls = vi.spyOn(follower.peers, 'callFor');
    const reused = new Uint8Array(1);
    const submitted = numbers(50).map((n) => follower.submit(reused.fill(n), { freesSpace: n % 2 === 0 }));
    expect(await outcomesOf(submitted)).toEqual(numbers(50));
    expect(applied()).toEqual(numbers(50));
    expect(calls).toHaveBeenCalledOnce();
  });

  it('keeps the order of commands that need several calls', async () => {
    const { follower, applied, outcomesOf } = await cluster({ limits: { commandBytesMax: 1000 } });
    const submitted = numbers(30).map((n) =>
      follower.submit(new Uint8Array(n % 3 === 0 ? 1000 : 300).fill(n), { timeoutMs: n < 20 ? 5000 : 6000 }),
    );
    expect(await outcomesOf(submitted)).toEqual(numbers(30));
    expect(applied()).toEqual(numbers(30));
  });

  it.each(['leader', 'follower'] as const)(
    'refuses only the commands above a limit, on a %s',
    async (role) => {
      const { [role]: node, applied, outcomesOf } = await cluster({ limits: { pendingProposalsMax: 3 } });
      const outcomes = await outcomesOf(numbers(6).map((n) => node.submit(Uint8Array.of(n))));
      expect(outcomes).toMatchObject([1, 2, 3, ...Array(3).fill({ code: 'OVERLOADED', effect: 'none' })]);
      expect(applied()).toEqual([1, 2, 3]);
    },
  );

  it.each(['leader', 'follower'] as const)('aborts one command without the others, on a %s', async (role) => {
    const { [role]: node, applied, outcomesOf } = await cluster();
    const aborting = new AbortController();
    const submitted = numbers(3).map((n) =>
      node.submit(Uint8Array.of(n), n === 2 ? { signal: aborting.signal } : {}),
    );
    aborting.abort();
    expect(await outcomesOf(submitted)).toMatchObject([1, { code: 'ABORTED', effect: 'none' }, 3]);
    expect(applied()).toEqual([1, 3]);
  });

  it('tells the errors of one batch apart by their effect', async () => {
    const { follower, outcomesOf } = await cluster({
      evaluate: async ([first]) => {
        throw new SynodError({
          code: 'FAILED',
          message: 'the same',
          effect: first === 3 ? 'unknown' : 'none',
        });
      },
    });
    const outcomes = await outcomesOf(numbers(4).map((n) => follower.submit(Uint8Array.of(n))));
    expect(outcomes.map(({ effect }) => effect)).toEqual(['none', 'none', 'unknown', 'none']);
  });

  it('reports an unknown outcome for each command of a batch whose answer is lost', async () => {
    const { world, leader, follower, outcomesOf } = await cluster();
    world.network.mute(leader.id, follower.id);
    const submitted = numbers(3).map((n) => follower.submit(Uint8Array.of(n), { timeoutMs: 100 }));
    expect(await outcomesOf(submitted)).toMatchObject(
      Array(3).fill({ code: 'NO_ANSWER', effect: 'unknown' }),
    );
    expect((leader.machine as Counter).total).toBe(6);
  });

  it('keeps the order of a submitted command and a proposed one', async () => {
    const { leader, applied, outcomesOf } = await cluster();
    const first = leader.submit(Uint8Array.of(1));
    const second = leader.propose(Uint8Array.of(2)).then(({ index }) => index);
    await outcomesOf([first, second]);
    expect(applied()).toEqual([1, 2]);
  });

  it.each([
    ['a small command for the next round', 1000, 4],
    ['no command that fills a batch', 64 * 1024, 5],
  ])('delays %s', async (_, length, startedCount) => {
    const { world, leader, outcomesOf } = await cluster();
    const before = leader.metrics().proposals;
    for (const id of ids) world.network.mute(id, leader.id);
    const submitted = numbers(4).map((n) => leader.submit(Uint8Array.of(n), { timeoutMs: 50 }));
    await world.pass(1);
    submitted.push(leader.submit(new Uint8Array(length), { timeoutMs: 50 }));
    await world.pass(1);
    expect(leader.metrics().proposals - before).toBe(startedCount);
    await outcomesOf(submitted);
  });

  it('refuses a flood of large commands while it lasts, instead of keeping a copy of each', async () => {
    const { leader, outcomesOf } = await cluster({ limits: { pendingBytesMax: 2 ** 20 } });
    const command = new Uint8Array(2 ** 19);
    const submitted = numbers(100).map(() => leader.submit(command));
    const refusedInFlood = leader.metrics().proposalsFailed;
    await outcomesOf(submitted);
    expect(refusedInFlood).toBeGreaterThan(75);
  });

  it.each(['leader', 'follower'] as const)('ends a waiting command when its %s stops', async (role) => {
    const { [role]: node } = await cluster();
    const outcome = node.submit(Uint8Array.of(1)).catch((error: unknown) => error);
    await node.stop();
    expect(await Promise.race([outcome, settled()])).toMatchObject({ code: 'CLOSED', effect: 'none' });
  });
});
