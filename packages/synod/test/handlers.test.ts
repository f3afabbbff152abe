/** What handlers may do, in `play`, `simulate` and a cluster. */
import { randomUUID } from 'node:crypto';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type HandlerContext, type LogLine, machine, open, type Result } from '../src/index.js';
import { openCluster, play, simulate } from '../src/testing.js';

const running = (use: (state: object, context: HandlerContext) => Result) =>
  machine({
    initial: { last: undefined as unknown },
    commands: { run: (state, _: undefined, context) => (state.last = use(state, context)) },
  });
const options = { commands: { run: () => undefined }, seeds: [1, 2], seconds: 2 } as const;

it('clocks, random numbers, the locale and outer variables leave the replicas equal under faults', async () => {
  let runs = 0;
  const ordinary = running(() => [new Date().toLocaleString(), Math.random(), randomUUID(), runs++]);
  expect((await simulate(ordinary, options)).answered).toBeGreaterThan(0);
});

it('random() differs between real nodes, and repeats in play', async () => {
  onTestFinished(cleanUp);
  const drawing = running((_, { random }) => random());
  const draw = async () => {
    await using node = await open({
      machine: drawing,
      id: 'n1',
      directory: await temporaryDirectory('random'),
    });
    return await node.commands.run(undefined);
  };
  const drawn = [await draw(), await draw()];
  expect(drawn[0]).not.toBe(drawn[1]);
  for (const each of drawn) expect(Math.floor(Number(each))).toBe(0);
  expect(play(drawing).commands.run(undefined)).toBe(play(drawing).commands.run(undefined));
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

it('the default log keeps the lines of a stack, and text can neither forge a line nor send escape codes', () => {
  const print = vi.spyOn(console, 'log').mockImplementation(() => {});
  onTestFinished(() => print.mockRestore());
  const text = 'Error: no\n    at run\r\n1970-01-01T00:00:00.000Z pay: done\r\u001b[2K';
  play(running((_, { log }) => log(text))).commands.run(undefined);
  expect(print.mock.calls.flat()).toEqual([
    expect.stringMatching(/^\S+Z run: Error: no$/),
    '  |     at run',
    '  | 1970-01-01T00:00:00.000Z pay: done \\u001b[2K',
  ]);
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
