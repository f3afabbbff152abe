/** The views of one node: sharing, access, order, turns and memory. No sockets, and time passes only on request. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { machine } from '../../src/index.js';
import type { Exposable } from '../../src/node/exposable.js';
import { fromText, type ViewState } from '../../src/web/view-encoding.js';
import { ViewQueries } from '../../src/web/view-queries.js';
import type { DeclaredView } from '../../src/web/viewer.js';
import { manualCluster } from '../support/manual-cluster.js';
import { isMember, type Rooms, rooms, secretOf } from './rooms.js';

const viewOf = (parts: Partial<DeclaredView> = {}): DeclaredView => ({
  name: 'room',
  allow: isMember,
  select: secretOf,
  previous: undefined,
  ...parts,
});
const everyone = () => true;
const search = (state: Rooms, text: string) => state.rows.filter((row) => row.text === text).length;

async function clusterOf(...ids: readonly string[]) {
  const cluster = manualCluster('raft', ids, 100);
  const [node = expect.unreachable(), ...others] = await Promise.all(
    ids.map((id) => cluster.start(id, rooms)),
  );
  const done = async <Value>(call: Promise<Value>) => {
    let isSettled = false;
    void Promise.allSettled([call]).then(() => (isSettled = true));
    while (!isSettled) await cluster.pass(10);
    await cluster.pass(100);
    return await call;
  };
  await done(node.commands.touch());
  return { ...cluster, node, others, done, views: node['~expose'].views() };
}

/** Follows a view. `seen` gets each value, and the code of each refusal and of the error that ends the stream. */
function follow(
  node: { readonly '~expose': Exposable },
  view: DeclaredView,
  user: string,
  args: unknown = 'a',
) {
  const seen: unknown[] = [];
  const leaving = new AbortController();
  onTestFinished(() => leaving.abort());
  const read = async () => {
    for await (const update of node['~expose'].views().follow(view, args, { id: user }, leaving.signal)) {
      const state = fromText(new TextDecoder().decode(update.state)) as ViewState;
      seen.push('value' in state ? state.value : 'refusal' in state ? state.refusal.code : 'MIGRATING');
    }
  };
  read().catch(({ code, retryable }) => seen.push(`ended with ${code}${retryable ? ', retryable' : ''}`));
  return { seen, leave: () => leaving.abort() };
}

describe('sharing', () => {
  it('runs select once for each change of what it has read, and for each distinct argument', async () => {
    const { node, done } = await clusterOf('n1');
    const select = vi.fn(secretOf);
    const view = viewOf({ allow: everyone, select });
    const viewers = ['ada', 'bob', 'eve'].map((user) => follow(node, view, user));
    const other = follow(node, view, 'ada', 'b');
    await done(node.commands.touch());
    await done(node.commands.change({ secret: 1 }));
    expect([...viewers, other].map(({ seen }) => seen)).toEqual([[0, 1], [0, 1], [0, 1], [undefined]]);
    expect(select.mock.calls.map(([, id]) => id).sort()).toEqual(['a', 'a', 'b']);
  });

  it('sends the same bytes to all viewers, and drops them from an update that is kept', async () => {
    const { views, done } = await clusterOf('n1');
    const view = viewOf();
    const first = async (id: string) => {
      const { value } = await views.follow(view, 'a', { id }, new AbortController().signal).next();
      return { update: value, bytes: value?.state };
    };
    const [ada, bob] = await done(Promise.all([first('ada'), first('bob')]));
    expect(ada.bytes?.length).toBeGreaterThan(0);
    expect(ada.bytes).toBe(bob.bytes);
    expect(ada.update?.state.length).toBe(0);
  });

  it('keeps arguments apart that JSON would confuse, and views with equal arguments', async () => {
    const { node, pass } = await clusterOf('n1');
    const echo = viewOf({ allow: everyone, select: (_, args) => args });
    const all = [
      undefined,
      null,
      Number.NaN,
      1,
      1n,
      '1',
      {},
      { a: undefined },
      [],
      new Map(),
      new Set(),
      new Date(1),
    ];
    const viewers = all.map((args) => follow(node, echo, 'ada', [args]));
    const other = follow(node, viewOf({ allow: everyone, select: () => 'other' }), 'ada', [1]);
    await pass(100);
    expect(viewers.map(({ seen }) => seen)).toStrictEqual(all.map((args) => [[args]]));
    expect(other.seen).toEqual(['other']);
  });

  it('passes nothing from one viewer or run to another, through arguments or a context', async () => {
    const { node, done, pass } = await clusterOf('n1');
    const context = new AsyncLocalStorage<string>();
    const view = viewOf({
      allow: (_, names: string[], user: { id: string }) => names.push(user.id) > 0,
      select: (state: Rooms, names: string[]) => [state.other, names.push('run'), context.getStore()],
    });
    const { seen } = context.run('ada', () => follow(node, view, 'ada', []));
    await pass(100);
    await done(context.run('bob', () => node.commands.touch()));
    expect(seen).toEqual([
      [1, 1, undefined],
      [2, 1, undefined],
    ]);
  });

  it('sends nothing if a change leaves the value as it was', async () => {
    const { node, done, pass } = await clusterOf('n1');
    const { seen } = follow(node, viewOf({ select: (state: Rooms) => state.other > 0 }), 'ada');
    await pass(100);
    await done(node.commands.touch());
    expect(seen).toEqual([true]);
  });
});

