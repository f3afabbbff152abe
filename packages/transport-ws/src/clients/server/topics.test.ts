import { AsyncLocalStorage } from 'node:async_hooks';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { CallRefusedError, InvalidArgumentError } from '@synod/core';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { encodedMark } from '../../calls/typed-handlers.js';
import { createTopics, type TopicsOptions } from './topics.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);

/** Topics whose state is their version. A load reads it at once, and answers after `loadMs`. */
function setUp(options: Partial<TopicsOptions<number>> = {}) {
  const database = { version: 0, loads: 0, loadMs: 0, failure: undefined as Error | undefined };
  const topics = createTopics<number, unknown>({
    async load() {
      const { version, loadMs, failure } = database;
      database.loads++;
      if (loadMs > 0) await new Promise((resolve) => setTimeout(resolve, loadMs));
      if (failure !== undefined) throw failure;
      return { version, state: version };
    },
    ...options,
  });
  const write = (): void => topics.publish('a', ++database.version, database.version);
  /** Subscribes, and notes each update and the error. The subscriber reads on only while `isReading` is set. */
  const subscribe = (cursor?: string, name = 'a') => {
    const left = new AbortController();
    const view = { seen: [] as string[], cursor, isReading: true, leave: () => left.abort() };
    void (async () => {
      for await (const update of topics.subscribe(name, { cursor, signal: left.signal })) {
        if (update.type === 'resumed') view.seen.push('resumed');
        else {
          view.seen.push(update.type === 'change' ? `change ${update.change}` : `snapshot ${update.state}`);
          view.cursor = update.cursor;
        }
        while (!view.isReading) await new Promise((resolve) => setTimeout(resolve, 10));
      }
    })().catch(({ code, message }) => view.seen.push(`error ${code ?? message}`));
    return view;
  };
  /** Returns the cursor of a subscriber that has taken a snapshot, and left. */
  const visit = async (name = 'a') => {
    const view = subscribe(undefined, name);
    await pass();
    view.leave();
    return view.cursor;
  };
  return { database, topics, write, subscribe, visit };
}

describe('order', () => {
  it('a change during the load is neither missed nor repeated', async () => {
    const { database, topics, write, subscribe } = setUp();
    Object.assign(database, { version: 1, loadMs: 50 });
    const view = subscribe();
    await pass(10);
    topics.publish('a', 1, 1);
    write();
    await pass(50);
    expect(view.seen).toEqual(['snapshot 1', 'change 2']);
  });

  it('changes that are published late, twice or out of order arrive once and in order', async () => {
    const { database, topics, subscribe } = setUp();
    const view = subscribe();
    await pass();
    database.version = 3;
    for (const version of [3, 1, 1, 2, 3]) {
      topics.publish('a', version, version);
      await pass(30);
    }
    await pass(1000);
    expect(view.seen).toEqual(['snapshot 0', 'change 1', 'change 2', 'change 3']);
  });

  it('a lost change is replaced by one snapshot for all subscribers, even if it arrives later', async () => {
    const { database, topics, write, subscribe } = setUp();
    const views = [subscribe(), subscribe()];
    await pass();
    database.version++;
    write();
    await pass(200);
    topics.publish('a', 1, 1);
    write();
    await pass();
    for (const { seen } of views) expect(seen).toEqual(['snapshot 0', 'snapshot 2', 'change 3']);
    expect(database.loads).toBe(2);
  });

  it('a view from another process does not get an older snapshot from a load that has begun', async () => {
    const other = setUp();
    other.database.version = 5;
    const cursor = await other.visit();
    const { database, subscribe } = setUp();
    database.loadMs = 50;
    subscribe();
    await pass(10);
    database.version = 5;
    const view = subscribe(cursor);
    await pass(200);
    expect(view.seen).toEqual(['snapshot 5']);
  });

  it('a new subscriber sees no state from before a change that was already published', async () => {
    const { database, write, subscribe } = setUp();
    database.loadMs = 50;
    subscribe();
    await pass(10);
    write();
    const view = subscribe();
    await pass(200);
    expect(view.seen).toEqual(['snapshot 1']);
  });
});

