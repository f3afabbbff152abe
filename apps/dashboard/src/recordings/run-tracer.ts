/** Converts the replay of one recorded run to the steps of a trace. */
import {
  type ConsensusEngine,
  EffectExecutor,
  type Effects,
  type EngineInput,
  FingerprintBuilder,
} from '@synod/core';
import type { RecordedRun, ReplayedRun, RunRecord } from '@synod/core/recording';
import type { DisplayedState } from '../role-mark.js';
import type { Message } from '../viewer/protocols.js';
import { StepBuilder } from '../viewer/step-builder.js';
import type { Step } from '../viewer/trace.js';
import type { Comparison, RecordedPlace } from './comparison.js';

/** Receives the results of a {@link RunTracer}. */
export interface TracerOutput {
  readonly entries: Comparison;
  readonly hashes: Comparison;
  readonly addStep: (step: Step) => void;
}

const ignore = () => undefined;

/** Follows the replay of one run. */
export class RunTracer {
  readonly #output: TracerOutput;
  readonly #builder = new StepBuilder();
  #last: { readonly engine: ConsensusEngine<Message>; readonly place: RecordedPlace } | undefined;
  // The recording contains all inputs, so the executor only determines at which step a message leaves the node.
  readonly #executor: EffectExecutor<Message> = new EffectExecutor({
    send: (messages) => {
      for (const message of messages) this.#send(message);
    },
    sendSnapshot: ({ message }) => this.#send(message),
    save: (save) => {
      if (save.write === undefined) this.#executor.saved(save);
    },
    step: ignore,
    install: ignore,
    apply: ignore,
    answer: ignore,
  });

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
    if (record.type === 'state') this.#output.hashes.add(record.index, record.hash, place);
    if (record.type === 'note') {
      this.#builder.note(`logs: ${record.text}`, 'note');
      this.#finishStep();
    }
    if (record.type !== 'step') return;
    if (record.input.type !== 'takeEffects') return this.#addInput(record.input);
    if (effects !== undefined) this.#addEffects(effects, place);
    this.#finishStep();
  }

  /** Adds a last step that says why the run ends. */
  finish({ difference, end }: ReplayedRun): void {
    if (difference !== undefined)
      this.#builder.note(`differs from its recording: ${difference.description}`, 'fault');
    else if (end !== undefined)
      this.#builder.note(`ends its recording: ${end.reason}`, end.failed ? 'fault' : 'note');
    else
      this.#builder.note(
        'is not recorded after this step: it was killed, or the recording was copied here',
        'note',
      );
    this.#finishStep(end?.failed === true ? 'failed' : 'unknown');
  }

  #addInput(input: EngineInput<Message>): void {
    this.#builder.input(input);
    if (input.type === 'receive')
      this.#builder.received.push({ message: input.message, sent: undefined, received: undefined });
    if (input.type !== 'saved') return;
    const save = this.#executor.pending.find(
      ({ write }) => write?.receipt.sequence === input.receipt.sequence,
    );
    if (save !== undefined) this.#executor.saved(save);
  }

  #addEffects(effects: Effects<Message>, place: RecordedPlace): void {
    this.#builder.effects(effects);
    this.#executor.execute(effects);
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

  #finishStep(role?: DisplayedState): void {
    if (this.#last === undefined) return;
    const { engine, place } = this.#last;
    const step = this.#builder.finish(engine.status(), { atUs: place.atUs, recordedStep: place.step, role });
    if (step !== undefined) this.#output.addStep(step);
  }
}
