/** Both engines as a first-time user drives them: without a runtime, and perhaps without TypeScript. */
import { type ConsensusEngine, DurableState, type EngineMessage } from '@synod/core';
import { createMultiPaxosEngine, SingleDecreePaxos } from '@synod/paxos';
import { createRaftEngine } from '@synod/raft';
import { describe, expect, it } from 'vitest';

type Engine = ConsensusEngine<EngineMessage>;

const members = ['a', 'b', 'c'];
const throughJson = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value));

/** Runs the engines for three election timeouts. Returns the commands that they committed. */
function run(engines: readonly Engine[], carry = (message: EngineMessage) => message): Uint8Array[] {
  const commands: Uint8Array[] = [];
  for (let tick = 0; tick < 60; tick++) {
    for (const engine of engines) {
      engine.step({ type: 'tick' });
      for (let effects = engine.takeEffects(); effects !== undefined; effects = engine.takeEffects()) {
        if (effects.save !== undefined) engine.step({ type: 'saved', receipt: effects.save.receipt });
        for (const message of effects.send)
          engines.find(({ id }) => id === message.to)?.step({ type: 'receive', message: carry(message) });
        for (const { kind, data, index } of effects.committed) {
          if (kind === 'command') commands.push(data);
          engine.step({ type: 'applied', through: index });
        }
      }
    }
  }
  return commands;
}

function leaderOf(engines: readonly Engine[]): Engine {
  run(engines);
  const leader = engines.find((engine) => engine.status().role === 'leader');
  if (leader === undefined) throw new Error('no leader was elected');
  return leader;
}

