/** How a client repeats, orders and ends its commands, without sockets and in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { type Effect, SynodError } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import { CallRefusedError } from '../../src/client.js';
import { ClientState } from '../../src/web/client-state.js';
import { type CommandOptions, CommandQueue } from '../../src/web/command-queue.js';
import type { CommandAnswer } from '../../src/web/protocol.js';

const failure = (effect: Effect, retryable = true) =>
  Object.assign(new SynodError({ code: 'FAULT', message: 'a fault', effect, retryable }), { remote: true });
const sessionLost = { isSessionLost: true } as const;

/** A connected client of Ada, whose attempts the test answers. */
class Page {
  readonly clock = new ManualClock();
  readonly state = new ClientState();
  /** Each attempt, as `name session number`. */
  readonly sent: string[] = [];
  /** The result or error of each call, by name. */
  readonly outcomes: Record<string, unknown> = {};
  sleptMs = 0;
  #sessions = 0;
  #attempt = Promise.withResolvers<CommandAnswer>();
  readonly queue = new CommandQueue({
    state: this.state,
    clock: this.clock,
    timeOfDay: () => this.clock.now() + this.sleptMs,
    random: () => 1,
    open: async () => `s${++this.#sessions}`,
    send: (name, { session, number }, signal) => {
      const attempt = Promise.withResolvers<CommandAnswer>();
      this.#attempt = attempt;
      this.sent.push(`${name} ${session} ${number}`);
      signal.addEventListener('abort', () => attempt.reject(failure('unknown', false)));
      return attempt.promise;
    },
  });

  constructor() {
    this.state.up('ada');
  }

  async call(name: string, options?: CommandOptions): Promise<void> {
    const note = (outcome: unknown) => Object.assign(this.outcomes, { [name]: outcome });
    this.queue.call(name, undefined, options).then(note, note);
    await setImmediate();
  }

  /** Answers one attempt after the other, and lets each pause pass. */
  async answer(...answers: readonly (CommandAnswer | SynodError)[]): Promise<void> {
    for (const answer of answers) {
      if (answer instanceof SynodError) this.#attempt.reject(answer);
      else this.#attempt.resolve(answer);
      await this.pass(1000);
    }
  }

  async pass(ms: number): Promise<void> {
    await setImmediate();
    this.clock.advance(ms);
    await setImmediate();
  }
}

describe('a command', () => {
  it('is repeated with its session and number, and the next one waits for its answer', async () => {
    const page = new Page();
    await Promise.all([page.call('a'), page.call('b')]);
    await page.answer(failure('unknown'), failure('none'), { value: 1 }, { value: 2 });
    expect(page.sent).toEqual(['a s1 1', 'a s1 1', 'a s1 1', 'b s1 2']);
    expect(page.outcomes).toEqual({ a: 1, b: 2 });
  });

  it('moves to a new session only if no attempt may have run', async () => {
    const page = new Page();
    await Promise.all([page.call('a'), page.call('b'), page.call('c')]);
    await page.answer(failure('none'), sessionLost, { value: 1 }, failure('unknown'), sessionLost, {
      value: 3,
    });
    expect(page.sent).toEqual(['a s1 1', 'a s1 1', 'a s2 1', 'b s2 2', 'b s2 2', 'c s3 3']);
    expect(page.outcomes).toMatchObject({ a: 1, b: { code: 'SESSION_LOST', effect: 'unknown' }, c: 3 });
  });

  it.each([
    ['none', 'none', true],
    ['unknown', 'none', false],
    ['none', 'unknown', false],
  ] as const)('with attempts of the effects %s and %s is refused: %s', async (first, last, isRefused) => {
    const page = new Page();
    await page.call('a');
    await page.answer(failure(first), failure(last, false));
    expect(page.outcomes.a).toMatchObject({ code: 'FAULT', effect: isRefused ? 'none' : 'unknown' });
    expect(page.outcomes.a instanceof CallRefusedError).toBe(isRefused);
  });

  it("has no effect if the machine says so, whatever the earlier attempts' effects", async () => {
    const page = new Page();
    await Promise.all([page.call('a'), page.call('b')]);
    await page.answer(failure('unknown'), {
      refusal: { code: 'PAUSED', message: 'paused', retryable: true },
    });
    await page.answer(failure('unknown'), { failure: { code: 'COMMAND_FAILED', effect: 'none' } });
    expect(page.outcomes).toMatchObject({
      a: { code: 'PAUSED', effect: 'none', retryable: true },
      b: { code: 'COMMAND_FAILED', effect: 'none' },
    });
    expect(page.sent).toHaveLength(4);
  });
});

