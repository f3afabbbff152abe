/** The `now` of handlers under wrong clocks, and the timers that wait for it. */
import type { EngineKind } from '@synod/core';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { machine } from '../src/index.js';
import { nowAt } from '../src/machine/time.js';
import { play } from '../src/testing.js';
import { manualCluster } from './support/manual-cluster.js';

const hourMs = 3_600_000;
const alarms = machine({
  initial: { rung: [] as { name: string; now: number }[] },
  timers: {
    ring: ({ rung }, name: string, { now }) => void rung.push({ name, now }),
    repeat({ rung }, _: undefined, { now, at }) {
      rung.push({ name: 'repeat', now });
      at(0, 'repeat', undefined);
    },
  },
  commands: {
    look: ({ rung }, _: undefined, { now }) => ({ now, rung: rung.length }),
    at: (_, [ms, name]: [number, string], { at }) => at(ms, 'ring', name),
    after: (_, [ms, name]: [number, string], { after }) => after(ms, 'ring', name),
    cancel: (_, name: string, { cancel }) => cancel('ring', name),
    repeat: (_, __: undefined, { at }) => at(0, 'repeat', undefined),
  },
});

describe('the rule for now', () => {
  const steps = fc.array(fc.integer({ min: 0, max: 5 }), { maxLength: 200 });

  it('advances it at half speed in steps of any size, until the clock has caught up', async () => {
    await fc.assert(
      fc.property(steps, fc.nat(300), (sizes, errorMs) => {
        let time = { nowMs: errorMs, uptimeMs: 0 };
        for (const ms of sizes) {
          const uptimeMs = time.uptimeMs + ms;
          time = { nowMs: nowAt(time, { nowMs: uptimeMs, uptimeMs }), uptimeMs };
          const exactMs = Math.max(uptimeMs, errorMs + uptimeMs / 2);
          expect(Math.abs(time.nowMs - exactMs)).toBeLessThanOrEqual(1);
        }
      }),
      // In the last step, the clock passes the previous `now`, but does not catch up with the new one.
      { examples: [[[1, 5, 3], 6]] },
    );
  });

  it('keeps it equal to a right clock, however the two clocks are rounded', async () => {
    await fc.assert(
      fc.property(steps, fc.nat(3), (sizes, phase) => {
        let quarters = 0;
        let time = { nowMs: 0, uptimeMs: 0 };
        for (const size of sizes) {
          quarters += size;
          const stamp = { nowMs: Math.floor(quarters / 4), uptimeMs: Math.floor((quarters + phase) / 4) };
          time = { ...stamp, nowMs: nowAt(time, stamp) };
          expect(time.nowMs).toBe(stamp.nowMs);
        }
      }),
    );
  });
});

describe('in play, a timer for a time of day', () => {
  const startMs = Date.UTC(2000, 0, 1);

  it('fires at its time, in order with the timers of after', () => {
    const game = play(alarms);
    game.commands.at([startMs + 30, 'last']);
    game.commands.at([startMs + 20, 'second']);
    game.commands.after([20, 'third']);
    game.commands.at([startMs + 9.5, 'first']);
    game.advance(29);
    expect(game.state.rung.map(({ name, now }) => `${name} ${now - startMs}`)).toEqual([
      'first 10',
      'second 20',
      'third 20',
    ]);
    game.advance(1);
    expect(game.state.rung).toHaveLength(4);
  });

  it('shares its identity with the timers of after', () => {
    const game = play(alarms);
    for (const name of ['cancelled', 'delayed']) game.commands.at([startMs + 10, name]);
    game.commands.cancel('cancelled');
    game.commands.after([20, 'delayed']);
    game.commands.after([10, 'moved']);
    game.commands.at([startMs + 30, 'moved']);
    game.advance(100);
    expect(game.state.rung).toEqual([
      { name: 'delayed', now: startMs + 20 },
      { name: 'moved', now: startMs + 30 },
    ]);
  });

  it('is due at once if its time has passed, but lets time pass if it repeats', () => {
    const game = play(alarms);
    game.commands.repeat(undefined);
    expect(game.commands.look(undefined).rung).toBe(1);
    game.advance(10);
    expect(game.state.rung).toHaveLength(11);
  });

  it.each([Number.NaN, Number.POSITIVE_INFINITY, '2030-01-01', new Date(0)])(
    'refuses the time %s',
    (time) => {
      expect(() => play(alarms).commands.at([time as number, 'a'])).toThrow(/milliseconds since 1970/);
    },
  );
});

