/** Reads, watches and event streams on an upgraded node, before the new version of the machine is active. */
import { beforeEach, expect, expectTypeOf, it, type MockInstance, vi } from 'vitest';
import { type EventLog, machine } from '../src/index.js';
import { manualCluster } from './support/manual-cluster.js';

const log: EventLog<string> = { next: 1, events: new Map([[0, 'created']]) };
const euros = machine({ initial: { price: 25, log }, commands: {} });
const cents = machine({
  previous: euros,
  initial: { price: 0, history: log },
  migrate: { price: (old) => old.price * 100, history: (old) => old.log, log: () => undefined },
  commands: {},
});
const price = (state: { price: number }) => state.price;
let warned: MockInstance;
beforeEach(() => {
  warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
});

/** Returns a cluster of two nodes, of which one is upgraded. */
async function halfUpgraded() {
  const { start, pass } = manualCluster('raft', ['n1', 'n2']);
  const [n1, n2] = await Promise.all([start('n1', euros), start('n2', euros)]);
  await pass(3000);
  await n1.stop();
  const node = await start('n1', cents);
  await pass(3000);
  const finish = async () => {
    await n2.stop();
    await start('n2', cents);
    await pass(8000);
  };
  return { node, start, pass, finish };
}

it('runs previous on the old form, and the query from the activation on', async () => {
  const { node, pass, finish } = await halfUpgraded();
  const previous = { 1: (old: typeof euros.initial) => old.price * 100 + 1 };
  const watch = node.watch(price, { previous, staleMs: Number.POSITIVE_INFINITY });
  const events = node.events((state) => state.history, { from: 0, previous: { 1: (old) => old.log } });
  const before = Promise.all([node.read(price, { previous }), watch.next(), events.next()]);
  await pass(100);
  expect(await before).toMatchObject([2501, { value: 2501 }, { value: { event: 'created' } }]);
  const next = watch.next();
  await finish();
  expect((await next).value).toBe(2500);
  expect(await node.read(price, { previous })).toBe(2500);
  expect(warned).not.toHaveBeenCalled();
});

it('never runs a function that is left over from the last migration', async () => {
  const { node, start, pass, finish } = await halfUpgraded();
  await finish();
  await node.stop();
  const migrate = { price: (old: typeof cents.initial) => old.price };
  const next = await start('n1', machine({ previous: cents, initial: cents.initial, migrate, commands: {} }));
  const leftOver = { 1: (old: { price: number }) => old.price * 100 };
  const reads = Promise.allSettled([
    next.read(price, { previous: leftOver }),
    next.read(price, { previous: { ...leftOver, 2: price } }),
  ]);
  await pass(11_000);
  expect(await reads).toMatchObject([{ reason: { code: 'TIMED_OUT' } }, { value: 2500 }]);
});

it('lets a watch wait with one warning, also if it reads node.version', async () => {
  const { node, pass, finish } = await halfUpgraded();
  const values = Promise.all([
    node.watch(price).next(),
    node.watch((state) => [node.version, state.price]).next(),
  ]);
  await pass(25_000);
  expect(warned.mock.calls.map(([message]) => message)).toEqual([
    expect.stringMatching(/a watch waits.*"price".*previous: \{ 1:/),
  ]);
  await finish();
  expect(await values).toMatchObject([{ value: 2500 }, { value: [2, 2500] }]);
});

it.each([3000, 15_000])('ends the wait of a watch after a staleMs of %i', async (staleMs) => {
  const { node, pass } = await halfUpgraded();
  const failed = vi.fn();
  node.watch(price, { staleMs }).next().catch(failed);
  await pass(staleMs - 100);
  expect(failed).not.toHaveBeenCalled();
  await pass(1100);
  expect(failed.mock.lastCall).toMatchObject([
    { code: 'STALE', message: expect.stringContaining('previous') },
  ]);
});

it('refuses a previous that has no function for each version', async () => {
  const node = await manualCluster('raft', ['n1']).start('n1', cents);
  const watch = (previous: unknown) => () => node.watch(price, { previous: previous as never });
  expect(watch(price)).toThrow(/previous is .* as in previous: \{ 1:/);
  expect(watch(new Map([[1, price]]))).toThrow(/a plain object/);
  expect(watch({ v1: price })).toThrow(/the key "v1"/);
  expect(watch({ 1: 2500 })).toThrow(/previous\[1\] is 2500/);
  await expect(node.read(price, { previous: price as never })).rejects.toThrow(/previous is/);
  node.watch(price, { previous: { 1: (old) => (expectTypeOf(old).toEqualTypeOf(euros.initial) ? 1 : 0) } });
  // @ts-expect-error: the query returns a number.
  node.watch(price, { previous: { 1: () => '25' } });
});