describe('access', () => {
  it('ends with the very command that withdraws it, although a member shares the run', async () => {
    const { node, done, pass } = await clusterOf('n1');
    const view = viewOf();
    const viewers = ['ada', 'bob', 'eve'].map((user) => follow(node, view, user));
    await pass(100);
    await done(node.commands.change({ secret: 1, remove: 'bob' }));
    await done(node.commands.change({ secret: 2 }));
    await done(node.commands.change({ secret: 3, add: 'bob' }));
    expect(viewers.map(({ seen }) => seen)).toEqual([[0, 1, 2, 3], [0, 'FORBIDDEN', 3], ['FORBIDDEN']]);
  });

  it('is checked when a slow client reads again, and runs nothing before', async () => {
    const { node, views, done } = await clusterOf('n1');
    const select = vi.fn(secretOf);
    const updates = views.follow(viewOf({ select }), 'a', { id: 'bob' }, new AbortController().signal);
    await done(updates.next());
    await done(node.commands.change({ secret: 1 }));
    await done(node.commands.change({ remove: 'bob' }));
    const text = await done(updates.next().then(({ value }) => new TextDecoder().decode(value?.state)));
    expect([text, select.mock.calls.length]).toEqual([expect.stringContaining('FORBIDDEN'), 1]);
  });

  it.each([1, 'yes', {}])('is not granted by the result %j', async (result) => {
    const { node, pass } = await clusterOf('n1');
    const { seen } = follow(node, viewOf({ allow: () => result }), 'eve');
    await pass(100);
    expect(seen).toEqual([expect.stringMatching(/^ended/)]);
  });

  it('guards a previous that has no check, and waits if allow reads a migrated key', async () => {
    const { node: old, others, start, pass, done } = await clusterOf('n1', 'n2');
    const migrate = { other: () => 0 };
    const next = machine({ previous: rooms, initial: rooms.initial, migrate, commands: rooms.commands });
    await old.stop();
    const node = await start('n1', next);
    const previous = new Map([[1, secretOf]]);
    const view = viewOf({ select: () => 'new', previous });
    const viewers = [
      ...['ada', 'bob', 'eve'].map((user) => follow(node, view, user)),
      follow(node, viewOf({ allow: (state: Rooms) => state.other > 0, previous }), 'eve'),
      follow(
        node,
        viewOf({ select: (state: Rooms) => state.other, previous: new Map([[7, secretOf]]) }),
        'ada',
      ),
    ];
    await done(node.read(() => true));
    await done(node.commands.change({ secret: 1, remove: 'bob' }));
    await others[0]?.stop();
    await start('n2', next);
    while (node.version < 2) await pass(100);
    await pass(100);
    expect(viewers.map(({ seen }) => seen)).toEqual([
      [0, 1, 'new'],
      [0, 'FORBIDDEN'],
      ['FORBIDDEN'],
      ['MIGRATING', 'FORBIDDEN'],
      ['MIGRATING', 0],
    ]);
  });
});

