/** What the sessions of clients run, store and delete, without a log. */
import { describe, expect, it } from 'vitest';
import { machine } from '../../src/index.js';
import { type ClientData, ClientSessions } from '../../src/machine/client-sessions.js';
import { Evaluator } from '../../src/machine/evaluator.js';
import { MachineState } from '../../src/machine/machine-state.js';
import type { Outcome } from '../../src/machine/outcome.js';
import { decodeRequest, encodeRequest } from '../../src/machine/requests.js';
import { decode } from '../../src/state/codec.js';
import { copyReplica, replicas } from '../support/replicas.js';

const dayMs = 24 * 3_600_000;
const lost = { code: 'SESSION_LOST' };
const limits = { userBytesMax: 10_000, bytesMax: 30_000 };

class Leader {
  readonly data: ClientData & { uptimeMs: number } = { uptimeMs: 0 };
  sessions = new ClientSessions(this.data, limits);
  runs = 0;

  /** The user of a session is the first letter of its id. */
  call(session: string, number: number, outcome?: Outcome, user = session.charAt(0)): Outcome {
    this.data.uptimeMs++;
    return this.sessions.executeOnce(this.data, { user, session, number }, () => {
      this.runs++;
      return outcome ?? { result: this.runs };
    });
  }

  open(...sessions: string[]): this {
    for (const session of sessions) this.call(session, 0);
    return this;
  }

  /** Forgets all but the replicated data, as at a change of leader. */
  replace(newLimits = limits): void {
    this.sessions = new ClientSessions(this.data, newLimits);
  }

  get ids(): string[] {
    return [...(this.data.clients?.keys() ?? [])];
  }
}

/** Returns an outcome whose record takes about this many bytes. */
const sized = (bytes: number) => ({ result: 'x'.repeat(bytes / 2 - 400) });

describe('a command', () => {
  it.each<Outcome>([{ result: [1] }, { code: 'COMMAND_FAILED', message: 'too low' }])(
    'with the outcome %j runs once, and its repetitions get that outcome, also from the next leader',
    (outcome) => {
      const leader = new Leader().open('a1');
      expect([leader.call('a1', 1, outcome), leader.call('a1', 1)]).toEqual([outcome, outcome]);
      leader.replace();
      expect([leader.call('a1', 1), leader.runs]).toEqual([outcome, 1]);
    },
  );

  it('never runs after a later one, even if it has not run before', () => {
    const leader = new Leader().open('a1');
    expect(leader.call('a1', 5)).toEqual({ result: 1 });
    expect(leader.call('a1', 4)).toMatchObject({ code: 'SUPERSEDED', effect: 'unknown' });
    expect([leader.call('a1', 5), leader.runs]).toEqual([{ result: 1 }, 1]);
  });

  it("runs nothing and reveals nothing in an unknown session, or in another user's", () => {
    const leader = new Leader().open('a1');
    leader.call('a1', 1);
    expect(leader.call('a2', 1)).toMatchObject(lost);
    for (const number of [0, 1, 2]) expect(leader.call('a1', number, undefined, 'b')).toMatchObject(lost);
    expect([leader.call('a1', 1), leader.runs, leader.ids]).toEqual([{ result: 1 }, 1, ['a1']]);
  });

  it("with an outcome above its user's share is answered once, and evicts nothing", () => {
    const leader = new Leader().open('a1', 'a2');
    expect(leader.call('a2', 1, sized(11_000))).toEqual(sized(11_000));
    expect(leader.call('a2', 1)).toMatchObject({ code: 'RESULT_LOST', effect: 'unknown' });
    expect([leader.runs, leader.ids]).toEqual([1, ['a1', 'a2']]);
  });
});

describe('the memory of sessions', () => {
  it('of one user is taken from the least recently used sessions of that user alone', () => {
    const leader = new Leader().open('b1', 'a1', 'a2', 'a3');
    leader.call('a1', 1, sized(4000));
    leader.replace();
    leader.call('a3', 1, sized(5900));
    expect(leader.ids).toEqual(['b1', 'a1', 'a3']);
    for (let count = 10; count < 1000; count++) leader.open(`a${count}`).call(`a${count}`, 1, sized(6000));
    expect(leader.ids).toEqual(['b1', 'a999']);
    expect(leader.call('a1', 1)).toMatchObject(lost);
  });

  it('of all users refuses nobody when it is full, and is taken from the least recently used', () => {
    const leader = new Leader();
    for (const user of 'abcdefgh') expect(leader.open(user).call(user, 1, sized(9000))).toEqual(sized(9000));
    expect(leader.ids).toEqual(['f', 'g', 'h']);
    leader.call('f', 2, sized(9000));
    leader.replace({ ...limits, bytesMax: 10_000 });
    leader.sessions.expire(leader.data, leader.data.uptimeMs);
    expect(leader.ids).toEqual(['f']);
  });

  it('is freed a day after their last command, in steps of bounded size', () => {
    const leader = new Leader();
    leader.replace({ userBytesMax: 1e9, bytesMax: 1e9 });
    leader.open(...Array.from({ length: 3000 }, (_, at) => `a${at}`));
    leader.data.uptimeMs = dayMs / 2;
    leader.call('a0', 1);
    const leftAt = (uptimeMs: number) => {
      leader.sessions.expire(leader.data, uptimeMs);
      return leader.ids.length;
    };
    expect([dayMs, 1.4 * dayMs, 1.4 * dayMs, 1.6 * dayMs].map(leftAt)).toEqual([3000, 1000, 1, 0]);
  });
});

describe('in the replicated data', () => {
  const counter = machine({
    initial: { total: 0 },
    commands: { add: (state) => ({ total: ++state.total }) },
  });
  const commandOf = (number: number) => ({
    name: 'add',
    input: undefined,
    key: undefined,
    client: { user: 'ada', session: 's', number },
  });

  it('a session is part of a snapshot, and expires without any command', () => {
    const { state, submit } = replicas(counter);
    for (const number of [0, 1]) submit({ type: 'direct', command: commandOf(number) });
    const restored = new MachineState(counter, copyReplica(state.committed));
    const next = new Evaluator({ ...restored, timerFailed: () => undefined }, 1);
    const repeat = (uptimeMs: number) =>
      next.evaluate({ type: 'direct', command: commandOf(1) }, { nowMs: 1000, uptimeMs }).outcome;
    expect(repeat(2000)).toEqual({ result: { total: 1 } });
    submit({ type: 'tick' }, 2 * dayMs);
    expect(state.committed.root.clients?.size).toBe(0);
  });

  it('a request names no command that a leader without sessions would run', () => {
    const request = {
      type: 'calls',
      session: 1,
      lowest: 1,
      after: 0,
      calls: [{ number: 1, ...commandOf(7) }],
    } as const;
    const bytes = encodeRequest(request);
    expect(decodeRequest(bytes)).toEqual(request);
    expect((decode(bytes) as string[][][])[4]?.[0]?.[1]).toBe('~client');
  });
});