describe('the end of a call', () => {
  it('comes after a minute, which includes its wait for earlier calls', async () => {
    const page = new Page();
    await Promise.all([page.call('a', { timeoutMs: 100_000 }), page.call('b')]);
    await page.pass(59_999);
    expect(page.outcomes).toEqual({});
    await page.pass(1);
    expect(page.outcomes).toMatchObject({ b: { code: 'TIMED_OUT', effect: 'none', retryable: true } });
    await page.pass(40_000);
    expect(page.outcomes.a).toMatchObject({ code: 'TIMED_OUT', effect: 'unknown', retryable: false });
  });

  it('names the reason why the client is not connected', async () => {
    const page = new Page();
    page.state.outage = 'the origin is not allowed';
    await page.call('a');
    await page.pass(60_000);
    expect(String(page.outcomes.a)).toContain('the origin is not allowed');
  });

  it('comes without an attempt if the device has slept beyond its time', async () => {
    const page = new Page();
    page.state.outage = 'offline';
    await page.call('a');
    page.sleptMs = 3_600_000;
    page.state.up('ada');
    await page.pass(0);
    expect([page.outcomes.a, page.sent]).toMatchObject([{ code: 'TIMED_OUT', effect: 'none' }, []]);
  });

  it('by its signal does not wait for a stuck call, and does not let the next one overtake that', async () => {
    const page = new Page();
    const controller = new AbortController();
    await Promise.all([page.call('a'), page.call('b', { signal: controller.signal }), page.call('c')]);
    controller.abort('a reason');
    await page.call('d', { signal: controller.signal });
    const aborted = { code: 'ABORTED', effect: 'none', cause: 'a reason' };
    expect([page.outcomes, page.sent]).toMatchObject([{ b: aborted, d: aborted }, ['a s1 1']]);
    await page.answer({ value: 1 });
    expect(page.sent).toEqual(['a s1 1', 'c s1 3']);
  });

  it('comes when the client reconnects as another user, and for good', async () => {
    const page = new Page();
    await Promise.all([page.call('a'), page.call('b')]);
    page.state.outage = 'offline';
    await page.answer(failure('unknown'));
    page.state.up('bob');
    page.state.up('ada');
    await page.call('c');
    expect(page.sent).toEqual(['a s1 1']);
    expect(page.outcomes).toMatchObject({
      a: { code: 'USER_CHANGED', effect: 'unknown' },
      b: { code: 'USER_CHANGED', effect: 'none' },
      c: { code: 'USER_CHANGED', effect: 'none' },
    });
  });

  it('is awaited by close, which refuses later calls', async () => {
    const page = new Page();
    await Promise.all([page.call('a'), page.call('b')]);
    const closed = page.queue.close().then(() => ({ ...page.outcomes }));
    await page.call('c');
    await page.answer({ value: 1 }, failure('unknown'), { value: 2 });
    expect(await closed).toMatchObject({ a: 1, b: 2, c: { code: 'CLOSED', effect: 'none' } });
  });
});

it.each([{ key: 'order-17' }, { timeoutMs: 0 }, { signal: 1 }])(
  'the options %j are refused',
  async (options) => {
    const page = new Page();
    await page.call('a', options as never);
    expect([page.outcomes.a, page.sent]).toMatchObject([{ code: 'INVALID_ARGUMENT' }, []]);
  },
);