describe('order', () => {
  async function withLaggingNode() {
    const cluster = await clusterOf('n1', 'n2', 'n3');
    const all = [cluster.node, ...cluster.others];
    const leader = all.find(({ id, leader }) => id === leader) ?? expect.unreachable();
    const lagging = all.find((node) => node !== leader) ?? expect.unreachable();
    const view = viewOf();
    const earlier = follow(lagging, view, 'bob');
    await cluster.pass(200);
    cluster.network.partition([lagging.id]);
    await cluster.done(leader.commands.change({ secret: 1 }));
    return { ...cluster, leader, lagging, view, earlier };
  }

  it('does not give a new viewer the result that a lagging node has cached', async () => {
    const { lagging, view, earlier, network, pass } = await withLaggingNode();
    const { seen } = follow(lagging, view, 'ada');
    await pass(11_000);
    expect([earlier.seen, seen]).toEqual([[0], []]);
    network.heal();
    while (seen.length === 0) await pass(100);
    expect([earlier.seen, seen]).toEqual([[0, 1], [1]]);
  });

  it('follows a snapshot that replaces the state', async () => {
    const { leader, lagging, earlier, network, done } = await withLaggingNode();
    const restore = vi.spyOn(lagging.replica, 'restore');
    const restoring = lagging.internal.requestSnapshot();
    network.heal();
    await done(restoring);
    await done(leader.commands.change({ secret: 2 }));
    expect([restore.mock.calls.length, earlier.seen.at(-1)]).toEqual([1, 2]);
  });

  it('tells a viewer to retry if the node is closed', async () => {
    const { node, pass } = await clusterOf('n1');
    await node.stop();
    const { seen } = follow(node, viewOf(), 'ada');
    await pass(100);
    expect(seen).toEqual(['ended with CLOSED, retryable']);
  });
});

describe('turns', () => {
  /** Returns a function that makes time pass during a run. */
  function slowing(clock: { now(): number }) {
    const now = clock.now.bind(clock);
    let addedMs = 0;
    vi.spyOn(clock, 'now').mockImplementation(() => now() + addedMs);
    return (ms: number) => (addedMs += ms);
  }

  it('serves users in rotation, and lets other work run after 10 ms', async () => {
    const { node, clock, pass, done } = await clusterOf('n1');
    const spend = slowing(clock);
    const events: string[] = [];
    const select = (state: Rooms, text: string) => {
      events.push(text);
      setImmediate(() => events.push('other work'));
      spend(4);
      return state.other;
    };
    const view = viewOf({ allow: everyone, select });
    for (let count = 0; count < 60; count++) follow(node, view, 'eve', `eve ${count}`);
    follow(node, view, 'ada', 'ada');
    for (const cause of [() => pass(1000), () => done(node.commands.touch()).then(() => pass(1000))]) {
      await cause();
      const runs = events.filter((event) => event !== 'other work');
      expect([runs.length, runs.indexOf('ada') <= 2]).toEqual([61, true]);
      const slices = events.splice(0).join().split('other work');
      expect(Math.max(...slices.map((slice) => slice.match(/eve|ada/g)?.length ?? 0))).toBe(3);
    }
  });

  it('pauses a slow select, but withdraws access meanwhile', async () => {
    const { node, clock, pass, done } = await clusterOf('n1');
    const spend = slowing(clock);
    const view = viewOf({ select: (state: Rooms) => spend(200) && secretOf(state, 'a') });
    const [ada, bob] = [follow(node, view, 'ada'), follow(node, view, 'bob')];
    await pass(100);
    await done(node.commands.change({ secret: 1 }));
    await done(node.commands.change({ secret: 2, remove: 'bob' }));
    await done(node.commands.change({ secret: 3 }));
    expect([ada.seen, bob.seen]).toEqual([
      [0, 1],
      [0, 1, 'FORBIDDEN'],
    ]);
    await pass(1000);
    expect(ada.seen).toEqual([0, 1, 3]);
  });

  it('visits an outdated view once, however many of its parts a command changes', async () => {
    const { node, done } = await clusterOf('n1');
    const view = viewOf({ allow: everyone, select: (state: Rooms) => state.rooms.get('a')?.members.size });
    const { seen } = follow(node, view, 'ada');
    await done(node.commands.touch());
    const outdate = vi.spyOn(ViewQueries.prototype, 'outdate');
    onTestFinished(() => outdate.mockRestore());
    await done(node.commands.invite(['cy', 'dan', 'fay']));
    expect(outdate).toHaveBeenCalledTimes(1);
    expect(seen).toEqual([2, 5]);
  });

  it('asks for few read barriers, however many viewers come', async () => {
    const { node, pass } = await clusterOf('n1');
    const read = vi.spyOn(node.internal, 'read');
    const view = viewOf();
    const viewers = Array.from({ length: 100 }, () => follow(node, view, 'ada'));
    await pass(100);
    expect([viewers.flatMap(({ seen }) => seen).length, read.mock.calls.length]).toEqual([100, 2]);
  });
});