describe.each<EngineKind>(['raft', 'paxos'])('with %s', (engine) => {
  /** Starts two nodes, of which n1 leads. `run` lets time pass until a call has ended. */
  async function startPair() {
    const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    onTestFinished(() => warnings.mockRestore());
    const cluster = manualCluster(engine, ['n1', 'n2']);
    const [n1, n2] = await Promise.all([cluster.start('n1', alarms), cluster.start('n2', alarms)]);
    const run = async <Value>(call: Promise<Value>) => {
      const ended = Promise.allSettled([call]);
      while (!(await Promise.race([ended, cluster.pass(10)])));
      return await call;
    };
    const lead = (id: string) => run(n1.transferLeadership(id));
    await run(n1.commands.look(undefined));
    await lead('n1');
    const aheadMs = async () => (await run(n2.commands.look(undefined))).now - cluster.timeOfDay();
    const rung = () => run(n2.read((state) => state.rung));
    /** Lets one command see a clock that is ahead. */
    const jump = async (ms: number) => {
      cluster.clockErrors.set('n1', ms);
      await run(n1.commands.look(undefined));
      cluster.clockErrors.clear();
    };
    return { ...cluster, n1, n2, run, lead, aheadMs, rung, jump, warnings };
  }

  it('now follows a correction of a clock that was behind at once', async () => {
    const { clockErrors, lead, pass, aheadMs } = await startPair();
    clockErrors.set('n2', -hourMs);
    await lead('n2');
    await pass(5000);
    expect(await aheadMs()).toBeLessThan(-2000);
    expect(await aheadMs()).toBeGreaterThan(-4000);
    clockErrors.clear();
    expect(Math.abs(await aheadMs())).toBeLessThan(100);
  });

  it('now returns to the clock at half speed, also across an election in an idle cluster', async () => {
    const { jump, lead, pass, aheadMs, warnings } = await startPair();
    await jump(10_000);
    await pass(10_000);
    await lead('n2');
    // It has advanced by half of the ten seconds, except for the time that the election has lost.
    expect(await aheadMs()).toBeGreaterThan(3000);
    expect(await aheadMs()).toBeLessThan(5100);
    await pass(10_000);
    expect(Math.abs(await aheadMs())).toBeLessThan(100);
    expect(warnings.mock.calls.map(String).join()).toMatch(/ahead of the leader's clock.*resetNow/);
  });

  it('resetNow on a follower takes now back, and timers keep their times', async () => {
    const { n1, n2, run, jump, pass, aheadMs, rung, timeOfDay } = await startPair();
    await jump(hourMs);
    await run(n1.commands.after([2000, 'delay']));
    await run(n1.commands.at([timeOfDay() + hourMs + 1000, 'in an hour']));
    await run(n2.resetNow());
    const endMs = timeOfDay() + 4000;
    await run(n1.commands.at([endMs, 'soon']));
    expect(Math.abs(await aheadMs())).toBeLessThan(100);
    await pass(5000);
    expect(await rung()).toMatchObject([{ name: 'delay' }, { name: 'soon', now: expect.closeTo(endMs, -2) }]);
  });

  it('the diagnosis names a now that is ahead, until it is reset', async () => {
    const { n2, run, jump } = await startPair();
    const findings = async () =>
      (await run(n2.explain())).findings.filter(({ code }) => code === 'TIME_AHEAD');
    await jump(500);
    expect(await findings()).toEqual([]);
    await jump(hourMs);
    expect(await findings()).toMatchObject([
      {
        nodes: ['n1'],
        cause: expect.stringMatching(/3\d{3} s ahead/),
        next: expect.stringContaining('resetNow'),
      },
    ]);
    await run(n2.resetNow());
    expect(await findings()).toEqual([]);
  });

  it('resetNow keeps its time limit and signal without a leader', async () => {
    const { n1, n2, run } = await startPair();
    await n1.stop();
    await expect(n2.resetNow({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
    await expect(run(n2.resetNow({ timeoutMs: 100 }))).rejects.toMatchObject({ code: 'TIMED_OUT' });
  });

  it('changes of the leader do not delay a time of day, and nothing is written while it waits', async () => {
    const { n1, run, lead, pass, rung, timeOfDay } = await startPair();
    const endMs = timeOfDay() + 8000;
    await run(n1.commands.at([endMs, 'end']));
    const { index } = n1.replica;
    await pass(2500);
    expect(n1.replica.index).toBe(index);
    for (const id of ['n2', 'n1', 'n2']) {
      await lead(id);
      await pass(1700);
    }
    await pass(1000);
    const [first, ...others] = await rung();
    expect(others).toEqual([]);
    expect(first?.now).toBeGreaterThanOrEqual(endMs);
    expect(first?.now).toBeLessThan(endMs + 50);
  });

  it('a time of day that passes during downtime fires before the first command', async () => {
    const { n1, n2, run, start, clock, timeOfDay } = await startPair();
    await run(n1.commands.at([timeOfDay() + hourMs, 'end']));
    await run(n1.commands.after([hourMs, 'delay']));
    await Promise.all([n1.stop(), n2.stop()]);
    clock.advance(hourMs);
    const [node] = await Promise.all([start('n1', alarms), start('n2', alarms)]);
    expect(await run(node.commands.look(undefined))).toMatchObject({ rung: 1 });
  });

  it('a timer waits for now while the clock is behind, and fires when a clock jumps past it', async () => {
    const { n1, run, jump, pass, rung, clockErrors } = await startPair();
    await pass(1000);
    await jump(hourMs);
    const { now } = await run(n1.commands.look(undefined));
    await run(n1.commands.at([now + 1250, 'near']));
    await run(n1.commands.at([now + hourMs, 'far']));
    await pass(2300);
    expect(await rung()).toEqual([]);
    await pass(300);
    expect(await rung()).toEqual([{ name: 'near', now: expect.closeTo(now + 1250, -2) }]);
    clockErrors.set('n1', 3 * hourMs);
    await pass(1100);
    expect(await rung()).toHaveLength(2);
  });
});
