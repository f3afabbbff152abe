/** Whatever a handler does, its call gets an outcome, and the other calls and timers go on. */
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { machine } from '../src/index.js';
import { play } from '../src/testing.js';
import { manualCluster } from './support/manual-cluster.js';
import { replicas } from './support/replicas.js';

it('a value that differs from the old one only at the greatest depth is replicated', () => {
  const nested = (depth: number, end: string): unknown =>
    depth === 0 ? 'x'.repeat(600) + end : { inner: nested(depth - 1, end) };
  const { execute, state } = replicas(
    machine({
      initial: { value: nested(498, 'old') },
      commands: { replace: (state) => void Object.assign(state, { value: nested(498, 'new') }) },
    }),
  );
  expect(execute('replace').type).toBe('done');
  expect(JSON.stringify(state.committed.root.state.value)).toBe(JSON.stringify(nested(498, 'new')));
});

it('a thrown value that cannot be inspected only fails its call', () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const fail = (): undefined => {
    throw proxy;
  };
  const { execute } = replicas(machine({ initial: {}, commands: { fail } }));
  expect(execute('fail').error).toMatchObject({ code: 'COMMAND_FAILED', effect: 'none' });
});

it('an asynchronous logger that fails leaves no unhandled rejection', async () => {
  const unhandled = vi.fn();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  const logging = machine({
    initial: {},
    commands: { run: (_state, _: undefined, { log }) => log('runs') },
    log: (): unknown => Promise.reject(new Error('the collector is down')),
  });
  play(logging).commands.run(undefined);
  await setImmediate();
  expect(unhandled).not.toHaveBeenCalled();
});

it('the timer of an empty text does not replace that of a number', () => {
  const { execute, state } = replicas(
    machine({
      initial: {},
      timers: { remind: () => undefined },
      commands: { start: (_state, input: string | number, { after }) => after(1000, 'remind', input) },
    }),
  );
  for (const input of ['"'.charCodeAt(0), '']) execute('start', input);
  expect(state.committed.root.timers.size).toBe(2);
});

it('a slow command or timer takes effect, and a warning names it', async () => {
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const { start, pass, clock } = manualCluster('raft', ['n1']);
  let runs = 0;
  const slow = () => ++runs;
  const now = clock.now.bind(clock);
  clock.now = () => now() + 1600 * runs;
  const { commands } = await start(
    'n1',
    machine({
      initial: {},
      timers: { sweep: slow },
      commands: { slow, quick: (_, ms: number, { after }) => after(ms, 'sweep', 0) },
    }),
  );
  await pass(3000);
  const [, result] = await Promise.all([
    commands.quick(2000),
    commands.slow(),
    commands.quick(2000),
    pass(3000),
  ]);
  expect([result, runs]).toEqual([1, 2]);
  expect(warnings.mock.calls.join('\n').match(/.* has blocked the leader for \d+ ms/g)).toEqual([
    'slow has blocked the leader for 1600 ms',
    'the timer sweep has blocked the leader for 1600 ms',
  ]);
});

it('calls go on after a key from a user has led a handler to Object.prototype', () => {
  const { commands } = play(
    machine({
      initial: { users: {}, rows: [] as object[] },
      commands: {
        configure({ users }, [user, group]: [string, string]) {
          Reflect.get(users, user)[group].theme = { isDark: true };
        },
        add: ({ rows }, id: number) => rows.push({ id }),
      },
    }),
  );
  try {
    commands.configure(['constructor', 'prototype']);
    expect(commands.add(7)).toBe(1);
  } finally {
    Reflect.deleteProperty(Object.prototype, 'theme');
  }
});
