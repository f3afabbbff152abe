import { createMembership, encodeUtf8, type Refusal, type RefusalCode } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { add, Counter } from './counter.js';
import { settled } from './scripted-engine.js';
import { openSolo, stateOf } from './single-node.js';

/** Opens a replica whose engine accepts proposals and reads but does not answer them. */
const openSilent = (limits = {}) => openSolo({ actsAlone: false, limits });

describe('propose', () => {
  it('resolves with index, term and the result of the state machine', async () => {
    const { node } = await openSolo();
    expect(await node.propose(add(4))).toEqual({ index: 1, term: 1, result: { total: 4, commands: 1 } });
    expect(await node.propose(add(5))).toEqual({ index: 2, term: 1, result: { total: 9, commands: 2 } });
  });

  it('passes all proposals of one turn to the engine in one input, for one save', async () => {
    const { node, engine, storage } = await openSolo();
    const results = await Promise.all(Array.from({ length: 1000 }, () => node.propose(add(1))));
    expect(results.map(({ result }) => result.total)).toEqual(
      Array.from({ length: 1000 }, (_, at) => at + 1),
    );
    expect(engine.inputsOf('propose').length).toBe(1);
    expect(storage.stats()).toMatchObject({ saves: 1, entries: 1000 });
    expect(node.metrics()).toMatchObject({ proposals: 1000, proposalBatches: 1 });
    expect(node.status().pendingProposals).toBe(0);
  });

  it('returns its own result to each of several concurrent callers', async () => {
    const { node, counter } = await openSolo();
    let sum = 0;
    const rounds = Array.from({ length: 200 }, async (_, round) => {
      await settled(round % 5);
      const { result } = await node.propose(add(round % 7));
      sum += round % 7;
      return result.commands;
    });
    const places = await Promise.all(rounds);
    expect(new Set(places).size).toBe(200);
    expect(counter.total).toBe(sum);
  });

  const refusals: readonly [RefusalCode, Partial<Refusal>, object][] = [
    ['NOT_LEADER', { leader: 'n2' }, { code: 'NOT_LEADER', effect: 'none', retryable: true, leader: 'n2' }],
    ['NO_LEADER', {}, { code: 'NO_LEADER', effect: 'none', retryable: true, leader: undefined }],
    ['OVERLOADED', {}, { code: 'OVERLOADED', effect: 'none', retryable: true }],
    ['TOO_LARGE', {}, { code: 'TOO_LARGE', effect: 'none', retryable: false }],
    ['SUPERSEDED', {}, { code: 'SUPERSEDED', effect: 'none', retryable: true }],
    ['UNSUPPORTED', {}, { code: 'UNSUPPORTED', effect: 'none', retryable: false }],
    ['NOT_READY', {}, { code: 'NOT_READY', effect: 'none', retryable: true }],
    ['CONFLICT', {}, { code: 'CONFLICT', effect: 'none', retryable: false }],
    ['INVALID', {}, { code: 'INVALID_ARGUMENT', effect: 'none', retryable: false }],
    ['ABORTED', {}, { code: 'TIMED_OUT', effect: 'none', retryable: true }],
    ['OUTCOME_UNKNOWN', {}, { code: 'OUTCOME_UNKNOWN', effect: 'unknown', retryable: false }],
    ['NOT_LEADER', { effect: 'unknown' }, { code: 'OUTCOME_UNKNOWN', effect: 'unknown' }],
  ];
  it.each(refusals)('is refused with %s %o as %o', async (code, more, expected) => {
    const { node, engine } = await openSilent();
    engine.onStep = (input) => {
      if (input.type !== 'propose') return;
      const subject = { type: 'proposal' as const, proposal: input.commands[0]?.proposal ?? 0 };
      engine.emit({ refused: [{ subject, code, effect: 'none', reason: 'refused by the test', ...more }] });
    };
    await expect(node.propose(add(1))).rejects.toMatchObject(expected);
    await expect(node.propose(add(1))).rejects.toThrow(/refused by the test/);
  });

  it('is refused if the command is too large or too many proposals are pending', async () => {
    const { node } = await openSilent({
      commandBytesMax: 10,
      pendingProposalsMax: 2,
      // Each command counts 32 bytes more than its length.
      pendingBytesMax: 15 + 2 * 32,
    });
    const tooLarge = { code: 'TOO_LARGE', effect: 'none' };
    await expect(node.propose(new Uint8Array(11))).rejects.toMatchObject(tooLarge);
    const first = node.propose(new Uint8Array(10));
    await expect(node.propose(new Uint8Array(6))).rejects.toMatchObject({
      code: 'OVERLOADED',
      effect: 'none',
    });
    const second = node.propose(new Uint8Array(5));
    await expect(node.propose(new Uint8Array(0))).rejects.toMatchObject({ code: 'OVERLOADED' });
    expect(await stateOf(Promise.race([first, second]))).toBe('pending');
  });

  it('releases the bytes of a proposal that has ended, in any way', async () => {
    const { node, tick } = await openSilent({ pendingBytesMax: 10 + 32 });
    const controller = new AbortController();
    const aborted = node.propose(new Uint8Array(10), { signal: controller.signal });
    controller.abort();
    await expect(aborted).rejects.toMatchObject({ code: 'ABORTED' });
    await expect(node.propose(new Uint8Array(10), { signal: controller.signal })).rejects.toMatchObject({
      code: 'ABORTED',
    });
    await expect(node.propose(new Uint8Array(10), { timeoutMs: 0 })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    const late = node.propose(new Uint8Array(10), { timeoutMs: 15 });
    await Promise.all([
      expect(late).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' }),
      settled().then(() => tick(4)),
    ]);
    expect(await stateOf(node.propose(new Uint8Array(10)))).toBe('pending');
    await expect(node.propose(new Uint8Array(1))).rejects.toMatchObject({ code: 'OVERLOADED' });
  });

  it('has an unknown outcome if it times out after it was passed to the engine', async () => {
    const { node, tick } = await openSilent();
    const outcome = node.propose(add(1), { timeoutMs: 30 });
    await settled();
    await tick(3);
    expect(await stateOf(outcome)).toBe('pending');
    await tick(1);
    await expect(outcome).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', effect: 'unknown' });
  });

  it('fails definitely if it times out or is aborted while it waits for the disk', async () => {
    const solo = await openSolo({
      actsAlone: false,
      holdsSaves: true,
      limits: { savesInFlightMax: 1 },
    });
    const { node, engine, saves, clock } = solo;
    engine.emit({ save: engine.write() });
    node.campaign();
    await settled();
    const controller = new AbortController();
    const aborted = node.propose(add(1), { signal: controller.signal });
    const late = node.propose(add(1), { timeoutMs: 10 });
    await settled();
    controller.abort(new Error('cancelled by the test'));
    await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', effect: 'none' });
    clock.advance(20);
    clock.advance(20);
    await expect(late).rejects.toMatchObject({ code: 'TIMED_OUT', effect: 'none' });
    await saves.release();
    expect(engine.inputsOf('propose')).toEqual([]);
  });

  it('has an unknown outcome if it is aborted after it was passed to the engine, with the reason of the signal', async () => {
    const { node } = await openSilent();
    const controller = new AbortController();
    const outcome = node.propose(add(1), { signal: controller.signal });
    await settled();
    const reason = new Error('cancelled by the test');
    controller.abort(reason);
    await expect(outcome).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      effect: 'unknown',
      cause: reason,
    });
  });

  it('throws for a command that is not bytes, before it reaches the engine', async () => {
    const { node } = await openSilent();
    const text: unknown = 'add 1';
    // @ts-expect-error possible for callers in JavaScript
    await expect(node.propose(text)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', effect: 'none' });
  });

  it.each([
    ['a string as timeout', { timeoutMs: '5' }, /timeoutMs is "5": it must be a number above 0/],
    ['an invalid signal', { signal: {} }, /signal is an object: it must be an AbortSignal/],
  ])('is rejected with %s in the options, and leaves nothing pending', async (_, options, message) => {
    const { node } = await openSilent({ commandBytesMax: 100, pendingBytesMax: 132 });
    for (let times = 0; times < 3; times++) {
      const proposal: unknown = Reflect.apply(node.propose, node, [new Uint8Array(100), options]);
      await expect(proposal).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: expect.stringMatching(message),
      });
    }
    expect(node.status().pendingProposals).toBe(0);
  });

  it('times out correctly also after long times', async () => {
    const { node, tick } = await openSilent();
    const proposal = node.propose(add(1), { timeoutMs: 25_000 });
    let isPending = true;
    const ended = proposal.catch(() => {
      isPending = false;
    });
    await tick(2490);
    expect(isPending).toBe(true);
    await tick(20);
    await ended;
    expect(isPending).toBe(false);
  });

  it('shares one listener among all calls with the same signal, and removes it afterwards', async () => {
    const { node } = await openSolo();
    const { signal } = new AbortController();
    let listeners = 0;
    const listen = signal.addEventListener.bind(signal);
    const remove = signal.removeEventListener.bind(signal);
    signal.addEventListener = (...args: Parameters<typeof listen>) => {
      listeners++;
      listen(...args);
    };
    signal.removeEventListener = (...args: Parameters<typeof remove>) => {
      listeners--;
      remove(...args);
    };
    const proposals = Array.from({ length: 100 }, () => node.propose(add(1), { signal }));
    expect(listeners).toBe(1);
    await Promise.all(proposals);
    expect(listeners).toBe(0);
  });

  it('that timed out is still applied, without side effects', async () => {
    const { node, counter, saves, clock } = await openSolo({ holdsSaves: true });
    const outcome = node.propose(add(3), { timeoutMs: 5 });
    await settled();
    clock.advance(10);
    clock.advance(10);
    await expect(outcome).rejects.toMatchObject({ effect: 'unknown' });
    await saves.release();
    expect(counter.total).toBe(3);
  });
});

