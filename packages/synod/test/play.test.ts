/** Machines in memory: commands, timers, errors and checks. */
import { describe, expect, it } from 'vitest';
import { type CommandContext, machine } from '../src/index.js';
import { play } from '../src/testing.js';
import { locks } from './support/locks.js';

const acquire = { name: 'db', owner: 'a', ttlMs: 1000 };

describe('a lock service', () => {
  it('grants a lock until it expires', () => {
    const game = play(locks);
    const first = game.commands.acquire(acquire);
    expect(first).toMatchObject({ granted: true, owner: 'a' });
    expect(game.commands.acquire({ ...acquire, owner: 'b' })).toMatchObject({ granted: false, owner: 'a' });
    game.advance(999);
    expect(game.commands.acquire(acquire).granted).toBe(true);
    game.advance(999);
    expect([...game.state.held.keys()]).toEqual(['db']);
    game.advance(1);
    expect(game.state.held).toEqual(new Map());
    const second = game.commands.acquire({ ...acquire, owner: 'b' });
    expect(second.token).toBeGreaterThan(first.token);
    expect(game.commands.release({ name: 'db', token: first.token })).toBe(false);
    expect(game.commands.release({ name: 'db', token: second.token })).toBe(true);
  });

  it('accepts any name for a lock', () => {
    const game = play(locks);
    expect(game.commands.acquire({ ...acquire, name: 'constructor' }).granted).toBe(true);
    expect(game.commands.acquire({ ...acquire, name: '__proto__' }).granted).toBe(true);
  });
});

describe('a handler that throws', () => {
  it('leaves the state as it was, and cancels no timer', () => {
    const queue = machine({
      initial: {
        jobs: new Map([
          ['a', 1],
          ['b', 2],
        ]),
        fired: 0,
      },
      timers: {
        ring(state, _: null) {
          state.fired++;
        },
      },
      commands: {
        start(_state, _input: undefined, { after }) {
          after(10, 'ring', null);
        },
        fail(state, _input: undefined, { cancel }) {
          const [first = ''] = state.jobs.keys();
          state.jobs.delete(first);
          cancel('ring', null);
          throw new Error('no such job');
        },
      },
    });
    const game = play(queue);
    game.commands.start(undefined);
    expect(() => game.commands.fail(undefined)).toThrow(
      expect.objectContaining({
        code: 'COMMAND_FAILED',
        effect: 'none',
        message: 'fail failed: no such job',
      }),
    );
    expect([...game.state.jobs.keys()]).toEqual(['a', 'b']);
    game.advance(10);
    expect(game.state.fired).toBe(1);
  });
});

describe('a timer', () => {
  it('fires at its own time and can start itself again', () => {
    const clock = machine({
      initial: { times: [] as number[] },
      timers: {
        tick(state, everyMs: number, { now, again }) {
          state.times.push(now);
          if (state.times.length < 3) again(everyMs);
        },
      },
      commands: {
        start(_state, everyMs: number, { now, after }) {
          after(everyMs, 'tick', everyMs);
          return now;
        },
      },
    });
    const game = play(clock);
    const start = game.commands.start(100);
    game.advance(1000);
    expect(game.state.times).toEqual([start + 100, start + 200, start + 300]);
  });

  it('runs again after its handler threw, with growing delays, and can start another timer', () => {
    const game = play(
      machine({
        initial: { isBroken: true, failures: 0, reports: [] as string[] },
        timers: {
          sweep(state, _: number, { after, again, failures }) {
            again(1000);
            if (state.isBroken) throw new Error('bad record');
            state.failures += failures;
            after(1, 'report', 'swept');
          },
          report: (state, text: string) => void state.reports.push(text),
        },
        commands: {
          start: (_state, _: undefined, { after }) => after(1000, 'sweep', 0),
          repair: (state) => (state.isBroken = false),
        },
      }),
    );
    game.commands.start(undefined);
    expect(() => game.advance(1000)).toThrow(/the timer sweep failed: bad record/);
    game.advance(60_000);
    game.commands.repair();
    game.advance(10_000);
    expect(game.state).toMatchObject({ failures: 12, reports: new Array(8).fill('swept') });
  });
});

describe('a handler', () => {
  let leaked: { count: number } | undefined;
  const faulty = (run: (state: { count: number }, context: CommandContext<unknown>) => unknown) =>
    play(
      machine({
        initial: { count: 0 },
        commands: {
          run: (state, _: undefined, context) => run(state, context) as number,
        },
      }),
    );

  it('cannot be asynchronous', () => {
    expect(() => faulty(async () => 1).commands.run(undefined)).toThrow(/returned a promise/);
  });

  it('cannot use the state after it has returned', () => {
    const game = faulty((state) => {
      if (leaked !== undefined) leaked.count = 5;
      leaked = state;
      return 0;
    });
    game.commands.run(undefined);
    expect(() => game.commands.run(undefined)).toThrow(/after its handler had returned/);
  });

  it('gets equal random numbers from its context in every test', () => {
    const run = () => faulty((_state, { random }) => [random(), random()]).commands.run(undefined);
    expect(run()).toEqual(run());
  });
});
