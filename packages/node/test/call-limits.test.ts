/** Every call checks its arguments and keeps to its time limit and signal, whichever path it takes. */
import { SynodError } from '@synod/core';
import { MemoryNodeStorage } from '@synod/core/memory';
import { deferred } from '@synod/core/toolkit';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { CallOptions } from '../src/index.js';
import type { InternalNode } from '../src/internal.js';
import { engineNames } from './engines.js';
import { ids, Nodes, stop } from './nodes.js';

const command = Uint8Array.of(1);
const never = () => new Promise<never>(() => {});
type Call = (node: InternalNode<unknown>, options: CallOptions) => Promise<unknown>;
/** Calls that wait while no message arrives, with the effect of giving up. */
const waiting: Record<string, readonly [Call, string]> = {
  submit: [(node, options) => node.submit(command, options), 'unknown'],
  retry: [(node, options) => node.retry(never, options), 'unknown'],
  retriedRead: [(node, options) => node.retry(() => node.read(() => 0, options), options), 'none'],
  barrier: [(node, options) => node.barrier(options), 'none'],
  peerCall: [(node, options) => node.peers.call('n1', 'never', command, options), 'unknown'],
};
const calls: readonly Call[] = [
  ...Object.values(waiting).map(([call]) => call),
  (node, options) => node.readBounded(() => 0, { stalenessMsMax: Number.POSITIVE_INFINITY, ...options }),
  (node, options) => node.ready(options),
  (node, options) => node.waitForLeader(options),
  (node, options) => node.takeSnapshot(options),
  (node, options) => node.transferLeadership('n2', options),
  (node, options) => node.members.list(options as object),
];

