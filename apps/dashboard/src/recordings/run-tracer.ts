/**
 * Converts the replay of one recorded run to the steps that the viewer shows. A run is a continuous recording of one
 * node's engine. A restart or a gap in the recording begins a new run.
 */
import {
  type ConsensusEngine,
  type Effects,
  type EngineInput,
  FingerprintBuilder,
  type LogIndex,
  type NodeId,
} from '@synod/core';
import type { RecordedRun, ReplayedRun, RunRecord } from '@synod/core/recording';
import type { DisplayedState } from '../components/marks.js';
import { formatCount } from '../formatting.js';
import type { Message } from '../viewer/protocols.js';
import { StepBuilder, stepAfter } from '../viewer/step-builder.js';
import type { Mark, Step } from '../viewer/trace.js';

/** Receives the results of a {@link RunTracer}. */
export interface TracerOutput {
  readonly entries: Comparison;
  readonly hashes: Comparison;
  /** Names of the members of `synod etcd`, by id. */
  readonly names: Map<NodeId, string>;
  readonly addStep: (step: Step) => void;
}

/** Receives the records of one run as they are replayed, and builds steps from them. */
export class RunTracer {
  readonly #output: TracerOutput;
  readonly #builder = new StepBuilder();
  #last: { readonly engine: ConsensusEngine<Message>; readonly place: RecordedPlace } | undefined;
  #lastStep: Step | undefined;
  /** For each pending save (disk write), the step that requested it. The key is the save's sequence number. */
  readonly #savingSteps = new Map<number, Step>();
  /** Set when a save completes in the current step. It is the earlier step that requested this save. */
  #cause: Step | undefined;

  constructor({ firstStep, run }: RecordedRun, output: TracerOutput) {
    this.#output = output;
    const start = run === 1 ? 'starts' : 'restarts';
    this.#builder.note(firstStep === 1 ? start : 'is recorded from here on', 'note');
  }

  /** Adds a record that the engine has just replayed. */
  add(
    record: RunRecord<Message>,
    engine: ConsensusEngine<Message>,
    effects: Effects<Message> | undefined,
  ): void {
    const place = { node: engine.id, step: record.step, atUs: record.atUs };
    this.#last = { engine, place };
    if (this.#lastStep === undefined) this.#finishStep();
    if (record.type === 'state') this.#output.hashes.add(record.index, record.hash, place);
    if (record.type === 'note') this.#addNote(record.text, place);
    if (record.type !== 'step') return;
    if (record.input.type !== 'takeEffects') return this.#addInput(record.input);
    if (effects !== undefined) this.#addEffects(effects, place);
    const step = this.#finishStep();
    if (step !== undefined && effects?.save !== undefined)
      this.#savingSteps.set(effects.save.receipt.sequence, step);
  }

  /** Adds a last step that says why the run ends. `restartsNext` is true if the next run begins with a restart. */
  finish({ difference, end }: ReplayedRun, restartsNext: boolean): void {
    if (difference !== undefined)
      this.#end(`differs from its recording: ${difference.description}`, 'fault', 'unknown');
    else if (end?.failed === true) this.#end(`fails: ${end.reason}`, 'fault', 'failed');
    else if (restartsNext)
      this.#end(`stops: ${end?.reason ?? 'its process ended abruptly'}`, 'fault', 'down');
    else this.#end(`is not recorded after this step${end ? `: ${end.reason}` : ''}`, 'note', 'unknown');
  }

  #end(text: string, mark: Mark, role: DisplayedState): void {
    this.#builder.note(text, mark);
    this.#finishStep(role);
  }

  /**
   * Adds a step that shows the node's log message. The exception is `MEMBER_NAMES NAME=ID ...`, with which `synod etcd`
   * records the names of its members. These names go into `#output.names`.
   */
  #addNote(text: string, place: RecordedPlace): void {
    if (!text.startsWith('MEMBER_NAMES '))
      this.#insertStep(place, { notes: [`logs: ${text}`], mark: 'note' });
    else for (const [, name = '', id = ''] of text.matchAll(/(\S+)=(\S+)/g)) this.#output.names.set(id, name);
  }

  #addInput(input: EngineInput<Message>): void {
    this.#builder.input(input);
    if (input.type === 'receive')
      this.#builder.received.push({ message: input.message, sent: undefined, received: undefined });
    if (input.type !== 'saved') return;
    this.#cause = this.#savingSteps.get(input.receipt.sequence);
    this.#savingSteps.delete(input.receipt.sequence);
  }

  #addEffects(effects: Effects<Message>, place: RecordedPlace): void {
    this.#builder.effects(effects);
    for (const message of effects.send) this.#send(message);
    for (const work of effects.snapshots) if (work.type === 'send') this.#send(work.message);
    for (const { index, term, kind, data } of effects.committed)
      this.#output.entries.add(
        index,
        new FingerprintBuilder().number(term).text(kind).bytes(data).digest(),
        place,
      );
  }

  #send(message: Message): void {
    this.#builder.sent.push({ message, sent: undefined, received: undefined });
  }

  #insertStep({ atUs, step }: RecordedPlace, content: Partial<Step>): void {
    if (this.#lastStep !== undefined)
      this.#output.addStep(stepAfter(this.#lastStep, { atUs, recordedStep: step, ...content }));
  }

  #finishStep(role?: DisplayedState): Step | undefined {
    if (this.#last === undefined) return undefined;
    const { engine, place } = this.#last;
    const cause = this.#builder.sent.length > 0 ? this.#cause : undefined;
    this.#cause = undefined;
    const step = this.#builder.finish(engine.status(), {
      atUs: place.atUs,
      recordedStep: place.step,
      role,
      cause,
    });
    if (step === undefined) return undefined;
    this.#lastStep = step;
    this.#output.addStep(step);
    return step;
  }
}

/** A step in the recording of a node, with the time of that node's clock. */
interface RecordedPlace {
  readonly node: NodeId;
  readonly step: number;
  readonly atUs: number;
}

/** A mismatch between two replicas, or between the replay and the recording, and the step at which it appears. */
export interface Difference extends RecordedPlace {
  readonly text: string;
}

/**
 * Finds the lowest log index at which replicas have different values. An instance compares either committed entries or
 * state hashes. Values can be added in any order.
 */
export class Comparison {
  /** The difference at the lowest index. */
  difference: (Difference & { readonly index: LogIndex }) | undefined;
  /** Number of values that were compared with another node's value. */
  count = 0;
  readonly #noun: string;
  readonly #earliest = new Map<LogIndex, { readonly value: string; readonly place: RecordedPlace }>();

  /** @param noun - Plural name of the values, for the text of the difference. */
  constructor(noun: string) {
    this.#noun = noun;
  }

  /** Adds the value that a node had for an index. */
  add(index: LogIndex, value: string, place: RecordedPlace): void {
    const known = this.#earliest.get(index);
    if (known === undefined || place.atUs < known.place.atUs) this.#earliest.set(index, { value, place });
    if (known === undefined) return;
    const isSameNode = known.place.node === place.node;
    if (!isSameNode) this.count++;
    if (known.value === value) return;
    const later = place.atUs < known.place.atUs ? known.place : place;
    const first = this.difference;
    if (first !== undefined && (index - first.index || later.atUs - first.atUs) >= 0) return;
    const nodes = isSameNode ? `Two runs of ${place.node}` : `${known.place.node} and ${place.node}`;
    this.difference = {
      index,
      text: `${nodes} have different ${this.#noun} at index ${formatCount(index)}.`,
      ...later,
    };
  }
}
