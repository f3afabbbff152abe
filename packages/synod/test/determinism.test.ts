/** Mistakes of determinism, and correct handlers that resemble them. */
import { createHash, randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { posix, resolve } from 'node:path';
import { expect, it, vi } from 'vitest';
import { type HandlerContext, type LogLine, machine } from '../src/index.js';
import { openCluster, play, simulate } from '../src/testing.js';

const initial = { hours: Array.from({ length: 40 }, () => ({ calls: 0 })), last: undefined as unknown };
type Handler = (state: typeof initial, context: HandlerContext) => unknown;

const running = (handler: Handler) =>
  machine({
    initial,
    commands: {
      run: (state, _: undefined, context) => void Reflect.set(state, 'last', handler(state, context)),
    },
  });
const options = { commands: { run: () => undefined }, seeds: [1, 1], seconds: 1 } as const;
let turn = 0;

it.each<[RegExp, Handler]>([
  [/Date.getHours.*time zone/, (_, { now }) => new Date(now).getHours()],
  [/Date.toString.*time zone/, (_, { now }) => `${new Date(now)}`],
  [/new Date.*time zone/, () => new Date(2020, 0, 1)],
  [/Date.parse.*time zone/, () => Date.parse('2020-01-01T10:00')],
  [/toLocaleDateString/, (_, { now }) => new Date(now).toLocaleDateString('en')],
  [/toLocaleString/, () => [1000].toLocaleString()],
  [/localeCompare/, () => 'a'.localeCompare('b')],
  [/localeCompare.*when you read/, () => 'a'.localeCompare('b', 'default')],
  [/new Date.*time zone/, () => new Date([2030, 1, 5] as never)],
  [/path.resolve/, () => resolve('.')],
  [/Intl.Collator/, () => new Intl.Collator().compare('a', 'b')],
  [/crypto.randomInt/, () => randomInt(1e6) === 0],
  [/getRandomValues/, () => crypto.getRandomValues(new Uint8Array(1)).length],
  [/process.hrtime/, () => process.hrtime.bigint() > 0],
  [/process.env.REGION/, () => process.env.REGION],
  [/process.pid/, () => process.pid],
  [/os.hostname/, () => hostname()],
  [/fs.existsSync/, () => existsSync('flag')],
  [/queueMicrotask/, (state) => queueMicrotask(() => state.hours.pop())],
  [/different effects/, ({ hours }) => void Object.assign(hours[20 + (turn++ % 2)] ?? {}, { calls: 1 })],
  [/only one run threw/, () => JSON.parse(turn++ % 2 === 0 ? '1' : '')],
])('development reports %s', (message, handler) => {
  expect(() => play(running(handler)).commands.run(undefined)).toThrow(message);
});

it('what Node.js reads for its own purposes is no mistake', () => {
  // Node.js calls process.cwd() here, as it reads process.versions when it first loads a part of `util`.
  expect(() => play(running(() => posix.relative('a', 'a/b'))).commands.run(undefined)).not.toThrow();
});

const started = { ms: Date.now() };
const limit = Number(process.env.LIMIT ?? 10);
const isFull = (list: unknown[]) => list.length > limit;
const firstCalls: Record<string, number> = {};
const squares: number[] = [];
let firstMs: number | undefined;
const numbers = new Intl.NumberFormat();
const digits = new Intl.NumberFormat('en'),
  order = new Intl.Collator('default');
const cache = new Map<string, number>();

it.each<[RegExp, Handler]>([
  [/a promise/, (state) => void Promise.resolve().then(() => state.hours.pop())],
  [/variable numbers, which is new Intl.NumberFormat/, () => numbers.format(1000)],
  [
    /other parts of the state/,
    ({ hours }) => cache.get('size') ?? cache.set('size', hours.length).get('size'),
  ],
  [/variable order, which is new Intl.Collator/, () => order.compare(digits.format(1), 'b')],
  [/the real time/, () => `since ${started.ms}`],
  [/variable limit, which is Number\(process.env/, ({ hours }) => isFull(hours)],
  [/variable firstMs, which it changes/, (_, { now }) => (firstMs ??= now)],
  [/different effects/, (_, { index }) => (firstCalls.run ??= index)],
])('a simulation also reports %s', async (message, handler) => {
  await expect(simulate(running(handler), options)).rejects.toThrow(message);
});

it('a simulation checks timers with a long delay, and migrations', async () => {
  const late = machine({
    initial: {},
    timers: { ring: (_, _input: null) => void Math.random() },
    commands: { run: (_, _input: undefined, { after }) => after(1e9, 'ring', null) },
  });
  await expect(simulate(late, options)).rejects.toThrow(/Math.random/);
  const next = machine({
    previous: late,
    initial: { at: new Date(0) },
    migrate: () => ({ at: new Date() }),
    commands: { run: () => 0 },
  });
  await expect(simulate(next, options)).rejects.toThrow(/migration from version 1.*new Date/);
});

it('a simulation accepts deterministic uses of the platform, and leaves the platform as it was', async () => {
  await Promise.resolve();
  const originals = () => [Date, Date.now, process.env, console.log, hostname, Object.keys(performance)];
  const before = originals();
  const correct = running((state, { now, random, log }) => {
    log(state.last);
    const limit = now % 5;
    squares[limit] ??= limit * limit;
    console.log(new Error('only printed'));
    if (random() < 0.2) throw new RangeError('expected');
    return [
      new Date(now).getUTCHours() + squares[limit],
      new Date('2020-01-01T10:00+02:00').toISOString() + Date.parse('2020-01-01'),
      new Intl.NumberFormat('en-US').format('a'.localeCompare('b', 'en')),
      resolve('/a', 'b'),
      createHash('sha256').update(`${now}`).digest('hex'),
    ];
  });
  await simulate(correct, options);
  expect(originals()).toEqual(before);
});

it.each(['raft', 'paxos'] as const)(
  'with %s, a check that fails on one node refuses its calls before they are sent, and changes no other call',
  async (engine) => {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    const paying = (debug: () => unknown) =>
      machine({ initial: { paid: 0 }, commands: { pay: (state) => [debug(), ++state.paid][1] as number } });
    await using cluster = await openCluster(paying(Number), { engine });
    await cluster.stop('n3');
    const verbose = await cluster.start(
      'n3',
      paying(() => new Date()),
    );
    await expect(verbose.commands.pay()).rejects.toMatchObject({ code: 'NOT_DETERMINISTIC', effect: 'none' });
    expect(await cluster.node('n1').commands.pay()).toBe(1);
    for (const node of cluster.nodes) expect(await node.read((state) => state.paid)).toBe(1);
    expect(warnings.mock.calls.join()).toMatch(/pay is not deterministic.*new Date.*log\(\)/);
  },
);

it('no check is visible to the run whose effects count', async () => {
  const originals = { Date, now: Date.now };
  const typed = machine({
    initial: {},
    commands: {
      add: (_, due: Date) => [
        due.constructor === originals.Date,
        Date === originals.Date,
        Date.now === originals.now,
      ],
    },
  });
  await using cluster = await openCluster(typed, { size: 1 });
  const added = cluster.node('n1').commands.add(new Date(5));
  expect(Date).toBe(originals.Date);
  expect(await added).toEqual([true, true, true]);
  expect(play(typed).commands.add(new Date(5)).slice(0, 2)).toEqual([true, true]);
});

it('the check of a simulation can return a boolean or throw', async () => {
  const counter = machine({ initial: { n: 1 }, commands: { run: (state) => void state.n-- } });
  const checking = (check: (state: { n: number }) => unknown) =>
    simulate(counter, { ...options, seeds: [1], check });
  expect(await checking(({ n }) => n <= 1)).toMatchObject({ runs: 1 });
  await expect(checking(({ n }) => n >= 0)).rejects.toThrow(/check returned false/);
  await expect(checking(({ n }) => void Array(n))).rejects.toThrow(/check threw: .*Invalid array length/);
  await expect(simulate(counter, { ...options, seeds: [1, 2, 3] as never })).rejects.toThrow(
    /must be a range/,
  );
});

it('a context can be spread', () => {
  const spreading = running((_, context) =>
    Object.entries({ ...context }).map(([name, part]) => `${name} ${typeof part}`),
  );
  const game = play(spreading);
  game.commands.run(undefined);
  expect(game.state.last).toEqual(
    expect.arrayContaining(['now number', 'after function', 'random function', 'log function']),
  );
});

it('a logger gets each line once, and may use the clock and fail', async () => {
  const lines: LogLine[] = [];
  const logging = machine({
    initial: { user: { n: 0 } },
    commands: { add: ({ user }, _: undefined, { log }) => [user.n++, log('user is', user), user.n][2] },
    log: (line) => {
      lines.push(line);
      throw new Error(`full since ${Date.now()}`);
    },
  });
  expect(play(logging).commands.add(undefined)).toBe(1);
  await using cluster = await openCluster(logging, { size: 1 });
  expect(await cluster.node('n1').commands.add(undefined)).toBe(1);
  const line = { handler: 'add', index: 1, message: 'user is { n: 1 }' };
  expect(lines).toMatchObject([line, line]);
});
