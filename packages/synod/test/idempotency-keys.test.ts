/** How long idempotency keys last, how much memory they take, and which inputs they accept. */
import { describe, expect, it, vi } from 'vitest';
import { machine } from '../src/index.js';
import { IdempotencyKeys } from '../src/machine/idempotency-keys.js';
import { ReplicatedMachine, type Root } from '../src/machine/replicated-machine.js';
import { manualCluster } from './support/manual-cluster.js';

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;
const done = { result: 'done' };
/** Four of these fill the memory of a `Leader`. */
const large = 'x'.repeat(2 ** 19);

class Leader {
  readonly root: Root;
  readonly keys: IdempotencyKeys;

  /** @param previous - The leader whose replicated data this one takes over. */
  constructor(retentionMs = 10 * minuteMs, previous?: Leader, memoryBytesMax = 4 * 2 ** 20) {
    this.root = previous?.root ?? new ReplicatedMachine().root;
    this.keys = new IdempotencyKeys(this.root, retentionMs, memoryBytesMax);
  }

  /** Makes a call at an uptime, and returns what became of it. */
  call(atMs: number, key: string, result: unknown = large, keptMs?: number): string {
    this.root.uptimeMs = atMs;
    while (!this.keys.expire(this.root, atMs));
    const execute = vi.fn(() => ({ result }));
    const answer = this.keys.executeOnce(this.root, { name: 'pay', input: 0, key, keptMs }, execute);
    return 'code' in answer ? answer.code : execute.mock.calls.length > 0 ? 'executed' : 'repeated';
  }

  /** Makes calls with new keys until one is refused, and returns how many were executed. */
  fill(atMs: number, result: unknown = large, keptMs?: number): number {
    let count = 0;
    while (this.call(atMs, `${atMs}-${count}`, result, keptMs) === 'executed') count++;
    return count;
  }
}