describe('cursors', () => {
  it('a view resumes with the changes that it has missed, without a load', async () => {
    const { database, write, subscribe, visit } = setUp();
    const cursor = await visit();
    write();
    write();
    const view = subscribe(cursor);
    await pass();
    expect(view.seen).toEqual(['resumed', 'change 1', 'change 2']);
    expect(database.loads).toBe(1);
  });

  it('a view whose next change is lost is not resumed', async () => {
    const { database, write, subscribe, visit } = setUp();
    const cursor = await visit();
    database.version++;
    write();
    const view = subscribe(cursor);
    await pass(200);
    expect(view.seen).toEqual(['snapshot 2']);
  });

  it('a cursor that is forged, or from another topic or process, gets a snapshot', async () => {
    const { write, subscribe, visit } = setUp();
    const foreign = [await visit('b'), await setUp().visit()];
    await visit();
    write();
    const forged = (await visit())?.replace(/^1/, '0');
    const views = [...foreign, forged, '0', 'x', '-1', '9'.repeat(128)].map((cursor) => subscribe(cursor));
    await pass(10);
    for (const { seen } of views) expect(seen).toEqual(['snapshot 1']);
  });
});

describe('the loss of the latest change', () => {
  it('is found by the load of another subscriber', async () => {
    const { database, subscribe } = setUp();
    const view = subscribe();
    await pass();
    database.version++;
    subscribe();
    await pass(200);
    expect(view.seen).toEqual(['snapshot 0', 'snapshot 1']);
  });

  it('is found by a check, which sends nothing while the version is the same', async () => {
    const { database, subscribe } = setUp();
    const [view] = [subscribe(), subscribe()];
    await pass(150_000);
    expect([view.seen, database.loads]).toEqual([['snapshot 0'], 3]);
    database.version++;
    await pass(60_000);
    expect(view.seen).toEqual(['snapshot 0', 'snapshot 1']);
  });

  it('is found although the only view reconnects more often than checkMs', async () => {
    const { database, subscribe, visit } = setUp({ checkMs: 1000 });
    const cursor = await visit();
    database.version++;
    const seen = [];
    for (let round = 0; round < 4; round++) {
      const view = subscribe(cursor);
      await pass(300);
      view.leave();
      seen.push(...view.seen);
    }
    expect(seen.at(-1)).toBe('snapshot 1');
  });

  it('is found before a view of an idle topic is resumed', async () => {
    const { database, subscribe, visit } = setUp();
    const cursor = await visit();
    database.version++;
    await pass(600_000);
    expect(database.loads).toBe(1);
    const view = subscribe(cursor);
    await pass(200);
    expect(view.seen).toEqual(['snapshot 1']);
  });

  it('is not looked for while new versions arrive', async () => {
    const { database, write, subscribe } = setUp();
    subscribe();
    for (let round = 0; round < 5; round++) await pass(50_000).then(write);
    expect(database.loads).toBe(1);
  });
});

