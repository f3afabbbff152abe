// Membership changes, replaced nodes and lease reads under faults. No invariant is violated if clock drift is bounded,
// and a clock that exceeds the bound is detected.
import { createRaftEngine } from '@synod/raft';
import {
  drawScript,
  type PlainFault,
  runScript,
  type Script,
  simulateEngine,
} from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { raft, registersOnRaft } from './raft-under-test.js';

const onLeases: typeof registersOnRaft = {
  ...registersOnRaft,
  engine: {
    ...raft,
    create: (start, _settings, { clockDriftMax }) =>
      createRaftEngine({ ...start, ...(clockDriftMax === undefined ? {} : { lease: { driftTicks: 3 } }) }),
  },
};

/** Hides the leases in the status of the engine, so that only its answers can be checked. */
const onHiddenLeases: typeof registersOnRaft = {
  ...onLeases,
  engine: {
    ...onLeases.engine,
    create: (start, settings, clocks) => {
      const engine = onLeases.engine.create(start, settings, clocks);
      return {
        kind: engine.kind,
        id: engine.id,
        step: (input) => engine.step(input),
        takeEffects: () => engine.takeEffects(),
        status: () => {
          const { leaseTicksLeft: _, ...shown } = engine.status();
          return shown;
        },
        fingerprint: () => engine.fingerprint(),
      };
    },
  },
};

/** Fast network, disks and clients, so that the only faults are those of the test. */
function quiet(seed: number, more: Partial<Script>, faults: readonly PlainFault[]): Script {
  const drawn = drawScript(seed, { nodes: 3, ticks: 600, faults: [] });
  const conditions = {
    ...drawn.conditions,
    delayLeastUs: 500,
    delayMeanUs: 500,
    syncUs: 500,
    turnUs: 0,
    applyUs: 0,
    clients: 5,
    thinkUs: 50_000,
    strayChance: 0.5,
    clockDriftMax: 0.1,
  };
  const steps = faults.map((fault, position) => ({ atUs: 5_000_000 + position * 2_000_000, fault }));
  return { ...drawn, ...more, conditions, steps };
}

describe('operators', () => {
  const nothing = { voters: [], learners: [], leave: [], admitLagging: false };

  it('add a spare node as a learner, then make it a voter and the leader, and remove the first three nodes', () => {
    const admitted = { ...nothing, voters: ['n4', 'n5', 'n6'], admitLagging: true };
    const script = quiet(1, { spares: 3 }, [
      { type: 'changeMembers', node: 'leader', plan: { ...nothing, learners: ['n4'] } },
      { type: 'changeMembers', node: 'leader', plan: admitted },
      { type: 'transfer', node: 'leader', to: 'n4' },
      { type: 'changeMembers', node: 'n4', plan: { ...nothing, leave: ['n1', 'n2', 'n3'] } },
    ]);
    const { finding, coverage } = runScript(script, onLeases);
    expect(finding).toBeUndefined();
    expect(coverage['membership change completed']).toBe(3);
    expect(coverage['joint membership']).toBeGreaterThanOrEqual(2);
    expect(coverage['leadership transferred']).toBe(1);
  });

  it('get a reason when an invalid membership change is refused', () => {
    const script = quiet(2, {}, [
      { type: 'changeMembers', node: 'leader', plan: { ...nothing, leave: ['n1', 'n2', 'n3'] } },
    ]);
    const { finding, coverage } = runScript(script, onLeases);
    expect(finding).toBeUndefined();
    expect(coverage['membership change refused: INVALID']).toBe(1);
  });

  it('cannot reuse ordinals or set outgoing voters', () => {
    const flawed = (flaw: 'taken ordinal' | 'outgoing voters'): PlainFault => ({
      type: 'changeMembers',
      node: 'leader',
      plan: { ...nothing, voters: ['n4'], admitLagging: true, flaw },
    });
    const script = quiet(2, { spares: 1 }, [flawed('taken ordinal'), flawed('outgoing voters')]);
    const { finding, coverage } = runScript(script, onLeases);
    expect(finding).toBeUndefined();
    expect(coverage['membership change refused: INVALID']).toBe(2);
    expect(coverage['membership changed']).toBeUndefined();
  });

  it('remove the leader, and the other nodes continue', () => {
    const script = quiet(6, {}, [
      { type: 'changeMembers', node: 'leader', plan: { ...nothing, leave: ['leader'] } },
    ]);
    const { finding, coverage, answered } = runScript(script, onLeases);
    expect(finding).toBeUndefined();
    expect(coverage['leader removed itself']).toBe(1);
    expect(answered).toBeGreaterThan(100);
  });

  it('add removed nodes again in the same term and with their old disks', () => {
    const plan = { ...nothing, leave: ['n1', 'n2'], backAfterUs: 1_000 };
    for (let seed = 0; seed < 4; seed++) {
      const script = quiet(seed, {}, [
        { type: 'transfer', node: 'leader', to: 'n3' },
        { type: 'changeMembers', node: 'n3', plan },
      ]);
      const { finding, coverage } = runScript(script, onLeases);
      expect(finding).toBeUndefined();
      expect(coverage['node added again in the same term']).toBe(2);
      expect(coverage['removed nodes added again']).toBe(1);
    }
  });

  it('stop a removed node, which the group does not need', () => {
    const leave = { ...nothing, leave: ['n2'], stopUs: 1_000_000_000 };
    const script = quiet(7, { spares: 1 }, [
      { type: 'changeMembers', node: 'leader', plan: { ...nothing, voters: ['n4'], admitLagging: true } },
      { type: 'transfer', node: 'n2', to: 'n1' },
      { type: 'changeMembers', node: 'leader', plan: leave },
      { type: 'crash', node: 'n3', downUs: 4_000_000, whileSaving: false },
    ]);
    const { finding, coverage } = runScript(script, onLeases);
    expect(finding).toBeUndefined();
    expect(coverage['removed node stopped']).toBe(1);
  });

  it('replace a node whose disk is lost', () => {
    const script = quiet(3, { spares: 1 }, [{ type: 'replace', node: 'n2', by: 'n4' }]);
    const { finding, coverage } = runScript(script, onLeases);
    expect(finding).toBeUndefined();
    expect(coverage['node replaced']).toBe(1);
    expect(coverage['disk wiped']).toBe(1);
  });

  it('lose no second disk while the members still need the first one', () => {
    const script = quiet(4, {}, [
      { type: 'wipe', node: 'n2' },
      { type: 'wipe', node: 'n3' },
    ]);
    expect(runScript(script, onLeases).faults.wipe).toBe(1);
  });

  it('cause an election with forgetLeader only if all nodes forget the leader', () => {
    const elections = (faults: readonly PlainFault[]): number => {
      const script = quiet(8, {}, []);
      const steps = faults.map((fault) => ({ atUs: 5_000_000, fault }));
      const { finding, coverage } = runScript({ ...script, recovers: false, steps }, registersOnRaft);
      expect(finding).toBeUndefined();
      return coverage['leader elected'] ?? 0;
    };
    const forgets: readonly PlainFault[] = ['n1', 'n2', 'n3'].map((node) => ({ type: 'forgetLeader', node }));
    const campaign: PlainFault = { type: 'campaign', node: 'n1' };
    expect(elections(forgets)).toBe(1);
    expect(elections([campaign])).toBe(1);
    expect(elections([...forgets, campaign])).toBe(2);
  });

  it('change members under crashes and partitions without a violation', () => {
    const { failure, coverage } = simulateEngine({
      ...onLeases,
      seeds: [1, 60],
      ticks: 400,
      faults: [
        'changeMembers',
        'replace',
        'retime',
        'transfer',
        'crash',
        'isolate',
        'partition',
        'triggered',
      ],
    });
    expect(failure).toBeUndefined();
    expect(coverage['membership change completed']).toBeGreaterThan(10);
    expect(coverage['node replaced']).toBeGreaterThan(0);
  });
});