describe('an idempotency key', () => {
  it.each([1000, 10 * minuteMs, 30 * dayMs])(
    'is kept for a retention of %i ms, although new keys are refused',
    (ms) => {
      const first = new Leader(ms);
      expect(first.fill(dayMs)).toBe(4);
      const next = new Leader(ms, first);
      expect([next.call(dayMs + ms - 1, 'new'), next.call(dayMs + ms - 1, `${dayMs}-0`)]).toEqual([
        'OVERLOADED',
        'repeated',
      ]);
      expect(next.call(dayMs + ms, 'new')).toBe('executed');
    },
  );

  it('stays for a day from its call while there is room', () => {
    const leader = new Leader();
    const calls = [dayMs, 2 * dayMs - 1, 2 * dayMs].map((atMs) => leader.call(atMs, 'k'));
    expect(calls).toEqual(['executed', 'repeated', 'executed']);
  });

  it('stays beyond its retention only within 128 MiB, even on a large heap', () => {
    const leader = new Leader(minuteMs, undefined, Number.POSITIVE_INFINITY);
    for (let key = 0; key < 300; key++) leader.call(0, `${key}`);
    expect([leader.call(minuteMs - 1, '0'), leader.call(minuteMs, '299')]).toEqual(['repeated', 'repeated']);
    expect(leader.root.keys.size).toBe(255);
  });

  it('keeps its retention under a leader with a lower one and a smaller heap', () => {
    const first = new Leader(2 * dayMs);
    first.fill(0);
    const next = new Leader(minuteMs, first, 2 ** 20);
    expect([next.call(2 * dayMs - 1, '0-0'), next.call(2 * dayMs - 1, 'new')]).toEqual([
      'repeated',
      'OVERLOADED',
    ]);
  });

  it('with a long retention does not keep later ones from making room', () => {
    const leader = new Leader(minuteMs);
    leader.call(0, 'long', large, 30 * dayMs);
    expect([1, 2, 3].map((minutes) => leader.fill(minutes * minuteMs))).toEqual([3, 3, 3]);
    expect(leader.call(3 * minuteMs, 'long')).toBe('repeated');
  });

  it('that an earlier build has stored gets ten minutes, or the longer retention of the leader', () => {
    for (const [retentionMs, keptMs] of [
      [1000, 10 * minuteMs],
      [2 * dayMs, 2 * dayMs],
    ] as const) {
      const first = new Leader();
      const outcome = { result: Array.from({ length: 100_000 }, () => ({})) };
      first.root.keys.set('old', { command: 'pay', outcome, bytes: 100, atMs: 0 });
      const next = new Leader(retentionMs, first);
      const calls = [next.call(keptMs - 1, 'old'), next.call(keptMs - 1, 'new'), next.call(keptMs, 'new')];
      expect(calls).toEqual(['repeated', 'OVERLOADED', 'executed']);
    }
  });

  it('counts with its own size, and with the memory of the objects in its result', () => {
    const leader = new Leader();
    expect([leader.call(0, large.repeat(4), 0), leader.call(0, 'new', 0)]).toEqual([
      'executed',
      'OVERLOADED',
    ]);
    // Each of these takes about 2 MB of memory, and 10 kB when encoded.
    expect(
      new Leader().fill(
        0,
        Array.from({ length: 10_000 }, () => new Map()),
      ),
    ).toBe(2);
  });

  it('tells inputs apart by their content, and not by the order of their keys', () => {
    const { root, keys } = new Leader();
    const call = (key: string, input: unknown) =>
      keys.executeOnce(root, { name: 'pay', input, key }, () => done);
    const scalars = [1, '1', 1n, null, undefined, 'null', new Date(1), new Date(2), Uint8Array.of(1)];
    const inputs = [...scalars, [1, 2], [2, 1], ['1,2'], new Set([1, 2]), { a: 1 }, new Map([['a', 1]])];
    for (const [key, first] of inputs.entries()) {
      call(`${key}`, first);
      expect(inputs.filter((input) => 'key' in call(`${key}`, input))).toEqual([first]);
    }
    call('k', { a: 1, b: new Set([1, 2]) });
    expect(call('k', { b: new Set([2, 1]), a: 1 })).toEqual({ key: 'k' });
    // Directories hold such hashes, so they must never change.
    expect(root.keys.get('k')?.inputHash).toMatchInlineSnapshot(`"sjAcbnq2bHQTHnu2PII_7Q"`);
  });
});

it('a key has the retention of the node that made the call, through a deploy of the leader', async () => {
  const release = (keyRetentionMs?: number) =>
    machine({ initial: { count: 0 }, commands: { pay: (state) => ++state.count }, keyRetentionMs });
  const { start, pass, clock } = manualCluster('raft', ['n1', 'n2']);
  const [n1, n2] = await Promise.all([start('n1', release()), start('n2', release(3 * dayMs))]);
  await Promise.all([n1.transferLeadership('n1'), pass(4000)]);
  const payBoth = async (short: typeof n1, long: typeof n1) => {
    const results = Promise.all([
      long.commands
        .pay(undefined, { key: 'long' })
        .then(async (result) => [result, await short.commands.pay(undefined, { key: 'short' })]),
      pass(1000),
    ]);
    return (await results)[0];
  };
  expect(await payBoth(n1, n2)).toEqual([1, 2]);
  await Promise.all([n1.stop(), n2.stop()]);
  const [lowered] = await Promise.all([start('n1', release()), start('n2', release())]);
  await pass(5000);
  const now = clock.now.bind(clock);
  vi.spyOn(clock, 'now').mockImplementation(() => now() + 2 * dayMs);
  await pass(5000);
  expect(await payBoth(lowered, lowered)).toEqual([1, 3]);
});

it.each([0, 600, 1.5, Number.POSITIVE_INFINITY, '1h'])('keyRetentionMs cannot be %s', (value) => {
  expect(() => machine({ initial: {}, commands: {}, keyRetentionMs: value as number })).toThrow(
    /keyRetentionMs is .* from 1000/,
  );
});