describe('loads', () => {
  it('a synchronous load is shared, and its state is copied at once', async () => {
    const state = [0];
    const load = vi.fn(() => {
      queueMicrotask(() => state.push(1));
      return { version: 0, state };
    });
    const topics = createTopics({ load });
    const firsts = [1, 2, 3].map(() =>
      topics.subscribe('a', { signal: new AbortController().signal }).next(),
    );
    await pass();
    for (const { value } of await Promise.all(firsts)) expect(value).toMatchObject({ state: [0] });
    expect(load).toHaveBeenCalledTimes(1);
  });

  it('a load does not run in the context of a subscriber', async () => {
    const user = new AsyncLocalStorage<number>();
    const { subscribe } = setUp({ load: () => ({ version: 0, state: user.getStore() ?? 0 }) });
    vi.useRealTimers();
    const view = user.run(7, () => subscribe());
    await expect.poll(() => view.seen).toEqual(['snapshot 0']);
  });

  it.each([
    [new Error('no database'), 'error no database'],
    [new CallRefusedError({ code: 'DELETED', message: 'the board is gone' }), 'error DELETED'],
  ])('a failed load or check ends the subscriptions with its error', async (failure, seen) => {
    const { database, subscribe } = setUp();
    const checked = subscribe();
    await pass();
    database.failure = failure;
    const added = subscribe();
    await pass();
    expect([checked.seen, added.seen]).toEqual([['snapshot 0'], [seen]]);
    await pass(61_000);
    expect(checked.seen).toEqual(['snapshot 0', seen]);
  });

  it('a state that is older than a published change is not sent', async () => {
    const { topics, subscribe } = setUp();
    const view = subscribe();
    await pass();
    topics.publish('a', 2, 2);
    await pass(200);
    expect(view.seen).toEqual(['snapshot 0', 'error INVALID_ARGUMENT']);
  });

  it('a view with a gap does not stay current while its load hangs, which is not started again', async () => {
    const { database, write, subscribe } = setUp();
    const view = subscribe();
    await pass();
    Object.assign(database, { version: 1, loadMs: 20_000 });
    write();
    await pass(3500);
    expect(view.seen).toEqual(['snapshot 0', 'error TIMED_OUT']);
    const again = subscribe(view.cursor);
    await pass(20_000);
    expect([again.seen, database.loads]).toEqual([['snapshot 2'], 2]);
  });

  it('changes flow while a check hangs', async () => {
    const { database, write, subscribe } = setUp();
    const view = subscribe();
    await pass();
    database.loadMs = 1e9;
    await pass(70_000).then(write);
    await pass();
    expect(view.seen).toEqual(['snapshot 0', 'change 1']);
  });

  it("an aborted subscription ends at once, but one that has started a load counts against its client's limits until that ends", async () => {
    const { database, topics } = setUp();
    database.loadMs = 50;
    const left = new AbortController();
    const ended: unknown[] = [];
    for (const name of ['starter', 'other'])
      void topics
        .subscribe('a', left)
        .next()
        .then(({ done }) => ended.push([name, done]));
    await pass();
    left.abort();
    await pass(40);
    expect(ended).toEqual([['other', true]]);
    await pass(20);
    expect(ended.at(-1)).toEqual(['starter', true]);
  });
});

describe('reload', () => {
  it('sends a snapshot whatever its version, and ends all cursors', async () => {
    const { database, topics, write, subscribe, visit } = setUp();
    database.version = 5;
    const [view, other] = [subscribe(), subscribe(undefined, 'b')];
    const cursor = await visit();
    database.version = 1;
    topics.reload('a');
    const returning = subscribe(cursor);
    await pass(10).then(write);
    await pass();
    expect(view.seen).toEqual(['snapshot 5', 'snapshot 1', 'change 2']);
    expect(returning.seen[0]).toMatch(/^snapshot/);
    topics.reload();
    await pass();
    expect(other.seen).toEqual(['snapshot 5', 'snapshot 2']);
  });

  it('starts no load while one runs, and later subscribers get no state from before it', async () => {
    const { database, topics, subscribe } = setUp();
    database.loadMs = 1000;
    const views = [];
    for (; database.version < 10; await pass(20)) {
      database.version++;
      topics.reload();
      views.push(subscribe());
    }
    expect(database.loads).toBe(1);
    await pass(3000);
    expect(database.loads).toBe(2);
    for (const { seen } of views.slice(1)) expect(seen).toEqual(['snapshot 10']);
  });

  it('after a restore with raised versions removes a lost change, even if that is published again', async () => {
    const { database, topics, write, subscribe } = setUp();
    const view = subscribe();
    await pass().then(write);
    await pass();
    database.version = 1000;
    topics.reload();
    topics.publish('a', 1, 'lost');
    await pass(10).then(write);
    await pass(1000);
    expect(view.seen).toEqual(['snapshot 0', 'change 1', 'snapshot 1000', 'change 1001']);
  });

  it('more often than a load takes still lets snapshots through, and the last one is current', async () => {
    const { database, topics, subscribe } = setUp();
    database.loadMs = 50;
    const view = subscribe();
    for (; database.version < 20; await pass(20)) {
      database.version++;
      topics.reload();
    }
    expect(view.seen.length).toBeGreaterThan(5);
    await pass(200);
    expect(view.seen.at(-1)).toBe('snapshot 20');
  });
});

