// Records three real engines that elect n1 and commit writes, optionally with a planted defect.
import { createMembership, EffectExecutor, type EngineInput, type EngineKind, encodeUtf8 } from '@synod/core';
import { EngineRecorder } from '@synod/core/recording';
import { DiskModel } from '@synod/testing';
import type { RecordingFile } from '../src/recordings/load-recording.js';
import { type Message, protocols, throughCodec } from '../src/viewer/protocols.js';

/** What the sample contains. Defects affect n2. */
export interface Sample {
  readonly writes?: number;
  /** Text of the commands. */
  readonly value?: string;
  readonly clockBehindUs?: number;
  readonly wrongHashFromIndex?: number;
  /** Before this write the engine gets an input that is not recorded, as if it were another build. */
  readonly otherBuildAtWrite?: number;
}

const ids = ['n1', 'n2', 'n3'];
const ignore = () => undefined;

/** Returns one file per node. */
export function sampleRecording(kind: EngineKind, sample: Sample = {}): RecordingFile[] {
  const queue: [string, EngineInput<Message>][] = [];
  const clock = { nowUs: 1_700_000_000_000_000 };
  const nodes = ids.map((id) => recordedNode(kind, id, id === 'n2' ? sample : {}, queue, clock));
  const run = (input: EngineInput<Message>) => {
    queue.push(['n1', input]);
    for (const [id, next] of queue) {
      clock.nowUs += 1000;
      nodes[ids.indexOf(id)]?.step(next);
    }
    queue.length = 0;
  };
  run({ type: 'campaign' });
  for (let proposal = 1; proposal <= (sample.writes ?? 10); proposal++) {
    if (proposal === sample.otherBuildAtWrite) nodes[1]?.unrecorded.step({ type: 'campaign' });
    run({ type: 'propose', commands: [{ proposal, data: encodeUtf8(`${sample.value ?? 'v'}${proposal}`) }] });
    run({ type: 'tick' });
  }
  return nodes.map((node) => node.finish());
}

function recordedNode(
  kind: EngineKind,
  id: string,
  defects: Sample,
  queue: [string, EngineInput<Message>][],
  clock: { nowUs: number },
) {
  const unrecorded = protocols[kind].createEngine({
    id,
    group: 0,
    seed: id,
    membership: createMembership(ids),
    recovered: new DiskModel().recover(),
  });
  const blocks: Uint8Array[] = [];
  let applied = 0;
  const recorder = new EngineRecorder(unrecorded, {
    codec: protocols[kind].codec,
    checkEveryUs: 60_000_000,
    nowUs: () => clock.nowUs - (defects.clockBehindUs ?? 0),
    write: (block) => blocks.push(block),
    stateHash: () => (applied >= (defects.wrongHashFromIndex ?? Infinity) ? 'wrong' : `${applied}`),
  });
  const { engine } = recorder;
  const executor: EffectExecutor<Message> = new EffectExecutor({
    step: (input) => engine.step(input),
    send: (messages) => {
      for (const message of messages)
        queue.push([message.to, { type: 'receive', message: throughCodec(kind, message) }]);
    },
    save: (save) => executor.saved(save),
    apply: (entries) => {
      applied += entries.length;
      engine.step({ type: 'applied', through: applied });
    },
    sendSnapshot: ignore,
    install: ignore,
    answer: ignore,
  });
  return {
    unrecorded,
    step(input: EngineInput<Message>): void {
      engine.step(input);
      for (let effects = engine.takeEffects(); effects !== undefined; effects = engine.takeEffects())
        executor.execute(effects);
    },
    finish(): RecordingFile {
      recorder.note('the disk is full');
      recorder.end('stopped');
      return { name: `${id}.synodrec`, bytes: Buffer.concat(blocks) };
    },
  };
}
