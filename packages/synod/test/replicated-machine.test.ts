/** Entries of the log on several replicas: repeated calls, sessions, snapshots and digests. */
import { describe, expect, it } from 'vitest';
import { machine } from '../src/index.js';
import { encodeRequest, type LogRequest, stampRequest } from '../src/machine/log-format.js';
import type { Outcome } from '../src/machine/machine-state.js';
import { ReplicatedMachine } from '../src/machine/replicated-machine.js';
import type { Skipped } from '../src/machine/sessions.js';

const adding = (factor: number) =>
  machine({
    initial: { total: 0, last: '' },
    commands: {
      add(state, amount: number) {
        state.total += factor * amount;
        return state.total;
      },
    },
  });

function replica(factor = 1) {
  const outcomes: [session: number, call: number, outcome: Outcome | Skipped][] = [];
  const replicated = new ReplicatedMachine(adding(factor), {
    opened: () => undefined,
    answered: (...answer) => outcomes.push(answer),
    restored: () => undefined,
    timerFailed: () => undefined,
    changed: () => undefined,
  });
  let index = 0;
  const apply = (request: LogRequest) => {
    const stamp = { nowMs: 1000, uptimeMs: 1000, version: 1 };
    replicated.apply(++index, stampRequest(stamp, encodeRequest(request)).slice());
  };
  const add = (session: number, number: number, lowest: number, after = 0) =>
    apply({
      type: 'calls',
      session,
      lowest,
      after,
      calls: [{ number, name: 'add', input: 5, key: undefined }],
    });
  return { replicated, outcomes, apply, add };
}

const open = { type: 'open', node: 'n1', token: 'first', version: 1 } as const;

describe('a session', () => {
  it('executes each call once, and never before an earlier open call or after a later one', () => {
    const { replicated, outcomes, apply, add } = replica();
    apply(open);
    add(1, 2, 1, 1);
    add(1, 1, 1);
    add(1, 2, 1, 1);
    add(1, 2, 1, 1);
    // The node has given up call 3, and a late copy of it arrives.
    add(1, 4, 1, 2);
    add(1, 3, 1, 2);
    // A late copy of a call whose answer was received, and is not kept any more.
    add(1, 4, 4);
    add(1, 1, 1);
    expect(outcomes.map(([, call, outcome]) => [call, outcome])).toEqual([
      [1, { type: 'early' }],
      [1, { type: 'done', result: 5 }],
      [2, { type: 'done', result: 10 }],
      [4, { type: 'done', result: 15 }],
    ]);
    expect([...(replicated.sessions.answersOf(1)?.keys() ?? [])]).toEqual([4]);
  });

  it('ends when another process of the node opens one', () => {
    const { outcomes, apply, add } = replica();
    apply(open);
    apply(open);
    add(1, 1, 1);
    apply({ ...open, token: 'second' });
    add(1, 2, 1);
    add(4, 1, 1);
    expect(outcomes.map(([session, , outcome]) => [session, outcome.type])).toEqual([
      [1, 'done'],
      [1, 'replaced'],
      [4, 'done'],
    ]);
  });
});

describe('the digest', () => {
  const run = (factor: number) => {
    const made = replica(factor);
    made.apply(open);
    for (let call = 1; call <= 3; call++) made.add(1, call, call);
    return made;
  };

  it('is equal for equal handlers, also after a snapshot', () => {
    const [left, right] = [run(1), run(1)];
    expect(left.replicated.digest()).toBe(right.replicated.digest());
    const restored = replica();
    const restore = restored.replicated.restore();
    for (const piece of left.replicated.snapshot()) restore.write(piece);
    restore.finish();
    expect(restored.replicated.digest()).toBe(right.replicated.digest());
    for (const { add } of [restored, right]) add(1, 4, 4);
    expect(restored.replicated.digest()).toBe(right.replicated.digest());
  });

  it('differs when a node runs other handlers', () => {
    expect(run(1).replicated.digest()).not.toBe(run(2).replicated.digest());
  });
});