describe('memory', () => {
  it.each<[string, Partial<DeclaredView>, string]>([
    ['read sets', { select: search }, ''],
    ['read sets of allow', { allow: (state: Rooms) => search(state, '') >= 0 }, ''],
    ['values', { select: (_, text: string) => text.padEnd(8000) }, ''],
    ['arguments', { select: () => 1 }, 'x'.repeat(4000)],
  ])('full of %s ends only views of the user who holds most, and is freed', async (_, parts, padding) => {
    const { node, views, done, pass } = await clusterOf('n1');
    views.bytesMax = 100_000;
    await done(node.commands.fill({ count: 20, text: 'row' }));
    const view = viewOf({ allow: everyone, ...parts });
    const modest = [follow(node, view, 'ada', `a${padding}`), follow(node, view, 'ada', `b${padding}`)];
    const greedy = Array.from({ length: 50 }, (_, at) => follow(node, view, 'eve', `${at}${padding}`));
    await pass(200);
    modest.push(follow(node, view, 'bob', `c${padding}`));
    await pass(100);
    const ended = greedy.filter(({ seen }) => seen.at(-1) === 'ended with OVERLOADED, retryable');
    expect(ended.length).toBeGreaterThan(30);
    expect(ended.length).toBeLessThan(50);
    expect(modest.map(({ seen }) => seen.length === 1 && !`${seen}`.startsWith('ended'))).toEqual([
      true,
      true,
      true,
    ]);
    expect(views.heldBytes).toBeLessThanOrEqual(100_000);
    for (const { leave } of [...modest, ...greedy]) leave();
    expect(views.heldBytes).toBe(0);
  });

  it.each(['allow', 'select'])('is freed if the viewer is disconnected from within %s', async (name) => {
    const { node, views, pass } = await clusterOf('n1');
    const disconnect = (state: Rooms) => {
      viewer.leave();
      return search(state, '') >= 0;
    };
    const viewer = follow(node, viewOf({ allow: everyone, [name]: disconnect }), 'eve');
    await pass(200);
    expect([viewer.seen, views.heldBytes]).toEqual([[], 0]);
  });

  it('counts a shared value once, and divides it among its viewers', async () => {
    const { node, views, pass } = await clusterOf('n1');
    views.bytesMax = 100_000;
    const view = viewOf({ allow: everyone, select: (_, length: number) => 'x'.repeat(length) });
    const crowd = Array.from({ length: 20 }, (_, at) => follow(node, view, `user ${at}`, 24_000));
    for (let at = 0; at < 6; at++)
      for (let each = 0; each < 2; each++) follow(node, view, `eve ${at}`, 8000 + 2 * at + each);
    await pass(200);
    expect(crowd.map(({ seen }) => seen.length === 1 && `${seen}`.length)).toEqual(Array(20).fill(24_000));
    expect(views.heldBytes).toBeLessThanOrEqual(100_000);
  });

  it('keeps a view live that reads too much to remember it', async () => {
    const { node, views, done } = await clusterOf('n1');
    views.bytesMax = 100_000;
    await done(node.commands.fill({ count: 1000, text: 'a' }));
    const { seen } = follow(node, viewOf({ select: search }), 'ada');
    await done(node.read(() => true));
    await done(node.commands.fill({ count: 1000, text: 'b' }));
    expect(seen).toEqual([1000, 0]);
  });

  it('refuses a value that repeats a long text, before it encodes it', async () => {
    const { node, pass } = await clusterOf('n1');
    const view = viewOf({ allow: everyone, select: (_, text: string) => Array(100_000).fill(text) });
    const { seen } = follow(node, view, 'eve', 'x'.repeat(1_000_000));
    await pass(100);
    expect(seen).toEqual(['ended with TOO_LARGE, retryable']);
  });
});