describe('memory', () => {
  it('a slow subscriber gets a snapshot once its change has left the history, and delays nobody', async () => {
    const { write, subscribe } = setUp({ historyBytesMax: 5000 });
    const [slow, fast] = [subscribe(), subscribe()];
    slow.isReading = false;
    for (let left = 50; left > 0; left--) await pass().then(write);
    slow.isReading = true;
    await pass(200);
    expect(slow.seen).toEqual(['snapshot 0', 'snapshot 50']);
    expect(fast.seen).toHaveLength(51);
  });

  it('subscribers that come one after the other hold the same bytes of an unchanged state', async () => {
    const { topics } = setUp();
    const bytesOfFirst = async () => {
      const [{ value }] = await Promise.all([topics.subscribe('a', new AbortController()).next(), pass()]);
      return Object(value)[encodedMark]();
    };
    expect(await bytesOfFirst()).toBe(await bytesOfFirst());
  });

  it('an idle topic keeps neither the context of its subscriber nor the text that its name was cut from', async () => {
    vi.useRealTimers();
    setFlagsFromString('--expose-gc');
    const usedBytes = (): number => {
      runInNewContext('gc()');
      return process.memoryUsage().heapUsed;
    };
    const { topics } = setUp();
    const context = new AsyncLocalStorage<string>();
    const bytesBefore = usedBytes();
    for (let index = 0; index < 40; index++) {
      const input = `the name of board ${index}`.padEnd(1e6);
      const updates = topics.subscribe(input.trim(), new AbortController());
      await context.run(input, () => updates.next());
      await updates.return();
    }
    expect(usedBytes() - bytesBefore).toBeLessThan(10e6);
    topics.reload();
  });

  it('idle topics are forgotten, oldest first, with their timers', async () => {
    const { subscribe, visit } = setUp({ historyBytesMax: 10_000 });
    const cursors = [];
    for (let index = 0; index < 100; index++) cursors.push(await visit(`${index}`));
    expect(vi.getTimerCount()).toBeLessThan(10);
    const [oldest, newest] = [subscribe(cursors[0], '0'), subscribe(cursors[99], '99')];
    await pass();
    expect([oldest.seen, newest.seen]).toEqual([['snapshot 0'], ['resumed']]);
  });
});

describe('arguments', () => {
  const load = () => ({ version: 0, state: 0 });
  const topics = createTopics<number, unknown>({ load });
  it.each<[string, () => unknown]>([
    ['load', () => createTopics({} as never)],
    ['historyBytesMax', () => createTopics({ load, historyBytesMax: 0 })],
    ['checkMs', () => createTopics({ load, checkMs: 2 ** 31 })],
    ['history', () => createTopics({ load, history: 1 } as never)],
    ['topic', () => topics.publish(1 as never, 1, 1)],
    ['version', () => topics.publish('a', '1' as never, 1)],
    ['change', () => topics.publish('a', 1, () => {})],
    ['the call', () => topics.subscribe('a', undefined as never)],
    ['topic', () => topics.reload(1 as never)],
  ])('a wrong %s is named', (name, act) => {
    expect(act).toThrow(InvalidArgumentError);
    expect(act).toThrow(name);
  });

  it.each([undefined, { state: 0 }, Promise.resolve(null)])('load must not return %o', async (result) => {
    const view = setUp({ load: () => result as never }).subscribe();
    await pass();
    expect(view.seen).toEqual(['error INVALID_ARGUMENT']);
  });

  it('an assignment to the state of an update fails outside strict mode too, because it would not be sent', async () => {
    const [{ value }] = await Promise.all([
      setUp().topics.subscribe('a', new AbortController()).next(),
      pass(),
    ]);
    expect(() => runInNewContext('update.state = 1', { update: value })).toThrow(
      'yield { ...update, state }',
    );
  });

  it('a change that cannot be sent leaves no view behind', async () => {
    const { database, topics, subscribe } = setUp();
    const view = subscribe();
    await pass();
    expect(() => topics.publish('a', ++database.version, new URL('ws://a'))).toThrow(InvalidArgumentError);
    await pass(200);
    expect(view.seen).toEqual(['snapshot 0', 'snapshot 1']);
  });
});
