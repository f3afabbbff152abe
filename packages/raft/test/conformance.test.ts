/** Runs the conformance suite for engines with Raft, and with engines that each have one bug. */
import type { ConsensusEngine, Effects } from '@synod/core';
import { engineCases } from '@synod/testing/conformance';
import { describe, expect, it } from 'vitest';
import {
  createRaftEngine,
  decodeHardState,
  encodeHardState,
  type RaftMessage,
  raftMessageCodec,
} from '../src/index.js';

const cases = engineCases({
  kind: 'raft',
  createEngine: (start, limits) => createRaftEngine({ ...limits, ...start }),
  codec: raftMessageCodec,
});

describe('engine contract: raft', () => {
  for (const { name, run } of cases) it(name, run);
});

type Engine = ConsensusEngine<RaftMessage>;
/** With `caseName`, only the cases whose name contains it are run, which is faster. */
type Bug = readonly [name: string, change: (inner: Engine) => Partial<Engine>, caseName?: string];

/** An engine with some replaced methods, also in its clones. */
function withBug(inner: Engine, change: Bug[1]): Engine {
  return {
    kind: inner.kind,
    id: inner.id,
    step: (input) => inner.step(input),
    takeEffects: () => inner.takeEffects(),
    status: () => inner.status(),
    fingerprint: () => inner.fingerprint(),
    ...change(inner),
  };
}

/** Changes the effects of the engine. */
function effects(change: (effects: Effects<RaftMessage>) => Partial<Effects<RaftMessage>>): Bug[1] {
  return (inner) => ({
    takeEffects: () => {
      const taken = inner.takeEffects();
      return taken === undefined ? undefined : { ...taken, ...change(taken) };
    },
  });
}

const bugs: readonly Bug[] = [
  [
    'sends promises before they are durable',
    (inner) => ({
      takeEffects: () => {
        const taken = inner.takeEffects();
        if (taken?.save !== undefined) inner.step({ type: 'saved', receipt: taken.save.receipt });
        return taken;
      },
    }),
  ],
  [
    'commits entries that are not durable yet',
    effects(({ save, committed }) => ({ committed: save?.entries ?? committed })),
  ],
  ['refuses a request twice', effects(({ refused }) => ({ refused: [...refused, ...refused] }))],
  ['refuses no request', effects(() => ({ refused: [] }))],
  [
    'does not name the leader',
    effects(({ refused }) => ({ refused: refused.map(({ leader: _, ...rest }) => rest) })),
  ],
  [
    'reads without a barrier',
    (inner) => ({
      step: (input) => inner.step(input),
      takeEffects: () => {
        const taken = inner.takeEffects();
        return taken && { ...taken, reads: taken.reads.map(({ context }) => ({ context, index: 0 })) };
      },
    }),
  ],
  [
    'installs no snapshot',
    effects(({ snapshots }) => ({ snapshots: snapshots.filter(({ type }) => type === 'send') })),
  ],
  [
    'sends no snapshot',
    effects(({ snapshots }) => ({ snapshots: snapshots.filter(({ type }) => type !== 'send') })),
  ],
  ['loses its hard state', effects(({ save }) => ({ save: save && { ...save, hardState: undefined } }))],
  [
    'forgets its vote in a restart',
    effects(({ save }) => {
      if (save?.hardState === undefined) return {};
      const hardState = encodeHardState({ ...decodeHardState(save.hardState), votedFor: undefined });
      return { save: { ...save, hardState } };
    }),
    'does not vote twice',
  ],
  [
    'votes without comparing logs',
    (inner) => ({
      step: (input) => {
        if (input.type !== 'receive' || input.message.type !== 'requestVote') return inner.step(input);
        const message = { ...input.message, lastLogTerm: input.message.term, lastLogIndex: 1_000_000 };
        inner.step({ ...input, message });
      },
    }),
    'a longer, but older log',
  ],
  [
    'loses the numbers of proposals',
    effects(({ committed }) => ({
      committed: committed.map(({ proposal: _, ...entry }) => entry),
    })),
  ],
  ['always has the same fingerprint', () => ({ fingerprint: () => '0' })],
  [
    'accepts any timing',
    (inner) => ({
      step: (input) => {
        if (input.type !== 'retime' || (input.timing.electionTicks ?? 10) >= 10) inner.step(input);
      },
    }),
  ],
  [
    'ignores receipts',
    (inner) => ({ step: (input) => (input.type === 'saved' ? undefined : inner.step(input)) }),
  ],
  [
    'ignores requests to campaign',
    (inner) => ({
      step: (input) => (input.type === 'campaign' ? undefined : inner.step(input)),
    }),
  ],
  [
    'counts pauses of the process as silence of the leader',
    (inner) => ({
      step: (input) => {
        const times = input.type === 'tick' ? (input.missed ?? 0) + 1 : 1;
        for (let time = 0; time < Math.min(times, 100); time++)
          inner.step(input.type === 'tick' ? { type: 'tick' } : input);
      },
    }),
  ],
  [
    'throws for a term that no node can have reached',
    (inner) => ({
      step: (input) => {
        if (input.type === 'receive' && input.message.term > 30) throw new RangeError('impossible term');
        inner.step(input);
      },
    }),
  ],
  [
    'has another id after each start',
    (inner) => {
      let calls = 0;
      return { fingerprint: () => `${inner.fingerprint()}${calls++}` };
    },
  ],
];

describe('the conformance suite detects an engine that', () => {
  it.for(bugs)('%s', ([_name, change, caseName = '']) => {
    const broken = engineCases({
      kind: 'raft',
      createEngine: (start, limits) => withBug(createRaftEngine({ ...limits, ...start }), change),
      codec: raftMessageCodec,
    });
    const selected = broken.filter(({ name }) => name.includes(caseName));
    const isDetected = selected.some(({ run }) => {
      try {
        run();
        return false;
      } catch {
        return true;
      }
    });
    expect(isDetected).toBe(true);
  });
});