describe('changeMembership', () => {
  it('rejects an invalid target', async () => {
    const { node } = await openSilent();
    await expect(node.changeMembership({ members: [], outgoingVoters: [] })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
  });

  it('resolves when the change is applied here', async () => {
    const { node, engine } = await openSilent();
    const target = createMembership(['n1', 'n2']);
    let committed = 0;
    engine.onStep = (input) => {
      if (input.type !== 'changeMembership') return;
      const data = new Uint8Array([2, 2, ...encodeUtf8('n1'), 1, 1, 2, ...encodeUtf8('n2'), 2, 1, 0]);
      const index = ++committed;
      engine.emit({ committed: [{ index, term: 3, kind: 'membership', data, proposal: input.proposal }] });
    };
    expect(await node.changeMembership(target)).toEqual({ index: 1, term: 3, result: undefined });
    expect(engine.inputsOf('changeMembership')[0]?.change).toEqual({ target });
    await node.changeMembership(target, { ifMembershipIndex: 1 });
    expect(engine.inputsOf('changeMembership')[1]?.change).toMatchObject({ ifMembershipIndex: 1 });
    await expect(node.changeMembership(target, { ifMembershipIndex: -1 })).rejects.toThrow(
      /ifMembershipIndex is -1/,
    );
  });

  it('reports what to wait for if the change is too early', async () => {
    const { node, engine } = await openSilent();
    engine.onStep = (input) => {
      if (input.type !== 'changeMembership') return;
      const subject = { type: 'proposal' as const, proposal: input.proposal };
      engine.emit({ refused: [{ subject, code: 'NOT_READY', effect: 'none', reason: 'n4 is behind' }] });
    };
    await expect(node.changeMembership(createMembership(['n1', 'n2']))).rejects.toMatchObject({
      code: 'NOT_READY',
      retryable: true,
      message: 'n4 is behind',
    });
  });
});

describe('read', () => {
  it('shares one barrier between all reads of a turn', async () => {
    const { node, engine, counter } = await openSolo();
    await node.propose(add(2));
    const values = await Promise.all(Array.from({ length: 100 }, () => node.read(() => counter.total)));
    expect(new Set(values)).toEqual(new Set([2]));
    expect(engine.inputsOf('read').length).toBe(1);
    expect(node.metrics()).toMatchObject({ reads: 100, readBarriers: 1 });
    expect(node.status().pendingReads).toBe(0);
  });

  it('requests a new barrier if one was already requested', async () => {
    const { node, engine } = await openSilent();
    const reads = [node.read(() => 1)];
    await settled();
    reads.push(node.read(() => 2));
    await settled();
    expect(engine.inputsOf('read').map(({ context }) => context)).toEqual([1, 2]);
    engine.emit({ reads: [{ context: 1, index: 0 }] });
    node.campaign();
    expect(await reads[0]).toBe(1);
    expect(await stateOf(reads[1] ?? Promise.resolve())).toBe('pending');
  });

  it('passes mode lease to the engine', async () => {
    const { node, engine } = await openSolo();
    await Promise.all([node.read(() => 1, { mode: 'lease' }), node.read(() => 1)]);
    expect(engine.inputsOf('read').map(({ mode }) => mode)).toEqual(['index', 'lease']);
  });

  it('with an invalid mode is rejected', async () => {
    const { node } = await openSilent();
    const mode: unknown = 'stale';
    // @ts-expect-error possible for callers in JavaScript
    await expect(node.read(() => 1, { mode })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(node.status().pendingReads).toBe(0);
  });

  it('rejects with the error of its query, and the replica continues', async () => {
    const { node } = await openSolo();
    await expect(node.read(() => BigInt(0.5))).rejects.toBeInstanceOf(RangeError);
    expect(await node.read(() => 7)).toBe(7);
  });

  it('is refused, times out and is aborted without effect', async () => {
    const { node, engine, tick } = await openSilent({ pendingReadsMax: 2 });
    const controller = new AbortController();
    const late = node.read(() => 1, { timeoutMs: 15 });
    const aborted = node.read(() => 1, { signal: controller.signal });
    await expect(node.read(() => 1)).rejects.toMatchObject({ code: 'OVERLOADED', effect: 'none' });
    await settled();
    controller.abort();
    await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', effect: 'none' });
    await Promise.all([expect(late).rejects.toMatchObject({ code: 'TIMED_OUT', effect: 'none' }), tick(4)]);
    engine.onStep = (input) => {
      if (input.type !== 'read') return;
      const subject = { type: 'read' as const, context: input.context };
      engine.emit({
        refused: [{ subject, code: 'NOT_LEADER', effect: 'none', leader: 'n3', reason: 'it stepped down' }],
      });
    };
    await expect(node.read(() => 1)).rejects.toMatchObject({
      code: 'NOT_LEADER',
      effect: 'none',
      leader: 'n3',
    });
  });
});

describe('the leader', () => {
  it('can be waited for, and is then available immediately', async () => {
    const { node, engine, tick } = await openSilent();
    const waiting = node.waitForLeader();
    const late = node.waitForLeader({ timeoutMs: 5 });
    await Promise.all([expect(late).rejects.toMatchObject({ code: 'TIMED_OUT' }), tick(3)]);
    expect(node.leader).toBeUndefined();
    engine.emit({ events: [{ type: 'leaderChanged', leader: 'n1', term: 2 }] });
    node.campaign();
    expect(await waiting).toBe('n1');
    expect(await node.waitForLeader()).toBe('n1');
    expect(node.isLeader).toBe(true);
  });

  it('transfers its leadership: resolves with the next leader, or rejects with the refusal', async () => {
    const { node, engine } = await openSilent();
    engine.emit({ events: [{ type: 'leaderChanged', leader: 'n1', term: 2 }] });
    const moved = node.transferLeadership('n3');
    await settled();
    expect(engine.inputsOf('transferLeadership')).toEqual([{ type: 'transferLeadership', to: 'n3' }]);
    expect(await stateOf(moved)).toBe('pending');
    engine.emit({ events: [{ type: 'leaderChanged', leader: undefined, term: 3 }] });
    engine.emit({ events: [{ type: 'leaderChanged', leader: 'n3', term: 3 }] });
    node.campaign();
    expect(await moved).toBe('n3');
    engine.onStep = (input) => {
      if (input.type !== 'transferLeadership') return;
      const subject = { type: 'transfer' as const };
      engine.emit({
        refused: [{ subject, code: 'UNSUPPORTED', effect: 'none', reason: 'not supported by this engine' }],
      });
    };
    await expect(node.transferLeadership()).rejects.toMatchObject({ code: 'UNSUPPORTED' });
  });

  it('does not know the effect of a transfer that a stop interrupts', async () => {
    const { node } = await openSilent();
    const outcomes = Promise.allSettled([node.transferLeadership('n3'), node.waitForLeader()]);
    await node.stop();
    expect(await outcomes).toMatchObject([
      { reason: { code: 'CLOSED', effect: 'unknown' } },
      { reason: { code: 'CLOSED', effect: 'none' } },
    ]);
  });
});

describe('requestSnapshot()', () => {
  it('is passed to the engine immediately if the state machine has no digest', async () => {
    const { node, engine, tick } = await openSolo({
      actsAlone: false,
      counter: Object.assign(new Counter(), { digest: undefined }),
    });
    engine.emit({ events: [{ type: 'leaderChanged', term: 2, leader: 'n2' }] });
    await tick();
    await node.requestSnapshot();
    expect(engine.inputsOf('requestSnapshot')).toHaveLength(1);
  });

  it.each([
    ['n1', 'n1 is the leader'],
    [undefined, 'no other node is the leader'],
  ])('is refused if the leader is %s, because the engine would drop it', async (leader, reason) => {
    const counter = Object.assign(new Counter(), { digest: undefined });
    const { node, engine, tick } = await openSolo({ actsAlone: false, counter });
    engine.emit({ events: [{ type: 'leaderChanged', term: 2, leader }] });
    await tick();
    const outcome = node.requestSnapshot().catch((error: unknown) => error);
    await tick(200);
    expect(await outcome).toMatchObject({ code: 'NOT_READY', message: expect.stringContaining(reason) });
    expect(engine.inputsOf('requestSnapshot')).toEqual([]);
  });
});