describe('leases', () => {
  const cutOff = (rate: number): readonly PlainFault[] => [
    { type: 'drift', node: 'leader', rate, forUs: 20_000_000 },
    { type: 'isolate', node: 'leader', direction: 'both', forUs: 6_000_000 },
  ];
  const findingsOf = (rate: number, subject: typeof onLeases) =>
    Array.from({ length: 10 }, (_, seed) => runScript(quiet(seed, {}, cutOff(rate)), subject)).map(
      ({ finding }) => finding?.invariant,
    );

  it('allow no stale reads if clock drift is within its bound', () => {
    expect(runScript(quiet(5, {}, []), onLeases).coverage['read answered by lease']).toBeGreaterThan(20);
    expect(findingsOf(0.95, onLeases)).toEqual(Array.from({ length: 10 }, () => undefined));
  });

  it('allow stale reads if the leader runs ten times slower, which is detected', () => {
    const findings = findingsOf(0.1, onHiddenLeases);
    expect(findings).toContain('read freshness');
    expect(findings.every((name) => name === undefined || name === 'read freshness')).toBe(true);
  });

  it('are checked directly if the status shows them: another node is elected during the lease', () => {
    expect(findingsOf(0.1, onLeases)).toEqual(Array.from({ length: 10 }, () => 'one lease'));
  });

  it('expire while the leader is paused, even for reads that are already waiting', () => {
    const paused: readonly PlainFault[] = [{ type: 'pause', node: 'leader', forUs: 4_000_000 }];
    for (let seed = 0; seed < 10; seed++)
      expect(runScript(quiet(seed, {}, paused), onLeases).finding).toBeUndefined();
  });

  it('expire while machines are suspended, and voters do not start an election afterwards', () => {
    const suspended = (node: 'leader' | 'n1' | 'n2' | 'n3'): PlainFault => ({
      type: 'clockJump',
      node,
      ticks: 40,
    });
    const script = quiet(1, {}, [suspended('n1'), suspended('n2'), suspended('n3'), suspended('leader')]);
    const { finding, coverage, leaderTerms } = runScript(script, onLeases);
    expect(finding).toBeUndefined();
    expect(coverage['read answered by lease']).toBeGreaterThan(20);
    expect(leaderTerms).toBe(runScript(quiet(1, {}, []), onLeases).leaderTerms);
  });
});
