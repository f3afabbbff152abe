import { runInNewContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import { type ByteReader, type ByteWriter, decodeUtf8, encodeUtf8 } from '../encoding/bytes.js';
import { FingerprintBuilder } from '../encoding/fingerprint.js';
import type { ConsensusEngine, Effects, EngineMessage, MessageCodec } from '../engine/engine.js';
import { DecodeError, InvalidArgumentError } from '../errors.js';
import { createMembership } from '../log/membership.js';
import {
  EngineRecorder,
  type EngineStep,
  findDivergence,
  type RecorderOptions,
  readRecording,
  replayRun,
  type SkippedBytes,
} from './index.js';
import { hashEffects } from './records.js';

interface Word extends EngineMessage {
  readonly word: string;
}

const codec: MessageCodec<Word> = {
  encode: ({ word }: Word, writer: ByteWriter) => writer.string(word),
  decode: (reader: ByteReader, from: string, to: string) => ({ from, to, word: reader.string() }),
  withSnapshot: (message) => message,
  offeredSnapshot: () => undefined,
};

const membership = createMembership(['n1', 'n2']);

/** An engine that remembers the types of its steps, and throws on the message "odd" and on the message `fatal`. */
function listener(initial = '', id = 'n1', fatal = 'bad'): ConsensusEngine<Word> {
  let heard = initial;
  return {
    kind: 'raft',
    id,
    step: (input) => {
      if (input.type === 'receive' && input.message.word === fatal) throw new Error('bad word');
      if (input.type === 'receive' && input.message.word === 'odd')
        throw new InvalidArgumentError('odd word');
      heard += input.type;
    },
    takeEffects: () => undefined,
    status: () => expect.unreachable(),
    checkpoint: () => encodeUtf8(heard),
    fingerprint: () => new FingerprintBuilder().text(heard).digest(),
  };
}

const everyStep: readonly EngineStep<Word>[] = [
  { type: 'tick' },
  { type: 'tick', missed: 3 },
  { type: 'receive', message: { from: 'n2', to: 'n1', word: 'hello' } },
  { type: 'propose', commands: [{ proposal: 7, data: Uint8Array.of(0, 128, 255) }] },
  { type: 'read', context: 1, mode: 'lease' },
  { type: 'saved', receipt: { sequence: 2 } },
  { type: 'saved', receipt: { sequence: 3 } },
  { type: 'applied', through: 9 },
  { type: 'snapshotSaved', meta: { index: 9, term: 4, membership } },
  { type: 'snapshotSent', peer: 'n2', delivered: false },
  {
    type: 'changeMembership',
    proposal: 8,
    change: {
      target: {
        members: [...membership.members, { id: 'n3', ordinal: 9, role: 'learner' }],
        outgoingVoters: ['n1'],
      },
      admitLagging: true,
      ifMembershipIndex: 12,
    },
  },
  { type: 'transferLeadership', to: 'n2' },
  { type: 'forgetLeader' },
  { type: 'requestSnapshot' },
  { type: 'transferLeadership' },
  { type: 'campaign' },
  { type: 'peerUnreachable', peer: 'n2' },
  { type: 'retime', timing: { electionTicks: 20, heartbeatTicks: 4 } },
  { type: 'retime', timing: {} },
  { type: 'takeEffects' },
];

const receive = (word: string): EngineStep<Word> => ({
  type: 'receive',
  message: { from: 'n2', to: 'n1', word },
});

function record(options: Partial<RecorderOptions<Word>> = {}, id = 'n1') {
  const blocks: Uint8Array[] = [];
  const clock = { us: 1_000 };
  const write = (block: Uint8Array) => blocks.push(block);
  const recorder = new EngineRecorder(listener('', id), { codec, nowUs: () => clock.us, write, ...options });
  const drive = (steps = everyStep) => {
    for (const step of steps) {
      if (step.type === 'takeEffects') recorder.engine.takeEffects();
      else recorder.engine.step(step);
    }
    recorder.flush();
  };
  return { blocks, clock, recorder, drive };
}

/** Returns six blocks: three checkpoints, each followed by 20 steps. */
function threeParts(): Uint8Array[] {
  const { blocks, recorder, drive } = record({ checkEveryUs: 0 });
  for (let part = 0; part < 3; part++) {
    if (part > 0) recorder.checkpoint();
    drive();
  }
  return blocks;
}

function replay(files: readonly Uint8Array[], create: (heard: string) => ConsensusEngine<Word> = listener) {
  const restore = (checkpoint: Uint8Array) => create(decodeUtf8(checkpoint));
  return readRecording(files).map((run) => ({
    firstStep: run.firstStep,
    ...replayRun(run, { codec, restore }),
  }));
}

const joined = (blocks: readonly Uint8Array[]) => Uint8Array.from(blocks.flatMap((block) => [...block]));
const matching = (firstStep: number, lastStep: number) => ({ firstStep, lastStep, difference: undefined });

describe('a recording', () => {
  it.each(everyStep)('returns a step of type $type unchanged, with its time', (input) => {
    const { blocks, clock, drive } = record();
    clock.us = 1_234;
    drive([input, input]);
    const steps = readRecording(blocks).flatMap((run) =>
      [...run.records(codec)].filter(({ type }) => type === 'step'),
    );
    expect(steps).toEqual([1, 2].map((step) => expect.objectContaining({ input, step, atUs: 1_234 })));
  });

  it('replays to the same state, even if the clock went backwards', () => {
    const { blocks, clock, recorder, drive } = record();
    clock.us = 5;
    drive();
    recorder.end('enough');
    const fingerprint = recorder.engine.fingerprint();
    expect(replay(blocks)).toEqual([
      { ...matching(1, 20), checks: 2, fingerprint, end: { failed: false, reason: 'enough' } },
    ]);
  });

  it('of a killed process has one fingerprint per second', () => {
    const { blocks, clock, drive } = record();
    for (let second = 0; second < 3; second++) {
      clock.us += 1_000_000;
      drive();
    }
    expect(replay(blocks)).toMatchObject([{ ...matching(1, 60), checks: 4, end: undefined }]);
  });

  it('can begin at any checkpoint, and continues at the next one after a missing block', () => {
    const blocks = threeParts();
    expect(replay(blocks.slice(1))).toMatchObject([matching(21, 60)]);
    expect(replay(blocks.filter((_, at) => at !== 2))).toMatchObject([matching(1, 20), matching(41, 60)]);
  });

  it('can be concatenated in any order, with duplicates', () => {
    const blocks = threeParts();
    expect(replay([joined([...blocks, ...blocks].reverse())])).toMatchObject([matching(1, 60)]);
  });

  it('ignores a block that is cut off at any byte, also in the middle of a file', () => {
    const blocks = threeParts();
    for (let length = 1; length < (blocks[3]?.length ?? 0); length++) {
      const file = joined(blocks.map((block, at) => (at === 3 ? block.subarray(0, length) : block)));
      expect(replay([file])).toMatchObject([matching(1, 20), matching(41, 60)]);
    }
  });

  it('continues after a cut block whose content repeats the magic number', () => {
    const { blocks, drive } = record({}, 'n2');
    drive([receive('SYRC'.repeat(200))]);
    expect(replay([joined([joined(blocks).subarray(0, -1), ...threeParts()])])[0]).toMatchObject(
      matching(1, 60),
    );
  });

  it('computes no checkpoint or fingerprint of a large log', () => {
    const checkpoint = vi.fn();
    const fingerprint = vi.fn();
    const engine = { ...listener(), logBytes: () => 1e9, checkpoint, fingerprint };
    const recorder = new EngineRecorder(engine, { codec, nowUs: () => 0, write: () => {}, logBytesMax: 1e8 });
    recorder.engine.step({ type: 'tick' });
    expect(recorder.checkpoint()).toBe(false);
    recorder.end('done');
    for (const method of [checkpoint, fingerprint]) expect(method).not.toHaveBeenCalled();
  });

  it('reports every changed byte', () => {
    const file = joined(threeParts().slice(0, 2));
    for (let changed = 0; changed < file.length; changed++) {
      const skipped: SkippedBytes[] = [];
      readRecording([file.map((byte, at) => (at === changed ? byte ^ 0x80 : byte))], (each) =>
        skipped.push(each),
      );
      expect(
        skipped.filter(({ offset, length }) => changed >= offset && changed < offset + length),
      ).toMatchObject([{ reason: 'damaged' }]);
    }
    expect(() => readRecording([encodeUtf8('{"this is":"not a recording"}')])).toThrow(DecodeError);
  });

  it('finds the first step after which the state differs', () => {
    const [run] = replay(threeParts(), (heard) => {
      const engine = listener(heard);
      return { ...engine, step: (input) => (input.type === 'read' ? undefined : engine.step(input)) };
    });
    expect(run?.difference).toMatchObject({ step: 5, description: expect.stringContaining('after step 4') });
  });

  it('reproduces an error of the engine, and reports a missing or new one', () => {
    const { blocks, drive } = record();
    expect(() => drive([receive('good'), receive('bad')])).toThrow('bad word');
    expect(replay(blocks)).toMatchObject([{ ...matching(1, 2), end: { failed: true, reason: 'bad word' } }]);
    const differenceWith = (fatal: string) =>
      replay(blocks, (heard) => listener(heard, 'n1', fatal))[0]?.difference;
    expect(differenceWith('none')).toMatchObject({
      step: 2,
      description: 'the engine did not throw, but the recorded engine threw "bad word"',
    });
    expect(differenceWith('good')).toMatchObject({
      step: 1,
      description: 'the engine threw "bad word", but the recorded engine did not throw',
    });
  });

  it('continues after the engine has rejected an argument', () => {
    const { blocks, drive } = record({ checkEveryUs: 0 });
    expect(() => drive([receive('odd')])).toThrow(InvalidArgumentError);
    drive();
    expect(replay(blocks)).toMatchObject([matching(1, 21)]);
  });

  it.each(['write', 'stateHash'])('ends without affecting the engine if %s throws', (name) => {
    const errors: unknown[] = [];
    const failing = record({ [name]: () => expect.unreachable(), onError: (error) => errors.push(error) });
    const working = record();
    for (const { drive } of [failing, working]) drive();
    expect(errors).toHaveLength(1);
    expect(failing.recorder.engine.fingerprint()).toBe(working.recorder.engine.fingerprint());
  });
});

it('finds the first index at which replicas that apply different batches differ', () => {
  const replica = (id: string, indexes: readonly number[], wrongFrom = 99) => {
    let hash = '';
    const { blocks, drive } = record({ stateHash: () => hash }, id);
    for (const through of indexes) {
      hash = through >= wrongFrom ? 'wrong' : `state ${through}`;
      drive([{ type: 'applied', through }]);
    }
    return blocks;
  };
  const correct = [...replica('n1', [1, 2, 4, 6, 7]), ...replica('n2', [2, 4, 7])];
  expect(findDivergence(readRecording(correct), codec)).toBeUndefined();
  expect(findDivergence(readRecording([...correct, ...replica('n3', [2, 3, 6, 7], 3)]), codec)).toEqual({
    index: 6,
    equalIndex: 2,
    replicas: [
      { node: 'n1', run: 1, step: 4, hash: 'state 6' },
      { node: 'n3', run: 1, step: 3, hash: 'wrong' },
    ],
  });
});

it('bytes of another realm have the same hash in effects', () => {
  const hashWith = (data: unknown) => hashEffects({ committed: [{ data }] } as unknown as Effects<Word>);
  expect(hashWith(runInNewContext('Uint8Array.of(1, 2)'))).toBe(hashWith(Uint8Array.of(1, 2)));
});
