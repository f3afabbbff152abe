/** Commands of pages through lost answers, late attempts, failovers, deploys and changes of the user. */
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { manualCluster } from '../support/manual-cluster.js';
import { connectTo, openShops, ordersOf, type ShopOptions, shop, startShop, urlOf } from './shop.js';

beforeEach(() => void vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined));
afterEach(() => void vi.restoreAllMocks());

const lasting = { timeout: 30_000 };

/** Stops the first attempt of `order` before or after it runs, until `resume` is called. */
function stopOrder(when: 'before' | 'after') {
  const reached = Promise.withResolvers<void>();
  const resumed = Promise.withResolvers<void>();
  let isFirst = true;
  onTestFinished(() => resumed.resolve());
  const around: ShopOptions['around'] = async ({ method }, next) => {
    if (method !== 'command/order' || !isFirst) return await next();
    isFirst = false;
    if (when === 'after') await next();
    reached.resolve();
    await resumed.promise;
    if (when === 'before') await next();
  };
  return { around, reached: reached.promise, resume: resumed.resolve };
}

describe('a command whose answer is lost', () => {
  it('gets its result from another server and the next leader, and takes effect once', async () => {
    const { around, reached } = stopOrder('after');
    const { cluster, url } = await openShops({ around });
    await cluster.node('n1').transferLeadership('n1');
    const client = connectTo(url);
    const counts = Promise.all([client.call('order', 'tea'), client.call('order', 'jam')]);
    await reached;
    await cluster.stop('n1');
    expect(await counts).toEqual([1, 2]);
    expect(await ordersOf(cluster.node('n2'))).toEqual(['ada: tea', 'ada: jam']);
  });

  it('gets its refusal again, although it would now succeed', async () => {
    const { around, reached } = stopOrder('after');
    const { cluster, first, url } = await openShops({ around });
    const node = cluster.node('n1');
    await node.commands.pause(true);
    const outcome = connectTo(url)
      .call('order', 'tea')
      .catch((error) => error);
    await reached;
    await node.commands.pause(false);
    first.server.disconnect('ada');
    expect([await outcome, await ordersOf(node)]).toMatchObject([{ code: 'PAUSED', effect: 'none' }, []]);
  });

  it('is not repeated if its session was deleted meanwhile', async () => {
    const { around, reached } = stopOrder('after');
    const { cluster, first, second, url } = await openShops({ around });
    const client = connectTo(url);
    const outcome = client.call('order', 'tea').catch((error) => error);
    await reached;
    for (let tab = 0; tab < 2; tab++) await connectTo(urlOf(second)).call('print', 300_000);
    first.server.disconnect('ada');
    expect(await outcome).toMatchObject({ code: 'SESSION_LOST', effect: 'unknown' });
    await client.call('order', 'jam');
    expect(await ordersOf(cluster.node('n1'))).toEqual(['ada: tea', 'ada: jam']);
  });

  it('is not repeated as the user who has logged in since', async () => {
    const { around, reached } = stopOrder('before');
    const { cluster, first, second, url } = await openShops({ around });
    let user = 'ada';
    const client = connectTo(url, { credentials: () => user });
    const outcomes = Promise.allSettled([client.call('order', 'tea'), client.call('order', 'jam')]);
    await reached;
    user = 'bob';
    first.server.disconnect('ada');
    expect(await outcomes).toMatchObject([
      { reason: { code: 'USER_CHANGED', effect: 'unknown' } },
      { reason: { code: 'USER_CHANGED', effect: 'none' } },
    ]);
    await expect(client.call('order', 'bun')).rejects.toMatchObject({ code: 'USER_CHANGED' });
    await expect.poll(() => second.server.connected(), lasting).toEqual([]);
    expect(await ordersOf(cluster.node('n1'))).toEqual([]);
  });

  it('of a guest gets its result from another server', async () => {
    const { around, reached } = stopOrder('after');
    const authenticate: ShopOptions['authenticate'] = ({ guestId }) => ({ id: guestId });
    const { cluster, first, url } = await openShops({ around, authenticate }, { authenticate });
    const client = connectTo(url);
    const count = client.call('order', 'tea');
    await reached;
    first.server.disconnect(client.socket.id ?? '');
    expect([await count, await ordersOf(cluster.node('n1'))]).toEqual([1, [`${client.socket.id}: tea`]]);
  });
});

it('an aborted command that a cut-off server still holds does not run after its successor', async () => {
  const { around, reached, resume } = stopOrder('before');
  const { cluster, first, url } = await openShops({ around });
  const node = cluster.node('n1');
  const client = connectTo(url);
  const controller = new AbortController();
  const aborted = client.call('order', 'tea', { signal: controller.signal }).catch((error) => error);
  await reached;
  cluster.isolate('n1');
  resume();
  await new Promise(setImmediate);
  controller.abort();
  expect(await aborted).toMatchObject({ code: 'ABORTED', effect: 'unknown' });
  first.server.disconnect('ada');
  expect(await client.call('order', 'jam')).toBe(1);
  cluster.heal();
  // This call of the node follows the one that it has held.
  await node.commands.pause(false);
  expect(await ordersOf(node)).toEqual(['ada: jam']);
});

it('a server that closes answers its open command, and a client that closes waits for its queued ones', async () => {
  const { around, reached, resume } = stopOrder('before');
  const { cluster, first, url } = await openShops({ around });
  const client = connectTo(url);
  const counts = Promise.all(['tea', 'jam', 'bun'].map((item) => client.call('order', item)));
  const closed = client.close();
  await reached;
  const deployed = first.close();
  resume();
  await Promise.all([closed, deployed]);
  expect(await ordersOf(cluster.node('n1'))).toEqual(['ada: tea', 'ada: jam', 'ada: bun']);
  expect(await counts).toEqual([1, 2, 3]);
  await expect(client.call('order', 'egg')).rejects.toMatchObject({ code: 'CLOSED', effect: 'none' });
});

it('a client whose socket is closed gets its open answer, and its other calls fail at once', async () => {
  const { around, reached, resume } = stopOrder('before');
  const { url } = await openShops({ around });
  const client = connectTo(url);
  const outcomes = Promise.allSettled([client.call('order', 'tea'), client.call('order', 'jam')]);
  await reached;
  const closed = client.socket.close();
  resume();
  await closed;
  const refusal = { code: 'CLOSED', effect: 'none' };
  await expect(client.call('order', 'bun', { timeoutMs: 1000 })).rejects.toMatchObject(refusal);
  expect(await outcomes).toMatchObject([{ value: 1 }, { reason: refusal }]);
});

it('the calls of a client that the server refuses fail at once', async () => {
  const { url } = await openShops({ authenticate: () => undefined });
  const client = connectTo(url);
  for (const item of ['tea', 'jam'])
    await expect(client.call('order', item)).rejects.toMatchObject({ code: 'REFUSED', effect: 'none' });
  await client.close();
});

it('on a full disk, a new page can call a command that frees space, and others fail at once', async () => {
  const { start, pass, space, clock } = manualCluster('raft', ['n1']);
  const node = await start('n1', shop);
  await pass(3000);
  const client = connectTo(urlOf(await startShop(node)));
  // A node sends again after a refusal only when its clock has advanced.
  const ticking = setInterval(() => clock.advance(10), 1);
  onTestFinished(() => clearInterval(ticking));
  space.isFull = true;
  await expect(client.call('order', 'tea')).rejects.toMatchObject({ code: 'STORAGE_FULL', effect: 'none' });
  await client.call('clear');
  await expect(client.call('order', 'tea')).rejects.toMatchObject({ code: 'STORAGE_FULL', effect: 'none' });
});