describe.each([
  ['raftMessageCodec', createRaftEngine],
  ['multiPaxosMessageCodec', createMultiPaxosEngine],
])('the engine of %s', (codec, create) => {
  const group = (): Engine[] => members.map((id) => create({ id, members }));
  const data = Uint8Array.of(1, 2, 3);

  it('names the other engine if it is restarted from the state of that one', () => {
    const isRaft = create === createRaftEngine;
    const other = (isRaft ? createMultiPaxosEngine : createRaftEngine)({ id: 'a', members });
    const state = new DurableState();
    state.apply(other.takeEffects()?.save ?? expect.unreachable());
    expect(() => create({ id: 'a', members, recovered: state.recover() })).toThrow(
      `saved by ${isRaft ? 'Multi-Paxos' : 'Raft'}`,
    );
  });

  it('asks for the snapshot if it is restarted from a compacted log without it', () => {
    const recovered = { discarded: { index: 10, term: 1 }, entries: [] };
    expect(() => create({ id: 'a', members, recovered })).toThrow('set recovered.snapshot');
  });

  it('needs only an id and the members, in any order', () => {
    const engines: Engine[] = members.map((id) => create({ id, members: [...new Set([id, ...members])] }));
    leaderOf(engines).step({ type: 'propose', commands: [{ proposal: 1, data }] });
    expect(run(engines)).toEqual([data, data, data]);
    expect(new Set(engines.map((engine) => JSON.stringify(engine.status().membership))).size).toBe(1);
  });

  it('refuses a message that went through JSON, and names the codec', () => {
    const engines = group();
    leaderOf(engines).step({ type: 'propose', commands: [{ proposal: 1, data }] });
    expect(() => run(engines, throughJson)).toThrow(codec);
    expect(run(engines)).toEqual([data, data, data]);
  });

  it('refuses every message of a run in which any field is text, and stays unchanged', () => {
    const engines = group();
    run(engines, (message) => {
      const receiver = engines.find(({ id }) => id === message.to);
      const before = receiver?.fingerprint();
      for (const name of Object.keys(message).filter((name) => name !== 'from' && name !== 'to'))
        expect(() => receiver?.step({ type: 'receive', message: { ...message, [name]: '1' } })).toThrow(
          codec,
        );
      expect(receiver?.fingerprint()).toEqual(before);
      return message;
    });
  });

  it.each([{ discarded: {} }, { snapshot: {} }, { entries: [{ data }] }])(
    'refuses the stored state %j',
    (part) => {
      const recovered = { discarded: { index: 0, term: 0 }, entries: [], ...part } as never;
      expect(() => create({ id: 'a', members, recovered })).toThrow('it must be an integer');
    },
  );

  it('refuses a stored log that went through JSON', () => {
    const entries = [{ index: 1, term: 1, kind: 'command', data }] as const;
    const recovered = throughJson({ discarded: { index: 0, term: 0 }, entries });
    expect(() => create({ id: 'a', members, recovered })).toThrow('JSON does not preserve bytes');
  });

  it('refuses a stored state with a misspelled field, which would lose the votes', () => {
    const recovered = { discarded: { index: 0, term: 0 }, entries: [], hardstate: data };
    expect(() => create({ id: 'a', members, recovered })).toThrow('did you mean hardState');
  });

  it.each([
    [undefined],
    [{ type: 'propse', commands: [] }],
    [{ type: 'transferLeadership', target: 'c' }],
    [{ type: 'read', context: 1, mode: 'indx' }],
    [{ type: 'retime', timing: { electionTick: 20 } }],
    [{ type: 'changeMembership', proposal: 1, change: { ifMembershipIdx: 1 } }],
    [{ type: 'receive', message: '{}' }],
    [{ type: 'propose' }],
    [
      {
        type: 'propose',
        commands: [
          { proposal: 1, data },
          { proposal: 2, data: 'text' },
        ],
      },
    ],
    [{ type: 'propose', commands: [{ data }] }],
    [{ type: 'read', mode: 'index' }],
    [{ type: 'changeMembership', proposal: 1, change: { target: ['a', 'b'] } }],
    [{ type: 'snapshotSaved', meta: { index: 1, term: 1 } }],
    [{ type: 'snapshotSent', peer: 'b' }],
    [{ type: 'peerUnreachable' }],
    [{ type: 'receive', message: { from: 'b', to: 'a', type: 'append', term: 9 } }],
    [{ type: 'receive', message: { from: 'b', to: 'a', type: 'toString' } }],
    [{ type: 'saved' }],
    [{ type: 'saved', receipt: {} }],
    [{ type: 'tick', mised: 1 }],
    [{ type: 'tick', missed: '1' }],
  ])('refuses the input %j and stays unchanged', (input) => {
    const leader = leaderOf(group());
    const before = leader.fingerprint();
    expect(() => leader.step(input as never)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
    expect(leader.fingerprint()).toEqual(before);
  });

  it.each(['leader', 'follower'])('says so when it was removed as a %s', (role) => {
    const engines = group();
    const leader = leaderOf(engines);
    const removed = engines.find((engine) => engine.status().role === role) ?? leader;
    const staying = leader.status().membership.members.filter(({ id }) => id !== removed.id);
    const target = { members: staying, outgoingVoters: [], ordinalMax: 3 };
    leader.step({ type: 'changeMembership', change: { target }, proposal: 1 });
    run(engines);
    expect(removed.status().explanation).toContain('was removed');
    removed.step({ type: 'propose', commands: [{ proposal: 2, data }] });
    expect(removed.takeEffects()?.refused[0]?.reason).toContain('was removed');
  });
});

describe('a single-decree Paxos node', () => {
  it('refuses values that are not bytes', () => {
    const member = new SingleDecreePaxos({ id: 'a', members });
    const message = throughJson({ from: 'b', to: 'a', type: 'decided', value: Uint8Array.of(1) } as const);
    expect(() => member.step({ type: 'receive', message })).toThrow('singleDecreeMessageCodec');
    for (const input of [{ type: 'lern' }, { type: 'saved' }])
      expect(() => member.step(input as never)).toThrow(
        expect.objectContaining({ code: 'INVALID_ARGUMENT' }),
      );
    expect(() => member.step({ type: 'propose', value: 'red' as never })).toThrow('must be a Uint8Array');
  });
});
