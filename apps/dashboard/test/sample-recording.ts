// Records three real engines that elect n1 and commit writes, optionally with a planted defect.
import { type ConsensusEngine, type EngineInput, type EngineKind, encodeUtf8 } from '@synod/core';
import { EngineRecorder } from '@synod/core/recording';
import { SteppedCluster } from '@synod/testing';
import type { RecordingFile } from '../src/recordings/load-recording.js';
import { type Message, protocols } from '../src/viewer/protocols.js';

/** What the sample contains. Defects affect n2. */
export interface Sample {
  readonly writes?: number;
  /** Text of the commands. */
  readonly value?: string;
  /** Text of a last note of each node. */
  readonly note?: string;
  readonly clockBehindUs?: number;
  readonly wrongHashFromIndex?: number;
  /** Before this write the engine gets an input that is not recorded, as if it were another build. */
  readonly otherBuildAtWrite?: number;
}

/** Returns one file per node. */
export function sampleRecording(kind: EngineKind, sample: Sample = {}): RecordingFile[] {
  const { codec, createEngine } = protocols[kind];
  const recorded: {
    unrecorded: ConsensusEngine<Message>;
    recorder: EngineRecorder<Message>;
    blocks: Uint8Array[];
  }[] = [];
  const applied = new Map<string, number>();
  let nowUs = 1_700_000_000_000_000;
  const cluster = new SteppedCluster<Message>({
    codec,
    create: (start) => {
      const { clockBehindUs = 0, wrongHashFromIndex = Infinity } = start.id === 'n2' ? sample : {};
      const unrecorded = createEngine({ ...start, seed: start.id });
      const blocks: Uint8Array[] = [];
      const index = () => applied.get(start.id) ?? 0;
      const recorder = new EngineRecorder(unrecorded, {
        codec,
        checkEveryUs: 60_000_000,
        nowUs: () => nowUs - clockBehindUs,
        write: (block) => blocks.push(block),
        stateHash: () => (index() >= wrongHashFromIndex ? 'wrong' : `${index()}`),
      });
      recorded.push({ unrecorded, recorder, blocks });
      return recorder.engine;
    },
    observe: ({ id, machineIndex }) => applied.set(id, machineIndex),
  });
  const run = (input: EngineInput<Message>) => {
    nowUs += 1000;
    cluster.step('n1', input);
    for (let message = cluster.network.shift(); message !== undefined; message = cluster.network.shift()) {
      nowUs += 1000;
      cluster.deliver(message);
    }
  };
  run({ type: 'campaign' });
  for (let proposal = 1; proposal <= (sample.writes ?? 10); proposal++) {
    if (proposal === sample.otherBuildAtWrite) recorded[1]?.unrecorded.step({ type: 'campaign' });
    run({ type: 'propose', commands: [{ proposal, data: encodeUtf8(`${sample.value ?? 'v'}${proposal}`) }] });
    run({ type: 'tick' });
  }
  return recorded.map(({ unrecorded, recorder, blocks }) => {
    recorder.note(sample.note ?? 'the disk is full');
    recorder.end('stopped');
    return { name: `${unrecorded.id}.synodrec`, bytes: Buffer.concat(blocks) };
  });
}