describe.each(engineNames)('%s', (engine) => {
  async function cluster() {
    const world = new Nodes(engine);
    const started = await Promise.all(ids.map((id) => world.start(id)));
    onTestFinished(() => stop(started));
    const nodes = started.map(({ node }) => node);
    await world.ended(Promise.all(nodes.map((node) => node.ready())));
    for (const node of nodes) node.peers.handle('never', never);
    const muteAll = () => {
      for (const from of ids) for (const to of ids) if (from !== to) world.network.mute(from, to);
    };
    return { world, nodes, muteAll };
  }

  it('refuses wrong arguments on the leader and on followers, idle and busy', async () => {
    const { world, nodes, muteAll } = await cluster();
    muteAll();
    for (const inFlight of [0, 8])
      for (const node of nodes) {
        for (let count = 0; count < inFlight; count++) node.submit(command).catch(() => undefined);
        await world.pass(5);
        await expect(node.submit('text' as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
        await expect(node.submit(new Uint8Array(2 ** 23))).rejects.toMatchObject({ code: 'TOO_LARGE' });
        for (const call of calls) {
          for (const wrong of [{ timeoutMs: Number.NaN }, { signal: 1 }, { timeout: 1 }, { freesSpace: 'x' }])
            await expect(call(node, wrong as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
          await expect(call(node, { signal: AbortSignal.abort() })).rejects.toMatchObject({
            code: 'ABORTED',
            effect: 'none',
          });
        }
      }
  });

  it.each(Object.entries(waiting))(
    'ends %s at its time limit and at its signal',
    async (_, [call, effect]) => {
      const { world, nodes, muteAll } = await cluster();
      muteAll();
      const aborting = new AbortController();
      const errors = [] as unknown[];
      for (const node of nodes)
        for (const options of [{ timeoutMs: 10 }, { signal: aborting.signal }])
          call(node, options).catch((error: unknown) => errors.push(error));
      await world.pass(10);
      aborting.abort();
      await world.pass(55);
      expect(errors).toMatchObject(Array(6).fill({ effect }));
    },
  );

  it('takes an infinite time limit for members too', async () => {
    const { world, nodes } = await cluster();
    for (const node of nodes) await world.ended(node.members.list({ timeoutMs: Number.POSITIVE_INFINITY }));
  });

  it('lets a forwarded command wait as long as its caller allows', async () => {
    const { world, nodes } = await cluster();
    const disk = deferred();
    const outcomes = [] as unknown[];
    const followers = nodes.filter(({ isLeader }) => !isLeader);
    for (const {
      platform: { storage },
    } of followers) {
      const save = storage.save.bind(storage);
      storage.save = (write) => disk.promise.then(() => save(write));
    }
    const calls = nodes.map((node) =>
      node.submit(command, { timeoutMs: 30_000 }).catch((error) => outcomes.push(error)),
    );
    await world.pass(6000);
    disk.resolve();
    await world.ended(Promise.all(calls));
    expect(outcomes).toEqual([]);
  });

  it('ends submit at its time limit and at its signal while the leader evaluates it', async () => {
    const world = new Nodes(engine);
    const { node } = await world.start('n1', { founders: ['n1'], evaluate: never });
    onTestFinished(() => node.stop());
    await world.ended(node.ready());
    const aborting = new AbortController();
    const errors = [] as unknown[];
    for (const options of [{ timeoutMs: 10 }, { signal: aborting.signal }])
      node.submit(command, options).catch((error: unknown) => errors.push(error));
    await world.pass(20);
    aborting.abort();
    await world.pass(20);
    expect(errors).toMatchObject(['TIMED_OUT', 'ABORTED'].map((code) => ({ code, effect: 'unknown' })));
  });

  it('does not say that nothing ran when a handler gives a wrong answer', async () => {
    const { world, nodes } = await cluster();
    for (const node of nodes) node.peers.handle('wrong', () => undefined as never);
    for (const node of nodes)
      await expect(world.ended(node.peers.call('n1', 'wrong', command))).rejects.toMatchObject({
        effect: 'unknown',
      });
  });

  it('does not say that nothing happened when a call fails in the drain of close', async () => {
    const world = new Nodes(engine);
    const { node } = await world.start('n1', { founders: ['n1'] });
    const closing = node.close({ drain: () => node.barrier({ signal: AbortSignal.abort() }) });
    await expect(world.ended(closing)).rejects.toMatchObject({ code: 'ABORTED', effect: 'unknown' });
  });

  it.each<[string, Call]>([
    ['propose', (node) => node.propose(command)],
    ['submit', (node) => node.submit(command)],
    ['retry', (node) => node.retry(() => node.barrier().then(() => node.submit(command)))],
  ])('lets %s finish during close, and refuses the next call without an effect', async (_, write) => {
    const world = new Nodes(engine);
    const { node } = await world.start('n1', { founders: ['n1'] });
    await world.ended(node.ready());
    const first = write(node, {});
    const next = first.then(() => write(node, {}));
    expect(await world.ended(Promise.allSettled([first, next, node.close()]))).toMatchObject([
      { status: 'fulfilled' },
      { reason: { code: 'CLOSED', effect: 'none' } },
      { status: 'fulfilled' },
    ]);
  });

  it('closes within its limit although a write cannot finish', async () => {
    const { world, nodes, muteAll } = await cluster();
    const node = nodes.find(({ isLeader }) => !isLeader) ?? expect.unreachable();
    muteAll();
    const ends = Promise.allSettled([node.submit(command), node.close({ timeoutMs: 300 })]);
    expect(await world.ended(ends)).toMatchObject([
      { reason: { effect: 'unknown' } },
      { status: 'fulfilled' },
    ]);
  });

  it.each(['a save', 'background work'])(
    'reports that %s of its storage fails while it closes',
    async (work) => {
      const world = new Nodes(engine);
      const disk = deferred<never>();
      const storage = new MemoryNodeStorage('1'.repeat(32));
      if (work !== 'a save') Object.assign(storage, { failed: disk.promise });
      const onCloseError = vi.fn();
      const { node } = await world.start('n1', { founders: ['n1'], storage, onCloseError });
      await world.ended(node.ready());
      if (work === 'a save') {
        const saving = deferred();
        storage.save = () => {
          saving.resolve();
          return disk.promise;
        };
        node.submit(command).catch(() => undefined);
        await world.ended(saving.promise);
      }
      const stopped = node.stop();
      const error = new SynodError({ code: 'STORAGE_FAILED', message: 'EIO' });
      disk.reject(error);
      await world.ended(stopped);
      expect(onCloseError.mock.calls).toEqual([[error]]);
    },
  );

  it('gives up closing on a disk that hangs, and closes when it answers', async () => {
    const world = new Nodes(engine);
    const disk = deferred();
    const storage = Object.assign(new MemoryNodeStorage('1'.repeat(32)), { close: () => disk.promise });
    const { node } = await world.start('n1', { founders: ['n1'], storage });
    const closed = Promise.allSettled([node.close(), node.stop()]);
    world.clock.advance(15_000);
    expect(await closed).toMatchObject(Array(2).fill({ reason: { code: 'TIMED_OUT' } }));
    disk.resolve();
    await node.close();
  });
});
